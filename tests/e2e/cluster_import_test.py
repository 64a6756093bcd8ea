#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Live import from a real Redis Cluster, and into several shards.

Usage: cluster_import_test.py <kvorum-server> [unittest arguments]"""
import contextlib
import itertools
import subprocess
import sys
import threading
import unittest

from kvorum_cluster import LEVEL, Client, ClusterClient, ReplyError, wait_until
from kvorum_groups import Groups
from redis_server import LIBRARY, Redis, content, differences, fill, info, redis_cluster

SERVER = sys.argv.pop(1)
SLOT_OF_B = 3300


@contextlib.contextmanager
def load_on(nodes):
    """Writes of several types, none of them idempotent. Yields a function that waits for more of them."""
    stopping, done = threading.Event(), []

    def write():
        with ClusterClient([node.port for node in nodes], 1, lambda port: Client(port, timeout=1)) as client:
            for n in itertools.takewhile(lambda _: not stopping.wait(0.002), itertools.count()):
                with contextlib.suppress(OSError, ReplyError):
                    tag = f"{{{n % 200}}}"
                    client("INCR", tag)
                    client("EXPIRE", tag, 10_000)
                    client("RPUSH", tag + "list", n)
                    client("HINCRBY", tag + "hash", n % 7, n)
                    done.append(client("XADD", tag + "stream", "*", "n", n))

    def await_more():
        wanted = len(done) + 100
        wait_until(lambda: len(done) > wanted, "writes at the source", patience=60)

    thread = threading.Thread(target=write, daemon=True)
    thread.start()
    try:
        yield await_more
    finally:
        stopping.set()
        thread.join()


def write_into_open_slot(owner, other, *commands):
    other("CLUSTER", "SETSLOT", SLOT_OF_B, "IMPORTING", owner("CLUSTER", "MYID"))
    for command in commands:
        other("ASKING")
        other(*command)


class ClusterImport(unittest.TestCase):
    def start(self, shards, size=1):
        cluster = self.cluster = self.enterContext(Groups(SERVER, first=shards, size=size))
        for leader in cluster.settle(shards):
            wait_until(lambda leader=leader: cluster.info(leader)["feature_level"] == LEVEL, "the feature level")
        self.client = self.enterContext(cluster.client(1, proxy=True, timeout=60))

    def states(self):
        return [info(lambda *command, n=n: self.cluster.ask(n, *command)) for n in self.cluster.running()]

    def await_links(self):
        wait_until(lambda: all(state.get("import_stage") == "following" and state["master_link_status"] == "up"
                               for state in self.states()), "all shards follow", patience=60)

    def await_error(self, text):
        wait_until(lambda: any(text in state.get("import_error", "") for state in self.states()), text)

    def begin_tool(self, source, *options):
        tool, command, target = self.cluster.tool_line("migrate", 1)
        process = self.enterContext(subprocess.Popen(
            [tool, command, f"127.0.0.1:{source.port}", target, *options], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process

    def cut_over(self, tool):
        output = tool.communicate("yes\n", timeout=120)[0]
        self.assertEqual(tool.returncode, 0, output)

    def assert_equal_to(self, masters):
        expected = {}
        for master in masters:
            expected |= content(master.client, databases=1)
        self.assertEqual(content(self.client), expected)
        self.assertEqual(self.client.pipeline([("SET", "a", 1), ("SET", "b", 1)]), ["OK", "OK"])

    def test_three_masters_migrate_under_load_through_failovers_on_both_sides(self):
        nodes = self.enterContext(redis_cluster(3, "--cluster-node-timeout", 2000, replicas=1))
        for master in nodes[:3]:
            master("FUNCTION", "LOAD", LIBRARY)
        # A new replica gets no commands for up to a second, and would take over without the library.
        wait_until(lambda: all(replica("FUNCTION", "LIST") for replica in nodes[3:]), "the replicas' library")
        self.start(shards=2, size=3)
        with load_on(nodes) as await_more:
            await_more()
            tool = self.begin_tool(nodes[0])
            self.await_links()
            nodes[0].process.kill()
            wait_until(lambda: info(nodes[3])["role"] == "master", "the source's failover")
            await_more()
            self.cluster.kill(self.cluster.leader_of(4))
            await_more()
            self.cut_over(tool)
        self.assert_equal_to(nodes[1:])

    def test_a_shard_that_begins_late_loads_the_functions_itself(self):
        early, late = masters = self.enterContext(redis_cluster(2))
        for master in masters:
            master("FUNCTION", "LOAD", LIBRARY)
        # Both shards delete their functions first. They exchange changes within about a second.
        early("CONFIG", "SET", "repl-diskless-sync-delay", 1)
        late("CONFIG", "SET", "repl-diskless-sync-delay", 5)
        self.start(shards=2)
        self.client("CONFIG", "SET", "maxmemory-policy", "noeviction")  # Shards keep stamps from now on.
        tool = self.begin_tool(early)
        self.await_links()
        self.cut_over(tool)
        self.assertEqual([self.client("FCALL", "one", 1, key) for key in "ab"], [1, 1])

    def test_a_flush_or_full_sync_of_one_master_keeps_the_keys_of_the_others(self):
        nodes = self.enterContext(redis_cluster(3, "--enable-debug-command", "yes"))
        self.start(shards=1)
        with load_on(nodes) as await_more:
            self.client("REPLICAOF", "127.0.0.1", nodes[1].port, "CLUSTER")
            self.await_links()
            await_more()
            nodes[0]("CLIENT", "KILL", "TYPE", "replica")
            wait_until(lambda: info(nodes[0], "stats")["sync_partial_ok"] == "1", "a partial sync")
            nodes[0]("FLUSHALL")
            await_more()
            self.await_links()
            nodes[2]("DEBUG", "CHANGE-REPL-ID")
            nodes[2]("CLIENT", "KILL", "TYPE", "replica")
            self.cut_over(self.begin_tool(nodes[1]))
        self.assert_equal_to(nodes)

    def test_a_resharding_of_the_source_fails_the_import(self):
        nodes = self.enterContext(redis_cluster(2))
        self.start(shards=1)
        self.client("REPLICAOF", "127.0.0.1", nodes[0].port, "CLUSTER")
        self.await_links()
        for node in reversed(nodes):
            node("CLUSTER", "SETSLOT", 5, "NODE", nodes[1]("CLUSTER", "MYID"))
        self.await_error("resharding")
        self.assertRaisesRegex(ReplyError, "^ERR only a part", self.client, "REPLICAOF", "NO", "ONE")
        self.assertEqual(self.client("REPLICAOF", "ABORT"), "OK")

    def test_orphan_keys_stay_behind_and_their_expiry_spares_the_live_key(self):
        owner, other = self.enterContext(redis_cluster(2))
        owner("MSET", "{b}stale", "current", "{b}expires", "current")
        other("SET", "{a}", 1)
        write_into_open_slot(owner, other, ("SET", "{b}stale", "old"), ("SET", "{b}expires", "old", "EX", 1000),
                             ("HSET", "{b}only", "f", 1))
        other("CLUSTER", "SETSLOT", SLOT_OF_B, "STABLE")
        self.start(shards=2)
        tool = self.begin_tool(owner)
        self.await_links()
        other("CONFIG", "SET", "maxmemory-policy", "volatile-random", "maxmemory", 1)
        wait_until(lambda: other("CLUSTER", "COUNTKEYSINSLOT", SLOT_OF_B) == 2, "the eviction of an orphan")
        other("CONFIG", "SET", "maxmemory", 0)
        output = tool.communicate("yes\n", timeout=120)[0]
        self.assertEqual(tool.returncode, 0, output)
        self.assertIn("stay behind in db0: 2", output)
        self.assertEqual(self.client("MGET", "{b}stale", "{b}expires"), [b"current", b"current"])
        self.assertEqual(self.client("DBSIZE"), 3)
        self.assertRegex(self.cluster.wait_for_log(2, f"{other.port} has orphan keys"),
                         f"{other.port} has orphan keys .* skipped: 3")

    def test_a_key_of_a_half_moved_slot_fails_the_import(self):
        owner, other = self.enterContext(redis_cluster(2))
        self.start(shards=1)
        self.client("REPLICAOF", "127.0.0.1", owner.port, "CLUSTER")
        self.await_links()
        write_into_open_slot(owner, other, ("SET", "{b}live", 1))
        self.await_error(f"'{{b}}live' at 127.0.0.1:{other.port} is outside of its master's slots: finish")

    def test_an_import_begins_and_ends_in_all_shards_or_in_none(self):
        nodes = self.enterContext(redis_cluster(3))
        self.start(shards=2)
        start = ("REPLICAOF", "127.0.0.1", nodes[0].port, "CLUSTER")
        self.client("SET", "a", 1)
        self.assertRaisesRegex(ReplyError, "^ERR this cluster has keys", self.client, *start)
        self.assertEqual(self.client.pipeline([("DEL", "a"), ("DEL", "b")]), [1, 0])
        nodes[0]("SET", "b", 1)
        nodes[2]("ACL", "SETUSER", "default", "-psync")
        self.client(*start)
        self.await_error("NOPERM")
        wait_until(lambda: self.states()[0]["import_stage"] == "following", "the first shard's copy")
        self.assertRaisesRegex(ReplyError, "^ERR only a part", self.client, "REPLICAOF", "NO", "ONE")
        self.assertEqual([state["import_stage"] for state in self.states()], ["following", "copying"])
        nodes[2]("ACL", "SETUSER", "default", "+psync")
        self.await_links()
        self.assertEqual(info(nodes[1], "stats")["sync_full"], "2", "one for each shard")
        nodes[1]("FUNCTION", "LOAD", LIBRARY)
        self.assertIn("different functions", self.begin_tool(nodes[0]).communicate(timeout=60)[0])

    def test_the_tool_cuts_over_above_maxmemory_only_by_force(self):
        redis = self.enterContext(Redis())
        redis("SET", "a", "x" * 3_000_000)
        self.start(shards=2)
        self.client("CONFIG", "SET", "maxmemory", "2mb")
        tool = self.begin_tool(redis, "--yes")
        self.assertIn("Raise maxmemory", tool.communicate(timeout=60)[0])
        self.assertEqual(tool.returncode, 1)
        self.assertEqual(redis("SET", "b", 1), "OK")
        status = subprocess.run(self.cluster.tool_line("status", 1), capture_output=True, text=True, check=True)
        self.assertIn(f"import from 127.0.0.1:{redis.port}: following", status.stderr)
        self.cut_over(self.begin_tool(redis, "--force"))
        self.assertEqual(differences(redis.client, self.client), [])

    def test_one_redis_goes_into_two_shards(self):
        redis = self.enterContext(Redis())
        fill(redis.client, 100)
        self.start(shards=2)
        self.cluster.tell_leader(1, "REPLICAOF", "127.0.0.1", redis.port)
        self.await_links()
        redis("SET", "a", 1)
        redis("RENAME", "a", "b")
        self.await_error("has keys of two shards")
        self.assertEqual(self.client("REPLICAOF", "ABORT"), "OK")
        tool = self.begin_tool(redis)
        self.await_links()
        redis("MSET", *range(100))
        redis("DEL", *range(50))
        redis("SWAPDB", 3, 4)
        self.cut_over(tool)
        self.assertEqual(differences(redis.client, self.client), [])


if __name__ == "__main__":
    unittest.main()
