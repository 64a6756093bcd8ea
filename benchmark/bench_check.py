#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Has Kvorum become slower? A short comparison in pairs that can fail.

This build and a second server run in turn, A B A B, on the same disk and under the same load. The
second is redis-server with appendfsync always or, with --baseline, another kvorum-server. Each pair
gives a ratio, and the median must be within the bounds of benchmark/expected.json. Ratios do not
depend on the machine. If one is out of bounds, the program measures as many pairs again and judges
all together: so a short disturbance is not taken for a loss. Exit code 1: slower.
"""
import argparse
import json
import os
import statistics
import sys

from measure import Measure, shapes
from peers import kvorum, peers

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
KEYS = 100000  # more than the processor's cache holds
# With the default, a leader whose disk stalls for a moment transfers leadership, and the load gets MOVED.
KEEP_LEADER = ("--election-timeout", 2000)


def parse(argv):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"))
    parser.add_argument("--baseline", default="", help="a kvorum-server to compare with")
    parser.add_argument("--pairs", type=int, default=3)
    parser.add_argument("--duration", type=float, default=1.5, help="seconds of each load")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"))
    parser.add_argument("--expected", default=os.path.join(ROOT, "benchmark/expected.json"))
    arguments = parser.parse_args(argv)
    if arguments.baseline and not os.access(arguments.baseline, os.X_OK):
        parser.error(f"--baseline: {arguments.baseline} is no program")
    if arguments.pairs < 1:
        parser.error("--pairs: at least 1")
    return arguments


def one(start, measure, loads, folder):
    """Returns {shape: figure}."""
    system = start(folder)
    try:
        measure.fill(system)
        return {shape.name: measure.figure(system, shape) for shape in loads}
    finally:
        system.close()


def ratios(pairs, shape):
    """(throughput, p99), each the median over the pairs. A figure with errors does not count."""
    def of(what):
        return statistics.median(ours[shape][what] / max(theirs[shape][what], 1e-9) for ours, theirs in pairs)
    return of("per_s"), of("p99")


def judge(pairs, bounds):
    """[(shape, throughput ratio, p99 ratio, the fault or '')]"""
    verdicts = []
    for shape, bound in bounds.items():
        rate, p99 = ratios(pairs, shape)
        failed = {word: count for ours, _ in pairs for word, count in ours[shape]["failed"].items()}
        wrong = []
        if rate < bound["least"]:
            wrong.append(f"throughput below {bound['least']:g}")
        if p99 > bound["p99_most"]:
            wrong.append(f"p99 above {bound['p99_most']:g}")
        if failed:
            wrong.append("errors " + ", ".join(f"{word} x {count}" for word, count in failed.items()))
        verdicts.append((shape, rate, p99, "; ".join(wrong)))
    return verdicts


def main():
    arguments = parse(sys.argv[1:])
    with open(arguments.expected) as file:
        expected = json.load(file)
    by_name = {peer.name: peer for peer in peers(arguments.bin, {})}
    ours = kvorum(os.path.abspath(os.path.join(arguments.bin, "kvorum-server")), 3, *KEEP_LEADER)
    if arguments.baseline:
        name, title = "baseline", arguments.baseline
        theirs = kvorum(os.path.abspath(arguments.baseline), 3, *KEEP_LEADER)
    else:
        name = "redis7-always"
        title, theirs = by_name[name].title, by_name[name].start
    bounds = expected[name]
    loads = [shape for shape in shapes(1) if shape.name in bounds]
    measure = Measure(arguments.bin, KEYS, arguments.duration, 1)
    os.makedirs(arguments.folder, exist_ok=True)
    pairs = []
    for attempt in (1, 2):
        for _ in range(arguments.pairs):
            print(f"pair {len(pairs) + 1}", file=sys.stderr)
            pairs.append((one(ours, measure, loads, arguments.folder), one(theirs, measure, loads, arguments.folder)))
        verdicts = judge(pairs, bounds)
        if not any(wrong for *_, wrong in verdicts):
            break
        if attempt == 1:
            print("out of bounds: measuring as many pairs again", file=sys.stderr)
    print(f"Kvorum, 3 nodes, relative to {title}; medians of {len(pairs)} pairs:")
    for shape, rate, p99, wrong in verdicts:
        print(f"  {shape:12} throughput {rate:5.2f}  p99 {p99:5.2f}  {'LOSS: ' + wrong if wrong else 'as expected'}")
    lost = any(wrong for *_, wrong in verdicts)
    print("bench-check: a clear loss" if lost else "bench-check: no loss")
    return 1 if lost else 0


if __name__ == "__main__":
    sys.exit(main())
