# SPDX-License-Identifier: Apache-2.0
"""One non-blocking client connection. It pipelines batches, and repeats them until they succeed."""
import socket
import time
from array import array
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass

RECONNECT_S = 0.05
MAX_BATCHES_IN_FLIGHT = 32
RECEIVE_BYTES = 65536


@dataclass(slots=True)
class Batch:
    """`due`: its scheduled time, or None at full speed. `lines`: reply lines that are still to come."""
    number: int
    requests: range
    due: float | None
    lines: int = 0
    failed: bool = False


class Tally:
    """What the readers or the writers saw in one phase."""

    def __init__(self) -> None:
        self.errors: Counter[str] = Counter()
        self.due = array("d")
        self.waits = array("d")

    def waits_when(self, selects: Callable[[float], bool]) -> list[float]:
        return [wait for due, wait in zip(self.due, self.waits, strict=False) if selects(due)]


class Connection:
    def __init__(self, port: int) -> None:
        self.port = port
        self.tally = Tally()
        self.socket: socket.socket | None = None
        self.connect_at = 0.0
        self.waiting: deque[Batch] = deque()
        self.in_flight: deque[Batch] = deque()
        self.output = bytearray()
        self.partial_line = b""
        self.batches = self.requests = self.acknowledged = 0

    def encode(self, batch: Batch) -> tuple[bytes, int]:
        """The requests, and the number of reply lines. The header of a bulk string is not counted."""
        raise NotImplementedError

    def fileno(self) -> int:
        assert self.socket
        return self.socket.fileno()

    def pending(self) -> int:
        return len(self.waiting) + len(self.in_flight)

    def schedule(self, count: int, due: float | None) -> None:
        self.waiting.append(Batch(self.batches, range(self.requests, self.requests + count), due))
        self.batches += 1
        self.requests += count

    def send(self) -> None:
        if not (self.waiting or self.output) or time.monotonic() < self.connect_at:
            return
        while self.waiting and len(self.in_flight) < MAX_BATCHES_IN_FLIGHT:
            batch = self.waiting.popleft()
            data, batch.lines = self.encode(batch)
            self.output += data
            self.in_flight.append(batch)
        try:
            if not self.socket:
                self.socket = socket.create_connection(("127.0.0.1", self.port), timeout=1.0)
                self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.socket.setblocking(False)
            del self.output[:self.socket.send(self.output)]
        except BlockingIOError:
            pass
        except OSError:
            self.fail("disconnected")

    def receive(self) -> None:
        assert self.socket
        try:
            data = self.socket.recv(RECEIVE_BYTES)
        except OSError:
            data = b""
        if not data:
            self.fail("disconnected")
            return
        data, newline, self.partial_line = (self.partial_line + data).rpartition(b"\n")
        good, minus, error = (data + newline).partition(b"-")
        nil = bool(minus) and good.endswith(b"$")
        self.acknowledge(good.count(b"\n") - good.count(b"$") + nil)
        if nil:
            raise RuntimeError("a read did not find a key whose write was acknowledged")
        if minus:
            self.fail(error.split()[0].decode())

    def acknowledge(self, lines: int) -> None:
        while self.in_flight and lines >= self.in_flight[0].lines:
            batch = self.in_flight.popleft()
            lines -= batch.lines
            if batch.due is not None:
                self.tally.due.append(batch.due)
                self.tally.waits.append(time.monotonic() - batch.due)
            self.acknowledged += len(batch.requests)
        if lines:
            self.in_flight[0].lines -= lines

    def fail(self, reason: str) -> None:
        """Each request in flight counts as one error, however often it is repeated."""
        for batch in self.in_flight:
            if not batch.failed:
                self.tally.errors[reason] += len(batch.requests)
            batch.failed = True
        self.waiting.extendleft(reversed(self.in_flight))
        self.in_flight.clear()
        self.close()
        self.connect_at = time.monotonic() + RECONNECT_S

    def close(self) -> None:
        if self.socket:
            self.socket.close()
        self.socket, self.partial_line = None, b""
        self.output.clear()
