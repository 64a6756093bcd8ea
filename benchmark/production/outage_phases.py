# SPDX-License-Identifier: Apache-2.0
"""Phases in which a node stops."""
import time
from signal import SIGKILL

from peers import ask

from production.node import Node
from production.run import Figures, Run
from production.units import each, mb

MISSED_SHARE = 0.4
LONGEST_SHARE = 0.95


def longest_log(run: Run) -> Figures:
    """Kills a follower shortly before its next snapshot. Its previous cycle tells when that is due. Each
    snapshot that comes sooner than expected lowers the aim."""
    since = run.cycles_began or time.monotonic()
    node = min(run.followers(), key=lambda n: run.watches[n].snapshot_starts[-1:])  # probably the next one due
    watch = run.watches[node]
    tried: set[float] = set()
    log = cycle = 0

    def nearly_due() -> bool:
        nonlocal log, cycle
        starts = [mark for mark in watch.snapshot_starts if mark.at > since]
        if len(starts) < 2:
            return False
        tried.add(starts[-1].at)
        log, cycle = run.clients.written_bytes() - starts[-1].written, starts[-1].written - starts[-2].written
        return log >= cycle * LONGEST_SHARE ** len(tried)
    run.write_until(nearly_due, "a snapshot is nearly due")
    run.stop(node, SIGKILL)
    return {"start after kill -9, s": each([run.start(node, lambda status: status.loaded)]),
            "MB written since its last snapshot, of a cycle": f"{mb(log)} of {mb(cycle)}"}


def restart_order(run: Run) -> list[Node]:
    return [*run.followers(), run.leader()] if run.contestant.raft else run.followers()


def plain_starts(run: Run) -> None:
    """Restarts each node while nobody writes. Each needs its own figure, because their logs differ in length."""
    for node in restart_order(run):
        run.wait(lambda: not run.snapshotting(), "no snapshot is in progress")
        run.stop(node)
        run.plain_start_s[node] = run.start(node)


def rolling_restart(run: Run) -> Figures:
    took = {}
    for node in restart_order(run):
        run.stop(node)
        run.sleep(run.settings.downtime_s)
        took[node] = run.start(node)
        run.sleep(1.0)  # HAProxy must see the node before the next one stops
    return {"start to ready, s": each(took.values()),
            "a start that missed nothing, s": each(run.plain_start_s[node] for node in took),
            "start to ready, relative to that": each(took[node] / run.plain_start_s[node] for node in took)}


def kill_leader(run: Run) -> Figures:
    run.sleep(1.0)
    node = run.leader()
    run.stop(node, SIGKILL)
    run.sleep(run.settings.downtime_s)
    return {"start to ready, s": each([run.start(node)])}


def transfer_leadership(run: Run) -> None:
    old = run.leader()

    def moved() -> bool:
        ask(old.port, "RAFT", "TRANSFER")
        run.refresh()
        return run.leader() is not old
    run.wait(moved, "another node leads")


def snapshot_all_writes(run: Run) -> None:
    index = run.leader().info("kvorum", "kvorum_applied_index")

    def covered(node: Node) -> bool:
        if node.info("persistence", "rdb_bgsave_in_progress"):
            return False
        if node.info("kvorum", "kvorum_snapshot_index") >= index:
            return True
        node.begin_snapshot()
        return False
    run.wait(lambda: all([covered(node) for node in run.nodes if node.up]), "the snapshots have all writes")


def outage(run: Run, failover: bool = False) -> Figures:
    """The worst case: the other nodes take a snapshot, and may compact, just before the follower returns."""
    leader, node = run.leader(), run.followers()[0]
    data_bytes = leader.info("memory", "used_memory")
    received = run.totals()["snapshot_received"]
    run.stop(node)
    first = leader.counters()["log"]

    def missed() -> float:
        return (leader.counters()["log"] - first) / data_bytes
    run.write_until(lambda: missed() >= MISSED_SHARE, "the follower has missed enough")
    run.pause()
    snapshot_all_writes(run)
    if failover:
        transfer_leadership(run)
    share = missed()
    run.resume()
    took = run.start(node)
    return {"missed WAL, relative to the data": each([share]), "start to ready, s": each([took]),
            "leader before, and after the return": f"{leader.name}, {run.leader().name}",
            "snapshots sent, MB": mb(run.totals()["snapshot_received"] - received)}


def replace(run: Run) -> Figures:
    node = run.followers()[0]
    run.stop(node, SIGKILL)
    node.wipe()
    run.wait(lambda: run.contestant.prepare_replacement(node, run.leader()), "the dead node is removed")
    return {"start to full member, s": each([run.start(node)])}
