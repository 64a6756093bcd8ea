# SPDX-License-Identifier: Apache-2.0
"""upgrade_test.py <kvorum-server>

The newest release and the new one in one cluster of real processes, under load. The test upgrades
node by node, holds the feature level back with feature-level-max and releases it, goes back before
the level rises, and is refused afterwards. In the end every acknowledged write must be there.
The released server comes from `make released`.
"""
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest

from crash_test import DATA_LIMIT, TOO_LARGE, UNBOUNDED
from kvorum_cluster import LEVEL, PATIENCE_S, RELEASE, SECRET, Cluster, Node, Writer, wait_until
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program

NEW = None
OLD_LEVEL = COMMITS[NEWEST]
HOLD = ("--feature-level-max", str(OLD_LEVEL))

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
        self.joined = set()

    def arguments(self, number):
        arguments = super().arguments(number)
        if number in self.joined:
            at = arguments.index("--cluster-nodes")
            del arguments[at:at + 2]
        return arguments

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

    def join(self, release, port, *more):
        """Starts one more node, which joins through this port."""
        number = max(self.nodes) + 1
        node = self.nodes[number] = Node(number, self.folder)
        self.joined.add(number)
        self.runs[number] = (release, ("--raft-port", str(node.peer_port), "--join", f"127.0.0.1:{port}", *more))
        self.start(number)

    def elect(self, number):
        def leads():
            leader = self.wait_for_leader()
            if leader != number:
                with self.client(leader, timeout=PATIENCE_S) as client:
                    client.pipeline([("RAFT", "TRANSFER", number)])
            return leader == number
        wait_until(leads, f"node {number} leads")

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

    def wait_for_links(self):
        """Waits until each node reports a link with TLS to each other one."""
        def is_linked(number):
            page = self.page(number)[1]
            return all(f'kvorum_peer_{metric}{{peer="{peer}"}} 1\n' in page
                       for peer in self.nodes.keys() - {number} for metric in ("connected", "tls"))
        wait_until(lambda: all(map(is_linked, self.nodes)), "links with TLS between all nodes")

    def levels(self):
        return {n: self.info(n)[b"feature_level"] for n in self.running()}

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
        """What XTRIM MAXLEN ~ 0 removes of a stream with one entry, through each node."""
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


class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.old = released_program(NEWEST, "kvorum-server", cls.enterClassContext(tempfile.TemporaryDirectory()))

    def test_rolling_upgrade_in_each_order(self):
        for leader_at in range(3):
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
                self.assertEqual(cluster.trimmed(), {1})
                cluster.runs_corrected()
                cluster.runs_mixed_pipelines()
                cluster.stays_at(OLD_LEVEL, 0.3)
                cluster.compares_digests()
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            cluster.runs_corrected()
            cluster.wait_for_links()
            # Once more, after a restart from the disks.
            for number in order:
                cluster.run(number, NEW)
            cluster.wait_for_level(LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            writer.stop(at_least=101)

    def test_held_back_taken_back_and_let_go(self):
        with Mixed(self.old) as cluster:
            writer = cluster.start_under_load()
            for number in cluster.nodes:
                cluster.run(number, NEW, *HOLD)
            cluster.stays_at(OLD_LEVEL)
            self.assertEqual(cluster.trimmed(), {1})
            # The older release must read snapshots of the newer one.
            for number in cluster.nodes:
                cluster.snapshot(number)
            for number in cluster.nodes:
                cluster.run(number, self.old)
            self.assertEqual(cluster.trimmed(), {1})
            for number in cluster.nodes:
                cluster.run(number, NEW, *HOLD)
            for number in cluster.nodes:
                cluster.stays_at(OLD_LEVEL, 0.5)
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
        if OLD_LEVEL == LEVEL:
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

    def test_a_new_node_links_with_nodes_that_prefer_tls(self):
        """A node speaks only on the links that it has dialled, so a follower needs both directions."""
        with Mixed(self.old) as cluster:
            cluster.runs[2] = (NEW, ())
            writer = cluster.start_under_load()
            with cluster.client(1) as client:
                self.assertEqual(client("CONFIG", "GET", "peer-tls"), [b"peer-tls", b"prefer"])
            for restarted, release in (2, NEW), (1, self.old):
                cluster.run(restarted, release)
                cluster.wait_for_links()
                for leader in 2, 1:
                    cluster.elect(leader)
                    cluster.runs_mixed_pipelines()
                    cluster.compares_digests()
            writer.stop(at_least=101)

    def test_a_newer_node_joins_an_older_cluster(self):
        self.joins(NEW, Mixed(self.old))

    def test_an_older_node_joins_a_newer_cluster_that_is_held_back(self):
        self.joins(self.old, Mixed(NEW, *HOLD))

    def joins(self, release, cluster):
        """Through the leader's client port, and then through its peer port while clients need a password."""
        with cluster:
            cluster.start_all()
            member = cluster.nodes[cluster.wait_for_leader()]
            cluster.join(release, member.port)
            wait_until(lambda: self.is_voter(cluster, 4), "node 4 becomes a voter")
            self.assertEqual(cluster.info(4)[b"feature_level"], OLD_LEVEL)
            cluster.wait_for_links()
            with cluster.client(member.number) as client:
                client("CONFIG", "SET", "requirepass", "secret")
                cluster.join(release, member.peer_port, "--requirepass", "secret")
                wait_until(lambda: [row[row.index(b"membership") + 1] for row in client("RAFT", "NODES")]
                           == [b"voter"] * 5, "node 5 becomes a voter")
            cluster.wait_for_links()

    def is_voter(self, cluster, number):
        try:
            return cluster.info(number)[b"membership"] == b"voter"
        except OSError:
            return False

    def test_a_command_that_crashed_the_release_is_named_and_skipped(self):
        with Mixed(self.old, *UNBOUNDED, nodes=1) as cluster:
            node = cluster.nodes[1]
            cluster.data_limit = DATA_LIMIT
            cluster.start(1)
            cluster.wait_for_level(OLD_LEVEL)
            # A crash before that would count, and the third start would report a crash loop.
            wait_until(lambda: "applying" not in os.listdir(node.dir), "the end of the start")
            with cluster.client(cluster.wait_for_leader()) as client, self.assertRaises(OSError):
                client("SET", "kept", "yes")
                client(*TOO_LARGE)
            node.process.wait(PATIENCE_S)
            cluster.runs[1] = (NEW, HOLD)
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


if __name__ == "__main__":
    NEW = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
