# SPDX-License-Identifier: Apache-2.0
"""Restored shards, copies of them, and shards whose nodes move.

Usage: rejoin_test.py <kvorum-server> [unittest arguments]"""
import concurrent.futures
import contextlib
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, Node, ReplyError, wait_until
from kvorum_groups import Groups
from kvorum_releases import NEWEST
from redis_server import Redis, info
from released_programs import released_program

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")
UPPER = ("SLOTS", 8192, 16383, "FORCE")  # with key a; key b stays


def eventually(condition, what):
    """An error reply counts as "not yet"."""
    def holds():
        with contextlib.suppress(ReplyError):
            return condition()
    return wait_until(holds, what)


def place(node):
    return f"{node.number}=127.0.0.1:{node.port}@{node.peer_port}"


def lines(lower, upper):
    return ["--cluster-group", "0-8191", place(lower), "--cluster-group", "8192-16383", place(upper)]


class Restores(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.backup = self.folder / "backup"

    def tool(self, *arguments, code=0):
        run = subprocess.run([TOOL, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stdout + run.stderr

    def begin(self, server=SERVER, split=True, options=()):
        cluster = self.cluster = self.enterContext(Groups(server, size=1, options=options))
        cluster.leader_of(1)
        cluster.ask(1, "SET", "a", "old")
        cluster.ask(1, "SET", "b", "old")
        self.cluster_id = cluster.info(1)["cluster_id"]
        if split:
            self.split()
        return cluster

    def split(self):
        self.cluster.divide(1, self.cluster.add_learners(1, 1), *UPPER)
        self.cluster.settle(2)
        self.cluster.ask(1, "SET", "{a}1", 1, proxy=True)
        self.cluster.ask(2, "SET", "{b}1", 1, proxy=True)

    def back_up(self, number, *options):
        return self.tool("backup", f"127.0.0.1:{self.cluster.nodes[number].port}", self.backup,
                         *options or ["--one-shard"])

    def restore(self, number, *options, source=None):
        """A node of the same cluster that is not started."""
        node = self.cluster.nodes[number] = Node(number, self.cluster.folder)
        self.cluster.places[number] = ["--cluster-nodes", place(node)]
        self.tool("restore", source or self.backup, node.dir, number, "--members", number,
                  "--cluster-id", self.cluster_id, *options)
        return node

    def await_log(self, number, text):
        eventually(lambda: text in self.cluster.log_tail(number, 100), text)

    def await_value(self, number, key, value):
        eventually(lambda: self.cluster.ask(number, "GET", key, proxy=True) == value, f"{key} at node {number}")


class Copies(Restores):
    def test_a_copy_knows_no_other_shard(self):
        cluster = self.begin()
        self.back_up(1)
        cluster.kill(1)
        for source in (self.backup, cluster.nodes[1].dir):
            with Cluster(SERVER, nodes=1, options=("--election-park-timeout", 500), start=False) as copy:
                self.assertIn("copy of one shard", self.tool("restore", source, copy.nodes[1].dir, 1))
                copy.start(1)
                eventually(lambda c=copy: c.client(1)("GET", "b") == b"old", "the copy")
                self.assertEqual([row[:2] for row in copy.client(1)("CLUSTER", "SLOTS")], [[0, 8191]])
                with self.assertRaisesRegex(ReplyError, "CLUSTERDOWN"):
                    copy.client(1)("SET", "a", "copy")

    def test_a_copy_under_the_same_cluster_id_takes_nothing_over(self):
        cluster = self.begin()
        self.back_up(2)
        before = cluster.groups(1)
        self.restore(9)
        cluster.start(9)
        eventually(lambda: "is still running" in cluster.page(9, "/readyz")[1], "the original")
        with self.assertRaisesRegex(ReplyError, "cannot begin"):
            cluster.ask(9, "RAFT", "BEGIN")
        self.await_log(9, "it will never serve")
        self.assertEqual(cluster.groups(1), before)
        cluster.kill(2)
        cluster.terminate(9)
        cluster.start(9)
        eventually(lambda: "it will never serve" in cluster.page(9, "/readyz")[1], "the refusal after a restart")
        self.assertEqual(cluster.groups(1)[1]["nodes"], "2")

    def test_a_copy_that_has_seen_the_original_does_not_use_its_outage(self):
        cluster = self.begin()
        self.back_up(2)
        self.assertIn("none of its keys", self.tool("restore", self.backup, self.folder / "new", 9, "--members", 9,
                                                    "--cluster-id", self.cluster_id, "--shard", "0" * 16, code=1))
        self.restore(9)
        cluster.start(9)
        eventually(lambda: "is still running" in cluster.page(9, "/readyz")[1], "the original")
        cluster.kill(2)
        eventually(lambda: "stopped for good" in cluster.page(9, "/readyz")[1] or
                   "never serve" in cluster.page(9, "/readyz")[1], "the copy gives no sign of serving")
        cluster.kill(9)
        cluster.start(9)
        eventually(lambda: any(text in cluster.page(9, "/readyz")[1] for text in ("stopped for good", "never serve")),
                   "the copy still waits after a restart")
        cluster.start(2)
        self.await_value(1, "a", b"old")
        self.assertEqual(cluster.groups(1)[1]["nodes"], "2")
        cluster.kill(9)
        shutil.rmtree(cluster.nodes[9].dir)
        self.restore(9)
        cluster.start(9)
        eventually(lambda: "node 1 refuses it" in cluster.page(9, "/readyz")[1], "the id is used up")

    def test_a_copy_does_not_resume_an_import(self):
        with Redis() as redis, Cluster(SERVER, nodes=1) as cluster:
            redis("SET", "a", "old")
            client = cluster.client(cluster.wait_for_leader())
            client("REPLICAOF", "127.0.0.1", redis.port)
            eventually(lambda: client("GET", "a") == b"old", "the import")
            self.tool("backup", f"127.0.0.1:{cluster.nodes[1].port}", self.backup)
            cluster.kill(1)
            redis("FLUSHALL")
            for source in (self.backup, cluster.nodes[1].dir):
                with Cluster(SERVER, nodes=1, start=False) as copy:
                    self.tool("restore", source, copy.nodes[1].dir, 1)
                    copy.start(1)
                    client = copy.client(copy.wait_for_leader())
                    self.assertEqual(client.pipeline([("SET", "b", 1), ("GET", "a")]), ["OK", b"old"])


class LostShards(Restores):
    def test_a_backup_from_before_the_split_is_called_at_the_old_address(self):
        cluster = self.begin(split=False)
        self.back_up(1)
        self.split()
        cluster.ask(2, "SET", "a", "new")
        cluster.kill(1)
        old, node = cluster.nodes[1], self.restore(7)
        node.port, node.peer_port = old.port, old.peer_port
        cluster.places[7] = ["--cluster-nodes", place(node)]
        cluster.start(7)
        self.await_log(7, "serves slots 0-8191")
        self.await_value(7, "a", b"new")
        self.await_value(2, "b", b"old")
        eventually(lambda: cluster.ask(7, "KEYS", "*") == [b"b"], "only its own key")

    def test_a_new_shard_comes_back_from_the_backup_of_its_parent(self):
        cluster = self.begin(split=False)
        self.back_up(1)
        self.split()
        group = cluster.info(2)["group"]
        cluster.kill(2)
        cluster.places[7] = lines(cluster.nodes[1], self.restore(7, "--shard", group))
        cluster.start(7)
        self.await_value(1, "a", b"old")
        cluster.start(2)
        self.await_log(2, "a restored shard has replaced this node's shard")
        with self.assertRaisesRegex(ReplyError, "replaced by a restored one"):
            cluster.ask(2, "SET", "a", "survivor")

    def test_it_waits_for_a_silent_shard_until_it_is_told_to_begin(self):
        cluster = self.begin()
        self.back_up(2)
        cluster.kill_all()
        self.restore(7)
        cluster.start(7, "--election-park-timeout", "500")
        eventually(lambda: "an answer from one of the nodes 1" in cluster.page(7, "/readyz")[1], "the reason")
        with self.assertRaisesRegex(ReplyError, "CLUSTERDOWN"):
            cluster.ask(7, "GET", "a")
        self.assertEqual(cluster.tell_leader(7, "RAFT", "BEGIN"), "OK")
        self.await_value(7, "a", b"old")
        cluster.start(1)
        self.await_value(1, "a", b"old")

    def test_a_command_is_skipped_and_the_archive_goes_on(self):
        archive = self.folder / "archive"
        cluster = self.begin(options=("--archive-dir", archive, "--archive-interval", 50))
        cluster.ask(2, "SET", "a", "unwanted")
        group = cluster.info(2)["group"]
        eventually(lambda: any(archive.glob(f"*-{group}-*.snap")), "the lost shard's archive")
        cluster.kill(2)
        data = cluster.nodes[2].dir
        self.restore(7, "--skip", self.tool("log", data, "--match", "unwanted").split()[0], source=data)
        cluster.start(7)
        self.await_value(1, "a", b"old")
        self.assertEqual(cluster.ask(cluster.join(7), "GET", "b", proxy=True), b"old")
        cluster.ask(7, "SET", "{a}later", 1)
        old = f"{int(self.cluster_id):016x}-{group}"

        def archived():
            names = {file.name[:33] for file in archive.glob(f"*-{group}-*.snap")} - {old}
            return names and "3 keys" in self.tool("export", archive, self.folder / "dump.rdb", "--one-shard",
                                                   "--history", *names)
        eventually(archived, "the restored shard's own history")
        self.assertNotIn("later", self.tool("log", archive, "--history", old))

    def test_the_other_shard_runs_the_newest_release(self):
        cluster = self.begin(server=released_program(NEWEST, "kvorum-server", self.folder))
        self.back_up(2)
        cluster.kill(2)
        cluster.server = SERVER
        self.restore(7)
        cluster.start(7)
        self.await_value(1, "a", b"old")
        self.await_value(7, "b", b"old")


class WholeClusters(Restores):
    def test_a_backup_shows_one_moment_and_comes_back_elsewhere(self):
        cluster = self.begin()
        ending = threading.Event()

        def count_in_turns():
            with cluster.client(1, proxy=True, timeout=60) as client:
                while not ending.is_set():
                    client.pipeline([("INCR", "{a}n"), ("INCR", "{b}n")] * 5)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(count_in_turns)
            try:
                eventually(lambda: cluster.ask(1, "GET", "{b}n"), "the writer")
                self.assertIn("all slots at one moment", self.back_up(2, "--all-shards"))
                for left_by_killed_run in ".snap.partial", ".snap.partial.lock":
                    (self.backup / f"{0:016x}-{1:016x}{left_by_killed_run}").touch()
                self.assertIn("all slots at one moment", self.back_up(2, "--all-shards"))
            finally:
                ending.set()
            writer.result()
        self.assertEqual(len(list(self.backup.iterdir())), 3)
        self.assertIn("6 keys", self.tool("export", self.backup, self.folder / "dump.rdb"))
        with Groups(SERVER, first=2, size=1, start=False) as copy:
            for number, node in copy.nodes.items():
                self.tool("restore", self.backup, node.dir, number, "--members", number, "--cluster-id", 5)
            copy.start_all()
            eventually(lambda: copy.ask(1, "SET", "a", "copy", proxy=True), "the restored cluster")
            first, second = (int(copy.ask(2, "GET", key, proxy=True)) for key in ("{a}n", "{b}n"))
            self.assertIn(first - second, (0, 1))
        self.assertEqual(cluster.ask(2, "GET", "a"), b"old")
        self.assertIn("--shard 0000000000000000", self.tool("restore", self.backup, self.folder / "new", 9, code=1))
        self.assertIn("one shard of several", self.tool(
            "restore", next(self.backup.glob("*.snap")), "--to", f"127.0.0.1:{cluster.nodes[2].port}", "--dry-run"))
        next(self.backup.glob("*.snap")).unlink()
        self.tool("verify", self.backup, code=1)

    def test_a_mark_holds_writes_only_for_its_time(self):
        cluster = self.begin(split=False)
        with cluster.client(1) as tool, cluster.client(1) as writer:
            index, _ = tool("RAFT", "BACKUP", "MARK", 3000)
            with self.assertRaisesRegex(ReplyError, "TRYAGAIN"):
                writer("RAFT", "BACKUP", "UNMARK")
            self.assertEqual(writer.pipeline([("GET", "a"), ("SET", "a", "new")]), [b"old", "OK"])
            self.assertGreater(cluster.info(1)["applied_index"], index)
            with self.assertRaisesRegex(ReplyError, "the time is over"):
                tool("RAFT", "BACKUP", "UNMARK")

    def move(self, number):
        old, new = self.cluster.nodes[number], Node(number, self.cluster.folder)
        if old.running:
            self.cluster.terminate(number)
        self.cluster.nodes[number] = new
        self.cluster.places[number] = ["--cluster-nodes", place(new)]
        return new

    def test_nodes_move_one_after_the_other_and_then_all_at_once(self):
        cluster = self.begin()
        for number, other, key in ((1, 2, "b"), (2, 1, "a")):
            node = self.move(number)
            cluster.start(number)
            self.await_value(other, key, b"old")
            eventually(lambda n=node, o=other: f":{n.port}@" in str(cluster.ask(o, "RAFT", "LOG")), "the note")
        cluster.kill_all()
        moved = self.move(1), self.move(2)
        cluster.places[1] = lines(*moved)
        cluster.start_all()
        self.await_value(2, "b", b"old")
        self.await_value(1, "a", b"old")


class Flushes(Restores):
    def test_flushes_outlast_snapshots_and_restarts_for_their_time(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--keep-log-size", 0)))
        client = cluster.client(cluster.wait_for_leader())
        data = Path(cluster.nodes[1].dir)
        for keys in (5, 2, 4):
            client.pipeline([("SET", 0, 0), ("SAVE",), *(("SET", n, n) for n in range(keys)), ("FLUSHALL",)])
            eventually(lambda: client("SAVE"), "a snapshot")
        self.assertEqual(sorted(path.name[-1] for path in data.glob("undo/*")), ["2", "4", "5"])
        cluster.kill(1)
        first = self.tool("log", data, "--match", "flushall").split()[0]
        self.assertIn("5 keys", self.tool("export", data, self.folder / "dump.rdb", "--index", first))
        cluster.start(1, "--flush-undo-time", "1")
        eventually(lambda: not any(data.glob("undo/*")), "the end of the time")

    def test_a_large_slot_is_removed_in_parts(self):
        cluster = self.begin(split=False)
        cluster.ask(1, "EVAL", "for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, i, 'EX', 9000) end", 1, "{a}")
        follower = cluster.join(1)
        self.cluster.divide(1, cluster.add_learners(1, 1), *UPPER)
        leader = cluster.leader_of(1)
        for number in (leader, follower):
            eventually(lambda n=number: info(cluster.client(n), "keyspace")["db0"].startswith("keys=1,"), "the sweep")
        eventually(lambda: cluster.ask(3, "DBSIZE") == 5001, "the new shard's keys")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
