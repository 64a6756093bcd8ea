# SPDX-License-Identifier: Apache-2.0
"""sharded_upgrade_test.py <kvorum-server>

A rolling upgrade of two shards of three nodes, from the newest release. A command for another shard
passes the client's node, a relay host and that shard's leader. Each of them runs each release in turn.
"""
import itertools
import os
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from kvorum_cluster import LEVEL, PATIENCE_S, ReplyError, wait_until
from kvorum_groups import Groups, key_in
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program

NEW = None
SHARDS = ((1, 2, 3), (4, 5, 6))
# For each shard, a hash tag in the slots that a split moves.
MOVED_SLOTS = ((4096, 8191), (12288, 16383))
TAGS = [key_in(*slots) for slots in MOVED_SLOTS]
TRANSIENT = ("TRYAGAIN", "CLUSTERDOWN", "INDOUBT", "LOADING")


class MixedShards(Groups):
    def __init__(self, program):
        super().__init__(program, first=2)
        self.programs = dict.fromkeys(self.nodes, program)

    def start(self, number, *more):
        self.server = self.programs[number]
        super().start(number, *more)

    def upgrade(self, number):
        assert self.terminate(number) == 0
        self.programs[number] = NEW
        self.start(number)
        self.settle(2)

    def add_learner(self, member, program):
        self.programs[max(self.nodes) + 1] = program
        return self.join(member, "--learner", "yes")

    def elect(self, number):
        def leads():
            leader = self.leader_of(number)
            if leader != number:
                with self.client(leader, timeout=PATIENCE_S) as client:
                    client.pipeline([("RAFT", "TRANSFER", number)])
            return leader == number
        wait_until(leads, f"node {number} leads")

    def wait_for_level(self, numbers, level):
        wait_until(lambda: all(self.info(n)["feature_level"] == level for n in numbers), f"feature level {level}")

    def blocked_clients(self, numbers):
        return sum(int(self.ask(n, "INFO", "clients").split(b"blocked_clients:")[1].split()[0]) for n in numbers)


def push_until(cluster, ending):
    """Appends ascending numbers to a list in each shard, through all nodes. Returns the acknowledged ones."""
    acknowledged = {tag: [] for tag in TAGS}
    for value, (number, tag) in enumerate(itertools.cycle(itertools.product(sum(SHARDS, ()), TAGS))):
        if ending.wait(0.005):
            return acknowledged
        try:
            cluster.ask(number, "RPUSH", f"{{{tag}}}load", value, proxy=True)
            acknowledged[tag].append(value)
        except OSError:
            pass  # the node restarts
        except ReplyError as error:
            if error.word not in TRANSIENT:
                raise


class ShardedUpgrade(unittest.TestCase):
    def setUp(self):
        self.old = released_program(NEWEST, "kvorum-server", self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(MixedShards(self.old))
        self.cluster.settle(2)
        self.cluster.wait_for_level(self.cluster.nodes, COMMITS[NEWEST])
        self.serial = itertools.count()
        self.ending = threading.Event()
        self.load = self.enterContext(ThreadPoolExecutor()).submit(push_until, self.cluster, self.ending)
        self.addCleanup(self.ending.set)

    def check_load(self):
        self.ending.set()
        for tag, acknowledged in self.load.result().items():
            stored = list(map(int, self.cluster.ask(1, "LRANGE", f"{{{tag}}}load", 0, -1, proxy=True)))
            self.assertTrue(acknowledged)
            self.assertEqual(len(stored), len(set(stored)), "a write ran twice")
            self.assertEqual(list(filter(set(acknowledged).__contains__, stored)), acknowledged)
        for number in self.cluster.nodes:
            self.assertEqual(self.cluster.info(number)["state_divergences"], 0)
            self.assertNotIn("a malformed message", self.cluster.log_tail(number, 100_000))

    def check_relay(self, number, shard, tag):
        """Node `number` runs commands on keys of another shard."""
        cluster, key = self.cluster, f"{{{tag}}}{next(self.serial)}"
        with cluster.client(number, proxy=True, timeout=PATIENCE_S) as client:
            self.assertEqual(client.pipeline([("INCR", key), ("GET", key)] * 2), [1, b"1", 2, b"2"])
            transaction = [("MULTI",), ("DEL", key), ("EXEC",)]
            client("WATCH", key)
            self.assertEqual(cluster.ask(shard[0], "INCR", key, proxy=True), 3)
            self.assertEqual(client.pipeline(transaction), ["OK", "QUEUED", None])
            client("WATCH", key)
            self.assertEqual(client.pipeline(transaction), ["OK", "QUEUED", [1]])
            client.send(("BLPOP", key, 0))
            wait_until(lambda: cluster.blocked_clients((number, *shard)), "BLPOP blocks")
            cluster.ask(shard[0], "RPUSH", key, "first", "second", proxy=True)
            self.assertEqual(client.read(), [key.encode(), b"first"])
            self.assertEqual(client("LRANGE", key, 0, -1), [b"second"])

    def check_acl_change(self, number):
        """A password and permissions that are set through one node apply in both shards."""
        password = f"password-{next(self.serial)}"
        self.cluster.ask(number, "ACL", "SETUSER", "app", "reset", "on", f">{password}", "+set", f"~*{password}",
                         proxy=True)
        for shard in SHARDS:
            with self.cluster.client(self.cluster.leader_of(shard[0]), proxy=True, timeout=PATIENCE_S) as client:
                self.assertEqual(client("AUTH", "app", password), "OK")
                for tag in TAGS:
                    self.assertEqual(client("SET", f"{{{tag}}}{password}", 1), "OK")
                    self.assertRaisesRegex(ReplyError, "NOPERM", client, "SET", tag, 1)

    def one_of_each_release(self, numbers):
        return {self.cluster.programs[number]: number for number in numbers}.values()

    def check_roles(self):
        """Returns the combinations of programs that it has tested: (client's node, relay host, leader)."""
        programs, tested = self.cluster.programs, set()
        for shard, others, tag in zip(SHARDS, reversed(SHARDS), TAGS, strict=True):
            for leader in self.one_of_each_release(shard):
                self.cluster.elect(leader)
                self.cluster.settle(2)
                # Nodes prefer a follower as the relay host.
                hosts = {programs[number] for number in shard if number != leader}
                for number in self.one_of_each_release(others):
                    self.check_relay(number, shard, tag)
                    self.check_acl_change(number)
                    if len(hosts) == 1:
                        tested.add((programs[number], *hosts, programs[leader]))
        return tested

    def test_each_release_takes_each_role(self):
        tested = self.check_roles()
        for number in (1, 4, 2, 5, 3, 6):
            self.cluster.upgrade(number)
            for shard in SHARDS:
                upgraded = all(self.cluster.programs[member] == NEW for member in shard)
                self.cluster.wait_for_level(shard, LEVEL if upgraded else COMMITS[NEWEST])
            tested |= self.check_roles()
        self.assertEqual(tested, set(itertools.product((self.old, NEW), repeat=3)))
        self.check_load()

    def test_a_leader_of_each_release_splits_a_mixed_shard(self):
        cluster = self.cluster
        for number in (1, 5):
            cluster.upgrade(number)
        for count, leader, slots, tag in zip((3, 4), (1, 4), MOVED_SLOTS, TAGS, strict=True):
            cluster.elect(leader)
            learners = [cluster.add_learner(leader, program) for program in (self.old, NEW, self.old)]
            cluster.divide(leader, learners, "SLOTS", *slots)
            cluster.settle(count)
            for number in (1, 2, 4, 5):
                self.check_relay(number, learners, tag)
                self.check_acl_change(number)
        self.check_load()


if __name__ == "__main__":
    NEW = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
