# SPDX-License-Identifier: Apache-2.0
"""The load: readers and writers in one thread, in an open loop at a fixed rate or at full speed."""
import itertools
import random
import select
import threading
import time
from collections.abc import Sequence
from enum import Enum, auto

from peers import Client

from production.connection import Batch, Connection, Tally
from production.dataset import Dataset

WRITERS = 6
READERS = 3
TICK_S = 0.004
FULL_SPEED_BATCH_BYTES = 65536
FULL_SPEED_BATCHES = 3


class Pace(Enum):
    PAUSED = auto()
    FIXED = auto()
    FULL = auto()
    FILL = auto()  # full speed until each key exists


class Writer(Connection):
    """Overwrites its own keys in turn. A later write would hide the loss of an earlier one, so each batch
    also sets its own bit in a ledger."""

    def __init__(self, port: int, data: Dataset, number: int) -> None:
        super().__init__(port)
        self.data = data
        self.keys = range(data.keys * number // WRITERS, data.keys * (number + 1) // WRITERS)
        self.ledger = f"ledger:{number}"

    def encode(self, batch: Batch) -> tuple[bytes, int]:
        first, count, write = self.keys.start, len(self.keys), self.data.write
        requests, lines = zip(*[write(first + n % count, n // count) for n in batch.requests], strict=True)
        return b"".join((*requests, Client.encode(("SETBIT", self.ledger, batch.number, 1)))), sum(lines) + 1

    def version(self, key: int) -> int:
        """The last acknowledged version of one of its keys."""
        return (self.acknowledged - 1 - (key - self.keys.start)) // len(self.keys)


class Reader(Connection):
    def __init__(self, port: int, data: Dataset) -> None:
        super().__init__(port)
        self.data = data

    def encode(self, batch: Batch) -> tuple[bytes, int]:
        keys = random.choices(range(self.data.keys), k=len(batch.requests))
        return b"".join(map(self.data.read, keys)), len(keys)


class Clients(threading.Thread):
    """Another thread sets `pace`. At the fixed rate, each tick schedules a batch of writes and one of reads."""

    def __init__(self, port: int, data: Dataset, bytes_per_s: float) -> None:
        super().__init__(daemon=True, name="the load generator")
        self.data = data
        self.batch_size = max(1, round(bytes_per_s * TICK_S / data.write_bytes))
        self.tick_s = self.batch_size * data.write_bytes / bytes_per_s
        self.writers = [Writer(port, data, number) for number in range(WRITERS)]
        self.readers = [Reader(port, data) for _ in range(READERS)]
        self.connections: Sequence[Connection] = [*self.writers, *self.readers]
        self.turns = zip(itertools.cycle(self.writers), itertools.cycle(self.readers))
        self.due = time.monotonic()
        self.pace = Pace.PAUSED
        self.drained_at = 0.0
        self.ending = False
        self.begin_phase()

    def begin_phase(self) -> None:
        self.writes, self.reads = Tally(), Tally()
        for connection in self.connections:
            connection.tally = self.writes if isinstance(connection, Writer) else self.reads

    def written_bytes(self) -> int:
        """Keys and values of all acknowledged writes."""
        return sum(writer.acknowledged for writer in self.writers) * self.data.write_bytes

    def schedule(self, pace: Pace, now: float) -> None:
        if pace is Pace.FIXED:
            while self.due <= now:
                for connection in next(self.turns):
                    connection.schedule(self.batch_size, self.due)
                self.due += self.tick_s
            return
        self.due = now + TICK_S
        if pace is Pace.PAUSED:
            return
        for writer in self.writers:
            count = FULL_SPEED_BATCH_BYTES // self.data.write_bytes
            if pace is Pace.FILL:
                count = min(count, len(writer.keys) - writer.requests)
            if count and writer.pending() < FULL_SPEED_BATCHES:
                writer.schedule(count, None)

    def run(self) -> None:
        while not self.ending:
            now, pace = time.monotonic(), self.pace
            self.schedule(pace, now)
            if pace is Pace.PAUSED and not any(connection.pending() for connection in self.connections):
                self.disconnect()  # so that HAProxy spreads the connections over all nodes again
                self.drained_at = now
            for connection in self.connections:
                connection.send()
            connected = [connection for connection in self.connections if connection.socket]
            sending = [connection for connection in connected if connection.output]
            for connection in select.select(connected, sending, [], max(0.0, self.due - time.monotonic()))[0]:
                connection.receive()
        self.disconnect()

    def disconnect(self) -> None:
        for connection in self.connections:
            connection.close()

    def close(self) -> None:
        self.ending = True
        self.join()
