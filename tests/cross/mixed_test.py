#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two builds for different CPUs, side by side and in one cluster: mixed_test.py NATIVE OTHER"""
import os
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))
from kvorum_cluster import LEVEL, Cluster, Writer, wait_until  # noqa: E402

EDGES = (HERE / "edges.lua").read_text("utf-8")
# Stores a checksum of all results, so that a node with other results has other data.
STORE_EDGES = f"""local function edges() {EDGES}
end
return redis.call('SET', KEYS[1], redis.sha1hex(table.concat(edges())))"""


def info(cluster, number):
    with cluster.client(number) as client:
        reply = client("RAFT", "INFO")
    return dict(zip(reply[::2], reply[1::2], strict=True))


def wait_for_newest_level(cluster):
    wait_until(lambda: info(cluster, cluster.wait_for_leader())[b"feature_level"] == LEVEL, "the level")


class MixedCluster(Cluster):
    """`others`: the nodes that run the other build."""

    def __init__(self, others):
        super().__init__(NATIVE)
        self.others = others

    def arguments(self, number):
        return [OTHER if number in self.others else NATIVE, *super().arguments(number)[1:]]


class TwoCpus(unittest.TestCase):
    def test_every_lua_function_gives_the_same_results(self):
        with Cluster(NATIVE, nodes=1) as native, Cluster(OTHER, nodes=1) as other:
            for cluster in (native, other):
                wait_for_newest_level(cluster)
            with native.client(1) as ours, other.client(1, timeout=60) as theirs:
                names = ours("EVAL", EDGES, 0)
                self.assertGreater(len(names), 100)
                for name in names:
                    with self.subTest(name):
                        pairs = zip(ours("EVAL", EDGES, 0, name), theirs("EVAL", EDGES, 0, name), strict=True)
                        self.assertEqual([pair for pair in pairs if pair[0] != pair[1]][:3], [])

    def test_a_mixed_cluster_fails_over_and_keeps_equal_data(self):
        with MixedCluster(others={2}) as cluster:
            wait_for_newest_level(cluster)
            with cluster.client(1, proxy=True, timeout=60) as client:
                for name in client("EVAL", EDGES, 0)[::3]:
                    self.assertEqual(client("EVAL", STORE_EDGES, 1, name, name), "OK")
                client("SAVE")
            writer = Writer(cluster)
            for number in (1, 2, 3):
                self.make_leader(cluster, number)
                cluster.kill(number)
                before = writer.acknowledged
                wait_until(lambda before=before: writer.acknowledged > before + 50, "more writes")
                # The data directory moves to the other CPU.
                cluster.others ^= {number}
                cluster.start(number)
            self.compare_digests(cluster)
            writer.stop()

    def make_leader(self, cluster, number):
        def leads():
            leader = cluster.wait_for_leader()
            with cluster.client(leader) as client:
                return leader == number or not client.pipeline([("RAFT", "TRANSFER", number)])
        wait_until(leads, f"node {number} leads", patience=120, pause=0.5)

    def compare_digests(self, cluster):
        """The leader lists the newest index at which each follower's digest was equal to its own."""
        since = info(cluster, cluster.wait_for_leader())[b"applied_index"]

        def equal():
            with cluster.client(cluster.wait_for_leader()) as client:
                indexes = client("RAFT", "DIGEST")[-1][1::2]
            return len(indexes) == 2 and min(indexes) > since
        wait_until(equal, "equal digests", patience=120)


if __name__ == "__main__":
    NATIVE, OTHER = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
