#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random pipelines and transactions get the same replies as from Redis, on every route into a cluster.

Usage: routes_test.py <kvorum-server> <kvorum-judge> [unittest arguments]
ROUTES_FIRST and ROUTES_SEEDS in the environment choose the seeds."""
import itertools
import os
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from kvorum_cluster import RawClient  # noqa: E402
from kvorum_groups import Groups, key_in  # noqa: E402
from redis_server import COMMAND, Redis  # noqa: E402
from route_pipelines import Step, generate, in_one_slot, pipelines, with_transactions  # noqa: E402
from route_replies import agree  # noqa: E402

SERVER, JUDGE = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FIRST, SEEDS = int(os.environ.get("ROUTES_FIRST", "1")), int(os.environ.get("ROUTES_SEEDS", "100"))
SLOTS_OF_SHARD = ((0, 8191), (8192, 16383))
TIMEOUT_S = 60
MOST_REPORTED = 10
_tags = itertools.count()  # each sequence has new keys


def exchange(client, steps):
    client.socket.sendall(b"".join(client.encode(step.command) for step in steps))
    return [client.read_raw()[1] for _ in steps]


def text_of(step):
    return repr(b" ".join(step.command))[2:-1][:200]


class Routes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.environ["LC_ALL"] = "C"  # Redis's SORT compares by the locale
        cls.redis = cls.enterClassContext(Redis())
        # The long timeout keeps a busy machine from causing a failover.
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=2, options=["--election-timeout", 3000]))
        cls.sequences = generate(JUDGE, COMMAND[0], FIRST, SEEDS + 1)
        cls.leader = cls.cluster.settle(2)[0]
        cls.follower = next(number for number in (1, 2, 3) if number != cls.leader)

    def test_the_leader(self):
        self.compare(self.cluster.nodes[self.leader].port, shards=[0])

    def test_the_proxy_port_of_a_follower(self):
        self.compare(self.cluster.nodes[self.follower].proxy_port, shards=[0])

    def test_the_proxy_port_of_another_shard(self):
        self.compare(self.cluster.nodes[self.follower].proxy_port, shards=[1])

    def test_both_shards_in_one_pipeline(self):
        self.compare(self.cluster.nodes[self.leader].proxy_port, shards=[0, 1])

    def compare(self, port, shards):
        differences, self.executed = [], 0
        for seed in range(FIRST, FIRST + SEEDS):
            generator = random.Random(seed)
            sequences = []
            for offset, shard in enumerate(shards):
                tag = key_in(*SLOTS_OF_SHARD[shard], f"{next(_tags)}.")
                steps = in_one_slot(self.sequences[seed - FIRST + offset], tag, self.redis.client)
                sequences.append(with_transactions(steps, generator))
            if difference := self.first_difference(port, pipelines(sequences, generator)):
                differences.append(f"seed {seed}: {difference}")
        if differences:
            self.fail("\n".join([f"{len(differences)} seeds differ", *differences[:MOST_REPORTED]]))
        self.assertGreater(self.executed, SEEDS, "too few transactions were executed")

    def first_difference(self, port, batches):
        """The last command would show a surplus reply."""
        with (RawClient(port, timeout=TIMEOUT_S) as kvorum,
              RawClient(self.redis.port, timeout=TIMEOUT_S) as redis):
            sent = []
            for steps in [*batches, [Step((b"ECHO", b"end"))]]:
                replies = exchange(kvorum, steps), exchange(redis, steps)
                for step, ours, theirs in zip(steps, *replies, strict=True):
                    sent.append(step)
                    self.executed += bool(step.queued) and ours[:1] == b"*" and ours[:3] != b"*-1"
                    if not agree(step, ours, theirs):
                        shown = map(text_of, sent[-len(step.queued) - 3:])
                        return "\n  ".join(["", *shown, f"kvorum: {ours[:400]}", f"redis:  {theirs[:400]}"])
        return None


if __name__ == "__main__":
    unittest.main(verbosity=2)
