# SPDX-License-Identifier: Apache-2.0
"""standalone_role_test.py <kvorum-server>

redis-cli and the commands of operators at the proxy ports of two shards with `proxy-role standalone`.
"""
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Client, ReplyError, wait_until
from kvorum_groups import Groups, key_in

SERVER = sys.argv.pop(1)
NEAR, FAR = key_in(0, 8191), key_in(8192, 16383)


class StandaloneRole(unittest.TestCase):
    def setUp(self) -> None:
        options = ["--proxy-role", "standalone"]
        self.cluster = self.enterContext(Groups(SERVER, first=2, options=options))
        self.cluster.finish_starts()
        self.cluster.settle(2)
        self.clients = [self.connect(number) for number in range(1, 7)]
        for client in self.clients:
            client("CLIENT", "SETNAME", "worker")
        wait_until(lambda: all(self.workers(client) == 6 for client in self.clients), "all nodes know each other")

    def connect(self, number: int) -> Client:
        return self.enterContext(self.cluster.client(number, proxy=True, timeout=60))

    @staticmethod
    def workers(client: Client) -> int:
        return client("CLIENT", "LIST").count(b" name=worker ")

    def redis_cli(self, port: int, *words: object, typed: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(["redis-cli", "-p", str(port), *map(str, words)], input=typed, capture_output=True,
                              text=True, timeout=60, check=False)

    def test_a_debugging_session_writes_nothing(self) -> None:
        script = Path(self.cluster.folder, "script.lua")
        script.write_text("return redis.call('SET', KEYS[1], 1)")
        for key in NEAR, FAR:
            done = self.redis_cli(self.cluster.nodes[1].proxy_port, "--ldb", "--eval", script, key, typed="continue\n")
            self.assertIn("the script was not run", done.stdout + done.stderr)
            self.assertEqual(self.clients[0]("EXISTS", key), 0)

    def test_no_rdb_file_of_one_shard_passes_for_a_backup(self) -> None:
        node, file = self.cluster.nodes[1], Path(self.cluster.folder, "dump.rdb")
        refused = self.redis_cli(node.proxy_port, "--rdb", file)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("--all-shards", refused.stderr)
        self.assertEqual(self.redis_cli(node.proxy_port, "--functions-rdb", file).returncode, 0)
        self.assertEqual(self.redis_cli(node.port, "--rdb", file).returncode, 0)

    def test_a_relayed_client_is_listed_once_and_killed_from_another_shard(self) -> None:
        victim = self.clients[0]
        number = victim("CLIENT", "ID")
        victim("SET", FAR, 1)
        self.assertEqual(self.clients[4]("CLIENT", "LIST").count(b"\n"), 6)
        self.assertEqual(self.clients[4]("CLIENT", "KILL", "ID", number), 1)
        self.assertRaises(OSError, victim, "PING")
        self.cluster.kill(6)
        self.assertEqual(self.workers(self.clients[1]), 4)

    def test_the_password_changes_in_all_shards(self) -> None:
        self.assertEqual(self.clients[1]("CONFIG", "SET", "requirepass", "new"), "OK")
        for number in range(1, 7):
            wait_until(lambda number=number: isinstance(self.connect(number).pipeline([("PING",)])[0], ReplyError),
                       f"node {number} wants a password")
            self.assertEqual(self.connect(number)("AUTH", "new"), "OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)
