#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A Raft log that is longer than the 16 MiB that stay in memory.

Usage: long_log_test.py <kvorum-server> [unittest arguments]"""
import random
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, limited_to, wait_until

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")
VALUE = random.Random(1).randbytes(100_000)


def write(client, megabytes, keys=10_000):
    for batch in range(megabytes):
        sets = [("SET", f"k{(batch * 10 + n) % keys}", VALUE) for n in range(10)]
        assert client.pipeline([*sets, ("INCR", "megabytes")])[:-1] == ["OK"] * 10


def metric(cluster, number, name):
    return float(re.search(rf"^kvorum_{name} (\S+)", cluster.page(number)[1], re.MULTILINE)[1])


def start(cluster, number, *options):
    cluster.start(number, *map(str, options))
    wait_until(lambda: cluster.page(number, "/readyz")[0] == 200, "a ready node")


def tool(*arguments):
    return subprocess.run([TOOL, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=True).stdout


class LongLog(unittest.TestCase):
    def cluster(self, nodes, *options):
        return self.enterContext(Cluster(SERVER, nodes, options))

    def connect(self, cluster, number=None):
        return self.enterContext(cluster.client(number or cluster.wait_for_leader(), True, 60))

    def test_a_follower_catches_up_from_the_disk_of_a_restarted_member(self):
        cluster = self.cluster(3)
        client = self.connect(cluster)
        write(client, 100)
        leader, away = cluster.wait_for_leader(), cluster.wait_for_follower()
        other = 6 - leader - away
        self.assertEqual(self.connect(cluster, away)("GET", "megabytes"), b"100")
        cluster.terminate(away)
        write(client, 40)
        self.connect(cluster, other)("SAVE")
        cluster.kill_all()
        cluster.start(other)
        start(cluster, away)
        self.assertEqual(self.connect(cluster, away)("GET", "megabytes"), b"140")
        self.assertEqual(metric(cluster, away, "snapshot_received_bytes_total"), 0)
        self.assertGreater(metric(cluster, other, "raft_log_read_bytes_total"), 20e6)

    def test_a_corrupt_segment_is_reported_and_replaced_by_a_snapshot(self):
        cluster = self.cluster(3)
        client = self.connect(cluster)
        leader, away = cluster.wait_for_leader(), cluster.wait_for_follower()
        cluster.kill(away)
        write(client, 40)
        segment = min(Path(cluster.nodes[leader].dir).glob("wal/wal-*.log"))
        with segment.open("r+b") as file:
            file.seek(5_000_000)
            file.write(bytes(10_000))
        start(cluster, away)
        self.assertEqual(self.connect(cluster, away)("GET", "megabytes"), b"40")
        cluster.wait_for_log(leader, f"cannot read the Raft log: wal/{segment.name} at offset")
        self.assertGreater(metric(cluster, leader, "raft_log_read_errors_total"), 0)
        wait_until(lambda: not segment.exists(), "the segment's removal")

    def test_a_start_and_the_tool_need_no_memory_for_the_log(self):
        options = ("--snapshot-log-size", "10gb")
        cluster = self.enterContext(Cluster(SERVER, 1, options, data_limit=300 << 20))
        write(self.connect(cluster), 350, keys=10)
        cluster.kill(1)
        restored = self.enterContext(Cluster(SERVER, 1, options, start=False, data_limit=300 << 20))
        subprocess.run([TOOL, "restore", cluster.nodes[1].dir, restored.nodes[1].dir, "1"], check=True,
                       stdout=subprocess.DEVNULL, preexec_fn=limited_to(TOOL, 200 << 20))
        for one in (cluster, restored):
            start(one, 1)
            self.assertEqual(self.connect(one)("GET", "megabytes"), b"350")

    def test_a_password_from_the_log_on_disk_applies_without_a_leader(self):
        cluster = self.cluster(2)
        client = self.connect(cluster)
        write(client, 30)
        client("ACL", "SETUSER", "default", ">secret")
        write(client, 20)
        cluster.kill_all()
        cluster.start(1)

        def refusal():
            with cluster.client(1) as stranger:
                reply = stranger.pipeline([("ACL", "WHOAMI")])[0]
            self.assertIsInstance(reply, ReplyError)
            return reply.word == "NOAUTH"

        wait_until(refusal, "NOAUTH", pause=0)

    def test_the_archive_gets_what_it_has_missed_from_the_log(self):
        archive = Path(self.enterContext(tempfile.TemporaryDirectory()))
        options = ("--archive-dir", archive, "--archive-interval", 50)
        cluster = self.cluster(1, "--keep-log-size", "64mb")
        cluster.terminate(1)
        start(cluster, 1, *options)
        wait_until(lambda: any(archive.glob("*.snap")), "the archive")
        cluster.terminate(1)
        start(cluster, 1)
        write(self.connect(cluster), 40)
        self.connect(cluster)("SAVE")
        cluster.terminate(1)
        start(cluster, 1, *options)
        wait_until(lambda: metric(cluster, 1, "archive_index") >= metric(cluster, 1, "raft_last_index"), "the archive")
        self.assertEqual(tool("log", archive, "--match", "incr megabytes").count("\n"), 40)

    def test_the_steps_of_the_manual_purge_a_deleted_value(self):
        cluster = self.cluster(1)
        folder = Path(cluster.nodes[1].dir)
        secret = random.Random(2).randbytes(32)
        client = self.connect(cluster)
        client.pipeline([("SET", "secret", secret), ("SAVE",), ("DEL", "secret")])
        write(client, 20)

        def stop_and_search():
            cluster.terminate(1)
            for spare in folder.glob("wal/spare-*"):
                spare.unlink()
            return [path for path in folder.rglob("*") if path.is_file() and secret in path.read_bytes()]

        self.assertTrue(stop_and_search())
        start(cluster, 1, "--keep-log-size", 0)
        for _ in range(3):
            self.connect(cluster).pipeline([("INCR", "n"), ("SAVE",)])
        self.assertEqual(stop_and_search(), [])


if __name__ == "__main__":
    unittest.main()
