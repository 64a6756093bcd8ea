# SPDX-License-Identifier: Apache-2.0
"""The requests of a cache that ages. They depend only on the seed and on the number of batches in each phase.

New keys arrive all the time, and the size of their values drifts from phase to phase. A few of them stay
in use for many phases, and so keep their neighbours' memory occupied. The popular keys are among the
recent ones. In some phases, most new keys get the same expiry time.
"""
import collections
import random
from dataclasses import dataclass

Command = tuple[object, ...]

SIZES = (300, 340, 420, 600, 1000, 1100, 2500, 6000, 16_000, 17_000, 30_000, 9000, 3000, 800, 120)
MASS_EXPIRY_EVERY = 7  # phases; no divisor of len(SIZES), so that it meets every size
LONG_LIVED_SHARE = 0.02  # of the new keys
LONG_LIVED_MEMORY = 0.1  # of maxmemory
MOST_WRITES = 60  # in a batch
BATCH_BYTES = 60_000
READS = 10  # of each kind in a batch


@dataclass(frozen=True)
class Phase:
    value_bytes: int
    expires_at_ms: int | None  # when most of its keys expire

    @staticmethod
    def numbered(number: int, ends_at_ms: int) -> Phase:
        expires = number % MASS_EXPIRY_EVERY == MASS_EXPIRY_EVERY - 1
        return Phase(SIZES[number % len(SIZES)], ends_at_ms if expires else None)


class AgeingCache:
    def __init__(self, maxmemory: int, seed: int) -> None:
        self.maxmemory = maxmemory
        self.rng = random.Random(seed)
        self.noise = self.rng.randbytes(2 * max(SIZES))  # so that snapshots have the size of the data
        self.keys = 0
        self.written = 0
        self.long_lived: collections.deque[tuple[int, int]] = collections.deque()  # key and size
        self.long_lived_bytes = 0

    def write(self, phase: Phase) -> Command:
        size = round(phase.value_bytes * self.rng.uniform(0.95, 1.05))
        start = self.rng.randrange(len(self.noise) - size)
        self.keys += 1
        self.written += size
        command = ("SET", f"key:{self.keys}", self.noise[start:start + size])
        if self.rng.random() < LONG_LIVED_SHARE:
            self.keep(self.keys, size)
        elif phase.expires_at_ms:
            return (*command, "PXAT", phase.expires_at_ms)
        return command

    def keep(self, key: int, size: int) -> None:
        self.long_lived.append((key, size))
        self.long_lived_bytes += size
        while self.long_lived_bytes > LONG_LIVED_MEMORY * self.maxmemory:
            self.long_lived_bytes -= self.long_lived.popleft()[1]

    def batch(self, phase: Phase) -> list[Command]:
        commands = [self.write(phase) for _ in range(min(MOST_WRITES, BATCH_BYTES // phase.value_bytes))]
        for _ in range(READS):
            age = int(self.keys ** self.rng.random())  # Zipf's law
            commands.append(("GET", f"key:{self.keys - age + 1}"))
        if self.long_lived:
            # In turn, so that each is used long before the cache has been written over once.
            count = min(len(self.long_lived), 2 * READS)
            self.long_lived.rotate(-count)
            commands.append(("TOUCH", *(f"key:{self.long_lived[-i - 1][0]}" for i in range(count))))
        return commands
