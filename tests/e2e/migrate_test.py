#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kvorum-tool migrate, and RDB files that go into a running cluster. import_test.py has the replication itself.

Usage: migrate_test.py <kvorum-server> [unittest arguments]"""
import os
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from kvorum_cluster import Client, Cluster, free_port, wait_until
from redis_server import Redis, content, differences, fill

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")
SCRIPT = Path(__file__).resolve().parents[2] / "scripts/move-from-redis"


class Migrate(unittest.TestCase):
    def start(self, *redis_options, options=(), nodes=1):
        self.redis = self.enterContext(Redis(*redis_options))
        cluster = self.cluster = self.enterContext(Cluster(SERVER, nodes=nodes, options=options))
        number = cluster.wait_for_follower() if nodes > 1 else cluster.wait_for_leader()
        self.client = self.enterContext(cluster.client(number, proxy=True, timeout=60))
        self.source = f"127.0.0.1:{self.redis.port}"
        self.target = f"127.0.0.1:{cluster.nodes[number].port}"

    def run_program(self, *line, code=0, answer="yes", **environment):
        run = subprocess.run(line, input=answer, capture_output=True, text=True, timeout=120, check=False,
                             env={**os.environ, **environment})
        self.assertEqual(run.returncode, code, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def keys(self):
        return len(content(self.redis.client).keys() - {"functions"})

    def migrate(self, *options, **more):
        return self.run_program(TOOL, "migrate", self.source, self.target, *options, **more)

    def test_all_types_are_compared_and_missing_commands_are_named(self):
        self.start("--enable-debug-command", "yes", nodes=3)
        fill(self.redis.client, 100)
        self.redis("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        self.assertRegex(self.migrate(answer="no", code=1), "(?s)lacks the command debug.*no cutover")
        self.redis("SET", "later", 1)
        self.assertIn(f"{self.keys()} compared values are equal", self.migrate("--yes", answer=""))
        self.assertEqual(differences(self.redis.client, self.client), [])
        self.assertEqual(self.client("INCR", "later"), 2)

    def test_replicaof_warns_of_a_redis_cluster(self):
        self.start("--cluster-enabled", "yes", "--cluster-port", free_port())
        self.client("REPLICAOF", "127.0.0.1", self.redis.port)
        wait_until(lambda: "only the keys of its own slots" in self.cluster.log_tail(1), "the warning")

    def test_keys_of_foreign_types_are_counted_or_left_out(self):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")
        vectors = b"\x81\xbd\xe7-\xa2\xbb\x1e\xb4\x00\x02\x02\x05\x01e\x00"
        array = b"\x02\x01\x01\x00\x03\x01x\x01\x01" + bytes(8)
        path.write_bytes(b"REDIS0014\x07\x01v" + vectors + b"\x1c\x01a" + array + b"\x07\x01w" + vectors
                         + b"\x00\x01k\x01v\xff" + bytes(8))
        self.start()
        restore = TOOL, "restore", path, "--to", self.target
        self.assertRegex(self.run_program(*restore, code=1),
                         "byte 9: the key 'v' .* 1 key is an array, 2 keys are of the module type vectorset")
        self.run_program(*restore, "--match", "k*")
        self.assertEqual(self.client("KEYS", "*"), [b"k"])
        self.run_program(TOOL, "export", path, path.with_name("part.rdb"), "--match", "k*")
        path.write_bytes(b"REDIS0014\x00\x01l\x01v\xfe\x14\x00\x01m\x01v\xff" + bytes(8))
        self.assertIn("database 20", self.run_program(*restore, code=1))
        self.run_program(*restore, "--db", "0")
        self.assertEqual(self.client("MGET", "l", "m"), [b"v", None])

    def test_module_data_outside_of_keys_are_named(self):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")
        module = 0xB1C76DCA97B4D01F.to_bytes(8, "big")
        path.write_bytes(b"REDIS0010\xf7\x81" + module + b"\x02\x01\x00\xfe\x00\x00\x01k\x01v\xff" + bytes(8))
        self.start(options=("--import", path))
        wait_until(lambda: "import: ended, 1 keys" in self.cluster.log_tail(1), "the import")
        self.assertRegex(self.cluster.log_tail(1), r"data of the module type sc\w{7} outside of keys")

    def test_the_cutover_follows_a_new_leader(self):
        self.start(nodes=3)
        self.redis("SET", "a", 1)
        leader = self.cluster.wait_for_leader()
        with subprocess.Popen([TOOL, "migrate", self.source, self.target], stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE) as tool:
            self.assertEqual(tool.stderr.read(6), b"Kvorum")
            self.cluster.kill(leader)
            self.assertEqual(self.redis.client.pipeline([("INCR", "a"), ("WAIT", 1, 30_000)]), [2, 1])
            said = tool.communicate(b"yes\n", timeout=120)[1]
        self.assertEqual(tool.returncode, 0, said)
        self.assertEqual(self.client("INCR", "a"), 3)

    def test_a_different_value_stops_the_cutover(self):
        self.start()
        self.redis("ZADD", "z", 1, "member")
        self.migrate(answer="no", code=1)
        self.redis("EVAL", "redis.set_repl(redis.REPL_NONE); redis.call('ZADD', 'z', 2, 'member')", 0)
        self.assertIn("the key 'z' of database 0 differs", self.migrate(code=1))
        self.assertEqual(self.redis("SET", "unpaused", 1), "OK")

    def test_sources_that_would_lose_data_are_refused(self):
        self.start("--databases", 20)
        with Client(self.redis.port) as sentinel:
            sentinel("SUBSCRIBE", "__sentinel__:hello")
            self.assertIn("SENTINEL REMOVE", self.migrate(code=1))
        self.redis.client.pipeline([("SELECT", 17), ("SET", "a", 1)])
        self.assertIn("has keys in db17", self.migrate(code=1))
        with Redis("--cluster-enabled", "yes", "--cluster-port", free_port()) as shard:
            self.source = f"127.0.0.1:{shard.port}"
            self.assertIn("no master for slot 0", self.migrate(code=1))
        with Cluster(SERVER, nodes=1) as other:
            self.source = f"127.0.0.1:{other.nodes[other.wait_for_leader()].port}"
            self.assertIn("is a Kvorum node", self.migrate(code=1))
        self.assertEqual(self.client("SET", "writable", 1), "OK")

    def test_a_redis_that_cannot_pause_only_writes_is_refused_before_the_copy(self):
        class OldRedis(socketserver.BaseRequestHandler):
            def handle(self):
                while request := self.request.recv(4096):
                    self.request.sendall(b"$22\r\nredis_version:6.0.20\r\n\r\n" * request.count(b"*"))
        self.start()
        with socketserver.TCPServer(("127.0.0.1", free_port()), OldRedis) as old:
            threading.Thread(target=old.handle_request, daemon=True).start()
            self.source = f"127.0.0.1:{old.server_address[1]}"
            self.assertIn("needs 6.2", self.migrate(code=1))
        self.assertEqual(self.client("SET", "writable", 1), "OK")

    def test_the_script_takes_options_of_redis_cli_and_a_user_with_few_rights(self):
        pem, port = self.enterContext(tempfile.TemporaryDirectory()) + "/both.pem", free_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=source", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem], check=True, capture_output=True)
        self.start("--tls-port", port, "--tls-cert-file", pem, "--tls-key-file", pem, "--tls-auth-clients", "no",
                   options=("--tls-replication", "yes", "--tls-ca-cert-file", pem))
        self.source = f"127.0.0.1:{port}"
        self.redis("ACL", "SETUSER", "mover", "on", ">secret", "+info", "+client")
        self.redis("SET", "a", 1)
        self.assertIn("TLS", self.migrate("--from-cacert", pem, "--from-sni", "other.example", code=1))
        environment = {"MIGRATE_TOOL": str(TOOL),
                       "FROM_OPTIONS": f"-u rediss://mover:s%65cret@{self.source} --cacert {pem} --sni other"}
        self.assertIn("PUBSUB NUMSUB fails", self.run_program(SCRIPT, self.source, self.target, code=1, **environment))
        self.redis("ACL", "SETUSER", "mover", "+pubsub")
        self.assertIn("cannot compare", self.run_program(SCRIPT, self.source, self.target, code=1, **environment))
        self.redis("ACL", "SETUSER", "mover", "~*", "+@read", "+select")
        self.assertIn("values are equal", self.run_program(SCRIPT, self.source, self.target, **environment))
        self.assertEqual(self.client("INCR", "a"), 2)

    def test_force_cuts_over_without_the_checks_that_the_user_may_not_run(self):
        self.start()
        self.redis("ACL", "SETUSER", "mover", "on", ">secret", "+info", "+client")
        self.redis("SET", "a", 1)
        self.assertIn("cannot compare", self.migrate("--from-user", "mover", "--force", FROM_PASSWORD="secret"))
        self.assertEqual(self.client("INCR", "a"), 2)

    def test_an_rdb_file_goes_into_a_running_cluster(self):
        self.start()
        fill(self.redis.client, 50)
        self.redis("FUNCTION", "FLUSH")
        self.redis.client.pipeline([("SET", "short", 1, "PX", 200), ("SAVE",)])
        wait_until(lambda: not self.redis("EXISTS", "short"), "the expiry")
        file = Path(self.redis.folder, "dump.rdb")
        self.assertIn(f"{self.keys()} keys restored", self.run_program(TOOL, "restore", file, "--to", self.target))
        self.assertEqual(content(self.client).keys(), content(self.redis.client).keys())
        self.assertGreater(self.client("TTL", "t:4"), 9000)
        file.write_bytes(file.read_bytes()[:-20])
        self.assertIn("dump.rdb", self.run_program(TOOL, "restore", file, "--to", self.target, code=1))

    def test_the_keys_of_an_rdb_file_keep_their_deadlines_in_a_slow_restore(self):
        self.start()
        elements = [f"{number:0200}" for number in range(10_000)]
        self.redis.client.pipeline([("RPUSH", key, *elements) for key in ("large", "large lock")])
        self.redis.client.pipeline([("SET", "small", 1, "EX", 9000), ("EXPIRE", "large", 9000),
                                    ("SET", "lock", 1, "EX", 2), ("EXPIRE", "large lock", 2), ("SAVE",)])
        self.client("CLIENT", "PAUSE", 3000, "WRITE")
        self.run_program(TOOL, "restore", Path(self.redis.folder, "dump.rdb"), "--to", self.target)
        self.assertEqual(sorted(self.client("KEYS", "*")), [b"large", b"small"])
        for key in "large", "small":
            self.assertEqual(self.client("PEXPIRETIME", key), self.redis("PEXPIRETIME", key))


if __name__ == "__main__":
    unittest.main(verbosity=2)
