#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kvorum-tool migrate with search indexes. The Redis here has no search, so a Kvorum node answers FT.* for it.

Usage: search_migration_test.py <kvorum-server> [unittest arguments]"""
import contextlib
import socket
import socketserver
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, RawClient, ReplyError, wait_until
from redis_server import Redis

SERVER = Path(sys.argv.pop(1)).resolve()
DOCUMENTS = 2000


class Relay(socketserver.StreamRequestHandler):
    def pass_replies(self, redis):
        with contextlib.suppress(OSError):
            while data := redis.recv(65536):
                self.wfile.write(data)

    def handle(self):
        with (contextlib.suppress(OSError), RawClient(self.server.search_port) as search,
              socket.create_connection(("127.0.0.1", self.server.redis_port)) as redis):
            threading.Thread(target=self.pass_replies, args=(redis,), daemon=True).start()
            for request in self.rfile:
                words, rest = [], b""
                for _ in range(int(request[1:]) if request.startswith(b"*") else 0):
                    header = self.rfile.readline()
                    words.append(self.rfile.read(int(header[1:]) + 2)[:-2])
                    rest += header + words[-1] + b"\r\n"
                if words and (words[0].startswith(b"FT.") or words[-1] == b"search-default-dialect"):
                    search.send(words)
                    self.wfile.write(search.read_raw()[1].replace(b"+NUMERIC", self.server.numeric))
                else:
                    redis.sendall(request + rest)
            redis.shutdown(socket.SHUT_RDWR)


class Migration(unittest.TestCase):
    def setUp(self):
        self.redis = self.enterContext(Redis("--repl-diskless-sync-delay", "0"))
        self.redis.client.pipeline([("HSET", n, "t", f"word{n}", "n", n) for n in range(DOCUMENTS)])
        clusters = [self.enterContext(Cluster(SERVER, nodes=1)) for _ in range(2)]
        search, self.target = (self.enterContext(one.client(one.wait_for_leader(), proxy=True)) for one in clusters)
        search.pipeline([("FT.CREATE", "i", "SCHEMA", "t", "TEXT", "n", "NUMERIC"),
                         ("FT.SYNUPDATE", "i", "group", "word7", "seven"),
                         ("CONFIG", "SET", "search-default-dialect", 2)])
        self.relay = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay))
        self.relay.daemon_threads, self.relay.numeric = True, b"+NUMERIC"
        self.relay.redis_port, self.relay.search_port = self.redis.port, clusters[0].nodes[1].port
        threading.Thread(target=self.relay.serve_forever, daemon=True).start()
        self.addCleanup(self.relay.shutdown)
        self.ends = [f"127.0.0.1:{port}" for port in (self.relay.server_address[1], clusters[1].nodes[1].port)]

    def migrate(self, *options):
        return self.enterContext(subprocess.Popen(
            [SERVER.with_name("kvorum-tool"), "migrate", *self.ends, *options], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def finish(self, tool, status):
        output = tool.communicate("yes", timeout=120)[0]
        self.assertEqual(tool.returncode, status, output)
        return output

    def has_index(self):
        with contextlib.suppress(ReplyError):
            return self.target("FT.SEARCH", "i", "seven @n==7", "NOCONTENT") == [1, b"7"]
        return False

    def test_indexes_are_there_before_the_cutover_also_after_a_resync(self):
        tool = self.migrate()
        self.assertTrue(any("defined and built: 1" in line for line in tool.stdout))
        self.assertTrue(self.has_index())
        self.assertRaisesRegex(ReplyError, "READONLY", self.target, "FT.DROPINDEX", "i", "DD")
        self.redis.client.pipeline([("REPLICAOF", "127.0.0.1", self.redis.port), ("REPLICAOF", "NO", "ONE")] * 2)
        wait_until(lambda: not self.has_index(), "the resync")
        wait_until(lambda: b"master_link_status:up" in self.target("INFO", "replication"), "its end")
        self.finish(tool, 0)
        self.assertTrue(self.has_index())
        self.assertEqual(self.target("FT.SEARCH", "i", "*", "LIMIT", 0, 0), [DOCUMENTS])

    def test_an_index_that_cannot_follow_stops_it_before_the_copy(self):
        self.relay.numeric = b"+GEOSHAPE"
        self.assertIn("the search index i cannot follow", self.finish(self.migrate(), 1))
        self.assertEqual(self.target("DBSIZE"), 0)
        self.assertIn("warning: the search index i", self.finish(self.migrate("--force"), 0))
        self.assertEqual((self.target("DBSIZE"), self.target("FT._LIST")), (DOCUMENTS, []))


if __name__ == "__main__":
    unittest.main()
