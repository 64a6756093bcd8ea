#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""archive-dir, and new clusters in the state of any moment.

Usage: archive_test.py <kvorum-server> [unittest arguments]"""
import os
import subprocess
import sys
import tempfile
import unittest
from datetime import datetime, timedelta
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, Writer, wait_until
from redis_server import info

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")


class Archive(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.archive = self.folder / "archive"
        self.options = ("--archive-dir", self.archive, "--archive-interval", 50)

    def tool(self, *arguments, code=0):
        run = subprocess.run([TOOL, *map(str, arguments)], capture_output=True, text=True,
                             timeout=120, check=False)
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stderr if code else run.stdout

    def connect(self, cluster):
        return self.enterContext(cluster.client(cluster.wait_for_leader(), True, 60))

    def find(self, text):
        """The place and the time of a command, as soon as the archive has it."""
        wait_until(lambda: any(self.archive.glob("*.log")), "the archive")
        return wait_until(lambda: self.tool("log", self.archive, "--match", text), text).split()[:2]

    def restored(self, *options, nodes=1):
        cluster = self.enterContext(Cluster(SERVER, nodes, start=False))
        for number, node in cluster.nodes.items():
            self.tool("restore", self.archive, node.dir, number, *options)
        cluster.start_all()
        return cluster

    def await_metric(self, cluster, line):
        wait_until(lambda: f"\n{line}\n" in cluster.page(1)[1], line)

    def test_a_flushall_in_a_busy_turn_is_undone_after_leaders_died_and_logs_were_cut(self):
        cluster = self.enterContext(Cluster(SERVER, 3, (*self.options, "--keep-log-size", 0)))
        writer = Writer(cluster, forgives=(OSError, ReplyError))
        for least in (30, 60):
            wait_until(lambda n=least: writer.acknowledged > n, "writes")
            cluster.kill(cluster.wait_for_leader())
            self.connect(cluster).pipeline([("SAVE",)])
            cluster.start_all()
        client = self.connect(cluster)
        keys = [f"key:{n + 1}" for n in range(writer.acknowledged)]
        client.pipeline([("INCR", "n")] * 5 + [("FLUSHALL",), ("SET", "after", 1), ("SAVE",)])
        place, _ = self.find("flushall")
        writer.ending.set()
        writer.join()
        self.assertFalse(place.endswith(".1"))
        new = self.restored("--index", place, "--members", "1,2,3", "--cluster-id", 9, nodes=3)
        client = self.connect(new)
        self.assertEqual(client("MGET", "n", "after"), [b"5", None])
        self.assertEqual(client("EXISTS", *keys), len(keys))

    def test_keys_of_a_moment_live_until_the_operator_says_so(self):
        cluster = self.enterContext(Cluster(SERVER, 1, self.options))
        client = self.connect(cluster)
        client("ACL", "SETUSER", "former")
        client("MSETEX", 2, "a", 1, "b", 2, "PX", 1)
        wait_until(lambda: not client("EXISTS", "a"), "expiry")
        _, written = self.find("msetex")
        moment = (datetime.fromisoformat(written) + timedelta(milliseconds=1)).isoformat()
        self.assertEqual(cluster.terminate(1), 0)
        for source in (self.archive, cluster.nodes[1].dir):
            export = "export", source, self.folder / "dump.rdb", "--before"
            self.assertIn(" 0 keys", self.tool(*export, written))
            self.assertIn(" 2 keys", self.tool(*export, moment))
            self.assertIn("no entry at or after", self.tool(*export, "2999-01-01 00:00:00", code=1))
        new = self.restored("--before", moment, "--reset-users")
        self.connect(new).pipeline([("PERSIST", "b"), ("SAVE",)])
        new.kill(1)
        new.start(1)
        client = self.connect(new)
        self.assertEqual(client("MGET", "a", "b"), [b"1", b"2"])
        self.assertEqual(client("ACL", "USERS"), [b"default"])
        self.await_metric(new, "kvorum_expiry_held 1")
        client("RAFT", "RESUME-EXPIRY")
        self.assertEqual(client("MGET", "a", "b"), [None, b"2"])

    def test_a_full_archive_stops_no_write_and_its_gap_is_named(self):
        cluster = self.enterContext(Cluster(SERVER, 1, (*self.options, "--keep-log-size", 0)))
        self.connect(cluster)("SET", "early", 1)
        self.find("early")
        cluster.kill(1)
        # The archive leaves room for the node's log, which is now more than the disk has.
        cluster.start(1, "--snapshot-log-size", "1000000gb")
        client = self.connect(cluster)
        self.await_metric(cluster, "kvorum_archive_trouble 1")
        lost = datetime.now().astimezone().isoformat()
        self.assertIn("is full", info(client, "persistence")["archive_error"])
        self.assertEqual([client("INCR", "n") for _ in range(3)], [1, 2, 3])
        client("SAVE")
        client("SET", "late", 1)
        client("SAVE")  # the log waits for the archive only until this second snapshot
        client("SET", "late", 2)
        cluster.kill(1)
        cluster.start(1)
        self.await_metric(cluster, "kvorum_archive_gaps 1")
        self.assertRegex(cluster.wait_for_log(1, " are missing"), r"archive: entries \d+ to \d+ are missing")
        self.connect(cluster)("SET", "latest", 1)
        self.find("latest")
        export = "export", self.archive, self.folder / "dump.rdb"
        self.assertIn("not in the archive", self.tool(*export, "--before", lost, code=1))
        wait_until(lambda: b" 4 keys" in subprocess.run(
            [TOOL, *export], capture_output=True, check=False).stdout, "a snapshot behind the gap")

    def test_a_crash_after_a_compaction_leaves_no_gap(self):
        cluster = self.enterContext(Cluster(SERVER, 1, (*self.options, "--keep-log-size", 0)))
        self.connect(cluster)("SET", "early", 1)
        self.find("early")
        cluster.kill(1)
        cluster.start(1, "--snapshot-log-size", "1000000gb")  # the archive has no room
        client = self.connect(cluster)
        self.assertEqual([client("SET", "unarchived", 1), client("SAVE"), client("INCR", "n")], ["OK", "OK", 1])
        cluster.kill(1)
        cluster.start(1)
        self.find("unarchived")
        self.await_metric(cluster, "kvorum_archive_gaps 0")

    def test_a_folder_that_hangs_stops_neither_writes_nor_snapshots_nor_the_end(self):
        cluster = self.enterContext(Cluster(SERVER, 1, self.options))
        snapshot = wait_until(lambda: max(self.archive.glob("*.snap"), default=None), "a snapshot")
        cluster.kill(1)
        # The archive's thread opens each file, and a pipe without a writer never opens.
        snapshot.unlink()
        os.mkfifo(snapshot)
        cluster.start(1)
        client = self.connect(cluster)
        self.assertEqual([client("INCR", "n"), client("SAVE"), client("INCR", "n")], [1, "OK", 2])
        self.assertEqual(cluster.terminate(1), 0)
        self.assertEqual(self.tool("log", self.archive, "--match", "incr"), "")

    def test_wrong_requests_and_damage_are_named(self):
        cluster = self.enterContext(Cluster(SERVER, 1, self.options))
        client = self.connect(cluster)
        wait_until(lambda: any(self.archive.glob("*.snap")), "a snapshot")
        client("SET", "last", 1)
        self.assertEqual(cluster.terminate(1), 0)
        restore = "restore", self.archive, self.folder / "new", 1
        for error, *options in (("takes a time", "--before", ""), ("takes a position", "--index", "x"),
                                ("the log ends", "--index", 999), ("choose one", "--history", "x"),
                                ("not both", "--index", 2, "--before", "2020-01-01 00:00:00"),
                                ("may grow", "--members", "1,2", "--cluster-id", 1)):
            self.assertIn(error, self.tool(*restore, *options, code=1))
        os.truncate(max(self.archive.glob("*.snap")), 70)
        self.assertIn(" 1 keys", self.tool("export", self.archive, self.folder / "dump.rdb"))
        os.truncate(max(self.archive.glob("*.log")), 20)
        self.assertIn("is damaged", self.tool(*restore, code=1))
        self.assertEqual(sorted(os.listdir(restore[2])), ["lock", "restoring"])

    def test_a_repeated_restore_does_not_delete_its_source(self):
        cluster = self.enterContext(Cluster(SERVER, 1, self.options))
        wait_until(lambda: any(self.archive.glob("*.snap")), "a snapshot")
        self.assertEqual(cluster.terminate(1), 0)
        target = self.folder / "new"
        self.tool("restore", self.archive, target, 1)
        (target / "identity").rename(target / "restoring")
        (source,) = (target / "snapshots").iterdir()
        self.assertIn("inside the target", self.tool("restore", source, target, 1, code=1))
        self.assertTrue(source.exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
