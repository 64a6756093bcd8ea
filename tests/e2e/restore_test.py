# SPDX-License-Identifier: Apache-2.0
"""restore_test.py <kvorum-server> <kvorum-tool>

A new cluster from a snapshot file that was copied while the old one ran, and from the directory of
the last node of a cluster that has lost its majority. Follows docs/recover/cluster.md,
and docs/recover/quorum-loss.md.
"""
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

from kvorum_cluster import Cluster, wait_until
from kvorum_groups import fields_of
from membership_test import Growing

SERVER = TOOL = None
KEYS = 500


def write(cluster, first):
    with cluster.cluster_client() as client:
        for i in range(first, first + KEYS):
            client("SET", f"key:{i}", i)
            client("HSET", "hash", f"field:{i}", i)


def save(cluster):
    with cluster.client(cluster.wait_for_leader()) as client:
        client("SAVE")


def snapshots(cluster):
    return sorted(glob.glob(os.path.join(cluster.folder, "node-*", "snapshots", "*.snap")))


class Restore(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="kvorum-test-")
        self.addCleanup(shutil.rmtree, self.folder)

    def tool(self, *arguments):
        return subprocess.run([TOOL, *arguments], capture_output=True, text=True, check=False)

    def restored(self, source, expected):
        """Begins a cluster with `source`. It has `expected` of the keys, and grows to three nodes."""
        with Growing(SERVER, nodes=1, start=False) as cluster:
            made = self.tool("restore", source, cluster.nodes[1].dir, "1")
            self.assertEqual(made.returncode, 0, made.stderr)
            cluster.start_all()
            cluster.wait_for_leader()
            self.assertEqual(cluster.members(), {1: "voter"})
            with cluster.client(1) as client:
                for i in range(expected):
                    self.assertEqual(client("GET", f"key:{i}"), str(i).encode())
                self.assertEqual(client("HLEN", "hash"), expected)
                self.assertEqual(client("DBSIZE"), expected + 1)
            cluster.add()
            cluster.add()
            cluster.wait_for_voters(1, 2, 3)
            cluster.kill(1)
            write(cluster, expected)
            cluster.start(1)
            cluster.wait_for_voters(1, 2, 3)

    def test_a_copied_snapshot_is_a_backup(self):
        copy = os.path.join(self.folder, "backup.snap")
        with Cluster(SERVER) as cluster:
            cluster.wait_for_leader()
            write(cluster, 0)
            save(cluster)
            shutil.copy(snapshots(cluster)[-1], copy)
            write(cluster, KEYS)
        self.restored(copy, KEYS)

    def directory_of_the_leader(self, fill):
        """What is left of three nodes that were filled by `fill` and killed."""
        left = os.path.join(self.folder, "left")
        with Cluster(SERVER) as cluster:
            cluster.wait_for_leader()
            fill(cluster)
            leader = cluster.wait_for_leader()
            # Two followers are a majority, so a write can be acknowledged before the leader has synced it.
            with cluster.client(leader) as client:
                committed = fields_of(client("RAFT", "INFO"))["commit_index"]
                wait_until(lambda: fields_of(client("RAFT", "INFO"))["durable_index"] >= committed,
                           "the leader's disk")
            cluster.kill_all()
            shutil.copytree(cluster.nodes[leader].dir, left)
        return left

    def test_one_directory_is_left_of_three(self):
        def fill(cluster):
            write(cluster, 0)
            save(cluster)
            write(cluster, KEYS)
        self.restored(self.directory_of_the_leader(fill), 2 * KEYS)

    def test_without_a_snapshot_the_log_is_enough(self):
        left = self.directory_of_the_leader(lambda cluster: write(cluster, 0))
        self.restored(left, KEYS)

    def test_the_printed_cluster_id_is_accepted(self):
        snapshot = max(glob.glob(os.path.join(self.directory_of_the_leader(save), "snapshots", "*.snap")))

        def restore(given):
            return self.tool("restore", snapshot, tempfile.mkdtemp(dir=self.folder), "1", "--members", "1,2,3",
                             "--cluster-id", given)
        for given, expected in (("2027", 2027), ("00000000000007eb", 2027), ("0x7EB", 2027), ("f" * 16, 2**64 - 1),
                                ("0x0000000000000010", 16), ("0000000000000010", 10)):
            made = restore(given)
            self.assertIn(f"a new cluster, {expected:016x},", made.stdout)
            self.assertEqual("is read as decimal" in made.stderr, expected == 10)
        for given in ("7eb", "0x", "0", "-1", str(2**64)):
            failed = restore(given)
            self.assertEqual(failed.returncode, 2)
            self.assertIn("--cluster-id takes", failed.stderr)

    def test_what_cannot_be_restored(self):
        junk = os.path.join(self.folder, "junk")
        with open(junk, "wb") as file:
            file.write(b"no snapshot" * 100)
        new = os.path.join(self.folder, "new")
        for arguments, code in (((junk, new, "1"), 1), ((self.folder, new, "1"), 1), ((junk, self.folder, "1"), 1),
                                (("missing", new, "1"), 1), ((junk, new, "0"), 2), ((junk, new), 2)):
            failed = self.tool("restore", *arguments)
            self.assertEqual(failed.returncode, code, (arguments, failed.stderr))
            self.assertTrue(failed.stderr)


if __name__ == "__main__":
    SERVER, TOOL = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=sys.argv[:1], verbosity=2)
