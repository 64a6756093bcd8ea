# SPDX-License-Identifier: Apache-2.0
"""Misses at equal resident memory: Kvorum's maxmemory is lowered until its process has the size of Valkey's.

A node has a constant overhead, so this needs caches of hundreds of megabytes. The traces have too few keys
for that, and the requests come from benchmark/cache/streams.h.
"""
import argparse
import contextlib
import json
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from peers import ask, used

STREAMS = {"zipf": "popular keys", "scan": "popular keys, with scans", "moving": "popularity changes",
           "recent": "recent keys come again", "sizes": "values of 16 to 2,048 bytes",
           "later": "results that are fetched later, beside popular keys"}
CACHED_SHARE = 0.1  # of the keys
RESULTS_SHARE = 0.2  # of the cache: results that are not fetched yet
FEWEST_MISSES = 0.005  # below this, a ratio says nothing about the choice of keys

Start = Callable[[str], Any]  # of a peers.System, in a folder


@dataclass(frozen=True)
class Stream:
    name: str
    options: argparse.Namespace

    def send(self, port: int, *more: object) -> bytes:
        words = [self.options.bin / "kvorum-cache", "--port", port, "--stream", self.name,
                 "--keys", self.options.keys, "--bytes", self.options.bytes, *more]
        return subprocess.check_output(list(map(str, words)), stdin=subprocess.DEVNULL)

    def bytes_of_all_keys(self, start: Start) -> int:
        with contextlib.closing(start(self.options.data)) as system:
            ask(system.port, "SET", "first", "1")
            before = used(system.port)
            self.send(system.port, "--fill")
            return int(used(system.port) - before)

    def run(self, start: Start, policy: str, data_bytes: float) -> tuple[float, float]:
        """The miss rate, and the RSS at the end in bytes."""
        with contextlib.closing(start(self.options.data)) as system:
            ask(system.port, "SET", "first", "1")
            ask(system.port, "CONFIG", "SET", "maxmemory", used(system.port) + int(data_bytes))
            ask(system.port, "CONFIG", "SET", "maxmemory-policy", policy)
            requests = self.options.requests or 1_000_000
            counted = json.loads(self.send(system.port, "--requests", requests, "--warmup", requests,
                                           "--delay", int(self.options.keys * CACHED_SHARE * RESULTS_SHARE)))
            return counted["misses"] / counted["requests"], max(system.rss_mib()) * 2**20


def print_table(ours: Start, theirs: Start, options: argparse.Namespace) -> None:
    print("| load | policy | Valkey: RSS, MiB | misses | Kvorum: RSS / Valkey's | misses / Valkey's |\n"
          + "|---" * 6 + "|")
    for name in options.only or STREAMS:
        stream = Stream(name, options)
        data_bytes = CACHED_SHARE * stream.bytes_of_all_keys(theirs)
        for policy in options.policies:
            their_misses, their_rss = stream.run(theirs, policy, data_bytes)
            _, rss = stream.run(ours, policy, data_bytes)
            misses, rss = stream.run(ours, policy, max(data_bytes - (rss - their_rss), 1))
            ratio = f"{misses / their_misses:.2f}" if their_misses >= FEWEST_MISSES else "-"
            print(f"| {STREAMS[name]} | `{policy}` | {their_rss / 2**20:.0f} | {their_misses:.1%} | "
                  f"{rss / their_rss:.2f} | {ratio} |", flush=True)
