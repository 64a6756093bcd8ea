# SPDX-License-Identifier: Apache-2.0
"""Polls one node in a thread of its own, so that a busy node does not delay what is known of the others."""
import contextlib
import math
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from typing import NamedTuple

from peers import Client, ReplyError

from production.node import Node, Status

POLL_S = 0.05
SIZE_POLL_S = 1.0
SILENCE_S = 2.0
LAG_POLLS = 5


class Mark(NamedTuple):
    """The start or end of a snapshot, with the bytes that the clients and the process had written by then."""
    at: float
    written: int
    disk: int


class Size(NamedTuple):
    rss: int
    directory: int


class Intervals:
    """The times in which a condition held."""

    def __init__(self) -> None:
        self.spans: list[tuple[float, float]] = []

    def note(self, holds: bool, now: float) -> None:
        held = bool(self.spans) and self.spans[-1][1] == math.inf
        if holds and not held:
            self.spans.append((now, math.inf))
        elif held and not holds:
            self.spans[-1] = (self.spans[-1][0], now)

    def covers(self, moment: float) -> bool:
        return any(start <= moment <= end for start, end in self.spans)


def union_s(intervals: Iterable[Intervals], since: float, until: float) -> float:
    total = 0.0
    for start, end in sorted(span for one in intervals for span in one.spans):
        total += max(0.0, min(end, until) - max(start, since))
        since = max(since, end)
    return total


class Watch(threading.Thread):
    def __init__(self, node: Node, written_bytes: Callable[[], int]) -> None:
        super().__init__(daemon=True, name=f"the watch of {node.name}")
        self.node = node
        self.written_bytes = written_bytes
        self.ending = threading.Event()
        self.status = self.last_answer = Status()
        self.asked_at = 0.0
        self.positions = deque([0], maxlen=LAG_POLLS)
        self.unready = Intervals()
        self.snapshotting = Intervals()
        self.snapshot_starts: list[Mark] = []
        self.snapshot_ends: list[Mark] = []
        self.terms_led: set[int] = set()
        self.begin_phase()

    def begin_phase(self) -> None:
        self.node.reset_peak_rss()
        self.peak_rss = 0
        self.sizes: list[Size] = []
        self.measure_size()

    def measure_size(self) -> None:
        self.sized_at = time.monotonic()
        with contextlib.suppress(OSError):
            rss, peak = self.node.rss_bytes()
            self.peak_rss = max(self.peak_rss, peak, rss + self.status.fork_bytes)
            self.sizes.append(Size(rss, self.node.directory_bytes()))

    def run(self) -> None:
        while not self.ending.wait(POLL_S):
            asked_at = time.monotonic()
            try:
                with Client(self.node.port, timeout=SILENCE_S) as client:
                    while not self.ending.is_set():
                        asked_at = time.monotonic()
                        status = self.node.status(client)
                        self.note_snapshots(status, asked_at)
                        self.note(status, asked_at)
                        time.sleep(POLL_S)
            except (OSError, ReplyError):
                self.note(Status(), asked_at)

    def note_snapshots(self, status: Status, now: float) -> None:
        before, self.last_answer = self.last_answer, status
        # Kvorum counts a snapshot while it is still in progress, and a short one can fit between two polls.
        ended = status.snapshots > before.snapshots
        start_unseen = ended and self.snapshot_starts[-1:] <= self.snapshot_ends[-1:]
        if start_unseen or (status.snapshotting and not before.snapshotting):
            self.snapshot_starts.append(Mark(now, self.written_bytes(), self.node.disk_bytes()))
        if ended:
            self.snapshot_ends.append(Mark(now, self.written_bytes(), self.node.disk_bytes()))

    def note(self, status: Status, now: float) -> None:
        self.unready.note(not status.ready, now)
        self.snapshotting.note(status.snapshotting, now)
        self.positions.append(status.position)
        if status.leads:
            self.terms_led.add(status.term)
        self.status, self.asked_at = status, now
        if now - self.sized_at >= SIZE_POLL_S:
            self.measure_size()

    def close(self) -> None:
        self.ending.set()
        self.join()
