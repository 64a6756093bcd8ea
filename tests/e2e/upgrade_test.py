# SPDX-License-Identifier: Apache-2.0
"""upgrade_test.py <kvorum-server>

Each released server and the new one in one cluster of real processes, under load. The test upgrades
node by node, holds the feature level back with feature-level-max and releases it, goes back before
the level rises, and is refused afterwards. In the end every acknowledged write must be there.
The released servers come from `make released`.
"""
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest

from crash_test import DATA_LIMIT, TOO_LARGE, UNBOUNDED
from kvorum_cluster import LEVEL, PATIENCE_S, RELEASE, SECRET, Cluster, Node, ReplyError, Writer, wait_until
from kvorum_releases import COMMITS
from released_programs import released_program

NEW = None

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

    def all_encrypt(self, metric="kvorum_peer_encrypted"):
        try:
            pages = "".join(self.page(number)[1] for number in self.nodes)
        except OSError:
            return False
        return len(re.findall(rf"^{metric}\S+ 1$", pages, re.M)) == 6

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

    def runs_mixed_pipelines(self):
        """Through each node, every read sees its client's earlier writes, and no later one."""
        turn = [("GET", "piped"), ("INCR", "piped"), ("PING",), ("RPOP", "{piped}none"), ("MULTI",),
                ("GET", "piped"), ("PUBLISH", "c", "m"), ("EXEC",), ("SET", "piped", 0, "NX")]
        expected = [reply for i in range(1, 61) for reply in (
            b"%d" % (i - 1), i, "PONG", None, "OK", "QUEUED", "QUEUED", [b"%d" % i, 0], None)]
        for number in self.running():
            with self.client(number, proxy=True) as client:
                client("SET", "piped", 0)
                replies = client.pipeline(turn * 60)
                assert replies == expected, replies

    def compares_digests(self):
        """Waits until the leader has found a digest of each follower equal to its own. Needs a writer."""
        since = self.info(self.wait_for_leader())[b"applied_index"]

        def equal():
            with self.client(self.wait_for_leader()) as client:
                indexes = client("RAFT", "DIGEST")[-1][1::2]
            return len(indexes) == len(self.nodes) - 1 and min(indexes) > since
        wait_until(equal, "equal digests")

    def values(self, number):
        """The node's own values, which may be old."""
        with self.client(number) as client:
            client("READONLY")
            return client.pipeline([("DUMP", key) for key in KEYS])


class Upgrade:
    """The tests for each release. A subclass names its commit."""

    commit = None
    leader_orders = range(3)
    unbounded = ()  # the options with which the release accepts TOO_LARGE

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.old = released_program(cls.commit, "kvorum-server", folder)
        cls.old_level = COMMITS[cls.commit]
        cls.old_trimmed = {1 if cls.old_level >= 3 else 0}

    def test_rolling_upgrade_in_each_order(self):
        for leader_at in self.leader_orders:
            with self.subTest(leader_at=leader_at):
                self.upgrade(leader_at)

    def upgrade(self, leader_at):
        """Upgrades the first leader first, second or last."""
        with Mixed(self.old) as cluster:
            writer = cluster.start_under_load()
            leader = cluster.wait_for_leader()
            order = [number for number in cluster.nodes if number != leader]
            order.insert(leader_at, leader)
            for number in order:
                self.assertEqual(cluster.trimmed(), self.old_trimmed)
                cluster.runs_corrected()
                cluster.runs_mixed_pipelines()
                cluster.stays_at(self.old_level, 0.3)
                cluster.compares_digests()
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            cluster.runs_corrected()
            wait_until(lambda: cluster.all_encrypt("kvorum_peer_tls"), "all links use TLS")
            # Once more, after a restart from the disks.
            for number in order:
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            writer.stop(at_least=101)

    def test_held_back_taken_back_and_let_go(self):
        hold = ("--feature-level-max", str(self.old_level))
        with Mixed(self.old) as cluster:
            writer = cluster.start_under_load()
            for number in cluster.nodes:
                cluster.run(number, NEW, *hold)
            cluster.stays_at(self.old_level)
            self.assertEqual(cluster.trimmed(), self.old_trimmed)
            # The older release must read snapshots of the newer one.
            for number in cluster.nodes:
                cluster.snapshot(number)
            for number in cluster.nodes:
                cluster.run(number, self.old)
            self.assertEqual(cluster.trimmed(), self.old_trimmed)
            for number in cluster.nodes:
                cluster.run(number, NEW, *hold)
            for number in cluster.nodes:
                cluster.stays_at(self.old_level, 0.5)
                with cluster.client(number) as client:
                    self.assertEqual(client("CONFIG", "SET", "feature-level-max", 0), "OK")
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            self.told_by_metrics_and_events(cluster)
            writer.stop(at_least=101)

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
        if self.old_level == LEVEL:
            self.skipTest("no feature level is newer than this release")
        with Mixed(NEW) as cluster:
            cluster.start_all()
            cluster.wait_for_level(LEVEL)
            said = self.newcomer(cluster, 4, self.old)
            self.assertIn("this node was not taken in", said)
            self.assertIn(f"feature level {LEVEL} is in force, which Kvorum {RELEASE}", said)
            leader = cluster.wait_for_leader()
            wait_until(lambda: "a node is not taken in" in cluster.log_tail(leader, 50), "the logged refusal")
            # A member of an older release stops and names the release that it needs.
            victim = cluster.wait_for_follower()
            cluster.snapshot(victim)
            cluster.terminate(victim)
            cluster.runs[victim] = (self.old, ())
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
        self.joins(NEW, Mixed(self.old))

    def test_an_older_node_joins_a_newer_cluster_that_is_held_back(self):
        self.joins(self.old, Mixed(NEW, "--feature-level-max", str(self.old_level)))

    def joins(self, release, cluster):
        with cluster:
            cluster.start_all()
            member = cluster.nodes[cluster.wait_for_leader()]
            cluster.nodes[4] = node = Node(4, cluster.folder)
            cluster.runs[4] = (release, ())
            os.makedirs(node.dir)
            with open(node.log, "ab") as log:
                node.process = subprocess.Popen(
                    [release, "--node-id", "4", "--dir", node.dir, "--port", str(node.port), "--proxy-port",
                     str(node.proxy_port), "--raft-port", str(node.peer_port), "--join",
                     f"127.0.0.1:{member.port}", "--cluster-secret", SECRET], stdout=log, stderr=log)
            wait_until(lambda: node.running and self.is_voter(cluster, 4), "node 4 becomes a voter")
            self.assertEqual(cluster.info(4)[b"feature_level"], self.old_level)

    def test_tls_can_be_required_only_without_older_nodes(self):
        with Mixed(NEW) as cluster:
            cluster.runs[3] = (self.old, ())
            cluster.start_all()
            cluster.wait_for_leader()
            wait_until(lambda: all(line in cluster.page(1)[1] for line in (
                'peer_connected{peer="3"} 1', 'peer_tls{peer="3"} 0', 'peer_tls{peer="2"} 1')), "both protocols")
            require = ("CONFIG", "SET", "peer-tls", "require")
            with cluster.client(1) as client:
                self.assertRaisesRegex(ReplyError, "node 3 is connected without TLS", client, *require)
                cluster.kill(3)
                wait_until(lambda: client.pipeline([require]) == ["OK"], "TLS is required")
            cluster.start(3)
            wait_until(lambda: "peer protocol version 5" in cluster.log_tail(3), "the older node says why")
            self.assertIn('peer_connected{peer="3"} 0', cluster.page(1)[1])

    def is_voter(self, cluster, number):
        try:
            return cluster.info(number)[b"membership"] == b"voter"
        except OSError:
            return False

    def test_a_command_that_crashed_the_release_is_named_and_skipped(self):
        hold = ("--feature-level-max", str(self.old_level))
        with Mixed(self.old, *self.unbounded, nodes=1) as cluster:
            node = cluster.nodes[1]
            cluster.data_limit = DATA_LIMIT
            cluster.start(1)
            cluster.wait_for_level(self.old_level)
            # A crash before that would count, and the third start would report a crash loop.
            wait_until(lambda: "applying" not in os.listdir(node.dir), "the end of the start")
            with cluster.client(cluster.wait_for_leader()) as client, self.assertRaises(OSError):
                client("SET", "kept", "yes")
                client(*TOO_LARGE)
            node.process.wait(PATIENCE_S)
            cluster.runs[1] = (NEW, hold)
            cluster.start(1)
            self.assertEqual(node.process.wait(PATIENCE_S), 4)
            position = re.search(r"while applying (\S+) \(setbit\)", cluster.log_tail(1))[1]
            self.assertIn("applying", os.listdir(node.dir))
            restored = os.path.join(cluster.folder, "restored")
            subprocess.run([os.path.join(os.path.dirname(NEW), "kvorum-tool"), "restore", node.dir, restored, "1",
                            "--skip", position], check=True, capture_output=True, timeout=60)
            # The release opens both directories: the old one with more memory.
            cluster.runs[1] = (self.old, ())
            for directory, limit, exists in ((node.dir, None, 1), (restored, DATA_LIMIT, 0)):
                node.dir, cluster.data_limit = directory, limit
                cluster.start(1)
                with cluster.client(cluster.wait_for_leader()) as client:
                    self.assertEqual(client.pipeline([("GET", "kept"), ("EXISTS", "huge")]), [b"yes", exists])
                cluster.kill(1)


class FromRelease02(Upgrade, unittest.TestCase):
    """This release does not encrypt its links."""

    commit = "a8aa135"

    def test_the_secret_is_changed_during_the_upgrade(self):
        """The level rises while node 3 knows only the old secret, which the others have second."""
        new = "what-all-nodes-of-a-test-will-know"
        both = ("--cluster-secret", new, SECRET)
        with Mixed(self.old) as cluster:
            writer = cluster.start_under_load()
            cluster.run(1, self.old, *both)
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
        with Mixed(self.old) as cluster:
            cluster.start_all()
            cluster.wait_for_level(self.old_level)
            cluster.terminate(3)
            cluster.runs[3] = (NEW, ("--tls-cluster", "yes"))
            cluster.start(3)
            wait_until(lambda: "which does not encrypt" in cluster.log_tail(3), "it says why")


class FromRelease03(Upgrade, unittest.TestCase):
    commit = "8d9bd93"
    leader_orders = (1,)  # the other orders differ too little to repeat them


class FromRelease04(Upgrade, unittest.TestCase):
    commit = "e50644e"
    unbounded = UNBOUNDED


class FromRelease05(Upgrade, unittest.TestCase):
    commit = "e113c4f"
    unbounded = UNBOUNDED


class FromRelease06(Upgrade, unittest.TestCase):
    commit = "8ebda99"
    test_tls_can_be_required_only_without_older_nodes = None  # this release has TLS between nodes
    unbounded = UNBOUNDED


class FromRelease07(FromRelease06):
    commit = "c117069"


class FromRelease08(FromRelease06):
    commit = "0d336ee"


if __name__ == "__main__":
    NEW = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
