#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""JSON and Bloom filters on real nodes: with the server's other features, on two shards, and through an upgrade.

Usage: modules_test.py <kvorum-server> [unittest arguments]"""
import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, Cluster, ReplyError, wait_until
from kvorum_groups import Groups
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program
from upgrade_test import Mixed

SERVER = os.path.abspath(sys.argv.pop(1))
LARGE = json.dumps({"items": [{"id": n, "text": f"text {n}" * 9} for n in range(20_000)]}, separators=(",", ":"))
ITEMS = [f"item{n}" for n in range(3000)]


class ModulesTest(unittest.TestCase):
    def connect(self, cluster, number=None):
        return self.enterContext(cluster.client(number or cluster.wait_for_leader(), proxy=True, timeout=60))

    def refused(self, text, client, *command):
        with self.assertRaisesRegex(ReplyError, text):
            client(*command)

    def fill(self, client):
        client("JSON.SET", "a", "$", LARGE)
        client("JSON.SET", "b", "$", '{"n":1}')
        client("BF.INSERT", "{a}filter", "CAPACITY", 2_000_000, "ITEMS", *ITEMS)
        client("EXPIRE", "a", 1000)

    def check(self, client):
        self.assertTrue(client("JSON.GET", "a").decode() == LARGE)
        self.assertEqual(client("JSON.GET", "b"), b'{"n":1}')
        self.assertEqual(client("BF.MEXISTS", "{a}filter", *ITEMS, "other"), [1] * len(ITEMS) + [0])
        self.assertGreater(client("TTL", "a"), 700)


class NewCluster(ModulesTest):
    def test_changes_survive_the_leader_and_reach_watchers_and_caches(self):
        cluster = self.enterContext(Cluster(SERVER))
        follower = cluster.wait_for_follower()
        client, other, cache = (self.connect(cluster, follower) for _ in range(3))
        self.fill(client)
        self.assertEqual([module[1] for module in client("MODULE", "LIST")], [b"ReJSON", b"bf", b"search"])
        self.assertIn(b"module:name=ReJSON,ver=80000", client("INFO"))
        self.refused("cannot be turned off", client, "CONFIG", "SET", "builtin-modules", "no")
        cache.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("JSON.GET", "b")])
        for key, write in (("b", ("JSON.NUMMULTBY", "b", "$.n", 1)), ("f", ("BF.ADD", "f", "x")),
                           ("f", ("BF.ADD", "f", "y"))):
            client.pipeline([("WATCH", key), ("MULTI",), ("JSON.DEL", "b")])
            other(*write)
            self.assertIsNone(client("EXEC"))
        self.assertEqual(cache.read(), [b"invalidate", [b"b"]])
        cluster.kill(cluster.wait_for_leader())
        self.check(self.connect(cluster))

    def test_no_configuration_turns_them_off(self):
        for words in (), ("--check-config",):
            done = subprocess.run([SERVER, *words, "--builtin-modules", "no"], text=True, timeout=60, check=False,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.assertEqual(done.returncode, 1)
            self.assertIn("always on", done.stdout)

    def test_the_first_users_have_their_categories(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "users.acl")
        file.write_text("user app on >secret ~* +@all -@json\n")
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--aclfile", str(file))))
        client = self.connect(cluster)
        self.assertIn(b"json.set", client("ACL", "CAT", "json"))
        client("AUTH", "app", "secret")
        self.assertEqual(client("BF.ADD", "f", "x"), 1)
        self.refused("^NOPERM", client, "JSON.GET", "k")

    def test_backups_and_exports_bring_them_back(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        client = self.connect(cluster)
        self.fill(client)
        address = f"127.0.0.1:{cluster.nodes[1].port}"

        def tool(*words):
            subprocess.run([Path(SERVER).with_name("kvorum-tool"), *words], check=True, capture_output=True)
        tool("backup", address, folder / "backup")
        tool("export", folder / "backup", folder / "dump.rdb")
        for source in ("backup", "dump.rdb"):
            client("FLUSHALL")
            tool("restore", folder / source, "--to", address)
            self.check(client)
        importer = self.connect(self.enterContext(Cluster(SERVER, nodes=1, options=("--import", folder / "dump.rdb"))))
        wait_until(lambda: importer("DBSIZE") == 3, "the import")
        self.check(importer)

    def test_two_shards_divide_commands_and_move_the_keys(self):
        cluster = self.enterContext(Groups(SERVER, first=2, size=1, options=("--proxy-split-commands", "yes")))
        near, far = cluster.settle(2)
        client = self.connect(cluster, near)
        client("JSON.MSET", "a", "$", '{"n":2}', "b", "$", '{"n":3}')
        self.refused("wrong number", client, "JSON.MSET", "a", "$", "{}", "b", "$")
        self.assertEqual(client("JSON.MGET", "a", "none", "b", "$.n"), [b"[2]", None, b"[3]"])
        self.fill(client)
        cluster.begin_migration(far, near, 15000, 16000)
        self.assertEqual(cluster.await_job(far)["state"], "success")
        self.check(self.enterContext(cluster.client(near)))


class Upgrade(ModulesTest):
    def test_modules_are_turned_on_before_the_upgrade(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        file = Path(folder, "users.acl")
        file.write_text("user app on >first ~* +@all -@json\n")
        options = ("--aclfile", str(file))
        old = released_program(NEWEST, "kvorum-server", folder)
        cluster = self.enterContext(Mixed(old, *options, "--builtin-modules", "no"))
        cluster.start_all()
        cluster.wait_for_level(COMMITS[NEWEST])
        self.connect(cluster)("ACL", "SETUSER", "app", "<first", ">second")
        self.refused("^ERR unknown command", self.connect(cluster), "JSON.SET", "k", "$", 1)

        self.connect(cluster)("CONFIG", "SET", "builtin-modules", "yes")
        self.fill(self.connect(cluster))
        for number in cluster.nodes:
            cluster.run(number, SERVER, *options)
            for other in cluster.nodes:
                self.assertEqual(self.connect(cluster, other)("JSON.SET", "k", "$", 1), "OK")
                self.check(self.connect(cluster, other))
        cluster.wait_for_level(LEVEL)
        self.refused("^WRONGPASS", self.connect(cluster), "AUTH", "app", "first")

        file.write_text("user app on >second ~* +@all -@json -@bloom\n")
        cluster.run(1, SERVER, *options)
        wait_until(lambda: b"+@all -@json -@bloom" in self.connect(cluster)("ACL", "GETUSER", "app"), "the edit")

    def test_a_held_cluster_without_modules_is_told_to_turn_them_on(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        old = released_program(NEWEST, "kvorum-server", folder)
        for size in 1, 3:
            with self.subTest(size=size), Mixed(old, "--builtin-modules", "no", nodes=size) as cluster:
                def tool(program, *words, port=cluster.nodes[size].port):
                    return subprocess.run([program, *words, "--cluster", f"127.0.0.1:{port}"], text=True, timeout=60,
                                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout
                new_tool = Path(SERVER).with_name("kvorum-tool")
                cluster.start_all()
                cluster.wait_for_level(COMMITS[NEWEST])
                self.connect(cluster)("SET", "k", "v")
                self.assertRegex(tool(new_tool, "upgrade", "hold"), "nothing is held.*CONFIG SET builtin-modules yes")

                self.assertIn("is held", tool(released_program(NEWEST, "kvorum-tool", folder), "upgrade", "hold"))
                cluster.terminate(1)
                cluster.runs[1] = (SERVER, ())
                cluster.start(1)
                wait_until(lambda path=new_tool: "JSON and search are off" in tool(path, "status"), "the reason")
                client = self.enterContext(cluster.client(1, proxy=True))
                if size == 1:
                    self.refused("^CLUSTERDOWN .*CONFIG SET builtin-modules yes", client, "GET", "k")
                else:
                    cluster.wait_for_leader()
                    self.assertEqual(client.pipeline([("SET", "k", "v"), ("GET", "k")]), ["OK", b"v"])
                client = self.enterContext(cluster.client(1, proxy=True))
                self.assertEqual(client("CONFIG", "SET", "builtin-modules", "yes"), "OK")
                self.assertEqual(client.pipeline([("JSON.SET", "d", "$", 1), ("GET", "k")]), ["OK", b"v"])
                self.assertIn(f"held at feature level {COMMITS[NEWEST]}", tool(new_tool, "status"))

    def test_each_shard_turns_its_modules_on_under_a_hold(self):
        old = released_program(NEWEST, "kvorum-server", self.enterContext(tempfile.TemporaryDirectory()))
        cluster = self.enterContext(Groups(old, first=2, size=1, start=False))
        for number in cluster.nodes:
            cluster.start(number, "--builtin-modules", "no")
        cluster.settle(2)
        cluster.server = SERVER
        for number in cluster.nodes:
            wait_until(lambda number=number: cluster.info(number)["feature_level"] == COMMITS[NEWEST], "the level")
            cluster.ask(number, "RAFT", "UPGRADE", 1, "HOLD", COMMITS[NEWEST])
            cluster.terminate(number)
            cluster.start(number)
            wait_until(lambda number=number: "are off" in cluster.info(number)["upgrade_needed"], "the reason")
        for number in cluster.nodes:
            self.assertEqual(cluster.ask(number, "CONFIG", "SET", "builtin-modules", "yes"), "OK")
        self.assertEqual(self.connect(cluster, 1).pipeline([("JSON.SET", key, "$", 1) for key in "ab"]), ["OK"] * 2)
        self.assertEqual(cluster.info(2)["feature_level"], COMMITS[NEWEST])


if __name__ == "__main__":
    unittest.main()
