#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Search in several shards of real nodes, through changes of the layout and restores.

Usage: search_shards_test.py <kvorum-server> [unittest arguments]"""
import concurrent.futures
import contextlib
import os
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from kvorum_cluster import Node, ReplyError, wait_until
from kvorum_groups import Groups
from kvorum_releases import NEWEST
from released_programs import released_program

SERVER = os.path.abspath(sys.argv.pop(1))
CREATE = ("FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "t", "TEXT", "c", "TAG", "n", "NUMERIC",
          "v", "VECTOR", "FLAT", 6, "TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2")
DOCUMENTS = 6000
QUERIES = (
    ("FT.SEARCH", "i", "word @c:{c1}", "SORTBY", "n", "DESC", "LIMIT", 100, 20),
    ("FT.SEARCH", "alias", "*=>[KNN 30 @v $q]", "PARAMS", 2, "q", struct.pack("<2f", 7, 7), "SORTBY", "n",
     "DIALECT", 2),
    ("FT.AGGREGATE", "i", "*", "GROUPBY", 1, "@c", "REDUCE", "COUNT", 0, "REDUCE", "SUM", 1, "@n"),
    ("FT.TAGVALS", "i", "c"))


def tool(*words):
    result = subprocess.run([Path(SERVER).with_name("kvorum-tool"), *map(str, words)], check=False, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert result.returncode == 0, result.stdout
    return result.stdout


def eventually(condition, what):
    """An error reply counts as "not yet"."""
    def holds():
        with contextlib.suppress(ReplyError):
            return condition()
    return wait_until(holds, what)


class SearchInShards(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.backup = self.folder / "backup"

    def begin(self):
        """One shard, whose replies are the expected ones."""
        cluster = self.enterContext(Groups(SERVER, size=1))
        cluster.leader_of(1)
        cluster.ask(1, *CREATE)
        self.fill(cluster)
        self.expected = self.replies(cluster, 1)
        self.assertEqual(self.expected[0][0], DOCUMENTS // 5)
        return cluster

    def fill(self, cluster):
        with cluster.client(1, proxy=True, timeout=60) as client:
            client("FT.ALIASADD", "alias", "i")
            client.pipeline([("HSET", f"d:{n}", "t", f"word w{n}", "c", f"c{n % 5}", "n", n % 100,
                              "v", struct.pack("<2f", n % 17, n % 31)) for n in range(DOCUMENTS)])

    def replies(self, cluster, number, proxy=True):
        with cluster.client(number, proxy=proxy, timeout=60) as client:
            return client.pipeline(QUERIES)

    def check_all_nodes(self, cluster):
        for number in cluster.running():
            eventually(lambda n=number: cluster.ask(n, "FT._LIST") == ["i"], f"the index at node {number}")
            for proxy in False, True:
                self.assertEqual(self.replies(cluster, number, proxy), self.expected)
            info = cluster.ask(number, "FT.INFO", "i")
            self.assertEqual(info[info.index("num_docs") + 1], DOCUMENTS)

    def split(self, cluster, *how):
        shards = len(cluster.groups(1))
        cluster.divide(1, cluster.add_learners(1, 1), *how)
        cluster.settle(max(shards, 1) + 1)

    def replace_second_shard(self, cluster, backup):
        lost, first = cluster.info(2), cluster.nodes[1]
        cluster.kill(2)
        node = cluster.nodes[7] = Node(7, cluster.folder)
        tool("restore", backup, node.dir, 7, "--members", 7, "--cluster-id", lost["cluster_id"],
             "--shard", lost["group"])
        cluster.places[7] = ["--cluster-shard", "0-8191", f"1=127.0.0.1:{first.port}@{first.peer_port}",
                             "--cluster-shard", "8192-16383", f"7=127.0.0.1:{node.port}@{node.peer_port}"]
        cluster.start(7)

    def test_replies_stay_the_same_while_one_shard_becomes_three_and_one_again(self):
        cluster = self.begin()
        ending = threading.Event()

        def compare():
            rounds = 0
            while not ending.is_set():
                self.assertEqual(self.replies(cluster, 1), self.expected)
                rounds += 1
            return rounds

        def move(source, target, *slots):
            cluster.begin_migration(source, target, *slots)
            self.assertEqual(cluster.await_job(source)["state"], "success")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            reader = pool.submit(compare)
            try:
                self.split(cluster, "SLOTS", 8192, 16383)
                self.split(cluster, "EMPTY")
                self.check_all_nodes(cluster)
                move(2, 3, 8192, 12000)
                self.check_all_nodes(cluster)
                for number, slots in (2, (12001, 16383)), (3, (8192, 12000)):
                    move(number, 1, *slots)
                    cluster.tell_leader(number, "RAFT", "RETIRE")
            finally:
                ending.set()
            self.assertGreater(reader.result(), 10)
        self.assertEqual(self.replies(cluster, 1), self.expected)

    def test_large_results_arrive_whole_or_get_an_error(self):
        cluster = self.enterContext(Groups(SERVER, first=2, options=("--maxmemory-hard", "200mb")))
        leaders = cluster.settle(2)
        client = self.enterContext(cluster.client(leaders[0] % 3 + 1, proxy=True, timeout=60))
        eventually(lambda: client(*CREATE), "the index")
        for n in range(200):
            client("HSET", f"d:{n}", "n", n, "other", bytes([n]) * 100_000)
        found = client("FT.SEARCH", "i", "*", "SORTBY", "n", "RETURN", 1, "other", "LIMIT", 0, 200)
        self.assertTrue(found[2::2] == [[b"other", bytes([n]) * 100_000] for n in range(200)])
        page, cursor = client("FT.AGGREGATE", "i", "*", "LOAD", "*", "WITHCURSOR", "COUNT", 150)
        self.assertEqual((page[0], cluster.ask(leaders[1], "FT.CURSOR", "READ", "i", cursor)[0][0]), (150, 50))
        for copies in 8, 30:  # too much for the merge, and for each shard
            loads = [word for n in range(copies) for word in ("@other", "AS", f"c{n}")]
            with self.assertRaisesRegex(ReplyError, "^OOM|too large"):
                client("FT.AGGREGATE", "i", "*", "LOAD", len(loads), *loads)
        self.assertEqual(client("FT.SEARCH", "i", "*", "LIMIT", 0, 0), [200])
        self.assertEqual(len(cluster.running()), 6)

    def test_a_backup_is_restored_onto_other_layouts(self):
        cluster = self.begin()
        self.split(cluster, "SLOTS", 5000, 16383)
        tool("backup", f"127.0.0.1:{cluster.nodes[1].port}", self.backup, "--all-shards")
        cluster.kill_all()
        self.assertEqual(tool("export", self.backup, self.folder / "dump.rdb").count("FT.CREATE"), 1)
        for shards in 3, 1:
            with Groups(SERVER, first=shards, size=1, start=False) as other:
                for number, node in other.nodes.items():
                    config = self.folder / f"node-{number}.conf"
                    config.write_text(f" {' '.join(other.arguments(number)[1:])}\n".replace(" --", "\n"))
                    Path(node.dir).mkdir(exist_ok=True)
                    tool("restore", self.backup, "--config", config, "--layout", "config")
                other.start_all()
                for number in other.nodes:
                    eventually(lambda o=other, n=number: o.ask(n, "DBSIZE", proxy=True) == DOCUMENTS, "all keys")
                self.check_all_nodes(other)
                self.assertEqual(other.ask(shards, "FT.DROPINDEX", "alias", "DD"), "OK")
                self.assertEqual((other.ask(1, "FT._LIST"), other.ask(1, "DBSIZE", proxy=True)), ([], 0))

    def test_a_shard_from_an_older_backup_gets_the_present_definitions(self):
        for is_from_before_the_split in True, False:
            cluster = self.begin()
            cluster.ask(1, "FT.CREATE", "old", "SCHEMA", "n", "TAG")
            cluster.ask(1, "FT.ALIASDEL", "alias")
            backup = self.folder / f"backup-{is_from_before_the_split}"
            if not is_from_before_the_split:
                self.split(cluster, "SLOTS", 8192, 16383)
            tool("backup", f"127.0.0.1:{cluster.nodes[max(cluster.nodes)].port}", backup, "--one-shard")
            cluster.ask(1, "FT.DROPINDEX", "old")
            if is_from_before_the_split:
                self.split(cluster, "SLOTS", 8192, 16383)
            cluster.ask(2, "FT.ALIASADD", "alias", "i")
            self.replace_second_shard(cluster, backup)
            for number in 1, 7:
                eventually(lambda c=cluster, n=number: c.ask(n, "DBSIZE", proxy=True) == DOCUMENTS, "all keys")
            self.check_all_nodes(cluster)
            cluster.kill_all()

    def test_shards_of_two_releases_search_together(self):
        self.begin().kill_all()  # for the expected replies
        cluster = self.enterContext(Groups(released_program(NEWEST, "kvorum-server", self.folder), first=2, size=1))
        cluster.settle(2)
        cluster.terminate(1)
        cluster.server = SERVER
        cluster.start(1)
        cluster.settle(2)
        eventually(lambda: cluster.ask(1, *CREATE), "the index")
        self.fill(cluster)
        self.check_all_nodes(cluster)
        cluster.terminate(2)
        cluster.start(2)
        cluster.settle(2)
        self.check_all_nodes(cluster)

    def test_a_shard_from_a_backup_without_modules_searches(self):
        old = released_program(NEWEST, "kvorum-server", self.folder)
        cluster = self.enterContext(Groups(old, first=2, size=1, start=False))
        for number in 1, 2:
            cluster.start(number, "--builtin-modules", "no")
        cluster.settle(2)
        for n in range(20):
            eventually(lambda n=n: cluster.ask(1, "HSET", f"d:{n}", "n", n, proxy=True), "a key")
        self.assertRaisesRegex(ReplyError, "unknown command", cluster.ask, 2, "FT._LIST")
        tool("backup", f"127.0.0.1:{cluster.nodes[2].port}", self.backup, "--one-shard")
        eventually(lambda: cluster.ask(1, "CONFIG", "SET", "builtin-modules", "yes"), "the modules")
        cluster.server = SERVER
        for number in 1, 2:
            cluster.terminate(number)
            cluster.start(number)
        cluster.settle(2)
        cluster.ask(1, *CREATE)
        self.replace_second_shard(cluster, self.backup)
        for number in 1, 7:
            eventually(lambda n=number: cluster.ask(n, "FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [20], "all keys")


class LimitsAndRaces(unittest.TestCase):
    def start(self, shards, **options):
        cluster = self.enterContext(Groups(SERVER, first=shards, size=1, **options))
        cluster.settle(shards)
        client = self.enterContext(cluster.client(1, proxy=True, timeout=60))
        client("CONFIG", "SET", "proxy-parallel-pipelines", "yes")
        eventually(lambda: client(*CREATE), "the index")
        return cluster, client

    def test_large_parts_get_an_error_and_end_no_node(self):
        cluster, client = self.start(3, data_limit=400 << 20)
        for first in range(0, 15_000, 500):
            client.pipeline([("HSET", f"d:{n}", "n", n, "body", "x" * 10_000) for n in range(first, first + 500)])
        last_page = ("FT.SEARCH", "i", "*", "SORTBY", "n", "LIMIT", 14_999, 10)
        for query in last_page, ("FT.AGGREGATE", "i", "*", "LOAD", "*", "WITHCURSOR"):
            self.assertRaisesRegex(ReplyError, "too large to merge|^OOM", client, *query)
        self.assertEqual(client(*last_page, "NOCONTENT"), [15_000, b"d:14999"])
        self.assertEqual(len(cluster.running()), 3)

    def test_a_drain_is_refused_if_the_target_would_drop_its_index(self):
        cluster, client = self.start(2, options=("--maxmemory-hard", "100mb"))
        for first in range(0, 38_000, 2000):
            client.pipeline([("HSET", f"d:{n}", "t", " ".join(f"w{(n + 331 * i) % 50_000}" for i in range(150)))
                             for n in range(first, first + 2000)])
        first, second = (f"127.0.0.1:{node.port}" for node in cluster.nodes.values())
        with self.assertRaisesRegex(AssertionError, "its memory for keys and search indexes"):
            tool("rebalance", first, "--drain", second)
        self.assertEqual(client("FT.SEARCH", "i", "*", "LIMIT", 0, 0), [38_000])

    def test_dd_through_a_changing_alias_drops_one_index_with_its_documents(self):
        cluster, client = self.start(3)
        other = self.enterContext(cluster.client(2, proxy=True))
        gone = ("old", "new")
        for attempt in range(30):
            for name in gone:
                client("FT.CREATE", name, "PREFIX", 1, name, "SCHEMA", "n", "NUMERIC")
                client.pipeline([("HSET", f"{name}:{n}", "n", n) for n in range(30)])
            client("FT.ALIASUPDATE", "alias", "old")
            client.send(("FT.DROPINDEX", "alias", "DD"))
            time.sleep(attempt / 5000)
            other("FT.ALIASUPDATE", "alias", "new")
            client.read()
            left = {name: len(client("KEYS", f"{name}:*")) for name in ("old", "new")}
            gone = [name for name in left if name not in client("FT._LIST")]
            self.assertLessEqual(len(gone), 1)
            self.assertEqual(left, {name: 0 if name in gone else 30 for name in left})


if __name__ == "__main__":
    unittest.main()
