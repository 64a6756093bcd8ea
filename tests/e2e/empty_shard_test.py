# SPDX-License-Identifier: Apache-2.0
"""empty_shard_test.py <kvorum-server>

A shard of the cluster-shard lines begins empty only when the other shards have never met it.
"""
import os
import sys
import unittest

from kvorum_cluster import PATIENCE_S, ReplyError
from kvorum_groups import Groups

SERVER = sys.argv.pop(1)
OPTIONS = ("--election-park-timeout", 100, "--election-timeout", 500)
WAITS = "another one may know that it had data"


class EmptyShard(unittest.TestCase):
    def assert_waits(self, cluster: Groups, number: int) -> None:
        cluster.wait_for_log(number, WAITS)
        with self.assertRaisesRegex(ReplyError, "^LOADING"):
            cluster.ask(number, "GET", "a", proxy=True)

    def test_a_shard_without_its_volume_never_serves(self) -> None:
        cluster = self.enterContext(Groups(SERVER, options=OPTIONS, first=2, size=1))
        cluster.settle(2)
        cluster.ask(1, "SET", "a", "stored", proxy=True)
        cluster.kill_all()
        node = cluster.nodes[2]
        os.rename(node.dir, node.dir + ".unmounted")
        cluster.start(2)
        self.assert_waits(cluster, 2)
        cluster.kill(2)
        cluster.start(2)
        cluster.start(1)
        self.assertEqual(node.process.wait(PATIENCE_S), 1)
        self.assertIn("the shard's data are missing", cluster.log_tail(2))

        cluster.kill(1)
        os.rename(node.dir + ".unmounted", node.dir)
        cluster.start(2)
        self.assertEqual(cluster.ask(cluster.leader_of(2), "GET", "a"), b"stored")

    def test_a_first_start_waits_for_its_slowest_machine(self) -> None:
        cluster = self.enterContext(Groups(SERVER, options=OPTIONS, first=2, size=2, start=False))
        for number in 1, 2, 3:
            cluster.start(number)
        self.assert_waits(cluster, 1)
        cluster.start(4)
        cluster.settle(2)

    def test_raft_begin_ends_the_wait_of_a_whole_shard(self) -> None:
        cluster = self.enterContext(Groups(SERVER, options=OPTIONS, first=2, size=2, start=False))
        for number in 1, 2:
            cluster.start(number)
        self.assert_waits(cluster, 1)
        cluster.ask(1, "RAFT", "BEGIN")
        self.assertEqual(cluster.ask(cluster.leader_of(1), "SET", "b", 1), "OK")
        cluster.start_all()
        cluster.settle(2)


if __name__ == "__main__":
    unittest.main()
