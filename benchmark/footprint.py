#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Peak memory of a full cache under steady writes, and the latency of writes when its limit is halved.

Three Kvorum nodes and one Valkey get SETs of twice as many keys as fit. Prints a Markdown table."""
import argparse
import json
import re
import subprocess
import sys
import time
from pathlib import Path

import newer_servers
from peers import System, ask, kvorum, redis
from side_by_side import ROOT

MB = 1 << 20


def peak_mb(system: System) -> float:
    """Of the largest process."""
    statuses = (Path(f"/proc/{pid}/status").read_text() for pid in system.pids())
    return max(int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) for status in statuses) / 1024


def start_load(system: System, options: argparse.Namespace, limit: int, size: int,
               *more: object) -> subprocess.Popen[bytes]:
    words = [options.bin / "kvorum-bench", "--port", system.port, "--json", "--value-size", size,
             "--keys", 2 * limit // (size + 40), *more]
    return subprocess.Popen([str(word) for word in words], stdout=subprocess.PIPE)


def latencies(load: subprocess.Popen[bytes]) -> dict[str, float]:
    result = json.loads(load.communicate()[0])
    if result["errors"] or result["unanswered"]:
        sys.exit(f"footprint: {result['errors']}, {result['unanswered']} unanswered")
    return dict(result["writes"])


def measure(system: System, options: argparse.Namespace, limit: int, size: int) -> str:
    """Two cells: the peak, and the slowest write while the limit is halved, relative to the usual p99."""
    try:
        ask(system.port, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit)
        pipeline = ("--pipeline", max(1, min(16, 16000 // size)))
        latencies(start_load(system, options, limit, size, "--fill", *pipeline))
        latencies(start_load(system, options, limit, size, "--duration", options.duration, *pipeline))
        peak = peak_mb(system)
        usual = latencies(start_load(system, options, limit, size, "--duration", 3))
        load = start_load(system, options, limit, size, "--duration", 3)
        time.sleep(0.5)
        ask(system.port, "CONFIG", "SET", "maxmemory", limit // 2)
        return f"{peak:.0f} MB | {latencies(load)['max_us'] / usual['p99_us']:.0f} x"
    finally:
        system.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path(ROOT, "build/release/bin"),
                        help="folder of the programs")
    parser.add_argument("--limits", type=int, nargs="+", default=[64, 640], help="maxmemory in MB")
    parser.add_argument("--sizes", type=int, nargs="+", default=[200, 16000], help="bytes of a value")
    parser.add_argument("--duration", type=float, default=20, help="seconds of writes into the full cache")
    parser.add_argument("--folder", type=Path, default=Path(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    valkey = newer_servers.valkey_or_exit(options.folder)
    starts = (kvorum(str(options.bin.resolve() / "kvorum-server"), 3), redis(valkey))
    title = f"Valkey {newer_servers.version(valkey)}"
    print(f"| `maxmemory` | values | Kvorum: peak | slowest write | {title}: peak | slowest write |")
    print("|---|---|---|---|---|---|")
    for limit in options.limits:
        for size in options.sizes:
            cells = [measure(start(options.folder), options, limit * MB, size) for start in starts]
            print(f"| {limit} MB | {size:,} bytes | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
