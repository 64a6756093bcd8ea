#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With 10 and 100 times as many waiters, groups, subscribers, tracking clients or capture rules, a load's costs
grow only as its work does. No time is measured: Callgrind counts the leader's instructions.

Usage: costs_test.py <kvorum-costs> [unittest arguments]
COSTS_FIRST and COSTS_SEEDS in the environment choose the seeds, and COSTS_ONLY the loads with that text."""
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from itertools import pairwise
from pathlib import Path
from random import Random

from cost_loads import Load, all_loads
from cost_writes import NOT_DRAWN, WRITES

PROGRAM = os.path.abspath(sys.argv.pop(1))
FIRST, SEEDS = int(os.environ.get("COSTS_FIRST", "1")), int(os.environ.get("COSTS_SEEDS", "6"))
SEEDS_PER_CALLGRIND_RUN = 6
COUNTS = (3, 30, 300)
# A cost may rise by this factor beyond the work, for deeper trees and other batches. Small counts get some more.
GROWTH = 1.6
SLACK = {"entries until answered": 4, "entries": 4, "messages": 30, "reads": 30, "instructions": 0}


def run(loads: list[Load], *wrapper: str) -> list[dict[str, int]]:
    script = "".join("\n".join([*load.lines, "measure\n"]) for load in loads)
    output = subprocess.run([*wrapper, PROGRAM], input=script, text=True, stdout=subprocess.PIPE, check=True).stdout
    return [json.loads(line) for line in output.splitlines()]


def run_under_callgrind(loads: list[Load]) -> list[dict[str, int]]:
    with tempfile.TemporaryDirectory() as folder:
        costs = run(loads, "valgrind", "--quiet", "--tool=callgrind", f"--callgrind-out-file={folder}/dump",
                    "--demangle=no", "--toggle-collect=CountedTurn", "--dump-after=PrintCounts")
        for number, cost in enumerate(costs, 1):
            dump = Path(folder, f"dump.{number}").read_text()
            cost["instructions"] = int(re.search(r"^totals: (\d+)", dump, re.M)[1])
            assert cost["instructions"] > 0
        return costs


class Costs(unittest.TestCase):
    def check(self, seed: int, runner) -> None:
        families = {name: [make(Random(f"{seed} {name}"), count) for count in COUNTS]
                    for name, make in all_loads() if os.environ.get("COSTS_ONLY", "") in name}
        costs = iter(runner([load for loads in families.values() for load in loads]))
        for name, loads in families.items():
            with self.subTest(name, seed=seed):
                self.compare(loads, [next(costs) for _ in loads])

    def compare(self, loads: list[Load], costs: list[dict[str, int]]) -> None:
        report = "\n".join(["", *(line[:200] for line in loads[0].lines[:6]),
                            *(f"{count}: {cost}" for count, cost in zip(COUNTS, costs, strict=True))])
        for load, cost in zip(loads, costs, strict=True):
            self.assertTrue(cost["finished"], report)
            self.assertGreaterEqual(cost["deliveries"], load.deliveries, report)
        for (fewer, before), (more, after) in pairwise(zip(loads, costs, strict=True)):
            for what in ["entries until answered"] if more.is_endless else sorted(SLACK.keys() & before.keys()):
                # Clients share log entries and peer messages, so these do not follow the work.
                work = more.work / fewer.work if what in ("instructions", "reads") else 1
                self.assertLessEqual(after[what], GROWTH * work * before[what] + SLACK[what], what + report)

    def test_every_write_is_drawn(self) -> None:
        rights = (Path(__file__).parents[1] / "server/rights.golden").read_text().splitlines()
        names = {line.split()[0].replace("|", " ").upper() for line in rights if "@write" in line}
        drawn = [command + " " for writes in WRITES.values() for line in writes for command in line.split(";")]
        self.assertEqual({name for name in names if not any(one.startswith(name + " ") for one in drawn)}, NOT_DRAWN)

    def test_entries_and_messages(self) -> None:
        for seed in range(FIRST, FIRST + SEEDS):
            self.check(seed, run)

    def test_instructions(self) -> None:
        for seed in range(FIRST, FIRST + SEEDS, SEEDS_PER_CALLGRIND_RUN):
            self.check(seed, run_under_callgrind)


if __name__ == "__main__":
    unittest.main(verbosity=2)
