# SPDX-License-Identifier: Apache-2.0
"""The faults: kills, pauses, slow nodes and network partitions, one at a time, and the split of a shard.

It runs in the main thread, because nodes end with the thread that started them."""
import contextlib
import math
import random
import time

from deployment import MEMBERS, MOVING, MOVING_SLOTS, NEW_MEMBERS, PATIENCE_S, STAYING, TAGS, Shard
from kvorum_cluster import ReplyError, wait_until
from kvorum_slow import throttled

# A node gives up on a silent node of another shard after 8 s. Some faults must last longer.
LONG_FAULT_S = 9


class Nemesis:
    def __init__(self, run):
        self.run = run
        self.cluster = run.cluster
        self.random = random.Random(f"{run.seed} nemesis")
        self.killed = set()  # processes
        self.periods = []  # [begin, end] of each fault
        self.faults = [self.kill, self.kill_shard, self.pause, self.isolate, self.mute, self.isolate_shard,
                       self.stall_disk, self.thin_link, self.throttle]
        self.upcoming = []
        self.split_began = self.split_at = math.inf
        run.report.require("split", *(f"fault: {fault.__name__}" for fault in self.faults))

    def quiet_between(self, begin, end):
        return not any(first <= end and begin <= last for first, last in self.periods)

    @property
    def healed_at(self):
        return max(self.periods[-1][1], self.split_at)

    def step(self, shards=None):
        """Injects one fault into one of `shards`, and heals it."""
        self.upcoming = self.upcoming or self.random.sample(self.faults, len(self.faults))
        fault = self.upcoming.pop()
        shard = self.random.choice(shards or [self.cluster.shard(tag) for tag in TAGS])
        member = self.random.choice(shard.members)
        victim = shard.leader if self.random.random() < 0.6 and shard.leader else member
        seconds = LONG_FAULT_S if self.random.random() < 0.1 else self.random.uniform(0.3, 2.5)
        self.run.log(f"{fault.__name__} for {seconds:.1f} s: node {victim} of {shard}")
        period = [time.monotonic(), math.inf]
        self.periods.append(period)
        with fault(victim, shard):
            time.sleep(seconds)
        period[1] = time.monotonic()
        self.run.report.count(f"fault: {fault.__name__}")
        time.sleep(self.random.uniform(0.5, 2))

    def split(self):
        """A fault interrupts the split. The manual says to send the command again after a failure."""
        self.split_began = time.monotonic()
        # Each half is a target of its own, so that a partition can separate them.
        halves = [Shard(MEMBERS[tag], self.cluster.shard(STAYING).leader) for tag in (STAYING, MOVING)]
        attempts = self.run.spawn(lambda: wait_until(self._try_split, "the split", PATIENCE_S, pause=0.2))
        wait_until(self.cluster.split_has_begun, "the start of the split", PATIENCE_S, pause=0.001)
        self.step(halves)
        attempts.join()
        self.cluster.wait_for(MOVING)
        self.cluster.members = MEMBERS
        self.split_at = time.monotonic()
        self.run.report.count("split")

    def _try_split(self):
        try:
            reply = self.cluster.ask(self.cluster.wait_for(STAYING),
                                     "RAFT", "DIVIDE", *NEW_MEMBERS, "SLOTS", *MOVING_SLOTS)
        except (OSError, ReplyError) as error:
            reply = error
        self.run.log(f"split: {reply}")
        return reply == "OK"

    @contextlib.contextmanager
    def _killed(self, numbers):
        for number in numbers:
            self.killed.add(self.cluster.nodes[number].process)
            self.cluster.kill(number)
        yield
        for number in numbers:
            self.cluster.start(number)

    @contextlib.contextmanager
    def _partitioned(self, side, one_way=False):
        self.cluster.network.partition(side, one_way)
        yield
        self.cluster.network.heal()

    def kill(self, victim, _):
        return self._killed([victim])

    def kill_shard(self, _, shard):
        return self._killed(shard.members)

    @contextlib.contextmanager
    def pause(self, victim, _):
        self.cluster.pause(victim)
        yield
        self.cluster.resume(victim)

    def isolate(self, victim, _):
        return self._partitioned([victim])

    def mute(self, victim, _):
        return self._partitioned([victim], one_way=True)

    def isolate_shard(self, _, shard):
        return self._partitioned(shard.members)

    def stall_disk(self, victim, _):
        return self.cluster.disk(victim).delayed()

    @contextlib.contextmanager
    def thin_link(self, victim, _):
        self.cluster.network.thin = victim
        yield
        self.cluster.network.thin = None

    def throttle(self, victim, _):
        return throttled(self.cluster.nodes[victim].process)
