#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CPU time of a SET that evicts a key, beside many keys without a TTL. Prints a Markdown table."""
import argparse
import re
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import newer_servers
from measure import Measure
from peers import System, ask, kvorum, redis
from side_by_side import ROOT

POLICIES = ("volatile-ttl", "volatile-lru", "volatile-random", "allkeys-lru")
ROOM_BYTES = 2 << 20


def info(system: System, field: str) -> int:
    return int(re.findall(rf"\n{field}:(\d+)", ask(system.port, "INFO").decode())[0])


def write_pages(system: System, count: int) -> None:
    words = ["redis-benchmark", "-p", system.port, "-q", "-n", count, "-P", 16, "-r", 10**9,
             "SET", "page:__rand_int__", "x" * 200, "EX", 900]
    subprocess.run([str(word) for word in words], check=True, capture_output=True)


def microseconds(system: System, policy: str, writes: int) -> float:
    ask(system.port, "CONFIG", "SET", "maxmemory-policy", policy)
    write_pages(system, writes // 10)
    cpu, evicted = system.cpu_seconds(), info(system, "evicted_keys")
    write_pages(system, writes)
    if info(system, "evicted_keys") - evicted < writes // 2:
        sys.exit(f"eviction: {policy} has hardly evicted anything")
    return float(system.cpu_seconds() - cpu) / writes * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path(ROOT, "build/release/bin"))
    parser.add_argument("--keys", type=int, nargs="+", default=[100_000, 1_000_000], help="without a TTL")
    parser.add_argument("--writes", type=int, default=200_000)
    parser.add_argument("--folder", type=Path, default=Path(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    valkey = newer_servers.valkey_or_exit(options.folder)
    starts = {"Kvorum, 1 node": kvorum(str(options.bin.resolve() / "kvorum-server"), 1),
              f"Valkey {newer_servers.version(valkey)}, no persistence": redis(valkey)}
    print(f"| µs of CPU time | other keys | {' | '.join(f'`{policy}`' for policy in POLICIES)} |")
    print("|---" * (len(POLICIES) + 2) + "|")
    for title, start in starts.items():
        for keys in options.keys:
            with closing(start(options.folder)) as system:
                Measure(options.bin, keys, 0, 0).fill(system)
                ask(system.port, "CONFIG", "SET", "maxmemory", info(system, "used_memory") + ROOM_BYTES)
                cells = [f"{microseconds(system, policy, options.writes):.1f}" for policy in POLICIES]
            print(f"| {title} | {keys:,} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
