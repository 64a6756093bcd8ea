#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How often a full cache misses on recorded traces. Prints Markdown tables.

By default, one node is compared with the newest Valkey and with a simulated policy, at equal numbers of keys.
The first fifth of each trace is a warm-up.

--equal-rss compares with Valkey at equal resident memory, on synthetic requests.
"""
import argparse
import contextlib
import functools
import os
import statistics
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

import cache_rss
import cache_traces
import fast_clock
import newer_servers
from cache_models import Lru, S3Fifo, miss_rate
from cache_replay import Outcome, maxmemory_for, replay
from peers import kvorum, redis
from side_by_side import ROOT, commit

REFERENCES: dict[str, tuple[str, type[Lru | S3Fifo]]] = {"allkeys-lru": ("exact LRU", Lru),
                                                         "allkeys-lfu": ("S3-FIFO", S3Fifo)}
GOAL = 1.02

Server = Callable[..., cache_rss.Start]  # takes the server's options
Traces = dict[str, list[int]]


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def print_head(*cells: str) -> None:
    print()
    print_row(*cells)
    print("|---" * len(cells) + "|")


def cell(outcome: Outcome) -> str:
    return f"{outcome.miss_rate:.2%} ({outcome.keys:,})"


def ratio(misses: float, reference: float) -> str:
    return f"**{misses / reference:.3f}**" if reference else "-"


def mean(rounds: Iterable[Outcome]) -> Outcome:
    rates, keys = zip(*((outcome.miss_rate, outcome.keys) for outcome in rounds), strict=True)
    return Outcome(statistics.fmean(rates), round(statistics.fmean(keys)))


class Cache:
    """A server with a policy, and with memory for the wanted number of keys. Each run has new processes."""

    def __init__(self, server: Server, policy: str, options: argparse.Namespace) -> None:
        self.server = server
        self.options = options
        self.replay = functools.partial(replay, value_bytes=options.bytes, rate=options.rate)
        with contextlib.closing(server("--maxmemory-policy", policy)(options.data)) as system:
            maxmemory = maxmemory_for(system.port, options.cache_keys, options.bytes)
        self.settings = ("--maxmemory-policy", policy, "--maxmemory", maxmemory)

    def on_one_node(self, warm_up: list[int], counted: list[int]) -> Outcome:
        with contextlib.closing(self.server(*self.settings)(self.options.data)) as system:
            self.replay(system.port, warm_up)
            return self.replay(system.port, counted)


def compare_servers(servers: dict[str, Server], traces: Traces, policy: str, options: argparse.Namespace) -> None:
    caches = [Cache(server, policy, options) for server in servers.values()]
    reference, model = REFERENCES[policy]
    print_head(f"`{policy}`: misses (keys)", *servers, reference,
               *(f"Kvorum / {other}" for other in [*servers, reference][1:]))
    for name, requests in traces.items():
        parts = requests[:len(requests) // 5], requests[len(requests) // 5:]
        ours, *others = (mean(cache.on_one_node(*parts) for _ in range(options.rounds)) for cache in caches)
        others.append(Outcome(miss_rate(model(ours.keys), *parts), ours.keys))
        print_row(f"`{name}`", cell(ours), *map(cell, others),
                  *(ratio(ours.miss_rate, other.miss_rate) for other in others))


def read_traces(options: argparse.Namespace) -> Traces:
    paths = {cache_traces.name_of(path): path for path in cache_traces.find(options.traces)} if options.traces else {}
    if not paths:
        sys.exit(cache_traces.SOURCE)
    traces = {}
    for name in options.only or paths:
        if name not in paths:
            sys.exit(f"There is no trace {name}. The folder has: {', '.join(paths)}.")
        traces[name] = cache_traces.read(paths[name], options.requests)
        if len(set(traces[name])) <= options.cache_keys:
            sys.exit(f"All {len(set(traces[name])):,} keys of {name} fit in the cache. Lower --cache-keys.")
    return traces


def valkey_command(options: argparse.Namespace) -> list[str]:
    return [options.valkey] if options.valkey else list(newer_servers.valkey_or_exit(options.folder))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--traces", type=Path, metavar="FOLDER", help="without it, the program says where to get traces")
    add("--only", nargs="+", metavar="NAME", help=f"traces; with --equal-rss: {', '.join(cache_rss.STREAMS)}")
    add("--policies", nargs="+", choices=REFERENCES, default=list(REFERENCES))
    add("--cache-keys", type=int, default=2000, help="keys that fit in the cache (%(default)s)")
    add("--bytes", type=int, default=1000, help="of a value (%(default)s)")
    add("--requests", type=int, help="use only the first so many of each trace; with --equal-rss: count so many")
    add("--rate", type=float, default=20_000, help="most requests a second, or 0 for no limit (%(default)s)")
    add("--rounds", type=int, default=1, help="print the mean of so many runs")
    add("--without-valkey", action="store_true")
    add("--equal-rss", action="store_true")
    add("--keys", type=int, default=3_000_000, help="distinct keys, with --equal-rss (%(default)s)")
    add("--bin", type=Path, default=Path(ROOT, "build/release/bin"), help="folder of the programs")
    add("--valkey", type=os.path.abspath, help="path of a valkey-server; default with --equal-rss: the newest")
    add("--folder", default=os.path.join(ROOT, "build/bench"), help="for Valkey, and for data without /dev/shm")
    options = parser.parse_args()
    if options.cache_keys < 100 or options.rounds < 1:
        parser.error("--cache-keys must be at least 100, and --rounds at least 1")
    options.bin = options.bin.resolve()
    # No figure here depends on a disk.
    options.data = "/dev/shm" if os.access("/dev/shm", os.W_OK) else options.folder
    return options


def main() -> None:
    options = parse_options()
    os.makedirs(options.folder, exist_ok=True)
    ours: Server = functools.partial(kvorum, options.bin / "kvorum-server", 1)
    if options.equal_rss:
        cache_rss.print_table(ours(), redis(valkey_command(options)), options)
        return
    traces = read_traces(options)
    servers = {"Kvorum": ours}
    if not options.without_valkey:
        if not options.valkey:
            sys.exit("Pass --without-valkey, or --valkey with a build that can use libfaketime, like conda-forge's.")
        valkey = [options.valkey]
        # The histograms of the calibration's own commands would count as used memory.
        theirs = functools.partial(redis, fast_clock.command(valkey), "--latency-tracking", "no")
        with contextlib.closing(theirs()(options.data)) as system:
            fast_clock.check(system.port)
        servers[f"Valkey {newer_servers.version(valkey)}"] = theirs
    print(f"Kvorum at commit {commit()}. The goal is at most {GOAL} times the misses of S3-FIFO for `allkeys-lfu`.")
    for policy in options.policies:
        compare_servers(servers, traces, policy, options)


if __name__ == "__main__":
    main()
