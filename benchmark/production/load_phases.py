# SPDX-License-Identifier: Apache-2.0
"""Phases in which all nodes stay up."""
import contextlib
import math
import subprocess
import time
from pathlib import Path

from peers import die_with_parent

from production.clients import Pace
from production.node import fields
from production.run import Figures, Run
from production.units import each, mb, ms, p99
from production.watch import Mark, Size

REST_S = 12.0  # jemalloc returns unused pages within ten seconds
SNAPSHOT_SAMPLE_S = 5.0
GROWTH = 1.05


def fill(run: Run) -> Figures:
    def filled() -> bool:
        run.clients.pace = Pace.FILL if run.caught_up() else Pace.PAUSED
        return run.clients.written_bytes() == run.settings.data.total_bytes
    run.wait(filled, "all keys are written")
    run.pause()
    run.sleep(min(REST_S, run.settings.steady_s))
    run.wait(lambda: not run.snapshotting(), "the nodes are at rest")
    run.rest_rss = min(node.rss_bytes()[0] for node in run.nodes)
    return {"RSS at rest, MB": mb(run.rest_rss)}


def snapshot_ends(run: Run, since: float) -> list[list[Mark]]:
    return [[mark for mark in watch.snapshot_ends if mark.at > since] for watch in run.watches.values()]


def disk_wear(run: Run, since: float) -> Figures:
    """From the end of a node's first snapshot to the end of its last."""
    ends = snapshot_ends(run, since)
    if min(map(len, ends)) < 2:
        return {}
    return {"disk bytes for each byte written over whole cycles, by node":
            each((marks[-1].disk - marks[0].disk) / (marks[-1].written - marks[0].written) for marks in ends),
            "cycles x MB written in one, by node": ", ".join(
                f"{len(marks) - 1} x {mb((marks[-1].written - marks[0].written) / (len(marks) - 1))}"
                for marks in ends)}


def growth(run: Run, field: str) -> str:
    """Sizes rise and fall with each snapshot, so this compares peaks. The first quarter is the warm-up."""
    series = [[getattr(size, field) for size in watch.sizes] for watch in run.watches.values()]
    peaks = [max(max(sizes[len(sizes) * i // 4:math.ceil(len(sizes) * (i + 1) / 4)]) for sizes in series)
             for i in range(4)]
    return f"{' / '.join(map(mb, peaks))}: {'grows' if peaks[3] > GROWTH * peaks[1] else 'does not grow'}"


def steady(run: Run) -> Figures:
    began = time.monotonic()
    run.sleep(run.settings.steady_s)
    run.pause()
    return {**{f"peak {title} in each quarter, MB": growth(run, field)
               for title, field in zip(("RSS", "directory size"), Size._fields, strict=True)},
            "snapshots, by node": ", ".join(str(len(marks)) for marks in snapshot_ends(run, began)),
            **disk_wear(run, began)}


def snapshot(run: Run) -> Figures:
    """Repeats short snapshots, because a p99 needs several hundred samples."""
    watches = {"the leader": run.watches[run.leader()], "a follower": run.watches[run.followers()[0]]}
    sample_s = min(SNAPSHOT_SAMPLE_S, run.settings.steady_s / 4)
    for watch in watches.values():
        run.wait(lambda: not run.snapshotting(), "no snapshot is in progress")
        run.sleep(2 * sample_s)
        end = time.monotonic() + sample_s
        while time.monotonic() < end:
            run.snapshot(watch.node)
    run.pause()
    writes = run.clients.writes
    without = p99(writes.waits_when(lambda due: not any(w.snapshotting.covers(due) for w in run.running())))
    figures = {"write p99 without a snapshot, ms": ms(without)}
    for role, watch in watches.items():
        during = p99(writes.waits_when(watch.snapshotting.covers))
        figures[f"write p99 during a snapshot of {role}, relative to without"] = each([during / without])
    return figures


def cycles(run: Run) -> Figures:
    run.cycles_began = began = time.monotonic()
    run.write_until(lambda: min(map(len, snapshot_ends(run, began))) > run.settings.cycles,
                    "each node has finished its snapshot cycles")
    return disk_wear(run, began)


def backup(run: Run) -> Figures:
    file, log = run.folder / "backup", run.folder / "backup.log"
    peak_rss = 0

    def ended() -> bool:
        nonlocal peak_rss
        with contextlib.suppress(OSError, KeyError):
            peak_rss = int(fields(Path(f"/proc/{tool.pid}/status").read_text())["VmHWM"].split()[0]) * 1024
        return tool.poll() is not None
    command = run.contestant.backup_command(run.followers()[0], file)
    with log.open("wb") as out, subprocess.Popen(command, stdout=out, stderr=out, preexec_fn=die_with_parent) as tool:
        try:
            run.wait(ended, "the backup is complete")
        finally:
            tool.kill()
    if tool.returncode:
        raise RuntimeError(f"the backup failed with exit code {tool.returncode}: {log.read_text()}")
    size = file.stat().st_size
    run.pause()
    file.unlink()
    return {"file size, MB": mb(size), "peak RSS of the tool, MB": mb(peak_rss)}
