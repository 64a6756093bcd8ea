#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A start with what people have from Redis, secrets, and changes that survive a restart.

Usage: configuration_test.py <kvorum-server> [unittest arguments]"""
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Client, ReplyError, die_with_parent, free_port, wait_until  # noqa: E402
from kvorum_manual import DOCS  # noqa: E402

SERVER = os.path.abspath(sys.argv.pop(1))
REDIS = shutil.which("redis-server")
DEBIAN = "/etc/redis/redis.conf"


class InAFolder(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="kvorum-configuration-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.port = free_port()
        self.processes = []
        self.addCleanup(self.kill)

    def kill(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w") as file:
            file.write(text)
        return self.path(name)

    def read(self, name):
        with open(self.path(name)) as file:
            return file.read()

    def start(self, *arguments, program=SERVER, **environment):
        with open(self.path("log"), "wb") as log:
            process = subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=subprocess.STDOUT, cwd=self.folder,
                                       env={**os.environ, **environment}, preexec_fn=die_with_parent)
        self.processes.append(process)
        return process

    def answers(self, port=None, password=None):
        def client():
            try:
                client = Client(port or self.port)
            except OSError:
                return None
            try:
                if password:
                    client("AUTH", password)
                client("EXISTS", "x")
                return client
            except (OSError, ReplyError) as error:
                client.close()
                if isinstance(error, ReplyError):
                    raise
                return None
        found = wait_until(client, "the server answers")
        self.addCleanup(found.close)
        return found

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(30), 0, self.read("log"))

    def refusal(self, *arguments):
        ran = subprocess.run([SERVER, *arguments], capture_output=True, text=True, timeout=30,
                             cwd=self.folder)
        self.assertEqual(ran.returncode, 1, ran.stdout + ran.stderr)
        return ran.stderr


class FromRedis(InAFolder):
    @unittest.skipUnless(os.access(DEBIAN, os.R_OK), DEBIAN + " cannot be read")
    def test_debian_s_unit_and_file(self):
        ready = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(ready.close)
        ready.bind(self.path("notify"))
        ready.settimeout(30)
        process = self.start(DEBIAN, "--supervised", "systemd", "--daemonize", "no",
                             "--port", str(self.port), "--dir", self.path("data"), "--logfile", "",
                             "--pidfile", self.path("pid"), NOTIFY_SOCKET=self.path("notify"))
        self.assertEqual(ready.recv(100), b"READY=1")
        self.assertEqual(self.answers()("SET", "k", "v"), "OK")
        self.assertEqual(self.read("pid"), f"{process.pid}\n")
        warnings = [line for line in self.read("log").splitlines() if " W " in line]
        self.assertEqual(len(warnings), 1, warnings)
        self.assertIn("not as in Redis: appendonly no (every write always goes to the Raft log on disk); ", warnings[0])
        self.stop(process)
        self.assertFalse(os.path.exists(self.path("pid")))

    @unittest.skipUnless(REDIS, "there is no redis-server")
    def test_every_directive_of_redis_is_known(self):
        redis = self.start("--port", str(self.port), "--dir", self.folder, "--save", "",
                           program=REDIS)
        pairs = self.answers()("CONFIG", "GET", "*")
        self.stop(redis)
        lines = [f'{name.decode()} "{value.decode()}"\n'
                 for name, value in zip(pairs[::2], pairs[1::2], strict=True)]
        self.assertGreater(len(lines), 150)
        checked = subprocess.run([SERVER, "--check-config", self.write("all.conf", "".join(lines))],
                                 capture_output=True, text=True, timeout=30)
        self.assertEqual(checked.returncode, 0, checked.stdout)
        self.assertIn("The server starts with this configuration.", checked.stdout)

    @unittest.skipUnless(REDIS, "there is no redis-server")
    def test_no_start_beside_data_of_redis_and_the_way_out(self):
        old_port = free_port()
        redis = self.start("--port", str(old_port), "--dir", self.folder, "--save", "",
                           program=REDIS)
        old = self.answers(old_port)
        for i in range(20):
            old("SET", f"key {i}", i)
        old("HSET", "hash", "field", "value")
        old("SAVE")
        data = "--port", str(self.port), "--dir"
        self.assertIn("has Redis data (dump.rdb)",
                      self.refusal(*data, self.folder, "--node-id", "2", "--join", f"127.0.0.1:{old_port}"))
        self.assertEqual(sorted(os.listdir(self.folder)), ["dump.rdb", "log"], "nothing was begun")
        # Redis's MIGRATE works, too.
        self.start(*data, self.path("new"))
        new = self.answers()
        recipe = (f"redis-cli -p {old_port} --scan | while read -r key; do redis-cli -p {old_port} "
                  f'MIGRATE 127.0.0.1 {self.port} "$key" 0 5000 COPY REPLACE; done')
        subprocess.run(recipe, shell=True, check=True, timeout=60, stdout=subprocess.DEVNULL)
        self.assertEqual((new("DBSIZE"), new("GET", "key 7"), new("HGET", "hash", "field")),
                         (21, b"7", b"value"))
        self.assertEqual(old("DBSIZE"), 21)
        self.stop(redis)

    def test_config_set_takes_the_values_that_the_server_has_anyway(self) -> None:
        self.start("--port", str(self.port))
        client = self.answers()
        for name, value in (("appendfsync", "always"), ("appendonly", "yes"), ("daemonize", "no"),
                            ("cluster-enabled", "yes")):
            for spelling in value, value.upper():
                self.assertEqual(client("CONFIG", "SET", name, spelling), "OK")
            self.assertEqual(client("CONFIG", "GET", name)[1].decode(), value)
        self.assertRaisesRegex(ReplyError, "majority", client, "CONFIG", "SET", "appendfsync", "everysec")

    def test_switches_that_the_manual_calls_changeable_can_be_flipped(self) -> None:
        self.start("--port", str(self.port))
        page = (DOCS / "configuration.md").read_text("utf-8")
        switches = re.findall(r"^\| `([\w-]+)` \| `(yes|no)` \| yes \|", page, re.M)
        self.assertGreater(len(switches), 5)
        client = self.answers()
        for name, default in switches:
            for value in "no" if default == "yes" else "yes", default:
                self.assertEqual(client("CONFIG", "SET", name, value), "OK", name)

    def test_check_config_starts_nothing(self):
        path = self.write("a.conf", f"port {self.port}\nreplicaof 10.0.0.1 6379\nprot 1\n")
        checked = subprocess.run([SERVER, "--check-config", path], capture_output=True, text=True,
                                 timeout=30, cwd=self.folder)
        self.assertEqual((checked.returncode, checked.stderr), (1, ""))
        for text in "taken:\n  port\n", "a.conf:2: 'replicaof ", "a.conf:3: unknown directive 'prot'":
            self.assertIn(text, checked.stdout)
        self.assertEqual(os.listdir(self.folder), ["a.conf"])


class Listening(InAFolder):
    def test_a_peer_port_on_all_addresses_is_logged(self) -> None:
        # The resolver refuses an empty label without asking a name server.
        self.start("--cluster-nodes", f"1=bad..name:{self.port}@{free_port()}")
        self.answers()
        wait_until(lambda: "the peer port listens on all addresses" in self.read("log"), "the warning")

    def test_under_systemd_a_missing_address_is_awaited(self) -> None:
        options = "--port", str(self.port), "--bind", "192.0.2.1"  # reserved for documentation
        self.assertIn("cannot listen on 192.0.2.1", self.refusal(*options))
        self.start(*options, NOTIFY_SOCKET=self.path("notify"))
        wait_until(lambda: "for the address 192.0.2.1" in self.read("log"), "the server waits")

    def test_systemd_does_not_wait_for_the_other_members(self) -> None:
        ready = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        ready.bind(self.path("notify"))
        ready.settimeout(30)
        members = " ".join(f"{n}=127.0.0.1:{free_port()}@{free_port()}" for n in (1, 2, 3))
        self.start("--node-id", "1", "--cluster-nodes", members, NOTIFY_SOCKET=self.path("notify"))
        self.assertEqual(ready.recv(100), b"READY=1")


class Secrets(InAFolder):
    def test_ps_does_not_show_them(self):
        process = self.start("--port", str(self.port), "--requirepass", "hunter2",
                             "--cluster-secret=0123456789abcdef", "--dir", self.path("data"))
        self.answers(password="hunter2")
        with open(f"/proc/{process.pid}/cmdline") as file:
            shown = file.read().split("\0")
        self.assertEqual(shown, [SERVER, "--port", str(self.port), "--requirepass", "*******",
                                 "--cluster-secret=****************", "--dir", self.path("data"), ""])

    def test_a_changed_password_survives_a_restart(self):
        path = self.write("a.conf", f"# mine\nport {self.port}\ndir {self.path('data')}\n")
        process = self.start(path)
        client = self.answers()
        self.assertEqual(client("CONFIG", "SET", "requirepass", "new"), "OK")
        self.assertEqual(client("CONFIG", "REWRITE"), "OK")
        self.assertTrue(self.read("a.conf").startswith("# mine\n"))
        self.stop(process)
        self.start(path)
        wait_until(lambda: self.refuses_strangers(), "the server wants the new password")
        self.answers(password="new")

    def refuses_strangers(self):
        try:
            with Client(self.port) as client:
                client("EXISTS", "x")
                return False
        except ReplyError as error:
            return error.word == "NOAUTH"
        except OSError:
            return False


if __name__ == "__main__":
    unittest.main(verbosity=2)
