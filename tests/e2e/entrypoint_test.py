# SPDX-License-Identifier: Apache-2.0
"""entrypoint_test.py <kvorum-server>

The image's entry point and the real server, started as root. The user nobody stands for kvorum, and a temporary
folder for /data. `make deploy-test` runs the real image.
"""
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Client, ReplyError, free_port, wait_until

SERVER = Path(sys.argv.pop(1)).absolute()
ENTRYPOINT = Path(__file__).resolve().parents[2] / "deploy/docker/entrypoint.sh"
SUBSTITUTES = {
    "setpriv": 'shift 2; exec /usr/bin/setpriv --reuid=65534 --regid=65534 --pdeathsig=KILL "$@"',
    "find": "exit 1",  # as with a read-only file in /data
}


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Entrypoint(unittest.TestCase):
    def setUp(self):
        prefix = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-")))
        prefix.chmod(0o755)
        shutil.copytree(SERVER.parent / "../lib/kvorum", prefix / "lib/kvorum")
        self.folder = prefix / "bin"
        self.folder.mkdir()
        self.folder.chmod(0o777)
        for name, script in SUBSTITUTES.items():
            self.write(name, f"#!/bin/sh\n{script}\n", 0o755)
        shutil.copy(SERVER, self.folder)
        (self.folder / "redis-server").symlink_to(ENTRYPOINT)
        self.port = free_port()
        self.write("config", f"bind 127.0.0.1\nport {self.port}\nwal-segment-size 1mb\n", 0o644)

    def write(self, name, text, mode):
        (self.folder / name).write_text(text)
        (self.folder / name).chmod(mode)

    def start(self, *argv, **variables):
        process = subprocess.Popen(argv or [ENTRYPOINT, "redis-server", "config"], cwd=self.folder, text=True,
                                   env={"PATH": f"{self.folder}:/usr/bin:/bin", **variables},
                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def logs_in(self, password):
        with Client(self.port) as client:
            return client.pipeline([("AUTH", password)]) == ["OK"]

    def check_password_file(self, mode):
        self.write("password", "", mode)
        self.assertIn("is empty", self.start(KVORUM_REQUIREPASS_FILE="password").communicate(timeout=PATIENCE_S)[1])
        self.write("password", "old\r\n", mode)
        self.start(KVORUM_REQUIREPASS_FILE="password")
        wait_until(lambda: self.logs_in("old"), "the password works")
        self.write("password", "new\n", mode)
        with Client(self.port) as client:
            client("AUTH", "old")
            wait_until(lambda: client("SET", "key", "value"), "a write")
            self.assertEqual(client("RAFT", "RELOAD-SECRETS"), [b"requirepass-file"])
        wait_until(lambda: self.logs_in("new") and not self.logs_in("old"), "only the new password works")

    def test_the_server_checks_and_reloads_a_password_file(self):
        self.check_password_file(0o644)

    def test_the_same_if_only_root_may_read_it(self):
        self.check_password_file(0o600)
        self.write("next", "newer\n", 0o600)
        (self.folder / "next").rename(self.folder / "password")
        with Client(self.port) as client, self.assertRaisesRegex(ReplyError, "has been replaced"):
            client("AUTH", "new")
            client("RAFT", "RELOAD-SECRETS")

    def test_the_upgrade_of_a_password_file_with_cr_lf_is_no_edit(self):
        released = self.start(KVORUM_REQUIREPASS="retired\r")  # as the entry point of 0.5.0 passed it
        wait_until(lambda: self.logs_in("retired\r"), "the password works")
        with Client(self.port) as client:
            client("AUTH", "retired\r")
            client("ACL", "SETUSER", "shop", "on", ">word")
            client("CONFIG", "SET", "requirepass", "present")
        released.terminate()
        released.wait()
        self.write("password", "retired\r\n", 0o644)
        self.start(KVORUM_REQUIREPASS_FILE="password")
        wait_until(lambda: self.logs_in("present"), "the password works")
        with Client(self.port) as client:
            client("AUTH", "present")
            client("SET", "key", "value")
        time.sleep(1)  # an edit would be applied by now
        self.assertEqual((self.logs_in("present"), self.logs_in("retired")), (True, False))

    def test_a_shell_finds_redis_server_and_the_tool_says_that_it_has_no_file(self):
        shell = self.start(ENTRYPOINT, "sh", "-c", 'redis-server config --requirepass "$WORD"', WORD="word")
        wait_until(lambda: self.logs_in("word"), "the password works")
        self.assertEqual((self.folder / "identity").stat().st_uid, 65534)
        reload = [SERVER.with_name("kvorum-tool"), "reload-secrets", f"127.0.0.1:{self.port}"]
        wait_until(lambda: "has neither requirepass-file" in subprocess.run(
            reload, env={"REDISCLI_AUTH": "word"}, capture_output=True, text=True, check=False).stderr, "a warning")
        shell.terminate()
        self.assertEqual(shell.wait(PATIENCE_S), 0)

    def test_the_password_variable_of_another_image_leaves_no_open_server(self) -> None:
        for name, value in {"REDIS_PASSWORD": "word", "VALKEY_PASSWORD": "word", "REDIS_PASSWORD_FILE": "/word",
                            "VALKEY_PASSWORD_FILE": "/word", "REDIS_ARGS": "--save 60 1\n--REQUIREPASS word\n",
                            "REDIS_EXTRA_FLAGS": "--aclfile /users", "REDIS_ACLFILE": "/users"}.items():
            for options in (), ("--requirepass", ""), ("--user", "app", "on", ">word"):
                with self.subTest(name=name, options=options):
                    refused = self.start(ENTRYPOINT, "config", *options, **{name: value})
                    self.assertIn(f"{name} is set", refused.communicate(timeout=PATIENCE_S)[1])
                    self.assertEqual(refused.returncode, 1)

    def test_that_variable_is_harmless_beside_a_password_or_if_it_is_empty(self) -> None:
        for options in ("--requirepass", "word"), ("--user", "default", "on", ">word", "+@all"):
            server = self.start(ENTRYPOINT, "config", *options, REDIS_PASSWORD="word")
            wait_until(lambda: self.logs_in("word"), "the password works")
            server.terminate()
            self.assertEqual(server.wait(PATIENCE_S), 0)
        checked = self.start(ENTRYPOINT, "--check-config", "config", REDIS_PASSWORD="", REDIS_ARGS="--save 60 1")
        self.assertEqual(checked.wait(PATIENCE_S), 0)

    def test_a_shell_with_options_gives_way_to_the_server(self):
        shell = self.start(ENTRYPOINT, "sh", "-euc", f'true; {self.folder}/redis-server config --requirepass word')
        wait_until(lambda: self.logs_in("word"), "the password works")
        shell.terminate()
        self.assertEqual(shell.wait(PATIENCE_S), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
