# SPDX-License-Identifier: Apache-2.0
"""Phases in which one node is slow. The clients use the other two."""
import itertools
import time
from collections.abc import Callable
from contextlib import AbstractContextManager

from peers import throttled

from production import thin_link
from production.clients import Pace
from production.kvorum import KvorumNode
from production.run import Figures, Run
from production.units import each, p99

Fault = Callable[[KvorumNode], AbstractContextManager[None]]
SYNC_MS = 500
LINK_SHARE = 0.8  # of the write rate


def nodes_of(run: Run) -> list[KvorumNode]:
    return [node for node in run.nodes if isinstance(node, KvorumNode)]


def connect_to(run: Run, ports: list[int]) -> None:
    run.pause()
    for connection, port in zip(run.clients.connections, itertools.cycle(ports)):
        connection.port = port
    run.resume()


def sample(run: Run, healthy: list[KvorumNode]) -> tuple[float, float, float]:
    """The p99 of writes and of reads at the fixed rate, and the bytes written in a second at full speed."""
    clients, seconds = run.clients, run.settings.steady_s / 3
    run.wait(lambda: not any(run.watches[node].status.snapshotting for node in healthy), "snapshots have ended")
    connect_to(run, [node.proxy_port for node in healthy])
    began = time.monotonic()
    run.sleep(seconds)
    run.pause()
    writes, reads = (p99(tally.waits_when(lambda due: due > began)) for tally in (clients.writes, clients.reads))
    began, written = time.monotonic(), clients.written_bytes()
    clients.pace = Pace.FULL
    run.sleep(seconds / 5)
    run.pause()
    return writes, reads, (clients.written_bytes() - written) / (time.monotonic() - began)


def await_handover(run: Run, node: KvorumNode) -> str:
    began = time.monotonic()
    run.wait(lambda: run.leader() is not node or time.monotonic() > began + run.settings.steady_s, "a handover")
    return "none" if run.leader() is node else each([time.monotonic() - began])


def compare(run: Run, fault: Fault) -> Figures:
    figures = {}
    for role, leads in ("a follower", False), ("the former leader", True):
        leader = run.leader()
        slow, *healthy = sorted(nodes_of(run), key=lambda node: (node is leader) != leads)
        connect_to(run, [node.proxy_port for node in healthy])
        with fault(slow):
            if leads:
                figures["handover after, s"] = await_handover(run, slow)
            during = sample(run, healthy)
        run.settle()
        run.wait(lambda: not run.snapshotting(), "no snapshot is in progress")
        figures[f"at {role}: write p99, read p99 and throughput, relative to healthy"] = each(
            one / other for one, other in zip(during, sample(run, healthy), strict=True))
    connect_to(run, [run.port])
    return figures


def slow_cpu(run: Run) -> Figures:
    return compare(run, lambda node: throttled(node.process))


def slow_disk(run: Run) -> Figures:
    return compare(run, lambda node: node.disk.delayed(SYNC_MS))


def slow_link(run: Run) -> Figures:
    if not thin_link.can_limit():
        return {"skipped": "needs root and iproute2"}
    return compare(run, lambda node: thin_link.limited(node, nodes_of(run), run.settings.bytes_per_s * LINK_SHARE))
