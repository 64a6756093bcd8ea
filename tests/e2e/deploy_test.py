# SPDX-License-Identifier: Apache-2.0
"""deploy_test.py <bin folder> <source folder>

Compares deploy/ with the server. The commented configuration has every directive with its default,
and the server accepts it unchanged. The alert rules pass their own tests. The image's script
behaves as users of the Redis image expect.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

BIN, SOURCE = None, None
DIRECTIVE = re.compile(r"^# ([a-z][a-z-]+)(?: (.*))?$")


def run(*argv, **options):
    return subprocess.run(argv, capture_output=True, text=True, timeout=240, **options)


def server(*argv, **options):
    return run(os.path.join(BIN, "kvorum-server"), *argv, **options)


class ConfigurationTest(unittest.TestCase):
    def setUp(self):
        self.path = os.path.join(SOURCE, "deploy/kvorum.conf")
        with open(self.path) as file:
            self.text = file.read()
        self.defaults = dict(re.findall(r"^  --(\S+) (.*?)(?: \(\*\))?$", server("--help", "all").stdout,
                                        re.M))

    def commented(self):
        found = {}
        for line in self.text.splitlines():
            match = DIRECTIVE.match(line)
            if match and match.group(1) in self.defaults and match.group(2) is not None:
                value = match.group(2)
                if not value.rstrip().endswith((".", ",", ":")):
                    found[match.group(1)] = value
        return found

    def test_every_directive_is_there_with_its_default(self):
        self.assertGreater(len(self.defaults), 30)
        self.assertEqual(self.commented(), self.defaults)

    def test_it_is_accepted_as_it_stands_and_uncommented(self):
        self.assertEqual(server("--check-config", self.path).returncode, 0)
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write("".join(f"{k} {v}\n" for k, v in self.commented().items()))
            file.flush()
            checked = server("--check-config", file.name)
            self.assertEqual(checked.returncode, 0, checked.stdout)

    def test_directives_of_redis_8_10_are_accepted(self):
        checked = server("--check-config", "--backupdirname", "saved", "--backup-sealed-ttl", "60",
                         "--hash-min-template-entries", "4")
        self.assertEqual(checked.returncode, 0, checked.stdout)

    def test_a_file_that_would_not_be_loaded_is_refused(self):
        checked = server("--check-config", "--preload-file", "rdb:dump.rdb")
        self.assertEqual(checked.returncode, 1, checked.stdout)
        self.assertIn("Use import instead", checked.stdout)

    def test_the_image_s_file_is_accepted(self):
        checked = server("--check-config", os.path.join(SOURCE, "deploy/docker/kvorum.conf"))
        self.assertEqual(checked.returncode, 0, checked.stdout)


class RulesTest(unittest.TestCase):
    def test_promtool_agrees(self):
        folder = os.path.join(SOURCE, "deploy/prometheus")
        for argv in (("check", "rules", "rules.yml"), ("check", "config", "prometheus.yml"),
                     ("test", "rules", "rules_test.yml", "rules_day_test.yml")):
            checked = run("promtool", *argv, cwd=folder)
            self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)

    def test_every_alert_fires_in_a_test_and_links_to_its_runbook_section(self):
        rules, runbook = (pathlib.Path(SOURCE, path).read_text() for path in (
            "deploy/prometheus/rules.yml", "docs/troubleshooting.md"))
        tests = "".join(path.read_text() for path in pathlib.Path(SOURCE, "deploy/prometheus").glob("*_test.yml"))
        sections = {title.lower().replace(" ", "-"): text
                    for title, text in re.findall(r"^### (.* alerts)\n([^#]*(?:#[^#]+)*?)(?=^##)", runbook, re.M)}
        for rule in rules.split("- alert: ")[1:]:
            name = rule.split()[0]
            self.assertIn(f'alertname="{name}"', tests)
            anchor = re.search(r"runbook_url: docs/troubleshooting.md#(\S+)", rule)[1]
            self.assertRegex(sections[anchor], rf"(?m)^\| [\w, ]*\b{name}\b")


class EntrypointTest(unittest.TestCase):
    """Runs the script with substitutes for its programs. Each prints its arguments."""

    def entrypoint(self, *argv, uid=999, umask=0o022, **variables):
        with tempfile.TemporaryDirectory() as stand_ins:
            for name, script in {
                "id": f"echo {uid}",
                "find": 'echo "find $*"',
                "setpriv": 'echo "setpriv $*"',
                "kvorum-server": 'echo "kvorum-server $* umask $(umask)"',
                "kvorum-tool": 'echo "kvorum-tool $*"',
            }.items():
                path = os.path.join(stand_ins, name)
                with open(path, "w") as file:
                    file.write("#!/bin/sh\n" + script + "\n")
                os.chmod(path, 0o755)
            ran = run(os.path.join(SOURCE, "deploy/docker/entrypoint.sh"), *argv, umask=umask,
                      env={"PATH": stand_ins + ":/usr/bin:/bin", **variables})
            self.assertEqual(ran.returncode, 0, ran.stderr)
            return ran.stdout.strip().split("\n")

    def test_the_server_with_the_image_s_file(self):
        own = "/etc/kvorum/kvorum.conf"
        self.assertEqual(self.entrypoint("kvorum-server"), [f"kvorum-server {own} umask 0077"])
        self.assertEqual(self.entrypoint("--port", "7000"),
                         [f"kvorum-server {own} --port 7000 umask 0077"])
        self.assertEqual(self.entrypoint("kvorum-server", "--port", "7000"),
                         [f"kvorum-server {own} --port 7000 umask 0077"])

    def test_a_file_of_one_s_own(self):
        self.assertEqual(self.entrypoint("/my/kv.conf", "--port", "7000"),
                         ["kvorum-server /my/kv.conf --port 7000 umask 0077"])

    def test_the_commands_of_compose_files_for_redis(self):
        own = "/etc/kvorum/kvorum.conf"
        for name in "redis-server", "valkey-server":
            self.assertEqual(self.entrypoint(name, "--appendonly", "yes"),
                             [f"kvorum-server {own} --appendonly yes umask 0077"])
            self.assertEqual(self.entrypoint(name, "/my/redis.conf"),
                             ["kvorum-server /my/redis.conf umask 0077"])

    def test_check_config_reads_the_same_file(self):
        self.assertEqual(self.entrypoint("--check-config", "--port", "7000"),
                         ["kvorum-server --check-config /etc/kvorum/kvorum.conf --port 7000 umask 0077"])

    def test_the_options_of_the_valkey_image(self):
        self.assertEqual(self.entrypoint("/my/kv.conf", VALKEY_EXTRA_FLAGS="--requirepass *"),
                         ["kvorum-server /my/kv.conf --requirepass * umask 0077"])

    def test_another_umask_is_kept(self):
        self.assertEqual(self.entrypoint("/my/kv.conf", umask=0o027),
                         ["kvorum-server /my/kv.conf umask 0027"])

    def test_other_programs(self):
        self.assertEqual(self.entrypoint("kvorum-tool", "wal", "verify", "/data"),
                         ["kvorum-tool wal verify /data"])
        self.assertEqual(self.entrypoint("echo", "hello"), ["hello"])

    def test_root_gives_its_rights_away(self):
        called = self.entrypoint("--port", "7000", uid=0)
        self.assertTrue(called[-2].startswith("find /data ! -user kvorum"), called)
        self.assertEqual(called[-1], "setpriv --reuid=kvorum --regid=kvorum --clear-groups -- "
                                     "kvorum-server /etc/kvorum/kvorum.conf --port 7000")


class OwnFileTest(unittest.TestCase):
    """The script with a user's file. The real server checks the file, and a substitute prints the defaults."""

    def defaults(self, text: str, *options: str, existing: bool = False) -> list[str]:
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name).resolve()
            (folder / "redis.conf").write_text("include more.conf\n")
            (folder / "more.conf").write_text(text)
            if existing:
                (folder / "kvorum-data").mkdir()
            real = pathlib.Path(str(BIN), "kvorum-server").resolve()
            for program, script in {
                "id": "echo 999",
                "kvorum-server": f'[ "$1" != --check-config ] || exec "{real}" "$@"\n'
                                 'echo "$KVORUM_DIR|$KVORUM_BIND|$KVORUM_PROTECTED_MODE"',
            }.items():
                (folder / program).write_text(f"#!/bin/sh\n{script}\n")
                (folder / program).chmod(0o755)
            entrypoint = pathlib.Path(str(SOURCE), "deploy/docker/entrypoint.sh").resolve()
            printed = subprocess.check_output([entrypoint, "redis-server", "redis.conf", *options], cwd=folder,
                                              env={"PATH": f"{folder}:/usr/bin:/bin"}, text=True, timeout=60)
            return printed.strip().replace(str(folder), "/data").split("|")

    def test_the_data_are_in_the_working_directory_unless_the_node_has_another(self) -> None:
        self.assertEqual(self.defaults("maxmemory 1gb\n")[0], "/data")
        self.assertEqual(self.defaults("maxmemory 1gb\n", existing=True)[0], "")
        self.assertEqual(self.defaults("dir /elsewhere\n")[0], "")
        self.assertEqual(self.defaults("", "--dir", "/elsewhere")[0], "")

    def test_all_addresses_are_opened_only_with_a_password(self) -> None:
        self.assertEqual(self.defaults("protected-mode no\n")[1:], ["", ""])
        self.assertEqual(self.defaults("requirepass word\nmetrics-bind ::1\n")[1:], ["0.0.0.0 -::", "yes"])
        self.assertEqual(self.defaults("requirepass word\nbind 127.0.0.1\n")[1:], ["", ""])


class ClusterScriptTest(unittest.TestCase):
    def test_scripts_are_valid_shell(self):
        for name in ("scripts/cluster", "scripts/test", "scripts/build", "scripts/sanitize",
                     "scripts/campaign", "scripts/lint", "scripts/format", "scripts/say.sh",
                     "scripts/install-packages", "scripts/package", "scripts/package-manual",
                     "deploy/debian/postinst", "deploy/debian/prerm", "deploy/debian/postrm",
                     "deploy/docker/healthcheck.sh",
                     "deploy/docker/entrypoint.sh", ".ci/run"):
            checked = run("bash", "-n", os.path.join(SOURCE, name))
            self.assertEqual((name, checked.returncode, checked.stderr), (name, 0, ""))


if __name__ == "__main__":
    BIN, SOURCE = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1], verbosity=2)
