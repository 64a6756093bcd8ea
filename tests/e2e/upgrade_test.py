# SPDX-License-Identifier: Apache-2.0
"""upgrade_test.py <kvorum-server> <kvorum-server.xz of a released commit>

The released server and the new one in one cluster of real processes, under load. The test upgrades
node by node, holds the feature level back with feature-level-max and releases it, goes back before
the level rises, and is refused afterwards. In the end every acknowledged write must be there.
"""
import lzma
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest

from kvorum_cluster import LEVEL, SECRET, Cluster, Node, Writer, wait_until

NEW = OLD = PACKED = None
OLD_LEVEL, RELEASE = 2, "0.3.0"  # the released server's level, and the release with the newest one

# Commands whose results level 3 has corrected. Nodes of both releases must come to the same state.
BIG = 2 ** 56
CORRECTED = [
    ("ZADD", "{c}z", BIG, "m"),
    ("EVAL", "return redis.call('SET', KEYS[1], redis.call('ZSCORE', KEYS[2], 'm'))", 2, "{c}score", "{c}z"),
    ("EVAL", "return redis.call('INCRBY', KEYS[1], 2^56)", 1, "{c}n"),
    ("XADD", "{c}s", "*", "f", "v"),
    ("XTRIM", "{c}s", "MAXLEN", "~", 0),
    # 'v', as Redis 8.8 dumps it.
    ("RESTORE", "{c}r", 0, bytes.fromhex("0001760e00e35316cd4a0b9ebf"), "REPLACE"),
    ("SADD", "{c}set", "b", "aa", "c"),
    ("EVAL", "return redis.call('RPUSH', KEYS[2], unpack(redis.call('SORT', KEYS[1], 'BY', 'nosort')))", 2, "{c}set",
     "{c}l"),
    ("SET", "{c}k", "v", "EX", 1000),
    ("SET", "{c}k", "w", "KEEPTTL"),
    ("EVAL", "return redis.call('SET', KEYS[1], redis.call('RANDOMKEY'))", 1, "{c}random"),
]
KEYS = sorted({argv[1] for argv in CORRECTED if argv[0] != "EVAL"} | {"{c}score", "{c}n", "{c}l", "{c}random"})


class Mixed(Cluster):
    """Each start of a node chooses its release and options."""

    def __init__(self, release, *more, nodes=3):
        super().__init__(release, nodes=nodes, start=False)
        self.runs = {n: (release, more) for n in self.nodes}

    def start(self, number, *more):
        self.server, options = self.runs[number]
        super().start(number, *options, *more)

    def start_under_load(self):
        self.start_all()
        self.wait_for_leader()
        return Writer(self)

    def run(self, number, release, *more):
        """Stops the node with SIGTERM, as an operator would, and starts this release."""
        self.terminate(number)
        self.runs[number] = (release, more)
        self.start(number)
        self.wait_for_leader()
        wait_until(lambda: self.catches_up(number), f"node {number} catches up")

    def info(self, number):
        with self.client(number, timeout=5.0) as client:
            rows = client("RAFT", "INFO")
        return dict(zip(rows[::2], rows[1::2]))

    def snapshot(self, number):
        """Takes a snapshot and waits until it is on disk."""
        applied = self.info(number)[b"applied_index"]
        with self.client(number) as client:
            client("RAFT", "SNAPSHOT")
        wait_until(lambda: self.info(number)[b"snapshot_index"] >= applied, f"a snapshot of node {number}")

    def catches_up(self, number):
        leader = self.leader()
        try:
            return leader and self.info(number)[b"applied_index"] + 50 >= self.info(leader)[b"applied_index"]
        except OSError:
            return False

    def all_encrypt(self):
        try:
            pages = "".join(self.page(number)[1] for number in self.nodes)
        except OSError:
            return False
        return len(re.findall(r"^kvorum_peer_encrypted\S+ 1$", pages, re.M)) == 6

    def levels(self):
        """The levels that nodes report. A release without levels reports none."""
        return {n: self.info(n).get(b"feature_level", 1) for n in self.running()}

    def wait_for_level(self, level):
        def reached():
            try:
                return list(self.levels().values()) == [level] * len(self.nodes)
            except OSError:
                return False
        wait_until(reached, f"feature level {level} everywhere")

    def stays_at(self, level, seconds=1.5):
        self.wait_for_level(level)  # a node that has just started executes its log first
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            levels = self.levels()
            assert list(levels.values()) == [level] * len(self.nodes), levels
            time.sleep(0.1)

    def trimmed(self):
        """What XTRIM MAXLEN ~ 0 removes of a stream with one entry, through each node. Before level 3: nothing."""
        answers = set()
        for number in self.running():
            with self.client(number, proxy=True) as client:
                client("DEL", "stream")
                client("XADD", "stream", "*", "f", "v")
                answers.add(client("XTRIM", "stream", "MAXLEN", "~", 0))
        return answers

    def runs_corrected(self):
        """Runs the commands of CORRECTED through each node, and waits until all nodes have the same values."""
        for number in self.running():
            with self.client(number, proxy=True) as client:
                client.pipeline(CORRECTED)

        def same():
            return len({repr(self.values(number)) for number in self.running()}) == 1
        wait_until(same, "all nodes have the same values")

    def values(self, number):
        """The node's own values, which may be old."""
        with self.client(number) as client:
            client("READONLY")
            return client.pipeline([("DUMP", key) for key in KEYS])


class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not os.path.exists(PACKED):
            raise unittest.SkipTest(f"the released server is missing: {PACKED}")
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        global OLD
        OLD = os.path.join(folder.name, "kvorum-server")
        with lzma.open(PACKED) as packed, open(OLD, "wb") as server:
            server.write(packed.read())
        os.chmod(OLD, 0o755)

    def test_rolling_upgrade_in_each_order(self):
        for leader_at in range(3):
            with self.subTest(leader_at=leader_at):
                self.upgrade(leader_at)

    def upgrade(self, leader_at):
        """Upgrades the first leader first, second or last."""
        with Mixed(OLD) as cluster:
            writer = cluster.start_under_load()
            leader = cluster.wait_for_leader()
            order = [number for number in cluster.nodes if number != leader]
            order.insert(leader_at, leader)
            for number in order:
                self.assertEqual(cluster.trimmed(), {0})
                cluster.runs_corrected()
                cluster.stays_at(OLD_LEVEL, 0.3)
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            cluster.runs_corrected()
            # Once more, after a restart from the disks.
            for number in order:
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            writer.stop(at_least=101)

    def test_held_back_taken_back_and_let_go(self):
        hold = ("--feature-level-max", str(OLD_LEVEL))
        with Mixed(OLD) as cluster:
            writer = cluster.start_under_load()
            for number in cluster.nodes:
                cluster.run(number, NEW, *hold)
            cluster.stays_at(OLD_LEVEL)
            self.assertEqual(cluster.trimmed(), {0})
            # The older release must read snapshots of the newer one.
            for number in cluster.nodes:
                cluster.snapshot(number)
            for number in cluster.nodes:
                cluster.run(number, OLD)
            self.assertEqual(cluster.trimmed(), {0})
            for number in cluster.nodes:
                cluster.run(number, NEW, *hold)
            for number in cluster.nodes:
                cluster.stays_at(OLD_LEVEL, 0.5)
                with cluster.client(number) as client:
                    self.assertEqual(client("CONFIG", "SET", "feature-level-max", 0), "OK")
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            self.told_by_metrics_and_events(cluster)
            writer.stop(at_least=101)

    def test_the_secret_is_changed_during_the_upgrade(self):
        """The level rises while node 3 knows only the old secret, which the others have second."""
        new = "what-all-nodes-of-a-test-will-know"
        both = ("--cluster-secret", new, SECRET)
        with Mixed(OLD) as cluster:
            writer = cluster.start_under_load()
            cluster.run(1, OLD, *both)
            cluster.run(2, NEW, *both)
            cluster.run(3, NEW)
            cluster.run(1, NEW, *both)
            cluster.wait_for_level(LEVEL)
            wait_until(cluster.all_encrypt, "all links are encrypted")
            cluster.run(3, NEW, *both)
            for number in cluster.nodes:
                cluster.run(number, NEW, "--cluster-secret", new)
            wait_until(cluster.all_encrypt, "all links are encrypted")
            writer.stop()

    def test_with_tls_cluster_a_node_refuses_the_older_release_at_once(self):
        with Mixed(OLD) as cluster:
            cluster.start_all()
            cluster.wait_for_level(OLD_LEVEL)
            cluster.terminate(3)
            cluster.runs[3] = (NEW, ("--tls-cluster", "yes"))
            cluster.start(3)
            wait_until(lambda: "which does not encrypt" in cluster.log_tail(3), "it says why")

    def told_by_metrics_and_events(self, cluster):
        for number in cluster.nodes:
            def told():
                page = cluster.page(number)[1]
                return f"kvorum_feature_level {LEVEL}\n" in page and \
                    f"kvorum_feature_level_supported {LEVEL}\n" in page
            wait_until(told, "the metrics say so")
            with open(os.path.join(cluster.nodes[number].dir, "events.jsonl"), encoding="utf-8") as file:
                self.assertIn('"event":"feature-level"', file.read())

    def test_an_older_release_is_refused_behind_the_raise(self):
        with Mixed(NEW) as cluster:
            cluster.start_all()
            cluster.wait_for_level(LEVEL)
            said = self.newcomer(cluster, 4, OLD)
            self.assertIn("this node was not taken in", said)
            self.assertIn(f"feature level {LEVEL} is in force, which Kvorum {RELEASE}", said)
            leader = cluster.wait_for_leader()
            self.assertIn("a node is not taken in", cluster.log_tail(leader, 50))
            # A member of an older release stops and names the release that it needs.
            victim = cluster.wait_for_follower()
            cluster.snapshot(victim)
            cluster.terminate(victim)
            cluster.runs[victim] = (OLD, ())
            cluster.start(victim)
            self.assertNotEqual(cluster.nodes[victim].process.wait(30), 0)
            self.assertIn(f"needs feature level {LEVEL}: Kvorum {RELEASE} or newer", cluster.log_tail(victim))
            cluster.runs[victim] = (NEW, ())
            cluster.start(victim)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})

    def newcomer(self, cluster, number, release):
        """Starts a node that joins. Returns its message if it is refused."""
        node = Node(number, cluster.folder)
        member = cluster.nodes[cluster.wait_for_leader()]
        done = subprocess.run([release, "--node-id", str(number), "--dir", node.dir, "--port", str(node.port),
                               "--raft-port", str(node.peer_port), "--join", f"127.0.0.1:{member.port}",
                               "--cluster-secret", SECRET],
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertNotEqual(done.returncode, 0)
        return done.stdout + done.stderr

    def test_a_newer_node_joins_an_older_cluster(self):
        with Mixed(OLD) as cluster:
            cluster.start_all()
            member = cluster.nodes[cluster.wait_for_leader()]
            cluster.nodes[4] = node = Node(4, cluster.folder)
            cluster.runs[4] = (NEW, ())
            os.makedirs(node.dir)
            with open(node.log, "ab") as log:
                node.process = subprocess.Popen(
                    [NEW, "--node-id", "4", "--dir", node.dir, "--port", str(node.port), "--proxy-port",
                     str(node.proxy_port), "--raft-port", str(node.peer_port), "--join",
                     f"127.0.0.1:{member.port}", "--cluster-secret", SECRET], stdout=log, stderr=log)
            wait_until(lambda: node.running and self.is_voter(cluster, 4), "node 4 becomes a voter")
            self.assertEqual(cluster.info(4)[b"feature_level"], OLD_LEVEL)

    def is_voter(self, cluster, number):
        try:
            return cluster.info(number)[b"membership"] == b"voter"
        except OSError:
            return False


if __name__ == "__main__":
    NEW, PACKED = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
