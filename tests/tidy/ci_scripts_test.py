# SPDX-License-Identifier: Apache-2.0
"""The scripts of CI and of a release, in a temporary repository with stubs for what they call."""
import lzma
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STEPS = ("static-checks", "make", "build-released", "test", "ctest", "monitoring", "sanitize")


class Repository(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.scripts = shutil.copytree(ROOT / "scripts", self.root / "scripts")
        (self.root / "tests/e2e").mkdir(parents=True)
        shutil.copy(ROOT / "tests/e2e/kvorum_releases.py", self.root / "tests/e2e")
        self.environment = {"PATH": f"{self.scripts}:{os.environ['PATH']}", "HOME": str(self.root), "JOBS": "1"}
        self.stub("install-packages")
        self.run_("git", "init", "-q")
        self.run_("git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-qm", "first",
                  "--allow-empty")

    def stub(self, name, status=0):
        path = self.scripts / name
        path.write_text(f'#!/bin/sh\necho {name} >>"{self.root}/calls"\nexit {status}\n')
        path.chmod(0o755)

    def calls(self):
        return (self.root / "calls").read_text().split()

    def run_(self, *command):
        return subprocess.run(command, cwd=self.root, env=self.environment, text=True, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


class Ci(Repository):
    def run_ci(self, failing=None):
        (self.root / "calls").write_text("")
        for name in STEPS:
            self.stub(name, status=int(name == failing))
        return self.run_("scripts/ci")

    def test_the_summary_has_the_cpu_time_of_each_step(self):
        done = self.run_ci()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, r"passed +make test +\d+ s +\d+ s of CPU")
        self.assertRegex(done.stdout, r"total +\d+ s +\d+ s of CPU")

    def test_a_finding_ends_the_run_before_any_test(self):
        self.assertEqual(self.run_ci(failing="static-checks").returncode, 1)
        self.assertEqual(self.calls(), ["install-packages", "static-checks"])

    def test_any_later_step_fails_the_run_and_stops_no_other(self):
        for name in STEPS[1:]:
            with self.subTest(name):
                done = self.run_ci(failing=name)
                self.assertEqual(done.returncode, 1)
                self.assertRegex(done.stdout, r"FAILED +\w.* s of CPU")
                self.assertEqual(set(self.calls()), {"install-packages", *STEPS})


class Qualify(Repository):
    def setUp(self):
        super().setUp()
        (self.root / ".gitignore").write_text("*\n!edited\n")
        shutil.copy(ROOT / "CMakeLists.txt", self.root)
        for name in "make", "build-released", "build-optimized":
            self.stub(name)

    def qualify(self, *checks, cases=""):
        """Returns the exit code, the targets that ran, and the results other than a pass."""
        (self.scripts / "make").write_text(f'#!/bin/sh\necho "ran $1"\ncase $1 in {cases} esac\n')
        done = self.run_("setsid", "--wait", "scripts/qualify", *checks)
        rows = re.findall(r"^\| (\S+) \| \S+ \| (.*) \|$", done.stdout, re.M)[1:]
        return (done.returncode, re.findall("^ran (.*)", done.stdout, re.M),
                {check: result for check, result in rows if result != "passed"})

    def test_failed_and_skipped_checks_are_no_pass_and_run_again(self):
        code, ran, results = self.qualify(cases="tsan) exit 1;; compat) echo 'OK (skipped=2)';;")
        self.assertEqual((code, len(ran), results), (1, 23, {"tsan": "FAILED", "compat": "skipped cases"}))
        self.assertEqual(self.qualify(), (0, ["tsan", "compat"], {}))
        self.assertEqual(self.qualify("fuzz"), (0, ["fuzz"], {}))

    def test_each_part_of_the_campaign_is_a_check(self):
        parts = re.findall(r"^part (\w+)", (ROOT / "scripts/campaign").read_text(), re.M)
        failed = self.qualify(cases="campaign) exit 1;;")[2]
        self.assertEqual(list(failed), [f"campaign-{part}" for part in parts if part != "fuzz"])

    def test_it_resumes_at_the_interrupted_check(self):
        self.assertEqual(self.qualify(cases="cross) kill 0;;")[0], 130)
        self.assertEqual(self.qualify(), (0, ["cross", "deploy-test", "bench-check"], {}))

    def test_another_clone_resumes_from_the_committed_table(self):
        self.qualify(cases="cross) exit 1;;")
        (results,) = (self.root / "build/qualify").iterdir()
        table = self.root / f"tests/qualified/{results.name}.md"
        table.parent.mkdir(parents=True)
        table.write_text(self.run_("scripts/qualify").stdout)
        shutil.rmtree(results)
        self.assertEqual(self.qualify(), (0, ["cross"], {}))
        self.assertEqual(self.qualify("fuzz", cases="fuzz) exit 1;;"), (1, ["fuzz"], {"fuzz": "FAILED"}))

    def test_a_result_belongs_to_a_commit(self):
        self.assertEqual(self.qualify("tsan", cases="tsan) touch edited;;")[2]["tsan"], "sources changed")
        self.assertEqual(self.qualify(), (1, [], {}))


class Optimized(Repository):
    def commit(self, path):
        (self.root / path).parent.mkdir(exist_ok=True)
        (self.root / path).touch()
        self.run_("git", "add", ".")
        self.run_("git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-qm", path)

    def test_only_a_change_of_the_programs_builds_them_again(self):
        (self.root / ".gitignore").write_text("/build\n/calls\n")
        shutil.copy(ROOT / "Dockerfile", self.root)
        self.stub("cmake", status=1)
        self.commit("raft/core.cc")
        self.assertIn("building", self.run_("scripts/build-optimized").stdout)
        (self.root / "build/optimized/built-commit").write_text(self.run_("git", "rev-parse", "HEAD").stdout)
        for path, builds in ("tests/a_test.cc", False), ("raft/README.md", False), ("raft/log.cc", True):
            self.commit(path)
            self.assertEqual("building" in self.run_("scripts/build-optimized").stdout, builds, path)


class Lint(Repository):
    def test_it_fails_without_the_history(self):
        done = self.run_("scripts/lint-new")
        self.assertEqual(done.returncode, 1)
        self.assertIn("git fetch --unshallow", done.stdout)


class Released(Repository):
    def provide(self, tool_status):
        commit = self.run_("git", "rev-parse", "HEAD").stdout[:7]
        folder = self.root / "prebuilt" / commit
        folder.mkdir(parents=True)
        (folder / "kvorum-server.xz").write_bytes(lzma.compress(b"#!/bin/sh\necho server\n"))
        (folder / "kvorum-tool").write_text(f"#!/bin/sh\nexit {tool_status}\n")
        self.environment["RELEASED_PROGRAMS"] = str(folder.parent)
        self.stub("cmake", status=1)
        return self.run_("scripts/build-released", commit), self.root / ".cache/kvorum/released" / commit

    def test_prebuilt_programs_are_copied(self):
        done, cached = self.provide(tool_status=0)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.run_(cached / "kvorum-server").stdout, "server\n")

    def test_a_program_that_does_not_start_here_is_built_instead(self):
        done, cached = self.provide(tool_status=127)
        self.assertIn("building", done.stdout)
        self.assertFalse(cached.exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
