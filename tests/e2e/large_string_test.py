# SPDX-License-Identifier: Apache-2.0
"""large_string_test.py <kvorum-server> [unittest arguments]

Nodes whose memory barely holds two copies of a 500 MB string save it, load it and send it to a follower.
"""
import sys
import unittest

from kvorum_cluster import PATIENCE_S, Cluster, wait_until
from kvorum_groups import fields_of

SERVER = None
DATA_LIMIT = 1224 << 20
SIZE = 500_000_000
# Directives that lift a bound which would refuse the string.
UNBOUNDED = ("--maxmemory-hard", "64gb")
OPTIONS = ("--keep-log-size", 0, *UNBOUNDED)
MARKS = {offset: f"at {offset}".encode() for offset in (SIZE - 12, 0, 16 << 20, SIZE // 2)}


def ask(cluster, number, *command):
    with cluster.client(number, timeout=4 * PATIENCE_S) as client:
        client("READONLY")
        return client(*command)


def info(cluster, number):
    return fields_of(ask(cluster, number, "RAFT", "INFO"))


class LargeString(unittest.TestCase):
    def fill(self, cluster, number):
        for offset, mark in MARKS.items():
            self.assertEqual(ask(cluster, number, "SETRANGE", "large", offset, mark), SIZE)

    def assert_has_string(self, cluster, number):
        self.assertEqual(ask(cluster, number, "STRLEN", "large"), SIZE)
        for offset, mark in MARKS.items():
            self.assertEqual(ask(cluster, number, "GETRANGE", "large", offset, offset + len(mark) - 1), mark)

    def test_save_and_restart_with_writes_during_the_snapshot(self):
        with Cluster(SERVER, nodes=1, options=OPTIONS, data_limit=DATA_LIMIT) as cluster:
            self.fill(cluster, cluster.wait_for_leader())
            self.assertEqual(ask(cluster, 1, "SAVE"), "OK")
            increment = "BITFIELD", "large", "INCRBY", "u32", (SIZE - 100) * 8, 1
            ask(cluster, 1, *increment)
            cut = info(cluster, 1)["applied_index"]
            ask(cluster, 1, "BGSAVE")
            for _ in range(5):
                ask(cluster, 1, *increment)
            wait_until(lambda: info(cluster, 1)["snapshot_index"] >= cut, "the snapshot", 4 * PATIENCE_S)
            cluster.kill(1)
            cluster.start(1)
            self.assert_has_string(cluster, cluster.wait_for_leader(4 * PATIENCE_S))
            # An increment that had reached the snapshot would have been applied twice.
            self.assertEqual(ask(cluster, 1, *increment), [7])

    def test_the_digest_needs_no_copy(self):
        with Cluster(SERVER, nodes=1, options=OPTIONS, data_limit=DATA_LIMIT) as cluster:
            self.fill(cluster, cluster.wait_for_leader())
            # Every 128 entries, the node hashes another quarter of the slots.
            with cluster.client(1, timeout=PATIENCE_S) as client:
                for count in range(1, 4 * 128 + 1):
                    self.assertEqual(client("INCR", "entries"), count)

    def test_a_follower_receives_it_in_a_snapshot(self):
        with Cluster(SERVER, options=OPTIONS, data_limit=DATA_LIMIT) as cluster:
            follower = cluster.wait_for_follower()
            cluster.kill(follower)
            leader = cluster.wait_for_leader()
            self.fill(cluster, leader)
            last = info(cluster, leader)["applied_index"]
            for number in cluster.running():
                wait_until(lambda n=number: info(cluster, n)["applied_index"] >= last, "the string", 4 * PATIENCE_S)
                ask(cluster, number, "SAVE")
                wait_until(lambda n=number: info(cluster, n)["log_first_index"] > last, "the compaction")
            cluster.start(follower)
            wait_until(lambda: info(cluster, follower)["applied_index"] >= last, "the transfer", 4 * PATIENCE_S)
            self.assert_has_string(cluster, follower)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
