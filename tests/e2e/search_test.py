#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Search on real nodes, with the server's other features.

Usage: search_test.py <kvorum-server> [unittest arguments]"""
import os
import shlex
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, wait_until

SERVER = os.path.abspath(sys.argv.pop(1))
CREATE = ("FT.CREATE", "i", "ON", "HASH", "PREFIX", "1", "d e:", "STOPWORDS", "0", "SCHEMA", "t", "TEXT", "WEIGHT", "2",
          "c", "TAG", "SEPARATOR", ";", "n", "NUMERIC", "SORTABLE",
          "v", "VECTOR", "HNSW", "6", "TYPE", "INT8", "DIM", "2", "DISTANCE_METRIC", "L2")
DOCUMENTS = 5000


def tool(*words, status=0):
    result = subprocess.run([Path(SERVER).with_name("kvorum-tool"), *map(str, words)], check=False, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert result.returncode == status, result.stdout
    return result.stdout


def printed_commands(output):
    return [shlex.split(line) for line in output.splitlines() if line.startswith("  FT.")]


def count(client, query="*"):
    return client("FT.SEARCH", "i", query, "LIMIT", 0, 0)[0]


def search_info(client):
    lines = client("INFO", "search").decode().split()[2:]
    return {name.removeprefix("search_"): int(value) for name, value in (line.split(":") for line in lines)}


class Search(unittest.TestCase):
    def connect(self, cluster, number=None):
        return self.enterContext(cluster.client(number or cluster.wait_for_leader(), proxy=True, timeout=60))

    def refused(self, text, client, *command):
        with self.assertRaisesRegex(ReplyError, text):
            client(*command)

    def fill(self, client, documents=DOCUMENTS):
        client(*CREATE)
        for first in range(0, documents, 1000):
            client.pipeline([("HSET", f"d e:{n}", "t", f"the word{n} other{n} third{n}", "c", f"x;y{n % 2}", "n", n)
                             for n in range(first, first + 1000)])

    def test_queries_survive_a_failover_and_a_restart(self):
        cluster = self.enterContext(Cluster(SERVER))
        leader, follower = cluster.wait_for_leader(), cluster.wait_for_follower()
        client = self.connect(cluster, follower)
        self.fill(client)
        self.assertEqual(count(client, "the @c:{y1}"), DOCUMENTS // 2)
        cluster.kill(leader)
        self.assertEqual(count(self.connect(cluster)), DOCUMENTS)
        cluster.start(leader)
        cluster.wait_for_health()
        info = search_info(self.connect(cluster, leader))
        self.assertEqual((info["documents"], info["backfills"]), (DOCUMENTS, 0))
        wait_until(lambda: f"kvorum_search_documents {DOCUMENTS}\n" in cluster.page(leader)[1], "the metric")

    def test_a_long_query_ends_when_its_client_has_closed(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        self.fill(self.connect(cluster), 20_000)
        short, long = self.connect(cluster), self.connect(cluster)
        short.send(("FT.SEARCH", "i", "the", "LIMIT", 0, 0))
        long.send(("FT.SEARCH", "i", "|".join(["(-the)"] * 30_000), "DIALECT", 2))
        for client in short, long:
            client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(short.read(), [20_000])
        self.assertIn("its client has closed", str(long.read()))

    def test_definitions_cannot_fill_a_node(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=["--maxmemory-hard", "100mb"]))
        fields = [word for n in range(30) for word in ("$" + ".a" * 1000, "AS", f"f{n}", "TAG")]
        creations = [("FT.CREATE", f"i{n}", "ON", "JSON", "SCHEMA", *fields) for n in range(20)]
        replies = self.connect(cluster).pipeline([("MULTI",), *creations, ("EXEC",)])[-1]
        self.assertEqual(replies[:8], ["OK"] * 8)
        self.assertEqual({str(reply)[:3] for reply in replies[8:]}, {"OOM"})

    def test_a_cursor_is_read_at_any_node(self):
        cluster = self.enterContext(Cluster(SERVER))
        cluster.wait_for_health()
        clients = [self.connect(cluster, number) for number in cluster.nodes]
        self.fill(clients[0], 1000)
        for first in clients:
            page, cursor = first("FT.AGGREGATE", "i", "*", "SORTBY", 1, "@n", "WITHCURSOR", "COUNT", 100)
            rows = page[1:]
            while cursor:
                page, cursor = clients[len(rows) // 100 % 3]("FT.CURSOR", "READ", "i", cursor)
                rows += page[1:]
            self.assertEqual([int(row[1]) for row in rows], list(range(1000)))

    def test_a_user_searches_and_deletes_only_its_own_prefixes(self):
        cluster = self.enterContext(Cluster(SERVER))
        admin, user = self.connect(cluster), self.connect(cluster, cluster.wait_for_follower())
        self.fill(admin, 1000)
        admin("ACL", "SETUSER", "app", "on", "nopass", "+@all", "~own:*", "%R~d*")
        user("AUTH", "app", "x")
        self.assertEqual(count(user), 1000)
        for command in (("FT.DROPINDEX", "i", "DD"), ("FT.ALIASADD", "a", "i"),
                        ("FT.CREATE", "j", "SCHEMA", "n", "TAG"), ("FT.ALTER", "i", "SCHEMA", "ADD", "m", "TAG")):
            self.refused("^NOPERM", user, *command)
            self.assertRegex(str(user.pipeline([("MULTI",), command, ("EXEC",)])[-1][0]), "^NOPERM")
        user("FT.CREATE", "own", "PREFIX", 1, "own:", "SCHEMA", "n", "TAG")
        admin("ACL", "SETUSER", "app", "resetkeys", "~own:*")
        for options in ((), ("WITHCURSOR",)):
            self.refused("^NOPERM", user, "FT.AGGREGATE", "i", "*", *options)

    def test_a_cache_evicts_for_its_index(self):
        client = self.connect(self.enterContext(
            Cluster(SERVER, nodes=1, options=("--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"))))
        self.fill(client, 30_000)
        self.assertTrue(2000 < count(client) < 15_000, count(client))
        size, found = client.pipeline([("MULTI",), ("DBSIZE",), ("FT.SEARCH", "i", "*", "LIMIT", 0, 0), ("EXEC",)])[-1]
        self.assertEqual(found, [size])

    def test_a_huge_document_drops_the_index_and_ends_no_node(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--maxmemory-hard", "100mb")))
        client = self.connect(cluster)
        self.fill(client, 1000)
        client("HSET", "d e:huge", "t", " ".join(map(str, range(1_500_000))))
        for _ in range(2):
            self.refused("^OOM", client, "FT.SEARCH", "i", "*")
            self.assertEqual(search_info(client)["indexes_without_memory"], 1)
            cluster.kill(1)
            cluster.start(1)
            client = self.connect(cluster)
        client("DEL", "d e:huge")
        client("FT.ALTER", "i", "SCHEMA", "ADD", "m", "TAG")
        self.assertEqual(count(client), 1000)

    def test_the_tool_restores_definitions_or_prints_them(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        client = self.connect(cluster)
        self.fill(client, 1000)
        client("FT.ALIASADD", "a", "i")
        commands = [list(CREATE), ["FT.ALIASADD", "a", "i"]]
        address = f"127.0.0.1:{cluster.nodes[1].port}"
        tool("backup", address, folder / "backup")
        self.assertEqual(printed_commands(tool("export", folder / "backup", folder / "dump.rdb")), commands)
        client("FLUSHALL")
        self.assertEqual(printed_commands(tool("undo-flush", address, "--yes")), commands)
        restored = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        tool("restore", folder / "backup", restored.nodes[1].dir, 1)
        restored.start_all()
        self.assertEqual(self.connect(restored)("FT.SEARCH", "a", "the @c:{y0}", "LIMIT", 0, 0), [500])


if __name__ == "__main__":
    unittest.main()
