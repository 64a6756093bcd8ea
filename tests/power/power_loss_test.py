#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Cuts the power of real nodes on ext4 and XFS: power_loss_test.py SERVER [CUTS [SEED]]

CUTS: for each test and file system."""
import contextlib
import itertools
import os
import random
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from kvorum_cluster import Cluster, ReplyError, wait_until  # noqa: E402
from rack import Rack, isolate  # noqa: E402

# So that cuts also meet snapshots, compactions and new segments.
SMALL = ("--wal-segment-size", "1mb", "--snapshot-log-size", "1mb", "--snapshot-log-percentage", 0,
         "--min-free-disk", "4mb")


def value_of(number):
    dice = random.Random(number)
    return dice.randbytes(dice.choice((8, 8, 400, 20000)))


class WithoutSyncs(Cluster):
    def arguments(self, number):
        return ["eatmydata", *super().arguments(number)]


class PowerLoss:
    """The tests of one file system."""

    def setUp(self):
        self.rack = Rack(self.kind, self.sector, 3)
        self.addCleanup(self.rack.close)
        self.dice = random.Random(SEED)
        self.numbers = itertools.count()
        self.acknowledged = []

    def cluster(self, nodes, kind=Cluster):
        cluster = kind(SERVER, nodes, SMALL, start=False, patient=False)
        for node, path in zip(cluster.nodes.values(), self.rack.paths, strict=False):
            node.dir = str(path / "data")
        return cluster

    def write(self, cluster, leader):
        with contextlib.suppress(OSError, ReplyError), cluster.client(leader) as client:
            for number in self.numbers:
                client("SET", number, value_of(number))
                self.acknowledged.append(number)

    def cut_under_load(self, cluster):
        leader = cluster.wait_for_leader()
        writers = [threading.Thread(target=self.write, args=(cluster, leader)) for _ in range(2)]
        enough = len(self.acknowledged) + self.dice.randint(20, 400)
        for writer in writers:
            writer.start()
        wait_until(lambda: len(self.acknowledged) >= enough, "writes", pause=0.001)
        self.rack.cut([cluster.nodes[number].process for number in cluster.running()])
        for writer in writers:
            writer.join()

    def lost(self, cluster):
        with cluster.client(cluster.wait_for_leader()) as client:
            return [number for number in self.acknowledged if client("GET", number) != value_of(number)]

    def test_the_control_without_syncs_loses_data(self):
        with self.cluster(1, WithoutSyncs) as cluster:
            cluster.start(1)
            self.cut_under_load(cluster)
            cluster.start(1)
            wait_until(lambda: not cluster.running() or cluster.leader(), "a start or a refusal")
            self.assertTrue(not cluster.running() or self.lost(cluster), "this cut proves nothing")

    def test_one_node(self):
        with self.cluster(1) as cluster:
            cluster.start(1)
            for _ in range(CUTS):
                self.cut_under_load(cluster)
                cluster.start(1)
                self.assertEqual(self.lost(cluster), [])

    def test_three_nodes_at_once_and_any_two_return(self):
        with self.cluster(3) as cluster:
            for _ in range(CUTS):
                cluster.start_all()
                self.cut_under_load(cluster)
                for number in self.dice.sample(sorted(cluster.nodes), 2):
                    cluster.start(number)
                self.assertEqual(self.lost(cluster), [])

    def test_a_backup_stays_and_a_cut_restore_never_serves(self):
        tool = os.path.join(os.path.dirname(SERVER), "kvorum-tool")
        backup, target = self.rack.paths[1] / "backup", self.rack.paths[2] / "data"
        restore = [tool, "restore", backup, target, "1"]
        with self.cluster(1) as cluster:
            cluster.start(1)
            self.cut_under_load(cluster)
            cluster.start(1)
            cluster.wait_for_leader()
            subprocess.run([tool, "backup", f"127.0.0.1:{cluster.nodes[1].port}", backup], check=True,
                           capture_output=True)
            self.rack.cut([cluster.nodes[1].process])

            restoring = subprocess.Popen(restore, stdout=subprocess.DEVNULL)
            wait_until((target / "snapshots").exists, "the restore copies", pause=0)
            time.sleep(self.dice.uniform(0, 0.02))
            self.rack.cut([restoring])
            cluster.nodes[1].dir = str(target)
            cluster.start(1)
            wait_until(lambda: not cluster.running() or cluster.leader(), "a start or a refusal")
            if not cluster.running():
                self.assertIn("has not finished", cluster.log_tail(1))
                subprocess.run(restore, check=True, capture_output=True)
                self.rack.cut([])
                cluster.start(1)
            self.assertEqual(self.lost(cluster), [])


class Ext4(PowerLoss, unittest.TestCase):
    kind, sector = "ext4", 512


class Ext4With4KSectors(PowerLoss, unittest.TestCase):
    kind, sector = "ext4", 4096


class Xfs(PowerLoss, unittest.TestCase):
    kind, sector = "xfs", 512


class XfsWith4KSectors(PowerLoss, unittest.TestCase):
    kind, sector = "xfs", 4096


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    CUTS = int(sys.argv[2]) if len(sys.argv) > 2 else 5
    SEED = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    if missing := isolate():
        sys.exit(f"make power-loss cannot run here: it needs {missing}")
    unittest.main(argv=sys.argv[:1], verbosity=2)
