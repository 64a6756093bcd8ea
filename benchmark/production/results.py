# SPDX-License-Identifier: Apache-2.0
"""Measures a phase, and formats the results."""
import math
import time
from collections.abc import Iterable
from dataclasses import dataclass

from production.phases import FILL, VERIFY, Phase
from production.run import Figures, Run
from production.units import each, mb, ms, p99
from production.watch import union_s

BRIEF_COLUMNS = ("errors", "write p99, ms", "read p99, ms", "longest wait, ms", "peak RSS, MB", "peak directory, MB")


@dataclass(frozen=True)
class Result:
    contestant: str
    phase: str
    common: Figures
    own: Figures

    def text(self) -> str:
        common = "; ".join(f"{name}: {value}" for name, value in self.common.items())
        return "\n  ".join([f"{self.contestant}, {self.phase}", common, *map(": ".join, self.own.items())])


def measure(run: Run, phase: Phase) -> Result:
    if phase.prepare:
        phase.prepare(run)
    clients, watches = run.clients, run.watches.values()
    clients.begin_phase()
    for watch in watches:
        watch.begin_phase()
    before, written, terms = run.totals(), clients.written_bytes(), sum(len(w.terms_led) for w in watches)
    began = time.monotonic()
    if phase is not FILL:
        run.resume()
    own = phase.act(run)
    run.settle()
    run.pause()
    ended = time.monotonic()
    for watch in watches:
        watch.measure_size()
    used, peak_rss = run.totals() - before, max(watch.peak_rss for watch in watches)
    errors = clients.writes.errors + clients.reads.errors
    return Result(run.contestant.title, phase.name, {
        "s": f"{ended - began:.0f}",
        "written, MB": mb(clients.written_bytes() - written),
        "errors": ", ".join(f"{count} {reason}" for reason, count in errors.most_common()) or "0",
        "write p99, ms": ms(p99(clients.writes.waits)),
        "read p99, ms": ms(p99(clients.reads.waits)),
        "longest wait, ms": ms(max(clients.writes.waits + clients.reads.waits, default=math.nan)),
        "no spare voter, s": f"{union_s((watch.unready for watch in watches), began, ended):.1f}",
        "leader changes": str(sum(len(watch.terms_led) for watch in watches) - terms),
        "disk, MB a node": mb(used["disk"] / len(watches)),
        "network, MB": mb(used["network"]),
        "snapshots sent, MB": mb(used["snapshot_received"]) if run.contestant.raft else "-",
        "peak RSS, MB": mb(peak_rss),
        "relative to rest": each([peak_rss / run.rest_rss]),
        "peak directory, MB": mb(max(size.directory for watch in watches for size in watch.sizes)),
    }, own)


def table(head: list[str], rows: Iterable[list[str]]) -> str:
    first, *rest = (f"| {' | '.join(row)} |" for row in (head, *rows))
    return "\n".join([first, "|---" * len(head) + "|", *rest])


def tables(results: list[Result], brief: bool) -> str:
    """Markdown: what all phases report, then each phase's own figures with the contestants side by side."""
    titles = list(dict.fromkeys(result.contestant for result in results))
    own: dict[tuple[str, str], Figures] = {}
    if brief:
        results = [result for result in results if result.phase != VERIFY.name]
    columns = BRIEF_COLUMNS if brief else tuple(results[0].common)
    common = ([result.contestant, result.phase, *(result.common[name] for name in columns)]
              for result in results if not brief or result.phase != FILL.name)
    for result in results:
        for name, value in result.own.items():
            own.setdefault((result.phase, name), {})[result.contestant] = value
    return "\n\n".join([
        table(["system", "phase", *columns], common),
        table(["phase", "figure", *titles], ([*row, *(by.get(t, "-") for t in titles)] for row, by in own.items()))])
