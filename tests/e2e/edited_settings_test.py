# SPDX-License-Identifier: Apache-2.0
"""edited_settings_test.py <kvorum-server>

Configuration as deployments change it: edited shard-wide settings, and the options of well-known charts.
"""
import os
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, wait_until

SERVER = None


class WithFiles(Cluster):
    def __init__(self, nodes):
        super().__init__(SERVER, nodes, start=False)

    def file(self, number):
        return Path(self.folder, f"{number}.conf")

    def arguments(self, number):
        program, *options = super().arguments(number)
        return [program, str(self.file(number)), *options]

    def restart(self, text=None, *options, only=None):
        """With this file, or with the same one."""
        for number in [only] if only else self.nodes:
            if self.nodes[number].running:
                self.terminate(number)
            if text is not None:
                self.file(number).write_text(text)
            self.start(number, *options)
        self.wait_for_leader()

    def ask(self, *command, at=1):
        with self.client(at, proxy=True) as client:
            return client(*command)

    def setting(self, name, at=1):
        return self.ask("CONFIG", "GET", name, at=at)[1].decode()


class EditedSettings(unittest.TestCase):
    def test_an_edit_counts_and_an_unchanged_line_does_not_undo_config_set(self):
        node = self.enterContext(WithFiles(1))
        node.restart("maxmemory 4mb\nmaxmemory-policy allkeys-lru\nnotify-keyspace-events Ex\n")
        node.ask("CONFIG", "SET", "notify-keyspace-events", "Kg")
        node.restart("maxmemory 1000000000\nnotify-keyspace-events Ex\n")
        self.assertEqual([node.setting(name) for name in ("maxmemory", "maxmemory-policy", "notify-keyspace-events")],
                         ["1000000000", "noeviction", "gK"])
        node.ask("CONFIG", "SET", "maxmemory", 2000000000)
        node.ask("CONFIG", "REWRITE")
        node.ask("CONFIG", "SET", "maxmemory", 3000000000)
        node.restart()
        self.assertEqual(node.setting("maxmemory"), "3000000000", "a rewrite is no edit")

    def test_one_edited_follower_changes_the_shard_and_the_others_do_not_change_it_back(self):
        cluster = self.enterContext(WithFiles(3))
        cluster.restart("maxmemory-policy allkeys-lru\n")
        wait_until(lambda: cluster.setting("maxmemory-policy") == "allkeys-lru", "the first value")
        edited = cluster.wait_for_follower()
        cluster.restart("maxmemory-policy volatile-ttl\n", only=edited)
        wait_until(lambda: cluster.setting("maxmemory-policy", at=edited) == "volatile-ttl", "the edited value")
        cluster.restart()
        for number in cluster.nodes:
            cluster.ask("SET", "key", number, at=number)
            self.assertEqual(cluster.setting("maxmemory-policy", at=number), "volatile-ttl")

    def test_a_disabled_command_is_unknown_on_every_route_until_its_line_goes(self):
        cluster = self.enterContext(WithFiles(3))
        cluster.restart("")
        cluster.restart('rename-command FLUSHALL ""\nrename-command keys ""\n', only=1)
        cluster.ask("SET", "key", "value")
        for number in cluster.nodes:
            with cluster.client(number, proxy=True) as client:
                self.assertEqual(client("GET", "key"), b"value")
                replies = client.pipeline([("flushall",), ("KEYS", "*"), ("EVAL", "redis.call('FLUSHALL')", 0),
                                           ("MULTI",), ("FLUSHALL",), ("EXEC",), ("DBSIZE",)])
            for reply, expected in zip(replies, ("unknown command", "unknown command", "Unknown Redis command", "OK",
                                                 "unknown command", "EXECABORT", "1"), strict=True):
                self.assertIn(expected, str(reply))
        self.assertRaisesRegex(ReplyError, "immutable", cluster.ask, "CONFIG", "SET", "disabled-commands", "")
        cluster.restart("", only=1)
        wait_until(lambda: cluster.setting("disabled-commands") == "", "the line has gone")
        self.assertEqual(cluster.ask("FLUSHALL"), "OK")

    def test_a_script_cannot_run_a_disabled_command_at_the_first_start(self):
        cluster = self.enterContext(WithFiles(3))
        cluster.restart('rename-command FLUSHALL ""\n')
        with cluster.client(3, proxy=True) as client:
            self.assertRaisesRegex(ReplyError, "Unknown Redis command", client, "EVAL", "redis.call('FLUSHALL')", 0)

    def test_options_of_charts_and_command_lines(self):
        node = self.enterContext(WithFiles(1))
        included = Path(node.folder, "included.conf")
        included.write_text("timeout 77\ntcp-keepalive 5\n")
        os.mkdir(node.nodes[1].dir)
        Path(node.nodes[1].dir, "users.acl").write_text(
            "user exporter on >p +info +arcount -@array +VSIM -json.set +@json\n")
        node.restart("aclfile users.acl\n", "--timeout", "31536000", "--include", str(included), "--tcp-keepalive", "6",
                     "--save", '""', "--proto-max-bulk-len", "2gb", "--tcp-backlog", "65536", "--masterauth", "-v",
                     "--tls-protocols", "TLSv1.1 TLSv1.2", "--availability-zone", "eu-1a")
        names = ("timeout", "tcp-keepalive", "save", "proto-max-bulk-len", "masterauth", "tls-protocols")
        self.assertEqual([node.setting(name) for name in names], ["77", "6", "", str(512 << 20), "-v", "TLSv1.2"])
        self.assertIn(b"exporter", node.ask("ACL", "USERS"))
        node.ask("ACL", "SETUSER", "u", "+@JSON", "~+@json", "(+@bloom +get -@search", "-@timeseries)")
        self.assertRegex(node.ask("ACL", "LIST")[-1],
                         rb"~\+@json .*-@all \+@json \(.*-@all \+@bloom \+get -@search -@timeseries\)$")
        self.assertIn(b"availability_zone:eu-1a\r\n", node.ask("INFO", "server"))
        self.assertEqual(node.ask("HELLO", 2)[-2:], [b"availability_zone", b"eu-1a"])
        self.assertEqual(node.ask("CONFIG", "SET", "client-query-buffer-limit", "64mb"), "OK")

    def test_save_points_are_rewritten_beside_included_ones(self):
        node = self.enterContext(WithFiles(1))
        Path(node.folder, "included.conf").write_text("save 900 1\n")
        node.restart("include included.conf\n")
        for points in ("60 5", "70 6"):
            node.ask("CONFIG", "SET", "save", points)
            node.ask("CONFIG", "REWRITE")
        node.restart()
        self.assertEqual(node.setting("save"), "70 6")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
