#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How often a full cache misses, compared with the newest Valkey.

Each server gets the same streams of requests (benchmark/cache/streams.h) and has room for a part of
the keys. First at equal memory: each server gets what Valkey needs for that part, plus what the
server itself uses when empty. Then at an equal number of keys. Prints a Markdown table for
each policy: Kvorum's misses relative to those of Valkey with the same policy.

With --equal-rss, Kvorum's maxmemory is adjusted until its process has the size of Valkey's. That needs
caches of hundreds of megabytes, because a node has a constant overhead.
"""
import argparse
import json
import os
import subprocess
import sys

import newer_servers
from peers import ask, kvorum, redis
from side_by_side import ROOT, commit

# Name, the stream, and the theta of Zipf's law.
STREAMS = (("popular keys, Zipf 0.8", "zipf", 0.8), ("popular keys, Zipf 0.99", "zipf", 0.99),
           ("popular keys, Zipf 1.2", "zipf", 1.2), ("... with scans, 0.99", "scan", 0.99),
           ("... with scans, 1.2", "scan", 1.2), ("popularity changes", "moving", 0.99),
           ("recent keys come again", "recent", 0.99), ("values of 16 to 2,048 bytes", "sizes", 0.99),
           ("results that are fetched later, beside popular keys", "later", 0.99))
POLICIES = ("allkeys-lru", "allkeys-lfu")
SHARES = (0.01, 0.1, 0.3)
RSS_SHARE = 0.1  # of the keys, with --equal-rss
RESULTS_SHARE = 0.2  # of the room: results that are not fetched yet
FEWEST_MISSES = 0.005


def used(port):
    fields = ask(port, "INFO", "memory").decode().split("\r\n")
    return int(next(field for field in fields if field.startswith("used_memory:")).split(":")[1])


class Cache:
    """A server that is started anew for each stream."""

    def __init__(self, program, start, keys, requests, value_bytes, folder):
        self.program = program
        self.start = start
        self.keys = keys
        self.usual = ("--keys", keys, "--bytes", value_bytes)
        self.counted = ("--requests", requests, "--warmup", requests)
        self.folder = folder
        self.rss = 0  # bytes, at the end of the last run

    def ask_for(self, system, stream, theta, *argv):
        words = [self.program, "--port", system.port, "--stream", stream, "--theta", theta, *self.usual, *argv]
        done = subprocess.run(list(map(str, words)), capture_output=True, text=True, stdin=subprocess.DEVNULL)
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
        return done.stdout

    def full(self, stream, theta):
        """The memory for all keys, in bytes."""
        system = self.start(self.folder)
        try:
            ask(system.port, "SET", "first", "1")
            before = used(system.port)
            self.ask_for(system, stream, theta, "--fill")
            return used(system.port) - before
        finally:
            system.close()

    def misses(self, stream, theta, policy, room, share):
        """The share of missed requests, with `room` bytes for about that share of the keys."""
        system = self.start(self.folder)
        try:
            ask(system.port, "SET", "first", "1")
            ask(system.port, "CONFIG", "SET", "maxmemory", used(system.port) + int(room))
            ask(system.port, "CONFIG", "SET", "maxmemory-policy", policy)
            counted = json.loads(self.ask_for(system, stream, theta, *self.counted,
                                              "--delay", int(self.keys * share * RESULTS_SHARE)))
            self.rss = max(system.rss_mib()) * 2**20
            return counted["misses"] / counted["requests"]
        finally:
            system.close()


def ratio(misses, best):
    # If nearly every request hits, the ratio says nothing about the choice of keys.
    return f"{misses / best:.2f}" if best >= FEWEST_MISSES else "-"


def compare(ours, theirs, policy, name, stream, theta):
    """One row: for each share of the keys, the misses at equal memory and at equal numbers."""
    their_full, our_full = theirs.full(stream, theta), ours.full(stream, theta)
    cells = []
    for share in SHARES:
        best = theirs.misses(stream, theta, policy, share * their_full, share)
        equal_memory = ours.misses(stream, theta, policy, share * their_full, share)
        equal_keys = ours.misses(stream, theta, policy, share * our_full, share)
        cells.append(f"{ratio(equal_memory, best)} ({ratio(equal_keys, best)}) of {best * 100:.1f} %")
        print(f"  {policy}, {name}, {share:.0%}: {cells[-1]}", file=sys.stderr, flush=True)
    return f"| {name} | " + " | ".join(cells) + " |"


def print_at_equal_rss(ours: Cache, theirs: Cache, streams: list[tuple[str, str, float]]) -> None:
    print("| load | policy | Valkey: RSS, MiB | misses | Kvorum: RSS / Valkey's | misses / Valkey's |\n"
          + "|---" * 6 + "|")
    for name, stream, theta in streams:
        room = RSS_SHARE * theirs.full(stream, theta)
        for policy in POLICIES:
            best = theirs.misses(stream, theta, policy, room, RSS_SHARE)
            ours.misses(stream, theta, policy, room, RSS_SHARE)
            misses = ours.misses(stream, theta, policy, max(room - (ours.rss - theirs.rss), 1), RSS_SHARE)
            print(f"| {name} | `{policy}` | {theirs.rss / 2**20:.0f} | {best:.1%} | {ours.rss / theirs.rss:.2f} | "
                  f"{ratio(misses, best)} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--keys", type=int, default=300_000)
    parser.add_argument("--requests", type=int, default=1_000_000, help="as many are sent before, uncounted")
    parser.add_argument("--bytes", type=int, default=64, help="of a value")
    parser.add_argument("--equal-rss", action="store_true")
    parser.add_argument("--only", help="a stream by the name that kvorum-cache knows")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    arguments = parser.parse_args()
    os.makedirs(arguments.folder, exist_ok=True)
    valkey = newer_servers.valkey_or_exit(arguments.folder)
    # No figure here depends on a disk.
    folder = "/dev/shm" if os.access("/dev/shm", os.W_OK) else arguments.folder
    binary = os.path.join(os.path.abspath(arguments.bin), "kvorum-server")
    program = os.path.join(os.path.abspath(arguments.bin), "kvorum-cache")
    usual = (arguments.keys, arguments.requests, arguments.bytes, folder)
    ours = Cache(program, kvorum(binary, 1), *usual)
    theirs = Cache(program, redis(valkey), *usual)
    wanted = [one for one in STREAMS if arguments.only in (None, one[1])]
    if arguments.equal_rss:
        print_at_equal_rss(ours, theirs, wanted)
        return
    print(f"Kvorum at commit {commit()}, Valkey {newer_servers.version(valkey)}; {arguments.keys:,} keys. "
          "Misses relative to Valkey with the same policy, at equal memory and, in brackets, at "
          "equal numbers of keys; then Valkey's misses.")
    for policy in POLICIES:
        print(f"\n| `{policy}`, room for | " + " | ".join(f"{share:.0%} of the keys" for share in SHARES) + " |")
        print("|---|" + "---|" * len(SHARES))
        for one in wanted:
            print(compare(ours, theirs, policy, *one), flush=True)


if __name__ == "__main__":
    main()
