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
STEPS = ("static-checks", "make", "build-released", "test", "sanitize")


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

    def commit(self, path, text=""):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)
        self.run_("git", "add", ".")
        self.run_("git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-qm", path)

    def calls(self):
        return (self.root / "calls").read_text().split()

    def run_(self, *command):
        return subprocess.run(command, cwd=self.root, env=self.environment, text=True, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


class Ci(Repository):
    def run_ci(self, *steps, failing=None):
        (self.root / "calls").write_text("")
        for name in STEPS:
            self.stub(name, status=int(name == failing))
        return self.run_("scripts/ci", *steps)

    def test_the_summary_has_the_cpu_time_of_each_step(self):
        done = self.run_ci()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, r"passed +test: make test +\d+ s +\d+ s of CPU")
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

    def test_only_the_named_steps_run(self):
        for steps, calls in ((["static"], {"static-checks"}), (["test"], {"make"}),
                             (["asan", "extended"], {"sanitize", "build-released", "test"})):
            self.assertEqual(self.run_ci(*steps).returncode, 0)
            self.assertEqual(set(self.calls()), {"install-packages", *calls})

    def test_no_test_runs_on_idle_time(self):
        self.run_ci()
        (self.scripts / "sanitize").write_text('#!/bin/sh\necho "$1" $(chrt -p $$ | grep -o IDLE) >>policies\n')
        self.assertEqual(self.run_("scripts/ci").returncode, 0)
        self.assertEqual((self.root / "policies").read_text(), "asan-build IDLE\nasan-units\n")

    def test_an_unknown_step_runs_nothing(self):
        done = self.run_ci("test", "chaos")
        self.assertEqual((done.returncode, self.calls()), (1, []))
        self.assertIn("static test extended asan", done.stdout)


def with_cause(page):
    return page.replace("FAILED | |", "FAILED | The disk was full. | ")


class Qualify(Repository):
    def setUp(self):
        super().setUp()
        self.commit(".gitignore", "/build\n/calls\n/ran\n/scripts\n")
        self.commit("CMakeLists.txt", "project(kvorum VERSION 9.9.9 LANGUAGES C)")
        for name in "make", "build", "build-released", "build-optimized":
            self.stub(name)

    def qualify(self, *checks, cases=""):
        """Returns the exit code, the targets that ran, and the results other than a pass."""
        (self.root / "ran").write_text("")
        (self.scripts / "make").write_text(f'#!/bin/sh\necho "$1" >>ran\ncase $1 in {cases} esac\n')
        self.output = self.run_("setsid", "--wait", "scripts/qualify", *checks)
        rows = re.findall(r"^\| (\S+) \| ([^|]*) \|.* \d+ \| \d+ \|$", self.output.stdout, re.M)
        return (self.output.returncode, (self.root / "ran").read_text().split(),
                {check: result.partition(":")[0] for check, result in rows if result not in ("passed", "not run")})

    def commit_page(self, edit=lambda page: page):
        self.commit("tests/qualified/9.9.9.md", edit((self.root / "build/qualify/9.9.9.md").read_text()))

    def test_failed_and_skipped_checks_are_no_pass_and_run_again(self):
        code, ran, results = self.qualify(cases="tsan) exit 1;; compat) echo 'OK (skipped=2)';;")
        self.assertEqual((code, len(ran), results), (1, 27, {"tsan": "FAILED", "compat": "skipped cases"}))
        self.commit("fix")
        self.assertEqual(self.qualify(), (1, ["compat", "tsan"], {"tsan": "NO CAUSE"}))
        self.commit_page(with_cause)
        self.assertEqual(self.qualify("fuzz"), (0, ["fuzz"], {}))

    def test_a_pass_keeps_the_earlier_failure_and_its_log(self):
        self.qualify("tsan", cases="tsan) echo race; exit 1;;")
        self.commit("fix")
        self.commit_page(with_cause)
        self.assertEqual(self.qualify("tsan")[2], {})
        self.assertRegex(self.output.stdout, r"\| tsan \| passed \| \w+ \| \d+ \| 2 \| 1 \|")
        self.assertRegex(self.output.stdout, r"\| tsan \| 1 \| \w+ \| \d+ \| FAILED \| The disk was full. \|")
        self.assertRegex(self.output.stdout, r"== tsan: passed, \d+ min")
        self.assertEqual((self.root / "build/qualify/9.9.9/tsan.1.log").read_text(), "race\n")

    def test_a_pass_without_a_change_is_a_finding_until_the_failure_has_a_cause(self):
        self.qualify(cases="mutants) exit 1;;")
        self.commit_page()
        self.assertEqual(self.qualify(), (1, ["mutants"], {"mutants": "FINDING"}))
        self.commit("unrelated")
        self.assertEqual(self.qualify("mutants"), (1, ["mutants"], {"mutants": "FINDING"}))
        self.commit_page(with_cause)
        self.assertEqual(self.qualify(), (0, [], {}))
        self.assertEqual(self.output.stdout.count("The disk was full."), 1)

    def test_each_part_of_the_campaign_is_a_check(self):
        parts = re.findall(r"^part (\w+)", (ROOT / "scripts/campaign").read_text(), re.M)
        failed = self.qualify(cases="campaign) exit 1;;")[2]
        self.assertCountEqual(failed, [f"campaign-{part}" for part in parts if part != "fuzz"])

    def test_simulations_use_idle_time_and_the_benchmark_comes_last(self):
        ran = self.qualify(cases="mutants | tsan) chrt -p $$ | grep -q IDLE && echo idle-$1 >>ran; true;;")[1]
        self.assertEqual([target for target in ran if "idle" in target], ["idle-mutants"])
        self.assertEqual(ran[-1], "bench-check")

    def test_it_resumes_at_the_interrupted_check(self):
        self.assertEqual(self.qualify(cases="cross) kill 0;;")[0], 130)
        code, ran, _ = self.qualify()
        timed = [target for target in ran if target not in ("campaign", "mutants")]
        self.assertEqual((code, timed), (0, ["cross", "deploy-test", "bench-check"]))

    def test_another_clone_resumes_from_the_committed_page(self):
        self.qualify(cases="cross) exit 1;;")
        self.commit_page(with_cause)
        self.commit("fix")
        shutil.rmtree(self.root / "build")
        self.assertEqual(self.qualify(), (0, ["cross"], {}))
        self.assertRegex(self.output.stdout, r"\| cross \| passed .* 2 \| 1 \|")
        self.assertEqual(self.qualify("fuzz", cases="fuzz) exit 1;;"), (1, ["fuzz"], {"fuzz": "FAILED"}))

    def test_a_broken_row_is_an_error(self):
        self.qualify("tsan", cases="tsan) exit 1;;")
        self.commit_page(lambda page: page.replace("FAILED | |", "FAILED | The disk\nwas full. |"))
        self.assertEqual(self.qualify(), (1, [], {}))
        self.assertIn("not a row of an attempt", self.output.stdout)

    def test_a_local_pass_does_not_hide_the_failure_of_another_clone(self):
        self.qualify("tsan")
        self.commit_page(lambda page: re.sub(r"passed \| \|", "FAILED | |", page))
        self.assertEqual(self.qualify("fuzz")[2], {"tsan": "FAILED"})

    def test_a_change_of_the_sources_ends_the_run(self):
        self.assertEqual(self.qualify("tsan", "fuzz", cases="tsan) touch edited;;")[1], ["tsan"])

    def test_a_result_belongs_to_a_commit(self):
        self.assertEqual(self.qualify("tsan", cases="tsan) touch edited;;")[2]["tsan"], "sources changed")
        self.assertEqual(self.qualify(), (1, [], {}))


class Optimized(Repository):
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
