#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random pipelines and transactions get the same replies as from Redis, on every route into a cluster.

Usage: routes_test.py <kvorum-server> <kvorum-judge> [unittest arguments]
ROUTES_FIRST and ROUTES_SEEDS in the environment choose the seeds."""
import contextlib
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
from route_additions import CALL, across_slots, channels_of, keys_of, with_additions, without_timeout  # noqa: E402
from route_pipelines import Step, generate, in_one_slot, pipelines, with_exact_counts, with_transactions  # noqa: E402
from route_replies import agree  # noqa: E402

SERVER, JUDGE = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FIRST, SEEDS = int(os.environ.get("ROUTES_FIRST", "1")), int(os.environ.get("ROUTES_SEEDS", "45"))
SLOTS_OF_SHARD = ((0, 8191), (8192, 16383))
PARALLEL, SPLIT = "proxy-parallel-pipelines", "proxy-split-commands"
SETTINGS = ((PARALLEL,), (SPLIT,), (PARALLEL, SPLIT))  # the seed chooses one
TIMEOUT_S = 60
MOST_REPORTED = 10
_tags = itertools.count()  # each sequence has new keys


def send(client, commands):
    client.socket.sendall(b"".join(map(client.encode, commands)))


def messages(subscriber, at_least=0):
    """Waits for so many messages, and adds those that arrive before the reply to a PING."""
    found = [subscriber.read() for _ in range(at_least)]
    subscriber.send(["PING"])
    found += iter(subscriber.read, [b"pong", b""])
    return sorted((message[1:] for message in found), key=lambda message: message[0])


def difference_of_messages(kvorum, redis):
    """Compares the order within each channel. Messages from another shard may arrive after the last reply."""
    theirs = messages(redis)
    ours = messages(kvorum, at_least=len(theirs))
    return None if ours == theirs else f"messages\n  kvorum: {ours}\n  redis:  {theirs}"


def text_of(step):
    return repr(b" ".join(step.command))[2:-1][:200]


class Routes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.environ["LC_ALL"] = "C"  # Redis's SORT compares by the locale
        cls.redis = cls.enterClassContext(Redis("--hz", 500))  # Redis checks timeouts `hz` times a second
        # The long timeout keeps a busy machine from causing a failover.
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=2, options=["--election-timeout", 3000]))
        cls.sequences = generate(JUDGE, COMMAND[0], FIRST, SEEDS + 1)
        cls.leader = cls.cluster.settle(2)[0]
        # Only the node `tuned` ever has other settings than the defaults.
        cls.follower, cls.tuned = (number for number in (1, 2, 3) if number != cls.leader)
        cls.redis("SCRIPT", "LOAD", CALL)
        for leader in cls.cluster.settle(2):
            cls.cluster.ask(leader, "SCRIPT", "LOAD", CALL)

    def test_the_leader(self):
        self.compare(self.cluster.nodes[self.leader].port, shards=[0])

    def test_the_proxy_port_of_a_follower(self):
        self.compare(self.cluster.nodes[self.follower].proxy_port, shards=[0])

    def test_the_proxy_port_of_another_shard(self):
        self.compare(self.cluster.nodes[self.follower].proxy_port, shards=[1])

    def test_both_shards_in_one_pipeline(self):
        self.compare(self.cluster.nodes[self.leader].proxy_port, shards=[0, 1])

    def test_both_shards_with_parallel_pipelines_and_split_commands(self):
        self.compare(self.cluster.nodes[self.tuned].proxy_port, shards=[0, 1], settings=SETTINGS)

    def compare(self, port, shards, settings=((),)):
        differences, self.executed = [], 0
        for seed in range(FIRST, FIRST + SEEDS):
            enabled = settings[seed % len(settings)]
            self.reset(enabled)
            tags = [key_in(*SLOTS_OF_SHARD[shard], f"{next(_tags)}.") for shard in shards]
            batches = self.batches(seed, tags, SPLIT in enabled)
            name = " ".join([f"seed {seed}", *enabled])
            try:
                if difference := self.first_difference(port, batches, [c for tag in tags for c in channels_of(tag)]):
                    differences.append(f"{name}: {difference}")
            except OSError as error:
                self.fail("\n".join([f"{name}: a reply or message is missing: {error}", *differences[:MOST_REPORTED]]))
        if differences:
            self.fail("\n".join([f"{len(differences)} seeds differ", *differences[:MOST_REPORTED]]))
        self.assertGreater(self.executed, SEEDS, "too few transactions were executed")

    def reset(self, enabled):
        """Empties both servers, so that they have the same keys, also on a port that covers one shard."""
        self.redis("FLUSHALL")
        with self.cluster.client(self.tuned, proxy=True, timeout=TIMEOUT_S) as client:
            client("CONFIG", "SET", SPLIT, "yes")
            client("FLUSHALL")
            for name in (PARALLEL, SPLIT):
                client("CONFIG", "SET", name, "yes" if name in enabled else "no")

    def batches(self, seed, tags, split):
        generator = random.Random(seed)
        sequences, keys = [], []
        for offset, tag in enumerate(tags):
            steps = in_one_slot(self.sequences[seed - FIRST + offset], tag, self.redis.client)
            keys.append(keys_of(steps, tag))
            sequences.append(with_transactions(with_additions(steps, tag, generator), generator))
            sequences.append(without_timeout(keys[-1], tag, generator))
        if split:
            sequences.append(across_slots(keys, generator))
        return list(with_exact_counts(pipelines(sequences, generator)))

    def first_difference(self, port, batches, channels):
        """The last command would show a surplus reply."""
        with contextlib.ExitStack() as stack:
            kvorum, redis, *subscribers = (stack.enter_context(RawClient(at, timeout=TIMEOUT_S))
                                           for at in (port, self.redis.port) * 2)
            for subscriber in subscribers:
                subscriber.pipeline([("SUBSCRIBE", channel) for channel in channels])
            sent = []
            for steps in [*batches, [Step((b"ECHO", b"end"))]]:
                send(kvorum, [step.command for step in steps])
                send(redis, [(b"KEYS", b"*") if step.compare == "one of" else step.command for step in steps])
                replies = [[client.read_raw()[1] for _ in steps] for client in (kvorum, redis)]
                for step, ours, theirs in zip(steps, *replies, strict=True):
                    sent.append(step)
                    self.executed += bool(step.queued) and ours[:1] == b"*" and ours[:3] != b"*-1"
                    if not agree(step, ours, theirs):
                        shown = map(text_of, sent[-len(step.queued) - 3:])
                        return "\n  ".join(["", *shown, f"kvorum: {ours[:400]}", f"redis:  {theirs[:400]}"])
            return difference_of_messages(*subscribers)


if __name__ == "__main__":
    unittest.main(verbosity=2)
