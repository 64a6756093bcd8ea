# SPDX-License-Identifier: Apache-2.0
"""After the split, the slot of one hash tag migrates back and forth between two shards, under all faults."""
import contextlib
import random
import time

from deployment import FIRST, MEMBERS, MOVING, PATIENCE_S
from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import slot_of

SLOT = slot_of(MOVING)


class Mover:
    def __init__(self, run):
        self.run = run
        self.cluster = run.cluster
        self.random = random.Random(f"{run.seed} mover")
        run.report.require("slot migration")

    def work(self):
        """It ends with the slot at home, where the final checks look for it."""
        while not self.run.stopping.wait(self.random.uniform(0.1, 1)):
            if self.run.nemesis.split_at > time.monotonic():
                continue
            self.move(MEMBERS[MOVING], MEMBERS[FIRST])
            self.run.stopping.wait(self.random.uniform(0.1, 1))
            self.move(MEMBERS[FIRST], MEMBERS[MOVING])

    def move(self, source, target):
        def has_arrived():
            # The source refuses a second job for this slot.
            with contextlib.suppress(OSError, ReplyError):
                name = self.cluster.ask(self.random.choice(target), "CLUSTER", "MYID")
                self.cluster.ask(self.random.choice(source), "CLUSTER", "MIGRATESLOTS",
                                 "SLOTSRANGE", SLOT, SLOT, "NODE", name)
            return any(self.cluster.serves(number, MOVING) for number in target)

        wait_until(has_arrived, f"slot {SLOT} at the nodes {target}", PATIENCE_S, pause=0.1)
        self.run.log(f"slot {SLOT} is at the nodes {target}")
        self.run.report.count("slot migration")
