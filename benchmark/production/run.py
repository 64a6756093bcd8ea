# SPDX-License-Identifier: Apache-2.0
"""One contestant under load, and the steps that phases are made of."""
import signal
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from peers import Client, ReplyError, System, ask

from production.clients import Clients, Pace
from production.contestant import Contestant, start_haproxy
from production.dataset import Dataset
from production.node import REPLY_S, Node, Status
from production.watch import Watch

T = TypeVar("T")
Figures = dict[str, str]
STEP_S = 0.02


@dataclass(frozen=True)
class Settings:
    data: Dataset
    bytes_per_s: float
    steady_s: float
    downtime_s: float
    cycles: int
    paced: bool
    checked_keys: int
    patience_s: float
    tool: Path  # writes the configuration of HAProxy


class Run:
    def __init__(self, system: System, contestant: Contestant, settings: Settings, cleanup: ExitStack) -> None:
        self.contestant = contestant
        self.settings = settings
        self.folder = Path(system.folder)
        self.nodes = contestant.nodes
        self.port = start_haproxy(system, contestant, settings.tool)
        self.haproxy = system.processes[-1]
        self.clients = Clients(self.port, settings.data, settings.bytes_per_s)
        self.watches = {node: Watch(node, self.clients.written_bytes) for node in self.nodes}
        self.threads: list[Clients | Watch] = [self.clients, *self.watches.values()]
        # Results that a later phase uses.
        self.rest_rss = 0
        self.cycles_began: float | None = None
        self.plain_start_s: dict[Node, float] = {}
        for thread in self.threads:
            thread.start()
            cleanup.callback(thread.close)
        self.settle()
        self.sleep(1.0)  # HAProxy may have checked a node before it was ready
        self.wait(lambda: ask(self.port, "PING"), "HAProxy serves")

    def check_alive(self) -> None:
        for name, process in [("HAProxy", self.haproxy), *((n.name, n.process) for n in self.nodes if n.up)]:
            if process.poll() is not None:
                raise RuntimeError(f"{name} ended by itself, with exit code {process.returncode}")
        for thread in self.threads:
            if not thread.is_alive():
                raise RuntimeError(f"{thread.name} failed")

    def wait(self, condition: Callable[[], T | None], what: str) -> T:
        deadline = time.monotonic() + self.settings.patience_s
        while not (value := condition()):
            if time.monotonic() > deadline:
                raise TimeoutError(f"after {self.settings.patience_s:g} s still not: {what}")
            self.sleep(STEP_S)
        return value

    def sleep(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            time.sleep(min(left, 0.5))
            self.check_alive()

    def running(self) -> list[Watch]:
        return [watch for node, watch in self.watches.items() if node.up]

    def refresh(self) -> None:
        now = time.monotonic()
        self.wait(lambda: all(watch.asked_at > now for watch in self.running()), "all nodes are polled")

    def leader(self) -> Node:
        return self.wait(lambda: next((w.node for w in self.running() if w.status.leads), None), "a node leads")

    def followers(self) -> list[Node]:
        leader = self.leader()
        return [node for node in self.nodes if node.up and node is not leader]

    def totals(self) -> Counter[str]:
        return sum((node.totals() for node in self.nodes), Counter())

    def caught_up(self) -> bool:
        """Whether each running node is ready, and has what any node had a few polls ago."""
        position = max(watch.positions[0] for watch in self.running())
        return all(watch.status.ready and watch.status.position >= position for watch in self.running())

    def snapshotting(self) -> bool:
        return any(watch.status.snapshotting for watch in self.running())

    def settle(self) -> None:
        self.refresh()
        self.wait(self.caught_up, "all nodes are ready and have caught up")

    def pause(self) -> None:
        """Returns when all requests are acknowledged."""
        self.clients.pace = Pace.PAUSED
        now = time.monotonic()
        self.wait(lambda: self.clients.drained_at > now, "all requests are acknowledged")

    def resume(self) -> None:
        self.clients.pace = Pace.FIXED

    def write_until(self, condition: Callable[[], bool], what: str) -> None:
        """Writes at full speed to save time, except where that would distort the figures: during a snapshot,
        and while a follower lags."""
        def step() -> bool:
            slow = self.settings.paced or self.snapshotting() or not self.caught_up()
            self.clients.pace = Pace.FIXED if slow else Pace.FULL
            return condition()
        self.wait(step, what)
        self.resume()

    def snapshot(self, node: Node) -> None:
        """Returns when the node has finished another snapshot."""
        watch = self.watches[node]
        self.wait(lambda: not watch.status.snapshotting, "the previous snapshot has ended")
        before = len(watch.snapshot_ends)
        node.begin_snapshot()
        self.wait(lambda: len(watch.snapshot_ends) > before, "a snapshot is written")

    def stop(self, node: Node, how: signal.Signals = signal.SIGTERM) -> None:
        self.watches[node].measure_size()
        node.stop(how)

    def start(self, node: Node, reached: Callable[[Status], bool] = lambda status: status.ready) -> float:
        """Returns the seconds until the node reached that status, after it has also caught up."""
        def done() -> bool:
            with suppress(OSError, ReplyError), Client(node.port, timeout=REPLY_S) as client:
                return reached(node.status(client))
            return False
        began = time.monotonic()
        node.start()
        self.wait(done, f"{node.name} has started")
        took = time.monotonic() - began
        self.settle()
        return took
