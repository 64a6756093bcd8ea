#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a full cache costs: writes that evict, compared with writes that do not.

Two equal clusters get the same keys. One has room for all of them. The other is full, so each of its
writes evicts. Both get the same SETs in turn, A B, B A. Then both get large values while small
writes go on. Prints ratios, and the memory of a process beside `maxmemory`.
"""
import argparse
import os
import statistics
import threading
import time

from measure import Measure
from peers import ask, kvorum, used
from side_by_side import ROOT
from kvorum_cluster import Client

FIGURES = ("p50_us", "p99_us", "p99.9_us", "max_us")
HUGE_VALUE_BYTES = 64 << 20


class Peak:
    """The largest resident memory of a process, sampled ten times a second."""

    def __init__(self, system):
        self.system = system
        self.mib = 0.0
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.watch)
        self.thread.start()

    def watch(self):
        while not self.ended.wait(0.1):
            self.mib = max(self.mib, *self.system.rss_mib())

    def end(self):
        self.ended.set()
        self.thread.join()
        return self.mib


def latencies(measure, system, arguments):
    system.serve(system.serving)  # there may be another leader now
    result = measure.run_bench(system, "--clients", 50, "--rate", arguments.rate, "--duration", arguments.duration,
                               "--warmup", 0.5)
    if result["errors"] or result["late"]:
        raise RuntimeError(f"{result['errors']}, {result['late']} late")
    return result["writes"]


def with_large_values(measure, system, arguments):
    """The latencies of small writes while large values arrive, one a second."""
    refused = []

    def write():
        with Client(system.port, timeout=60.0) as client:
            for number in range(arguments.large_values):
                time.sleep(1.0)
                if client("SET", f"large:{number}", b"v" * HUGE_VALUE_BYTES) != "OK":
                    refused.append(number)
    writer = threading.Thread(target=write)
    writer.start()
    found = latencies(measure, system, arguments)
    writer.join()
    if refused:
        raise RuntimeError(f"large values {refused} were refused")
    return found


def compare(pair, load, rounds):
    """The medians of the full cluster, and their ratios to the other one."""
    found = {system: [] for system in pair}
    for number in range(rounds):
        for system in pair if number % 2 == 0 else reversed(pair):
            found[system].append(load(system))
    full, roomy = ([{what: one[what] for what in FIGURES} for one in found[system]] for system in pair)
    return [(statistics.median(one[what] for one in full) / 1000,
             statistics.median(a[what] / b[what] for a, b in zip(full, roomy))) for what in FIGURES]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--keys", type=int, default=4_000_000, help="half of them fit into the full cluster")
    parser.add_argument("--rate", type=int, default=10_000, help="SETs a second")
    parser.add_argument("--duration", type=float, default=5.0, help="seconds of each load")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--large-values", type=int, default=3, help="how many values of 64 MiB; 0 leaves them out")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    arguments = parser.parse_args()
    os.makedirs(arguments.folder, exist_ok=True)
    binary = os.path.join(os.path.abspath(arguments.bin), "kvorum-server")
    measure = Measure(arguments.bin, arguments.keys, arguments.duration, 0)
    pair = []
    try:
        for _ in range(2):
            pair.append(kvorum(binary, arguments.nodes)(arguments.folder))
        full, roomy = pair
        measure.fill(roomy)
        limit = used(roomy.port) // 2
        for directive, value in (("maxmemory-policy", "allkeys-lru"), ("maxmemory", limit)):
            if ask(full.port, "CONFIG", "SET", directive, value) != "OK":
                raise RuntimeError(f"CONFIG SET {directive} {value} was refused")
        peak = Peak(full)
        try:
            measure.fill(full)
            loads = [("small values", lambda system: latencies(measure, system, arguments), arguments.rounds)]
            if arguments.large_values:
                loads.append(("... while values of 64 MiB arrive",
                              lambda system: with_large_values(measure, system, arguments), 2))
            print("| SET in a full cache, ms (relative to one with room) | p50 | p99 | p99.9 | longest |\n"
                  "|---|---|---|---|---|")
            for title, load, rounds in loads:
                cells = [f"{ms:.1f} ({ratio:.2f})" for ms, ratio in compare(pair, load, rounds)]
                print(f"| {title} | {' | '.join(cells)} |", flush=True)
        finally:
            largest = peak.end()
        print(f"\nmaxmemory {limit >> 20} MiB; largest memory of a process {largest:.0f} MiB")
    finally:
        for system in pair:
            system.close()


if __name__ == "__main__":
    main()
