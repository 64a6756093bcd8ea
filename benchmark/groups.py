#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a group costs in a cluster of two and of four, and how long a division keeps clients waiting.

A small machine cannot run four loaded groups at once. So each group gets the load alone, in turn with
a cluster of one group, and the processor time of its three nodes is divided by the requests. Groups
with processors of their own give the sum of their rates. Prints Markdown tables.
"""
import argparse
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_groups import SLOTS, Groups  # noqa: E402

LOADS = {"SET": "", "SET, pipeline 16": "--pipeline 16",
         "GET": "--reads 1", "GET, pipeline 16": "--reads 1 --pipeline 16"}


def start_load(folder: pathlib.Path, port: int, options: str) -> subprocess.Popen[bytes]:
    argv = [str(folder / "kvorum-bench"), "--json", "--port", str(port), *options.split()]
    return subprocess.Popen(argv, stdout=subprocess.PIPE)


def result_of(load: subprocess.Popen[bytes]) -> Any:
    result = json.loads(load.communicate()[0])
    if load.returncode != 0:
        sys.exit(f"commands have failed: {result['errors']}")
    return result


@dataclass
class Group:
    folder: pathlib.Path
    cluster: Groups
    number: int  # from 0

    def processor_ns(self) -> int:
        pids = (self.cluster.nodes[3 * self.number + n].process.pid for n in (1, 2, 3))
        return sum(int(stat.read_text().split()[0])
                   for pid in pids for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))

    def run(self, options: str) -> tuple[float, float]:
        """Processor time for a request, and requests a second."""
        slots = 3 * SLOTS // len(self.cluster.nodes)
        port = self.cluster.nodes[self.cluster.leader_of(3 * self.number + 1)].port
        before = self.processor_ns()
        where = f"--cluster --slots {slots} --first-slot {self.number * slots} "
        result = result_of(start_load(self.folder, port, where + options))
        return (self.processor_ns() - before) / result["completed"], result["per_s"]


def start_cluster(stack: contextlib.ExitStack, folder: pathlib.Path, count: int) -> Groups:
    data = ROOT / "build/bench"
    data.mkdir(parents=True, exist_ok=True)
    place = stack.enter_context(tempfile.TemporaryDirectory(dir=data))
    cluster = stack.enter_context(Groups(folder / "kvorum-server", first=count, folder=place, patient=False))
    cluster.settle(count)
    return cluster


def compare(arguments: argparse.Namespace, count: int) -> None:
    with contextlib.ExitStack() as stack:
        alone = Group(arguments.bin, start_cluster(stack, arguments.bin, 1), 0)
        cluster = start_cluster(stack, arguments.bin, count)
        groups = [Group(arguments.bin, cluster, number) for number in range(count)]
        for group in (alone, *groups):
            group.run("--fill --pipeline 16")
        for name, options in LOADS.items():
            options += f" --duration {arguments.duration}"
            pairs = [(groups[n % count].run(options), alone.run(options))
                     for n in range(arguments.pairs)]
            cost, rate = (statistics.median(a[i] / b[i] for a, b in pairs) for i in (0, 1))
            print(f"| {count} | {name} | {cost:.2f} | {count * rate:.1f} |", flush=True)


def longest_waits(folder: pathlib.Path) -> list[float]:
    """Milliseconds, in a second without a division and in a second with one."""
    with contextlib.ExitStack() as stack:
        cluster = start_cluster(stack, folder, 1)
        Group(folder, cluster, 0).run("--fill --pipeline 16")
        founders = cluster.add_learners(1)
        time.sleep(1)
        waits = []
        for divides in (False, True):
            port = cluster.nodes[cluster.leader_of(1)].port
            load = start_load(folder, port, "--cluster --clients 4 --duration 1")
            time.sleep(0.3)
            if divides:
                cluster.divide(1, founders, "SLOTS", SLOTS // 2, SLOTS - 1)
            waits.append(result_of(load)["writes"]["max_us"] / 1000)
        return waits


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--pairs", type=int, default=24)
    parser.add_argument("--duration", type=float, default=0.3, help="seconds of each load")
    parser.add_argument("--splits", type=int, default=7)
    arguments = parser.parse_args()
    print("| shards | load, 50 clients | CPU time for a request | sum of the rates |")
    print("|---|---|---|---|")
    for count in (2, 4):
        compare(arguments, count)
    runs = [longest_waits(arguments.bin) for _ in range(arguments.splits)]
    print("\n| the longest SET of a second, ms | median | most |\n|---|---|---|")
    for name, waits in zip(("without", "with"), zip(*runs, strict=True), strict=True):
        print(f"| {name} a split | {statistics.median(waits):.1f} | {max(waits):.1f} |")


if __name__ == "__main__":
    main()
