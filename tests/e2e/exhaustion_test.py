# SPDX-License-Identifier: Apache-2.0
"""exhaustion_test.py <kvorum-server>

Nodes of 256 MiB, which end if they take much more. A thousand concurrent clients end none of them, and a reply
that is too large loses no element. tests/bounds checks the same rules for each command.
"""
import resource
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError

SERVER = sys.argv.pop(1)
MIB = 1 << 20
MEMORY = 256 * MIB
DATA_LIMIT = MEMORY + 256 * MIB  # a node leaves so much of this limit to its stacks and to Lua
CLIENTS = 1000
PATIENCE_S = 200


class SmallNodes(unittest.TestCase):
    def start(self, nodes):
        self.cluster = self.enterContext(Cluster(SERVER, nodes, data_limit=DATA_LIMIT))
        self.leader = self.cluster.wait_for_leader()
        return self.connect(self.leader)

    def connect(self, number):
        return self.enterContext(self.cluster.client(number, proxy=True, timeout=PATIENCE_S))

    def assert_within_memory(self):
        for node in self.cluster.nodes.values():
            status = Path(f"/proc/{node.process.pid}/status").read_text()
            self.assertLess(int(status.split("VmHWM:")[1].split()[0]) << 10, MEMORY)

    def test_a_thousand_clients_of_each_sliced_command_get_their_replies(self):
        most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        admin = self.start(1)
        admin("FT.CREATE", "posts", "SCHEMA", "topic", "TAG", "body", "TEXT")
        admin.pipeline([("HSET", n, "topic", n % 7, "body", f"{n}{'x' * 900}") for n in range(800)])
        clients = [self.connect(1) for _ in range(CLIENTS)]
        self.assertEqual({client("PING") for client in clients}, {"PONG"})
        for query in (("FT.AGGREGATE", "posts", "*", "LOAD", 1, "@body", "GROUPBY", 1, "@topic",
                       "REDUCE", "COUNT_DISTINCT", 1, "@body"),
                      ("FT.SEARCH", "posts", "*", "SORTBY", "body", "LIMIT", 700, 10, "NOCONTENT"),
                      ("FT.TAGVALS", "posts", "topic")):
            alone = admin(*query)
            self.cluster.pause(1)
            for client in clients:
                client.send(query)
            self.cluster.resume(1)
            self.assertEqual([reply for client in clients if (reply := client.read()) != alone], [])
        self.assert_within_memory()

    def test_a_long_list_reaches_its_client_or_stays(self):
        admin = self.start(3)
        elements = [b"%d" % n + bytes(MIB) for n in range(100)]
        for element in elements:
            admin("RPUSH", "q", element)
        for number in self.leader, self.cluster.wait_for_follower():
            client = self.connect(number)
            for pop in ("LPOP", "q", 1000), ("EVAL", "return redis.call('LPOP', KEYS[1], 1000)", 1, "q"):
                self.assertRaisesRegex(ReplyError, "was not executed", client, *pop)
            for read in ("LRANGE", "q", 0, -1), ("COPY", "q", "kept"):
                _, removal, count = client.pipeline([("MULTI",), read, ("DEL", "q"), ("LLEN", "q"), ("EXEC",)])[-1]
                self.assertEqual((str(removal)[:16], count), ("ERR not executed", len(elements)))
            taken = client("LPOP", "q", 10)
            taken += client.pipeline([("MULTI",), ("LRANGE", "q", 0, 9), ("LTRIM", "q", 10, -1), ("EXEC",)])[-1][0]
            self.assertTrue(taken == elements[:20])
            for element in taken:
                admin("RPUSH", "q", element)
            elements = elements[20:] + taken

    def test_workers_that_drain_half_the_memory_at_once_get_their_jobs(self):
        admin = self.start(3)
        for number in self.leader, self.cluster.wait_for_follower():
            workers = [self.connect(number) for _ in range(40)]
            for worker in workers:
                self.assertEqual(worker("RPUSH", "q", bytes(3 * MIB)), admin("LLEN", "q"))
            for worker in workers:
                worker.send(["LPOP", "q"])
            with ThreadPoolExecutor(len(workers)) as pool:
                self.assertEqual(set(pool.map(lambda worker: len(worker.read()), workers)), {3 * MIB})


if __name__ == "__main__":
    unittest.main(verbosity=2)
