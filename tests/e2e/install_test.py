# SPDX-License-Identifier: Apache-2.0
"""install_test.py <build folder> <source folder>

Installs into a folder of its own, as `make install` does, and uses what is there.
"""
import os
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Client, die_with_parent, free_port, wait_until  # noqa: E402

BUILD, SOURCE = None, None


def run(*argv, **options):
    done = subprocess.run(argv, capture_output=True, text=True, timeout=60, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class InstallTest(unittest.TestCase):
    def setUp(self):
        holder = tempfile.TemporaryDirectory(prefix="kvorum-test-")
        self.addCleanup(holder.cleanup)
        self.folder = holder.name

    def install(self, prefix, destdir=""):
        run("cmake", "--install", BUILD, "--prefix", prefix, env={**os.environ, "DESTDIR": destdir})

    def read(self, path):
        with open(self.folder + path) as file:
            return file.read()

    def test_a_system_s_folders(self):
        self.install("/usr", destdir=self.folder)
        unit = self.read("/usr/lib/systemd/system/kvorum.service")
        self.assertIn("ExecStart=/usr/bin/kvorum-server /etc/kvorum/kvorum.conf", unit)
        for line in "Type=notify", "RuntimeDirectory=kvorum", "ReadWritePaths=-/etc/kvorum/":
            self.assertIn(line, unit.splitlines())
        self.assertIn("\ndir /var/lib/kvorum\n", self.read("/etc/kvorum/kvorum.conf"))
        self.assertIn("u kvorum ", self.read("/usr/lib/sysusers.d/kvorum.conf"))
        self.assertTrue(os.path.exists(self.folder + "/usr/share/doc/kvorum/docs/deployment.md"))
        self.assertTrue(os.path.exists(self.folder + "/usr/share/doc/kvorum/docs/recover/quorum-loss.md"))

    def test_the_operator_s_configuration_stays(self):
        self.install("/usr/local", destdir=self.folder)
        with open(self.folder + "/etc/kvorum/kvorum.conf", "w") as file:
            file.write("port 7000\n")
        self.install("/usr/local", destdir=self.folder)
        self.assertEqual(self.read("/etc/kvorum/kvorum.conf"), "port 7000\n")

    def test_it_serves_from_any_folder(self):
        self.install(self.folder)
        port = free_port()
        server = subprocess.Popen(
            [self.folder + "/bin/kvorum-server", self.folder + "/etc/kvorum/kvorum.conf",
             "--port", str(port)], cwd="/", stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
        try:
            def answers():
                try:
                    with Client(port) as client:
                        return client("SET", "key", "value") == "OK"
                except ConnectionRefusedError:
                    return False
            wait_until(answers, "a server that takes writes")
            self.assertTrue(os.path.exists(self.folder + "/var/lib/kvorum/identity"))
            with open(f"/proc/{server.pid}/maps") as maps:
                runtime = set(re.findall(r"/\S*/lib(?:stdc\+\+|gcc_s)\S*", maps.read()))
            own = os.path.realpath(self.folder) + "/lib/kvorum/"
            self.assertEqual(runtime, {own + "libstdc++.so.6", own + "libgcc_s.so.1"})
        finally:
            server.terminate()
            self.assertEqual(server.wait(10), 0)

    def test_libraries_are_searched_only_in_its_own_folder(self):
        self.install(self.folder)
        own = ["$ORIGIN/../lib/kvorum"]
        for path, expected in {"bin/kvorum-server": own, "bin/kvorum-tool": own,
                               "lib/kvorum/libstdc++.so.6": [], "lib/kvorum/libgcc_s.so.1": []}.items():
            headers = run("objdump", "-p", f"{self.folder}/{path}")
            self.assertEqual(re.findall(r"^ +R(?:UN)?PATH +(.*)", headers, re.M), expected, path)

    def test_manual_pages_have_every_directive(self):
        self.install(self.folder)
        usage = run(self.folder + "/bin/kvorum-server", "--help", "all")
        directives = set(re.findall(r"^  --(\S+)", usage, re.M))
        for page in ("man1/kvorum-server.1", "man5/kvorum.conf.5"):
            text = self.read("/share/man/" + page).replace("\\-", "-")
            self.assertEqual(set(re.findall(r"^\.B (?:--)?([a-z-]+) ", text, re.M)), directives)

    def test_both_programs_name_version_and_commit(self):
        commit = ""
        if os.path.exists(os.path.join(SOURCE, ".git")):
            commit = r"\+[0-9a-f]{12,}(-dirty)?"
        for name in ("kvorum-server", "kvorum-tool"):
            self.assertRegex(run(os.path.join(BUILD, "bin", name), "--version"),
                             rf"^{name} \d+\.\d+\.\d+{commit}\n$")


if __name__ == "__main__":
    BUILD, SOURCE = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1], verbosity=2)
