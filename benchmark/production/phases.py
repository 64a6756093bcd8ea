# SPDX-License-Identifier: Apache-2.0
"""The phases, in the order in which they run.

A phase is a function that acts on a Run and returns its own figures. It begins with all nodes ready and the
clients at their fixed rate, and must leave all nodes running. results.py measures what all phases report."""
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from production import load_phases, outage_phases, slow_phases, verification
from production.run import Figures, Run


@dataclass(frozen=True)
class Phase:
    """`prepare` runs first, without load, and is not measured."""
    name: str
    act: Callable[[Run], Figures]
    needs_raft: bool = False
    prepare: Callable[[Run], None] | None = None


FILL = Phase("fill", load_phases.fill)
PHASES = [
    Phase("steady", load_phases.steady),
    Phase("snapshot-cycles", load_phases.cycles),
    Phase("crash-restart", outage_phases.longest_log),  # it uses the observations of the phase before
    Phase("snapshot", load_phases.snapshot),
    Phase("rolling-restart", outage_phases.rolling_restart, prepare=outage_phases.plain_starts),
    Phase("kill-leader", outage_phases.kill_leader, needs_raft=True),
    Phase("outage", outage_phases.outage, needs_raft=True),
    Phase("outage-failover", partial(outage_phases.outage, failover=True), needs_raft=True),
    Phase("slow-cpu", slow_phases.slow_cpu, needs_raft=True),
    Phase("slow-link", slow_phases.slow_link, needs_raft=True),
    Phase("slow-disk", slow_phases.slow_disk, needs_raft=True),
    Phase("backup", load_phases.backup),
    Phase("replace", outage_phases.replace),
]
VERIFY = Phase("verify", verification.verify)
