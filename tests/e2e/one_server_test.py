# SPDX-License-Identifier: Apache-2.0
"""one_server_test.py <kvorum-server>

Subscriber counts, messages of scripts and SLOWLOG on the proxy ports of two shards.
"""
import sys
import unittest

from kvorum_cluster import Client, wait_until
from kvorum_groups import Groups, key_in

SERVER = sys.argv.pop(1)
FAR = key_in(8192, 16383, "k")
PUBLISH = "return redis.call('PUBLISH', 'c', ARGV[1])"


class TwoShards(unittest.TestCase):
    def setUp(self) -> None:
        options = ["--election-park-timeout", 15000, "--slowlog-log-slower-than", 0]
        self.cluster = self.enterContext(Groups(SERVER, first=2, options=options))
        self.cluster.finish_starts()
        self.far_leader = self.cluster.settle(2)[1]
        self.listeners = {number: self.connect(number) for number in range(1, 7)}
        for listener in self.listeners.values():
            listener("SUBSCRIBE", "c")
        self.clients = [self.connect(number) for number in range(1, 7)]
        wait_until(lambda: all(one("PUBSUB", "NUMSUB", "c")[1] == 6 for one in self.clients),
                   "all nodes know both feature levels")

    def connect(self, number: int) -> Client:
        return self.enterContext(self.cluster.client(number, proxy=True, timeout=60))

    def test_counts_are_exact_also_when_a_node_dies(self) -> None:
        for count in range(7, 37):
            self.connect(1 + count % 3)("SUBSCRIBE", "c")
            self.assertEqual(self.clients[count // 3 % 6]("PUBSUB", "NUMSUB", "c"), [b"c", count])
        self.cluster.kill(self.far_leader)
        self.assertEqual(self.clients[0]("PUBSUB", "NUMSUB", "c"), [b"c", 35])
        wait_until(lambda: self.clients[0].pipeline([("EVAL", PUBLISH, 1, FAR, "m")]) == [35], "a script's count")

    def test_messages_of_scripts_keep_their_order_through_leader_transfers(self) -> None:
        for first in range(0, 300, 100):
            leader = self.cluster.settle(2)[1]
            self.clients[leader - 1].send(["RAFT", "TRANSFER"])
            for number in range(first, first + 100):
                self.assertEqual(self.clients[0]("EVAL", PUBLISH, 1, FAR, number), 6)
        for listener in self.listeners.values():
            self.assertEqual([int(listener.read()[2]) for _ in range(300)], list(range(300)))

    def test_the_slowlog_names_a_client_of_another_shard(self) -> None:
        self.clients[0].pipeline([("CLIENT", "SETNAME", "billing"), ("SET", FAR, 1)])
        logged = [entry[4:] for client in self.clients[3:] for entry in client("SLOWLOG", "GET")
                  if entry[3][0].lower() == b"set"]
        self.assertEqual(logged, [[b"127.0.0.1:%d" % self.clients[0].socket.getsockname()[1], b"billing"]])


if __name__ == "__main__":
    unittest.main(verbosity=2)
