#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Connections that are spread over all proxy ports get the same replies and messages as from one Redis.

Usage: spread_test.py <kvorum-server> [unittest arguments]
SPREAD_FIRST and SPREAD_SEEDS in the environment choose the seeds."""
import contextlib
import os
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from kvorum_cluster import LEVEL, ReplyError, wait_until  # noqa: E402
from kvorum_groups import SLOTS, Groups, key_in  # noqa: E402
from redis_server import Redis  # noqa: E402
from spread_connections import TIMEOUT_S  # noqa: E402
from spread_sequence import Sequence  # noqa: E402

SERVER = os.path.abspath(sys.argv.pop(1))
FIRST, SEEDS = int(os.environ.get("SPREAD_FIRST", "1")), int(os.environ.get("SPREAD_SEEDS", "4"))
TURNS = 150
SHOWN_COMMANDS = 12
SHARD_SIZE = 3


class OneShard(unittest.TestCase):
    shards = 1

    @classmethod
    def setUpClass(cls) -> None:
        # The long timeout keeps a busy machine from causing a failover.
        options = ["--election-timeout", 3000, "--proxy-role", "standalone"]
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=cls.shards, size=SHARD_SIZE, options=options))
        cls.cluster.settle(cls.shards)
        wait_until(lambda: all(cls.cluster.info(node)["feature_level"] == LEVEL for node in cls.cluster.nodes),
                   "the newest feature level")

    def tag_of(self, node: int, seed: int) -> str:
        width = SLOTS // self.shards
        first = (node - 1) // SHARD_SIZE * width
        return "{" + key_in(first, first + width - 1, f"{seed}.") + "}"

    def has_no_subscribers(self) -> bool:
        return not any(self.cluster.ask(node, "CLIENT", "LIST", "TYPE", "pubsub") for node in self.cluster.nodes)

    def compare(self, seed: int, redis: Redis) -> int:
        """Returns the number of delivered messages."""
        ports = {number: (node.proxy_port, redis.port) for number, node in self.cluster.nodes.items()}
        with contextlib.closing(Sequence(seed, ports, {node: self.tag_of(node, seed) for node in ports})) as sequence:
            try:
                sequence.run(TURNS)
            except (AssertionError, OSError, ReplyError) as error:
                lines = [f"seed {seed}", *sequence.history[-SHOWN_COMMANDS:], str(error)]
                raise AssertionError("\n  ".join(lines)) from None
            return sequence.delivered

    def test_random_sequences(self) -> None:
        delivered = 0
        for seed in range(FIRST, FIRST + SEEDS):
            wait_until(self.has_no_subscribers, "the previous seed's subscribers are gone")
            with Redis() as redis:
                delivered += self.compare(seed, redis)
        self.assertGreater(delivered, 10 * SEEDS, "too few messages were delivered")

    def test_only_client_kill_knows_the_id_of_another_node(self) -> None:
        redis = self.enterContext(Redis())
        clients = [self.enterContext(self.cluster.client(node, proxy=True, timeout=TIMEOUT_S))
                   for node in self.cluster.nodes]
        ids = [client("CLIENT", "ID") for client in clients]
        self.assertEqual(len(set(ids)), len(ids))
        for words in (("UNBLOCK",), ("TRACKING", "ON", "REDIRECT")):
            expected = repr(redis.client.pipeline([("CLIENT", *words, redis("CLIENT", "ID") + 1000)]))
            for client, own in zip(clients, ids, strict=True):
                for other in set(ids) - {own}:
                    self.assertEqual(repr(client.pipeline([("CLIENT", *words, other)])), expected)
        wait_until(lambda: clients[0]("CLIENT", "LIST", "ID", *ids).count(b"\n") == len(ids), "a list of all nodes")
        for victim, other in zip(clients[1:], ids[1:], strict=True):
            self.assertEqual(clients[0]("CLIENT", "KILL", "ID", other), 1)
            self.assertRaises(OSError, victim, "PING")


class TwoShards(OneShard):
    shards = 2


if __name__ == "__main__":
    unittest.main(verbosity=2)
