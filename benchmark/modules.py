#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The CPU time and the memory of JSON documents and Bloom filters, on one node with pipelines.

With --redis and --modules, the figures are relative to a Redis without persistence that has loaded those files.
Both get the same number of requests of each load in turn. The rows for SET and GET show what a request of that
size costs without the type's work; on Kvorum, a write's cost includes the Raft log. The second table changes one
member of a small and of a large document on Kvorum, also while snapshots follow each other.
"""
import argparse
import contextlib
import json
import os
import subprocess
import threading
from collections.abc import Iterator
from typing import NamedTuple

from peers import Client, System, resident_mib
from reference import add_options, heading, row, servers


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def record(number: int, note: str = "") -> dict[str, object]:
    """About 130 bytes. No text has a blank, which would end a word of the load's commands."""
    return {"id": 100_000 + number, "name": "Zoe_Example", "visits": 17, "score": 4.25, "active": True,
            "tags": ["red", "large"], "address": {"city": "Lisbon" + note, "zip": "1100"}}


TINY, SMALL = compact(record(1)), compact(record(1, "-" * 20))
MEDIUM = compact({"items": [record(number) for number in range(150)]})
LARGE_ITEMS = 76_000


class Load(NamedTuple):
    title: str
    commands: str  # in the notation of rounds/template.h
    keys: int
    requests: int
    pipeline: int = 50


LOADS = (
    Load("`JSON.SET` of 150 bytes", f"JSON.SET # $ {SMALL}", 100_000, 300_000),
    Load("`JSON.GET` of them", "JSON.GET #", 100_000, 300_000),
    Load("`JSON.NUMINCRBY` in them", "JSON.NUMINCRBY # $.visits 1", 100_000, 300_000),
    Load("`JSON.SET` of 20 KB", f"JSON.SET # $ {MEDIUM}", 1000, 6000, 4),
    Load("`JSON.GET` of them", "JSON.GET #", 1000, 6000, 4),
    Load("`BF.ADD` to a filter for 10 million", "BF.ADD filter #", 10**9, 500_000),
    Load("`BF.EXISTS` in it", "BF.EXISTS filter #", 10**9, 500_000),
)
# These get servers of their own, so that they overwrite no documents.
STRING_LOADS = (
    Load("`SET` of 150 bytes", f"SET # {SMALL}", 100_000, 300_000),
    Load("`GET` of them", "GET #", 100_000, 300_000),
    Load("`SET` of 20 KB", f"SET # {MEDIUM}", 1000, 6000, 4),
    Load("`GET` of them", "GET #", 1000, 6000, 4),
    Load("`SET` with the arguments of `BF.ADD`", "SET filter #", 10**9, 500_000),
)


class Bench:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.first = 0

    def send(self, system: System, load: Load, stride: int = 1) -> float:
        """Returns the CPU time of a request, in microseconds."""
        system.serve(system.serving)
        before = system.cpu_seconds()
        argv = [os.path.join(self.options.bin, "kvorum-rounds"), "--port", system.port, "--kind", "keys", "--groups",
                8, "--commands", load.commands, "--times", load.pipeline, "--rounds", load.requests // load.pipeline,
                "--duration", 3600, "--keys", load.keys, "--first", self.first, "--stride", stride]
        result = json.loads(subprocess.check_output([str(word) for word in argv]))
        assert result["completed"] == load.requests // load.pipeline
        return float(system.cpu_seconds() - before) / load.requests * 1e6

    def times(self, systems: list[System], load: Load) -> list[float]:
        sums = [0.0] * len(systems)
        for number in range(self.options.rounds):
            self.first += load.requests
            for index in range(len(systems))[::-1 if number % 2 else 1]:
                sums[index] += self.send(systems[index], load)
        return [total / self.options.rounds for total in sums]

    def bytes_per_document(self, system: System) -> float:
        """The growth of the resident memory. The log of a Kvorum node is on its disk."""
        pid = system.processes[0].pid
        self.send(system, Load("", f"SET # {TINY}", 1, 300_000))
        tell(system, "FLUSHALL")
        before = resident_mib(pid)
        self.send(system, Load("", f"JSON.SET # $ {TINY}", 10**6, 10**6))
        return float(resident_mib(pid) - before) * 2**20 / 10**6

    def change_of_one_member(self, system: System) -> None:
        tell(system, "FLUSHALL")
        tell(system, "JSON.SET", "small", "$", SMALL)
        tell(system, "JSON.SET", "large", "$", compact({"items": [record(number) for number in range(LARGE_ITEMS)]}))
        tell(system, "SET", "ballast", os.urandom(2**24))
        spread = ";".join(f"JSON.NUMINCRBY large $.items[{n * 7919 % LARGE_ITEMS}].visits 1" for n in range(1000))
        small = ";".join(["JSON.NUMINCRBY small $.visits 1"] * 1000)
        print("\n| `JSON.NUMINCRBY` | in 150 bytes | in 10 MB, relative |\n|---|---|---|")
        for title, context in (("alone", contextlib.nullcontext()), ("during snapshots", snapshots(system))):
            with context:
                one, other = (self.times([system], Load("", lines, 1, 300, 1))[0] / 1000 for lines in (small, spread))
            print(f"| {title} | {one:.2f} µs | **{other / one:.2f}** |")


def tell(system: System, *argv: object) -> None:
    with Client(system.port, timeout=120) as client:
        client(*argv)


@contextlib.contextmanager
def snapshots(system: System) -> Iterator[None]:
    """At a low rate, so that one is always running and takes little CPU time itself."""
    stop = threading.Event()

    def repeat() -> None:
        with Client(system.port) as client:
            client("CONFIG", "SET", "snapshot-rate", "8mb")
            while not stop.wait(0.05):
                client.pipeline([("RAFT", "SNAPSHOT")])
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add_options(parser, "rejson.so", "redisbloom.so")
    options = parser.parse_args()
    bench = Bench(options)
    with servers(options) as systems:
        print(heading(systems))
        for load in STRING_LOADS:
            print(row(load.title, bench.times(systems, load), "µs"), flush=True)
    with servers(options) as systems:
        print(row("memory of a document of 130 bytes, among a million", [*map(bench.bytes_per_document, systems)], "B"))
        for system in systems:
            tell(system, "FLUSHALL")
            tell(system, "BF.RESERVE", "filter", 0.01, 10**7)
        for load in LOADS:
            print(row(load.title, bench.times(systems, load), "µs"), flush=True)
        bench.change_of_one_member(systems[-1])


if __name__ == "__main__":
    main()
