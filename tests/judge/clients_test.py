#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients at all nodes that block on, watch and track each other's keys get the replies of one Redis.

Usage: clients_test.py <kvorum-server> <kvorum-judge> [unittest arguments]
CLIENTS_FIRST and CLIENTS_SEEDS in the environment choose the seeds."""
import contextlib
import os
import sys
import unittest
from collections import Counter
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from clients_differences import PHRASES, documented  # noqa: E402
from clients_requests import QUEUES, Requests  # noqa: E402
from clients_sequence import Layout, Sequence  # noqa: E402
from kvorum_cluster import ReplyError, wait_until  # noqa: E402
from kvorum_groups import SLOTS, Groups, slot_of  # noqa: E402
from redis_server import COMMAND, Redis  # noqa: E402
from route_pipelines import generate, printed  # noqa: E402

SERVER, JUDGE = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FIRST, SEEDS = int(os.environ.get("CLIENTS_FIRST", "1")), int(os.environ.get("CLIENTS_SEEDS", "15"))
SHOWN_LINES = int(os.environ.get("CLIENTS_SHOWN", "12"))
TURNS = 120
SHARD_SIZE = 3
FAMILIES = sorted(path.stem for path in Path(__file__).with_name("commands").glob("*.txt"))
# With these timers, a busy machine causes no failover, and the leader passes over no node's waiters.
OPTIONS = ["--election-timeout", 5000, "--heartbeat-interval", 1000, "--election-park-timeout", 60_000,
           "--proxy-split-commands", "yes"]


class Manual(unittest.TestCase):
    def test_it_names_each_tolerated_difference(self) -> None:
        self.assertEqual([quote for name, quote in PHRASES.items() if not documented(name)], [])


class OneShard(unittest.TestCase):
    shards = 1
    supported = ("scan", "flushes", "swapdb", "functions", "sort_patterns")  # of route_differences.txt

    def setUp(self) -> None:
        os.environ["LC_ALL"] = "C"  # Redis's SORT compares by the locale
        self.cluster = self.enterContext(Groups(SERVER, first=self.shards, size=SHARD_SIZE, options=OPTIONS))
        self.reworded = [line.removeprefix("says ").encode() for line in printed(JUDGE, COMMAND[0], 1, 0)
                         if line.startswith("says ")]
        self.cluster.settle(self.shards)
        wait_until(lambda: all(map(self.cluster.has_started, self.cluster.nodes)), "the newest feature level")

    def requests_of(self, seed: int, redis: Redis) -> Requests:
        """Consecutive seeds cover all families."""
        queues = list(QUEUES)[(seed + seed // len(FAMILIES)) % len(QUEUES)]
        judged = [generate(JUDGE, COMMAND[0], seed, 1, "--family", family, keep=self.supported)[0]
                  for family in (queues, FAMILIES[seed % len(FAMILIES)])]
        return Requests(Random(f"{seed} {self.shards}"), queues, judged, redis.client)

    def compare(self, seed: int, redis: Redis) -> Counter[str]:
        requests = self.requests_of(seed, redis)
        shard = slot_of(requests.tag) * self.shards // SLOTS
        members = list(self.cluster.nodes)[shard * SHARD_SIZE:][:SHARD_SIZE]
        leader = self.cluster.leader_of(members[0])
        # The leader comes first, so that a seed has the same routes whichever node was elected.
        owners = sorted(members, key=lambda number: number != leader)
        nodes = {number: self.cluster.nodes[number] for number in (*owners, *self.cluster.nodes)}
        sequence = Sequence(requests, Layout(nodes, owners, leader, redis.port), self.reworded)
        with contextlib.closing(sequence):
            try:
                sequence.run(TURNS)
            except (AssertionError, OSError, ReplyError) as error:
                title = f"seed {seed}: node {leader} leads the keys' shard {members}"
                raise AssertionError("\n  ".join([title, *sequence.history[-SHOWN_LINES:], str(error)])) from None
        return sequence.reached

    def test_random_sequences(self) -> None:
        reached: Counter[str] = Counter()
        failed = []
        for seed in range(FIRST, FIRST + SEEDS):
            with Redis("--hz", 500) as redis:  # Redis checks timeouts `hz` times a second
                try:
                    reached += self.compare(seed, redis)
                except AssertionError as error:
                    print(f"\n{error}", flush=True)
                    failed.append(seed)
        print(dict(reached))
        self.assertFalse(failed, "these seeds differ")
        for name in ("served waiters", "aborted transactions", "invalidations"):
            self.assertGreaterEqual(reached[name], SEEDS // 2, f"too few {name}")


class TwoShards(OneShard):
    shards = 2
    supported = ("functions",)


if __name__ == "__main__":
    unittest.main(verbosity=2)
