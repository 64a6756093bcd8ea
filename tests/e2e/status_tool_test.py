# SPDX-License-Identifier: Apache-2.0
"""status_tool_test.py <kvorum-server> <kvorum-tool>: `kvorum-tool status`, and the help of each command."""
import json
import os
import re
import subprocess
import sys
import unittest

from kvorum_cluster import Cluster, wait_until
from kvorum_groups import Groups, key_in

SERVER, TOOL = sys.argv.pop(1), sys.argv.pop(1)


def tool(*words, **environment):
    return subprocess.run([TOOL, *words], capture_output=True, text=True, timeout=120, check=False,
                          env={**os.environ, **environment})


def commands_in(usage: str) -> set[str]:
    return set(re.findall(r"^(?:usage:)? +kvorum-tool (\w[\w-]*)", usage, re.M))


class Status(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Groups(SERVER, first=2))
        self.leaders = self.cluster.settle(2)
        self.address = f"127.0.0.1:{self.cluster.nodes[self.leaders[0]].proxy_port}"

    def survey(self):
        done = tool("status", self.address, "--json")
        report = json.loads(done.stdout)
        self.assertEqual(done.returncode, 0 if report["healthy"] else 1)
        return report

    def test_a_healthy_cluster_then_a_dead_node_then_a_dead_shard(self):
        shards = wait_until(lambda: (report := self.survey())["healthy"] and report["shards"], "health")
        self.assertEqual([(s["slots"], [n["id"] for n in s["nodes"]]) for s in shards],
                         [("0-8191", [1, 2, 3]), ("8192-16383", [4, 5, 6])])
        self.assertEqual([n["id"] for s in shards for n in s["nodes"] if n["role"] == "leader"], self.leaders)
        header, *rows = tool("status", self.address).stdout.splitlines()
        self.assertEqual(header.split(), ["SHARD", "NODE", "ADDRESS", "ROLE", "LAG", "VERSION", "STATUS"])
        self.assertEqual(len(rows), 6)
        for row in rows:
            self.assertRegex(row, r"^\S+ +\d +127.0.0.1:\d+ +(leader|follower) +\d+ +\d+\.\d+\.\d+ +ok$")

        dead, *others = sorted({4, 5, 6} - {self.leaders[1]})
        self.cluster.kill(dead)
        report = self.survey()
        troubled = [n for s in report["shards"] for n in s["nodes"] if n["problem"]]
        self.assertEqual([(n["id"], n["version"], n["lag_entries"]) for n in troubled], [(dead, None, None)])
        self.assertEqual([s["problem"] for s in report["shards"]], [None, None])

        for number in (*others, self.leaders[1]):
            self.cluster.kill(number)
        shards = self.survey()["shards"]
        self.assertEqual([(s["problem"], len(s["nodes"])) for s in shards], [(None, 3), ("no leader", 3)])
        self.assertEqual([n["address"] for n in shards[1]["nodes"]],
                         [f"127.0.0.1:{self.cluster.nodes[number].port}" for number in (4, 5, 6)])

    def test_a_refused_write_is_no_problem_but_full_memory_is(self):
        wait_until(lambda: self.survey()["healthy"], "health")
        with self.cluster.client(self.leaders[0], proxy=True) as client:
            client("CONFIG", "SET", "maxmemory-hard", "10mb")
            self.assertIn("OOM", str(client.pipeline([("SETRANGE", key_in(0, 8191), 20_000_000, "x")])))
            wait_until(lambda: self.survey()["healthy"], "the shards have the same settings")
            self.assertIn(b"refusing_writes", client("RAFT", "INFO"))
            client("CONFIG", "SET", "maxmemory", 1)
        wait_until(lambda: self.survey()["shards"][0]["nodes"][0]["problem"] == "out of memory", "OOM")

    def test_it_logs_in_at_every_node(self):
        self.cluster.tell_leader(1, "ACL", "SETUSER", "watcher", "on", ">pw", "+raft", "+info")
        words = "status", self.address, "--user", "watcher"
        wait_until(lambda: tool(*words, REDISCLI_AUTH="pw").returncode == 0, "all nodes know the user")
        refused = tool(*words, REDISCLI_AUTH="wrong")
        self.assertEqual((refused.returncode, refused.stdout), (1, ""))
        self.assertIn("WRONGPASS", refused.stderr)


class SilentNode(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(SERVER, nodes=3))
        self.addresses = {number: f"127.0.0.1:{node.port}" for number, node in self.cluster.nodes.items()}
        self.leader = self.cluster.wait_for_leader()
        self.follower = self.cluster.wait_for_follower()

    def expect_error(self, address, reason):
        done = tool("status", address, "--json")
        error = f"{address}: {reason}"
        self.assertEqual(json.loads(done.stdout), {"healthy": False, "shards": [], "error": error})
        self.assertEqual((done.returncode, done.stderr), (1, f"kvorum-tool: {error}\n"))

    def test_json_is_printed_if_the_named_node_is_down(self):
        self.cluster.kill(self.follower)
        self.expect_error(self.addresses[self.follower], "Connection refused")

    def test_a_paused_node_is_named_with_the_timeout(self):
        self.cluster.pause(self.follower)
        address = self.addresses[self.follower]
        self.expect_error(address, "no reply within 3 seconds")
        report = json.loads(tool("status", self.addresses[self.leader], "--json").stdout)
        self.assertIsNone(report["error"])
        problems = {node["id"]: node["problem"] for node in report["shards"][0]["nodes"]}
        self.assertEqual(problems[self.follower], f"no answer: {address}: no reply within 3 seconds")


class Help(unittest.TestCase):
    def test_each_command_has_its_own(self):
        commands = commands_in(tool("--help", "all").stdout)
        self.assertLessEqual({"status", "backup", "restore", "wal", "alive"}, commands)
        for command in commands:
            with self.subTest(command):
                asked = tool(command, "--help")
                self.assertEqual(asked.returncode, 0)
                self.assertEqual(commands_in(asked.stdout), {command})
                wrong = tool(command, "--no-such-option")
                self.assertEqual(wrong.returncode, 2)
                self.assertIn(asked.stdout, wrong.stderr)

    def test_both_overviews_fit_a_screen(self):
        for program in SERVER, TOOL:
            lines = subprocess.check_output([program, "--help"], text=True).splitlines()
            self.assertLessEqual(len(lines), 24)
            self.assertLessEqual(max(map(len, lines)), 80)
            self.assertIn("--help all", lines[-1])

    def test_a_mistyped_command_gets_one_line(self):
        for word, advice in (("stauts", "did you mean 'status'?"), ("undo", "did you mean 'undo-flush'?"),
                             ("member ad", "did you mean 'member add'?"),
                             ("nothing-alike", "'kvorum-tool --help' lists the commands")):
            done = tool(*word.split(), "host:1")
            self.assertEqual((done.returncode, done.stderr), (2, f"kvorum-tool: unknown command '{word}'; {advice}\n"))

    def test_a_malformed_address_is_a_usage_error(self):
        for words in (["status", "host"], ["call", "host:x", "PING"], ["backup", "host:99999", "file"],
                      ["restore", "file", "--to", "host:0"]):
            with self.subTest(words[0]):
                done = tool(*words)
                self.assertEqual(done.returncode, 2)
                self.assertIn("is not of the form host:port", done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
