#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures Kvorum with TLS, beside Valkey. The systems take turns, and each figure is a median.

costs     the CPU time of one node for requests and handshakes, also beside the installed redis-server
deployed  the cluster of `kvorum-tool init --tls` behind HAProxy, with nine reads for each write
storm     established clients of that cluster, while thousands of others connect at once
"""
import argparse
import resource
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median

from command_lines import ALWAYS, words
from measure import cpu_since
from neighbours import table
from newer_servers import valkey_or_exit
from peers import System, kvorum, redis
from tls_deployment import Deployment

ROOT = Path(__file__).resolve().parents[1]
# The number of requests, and redis-benchmark's options. Each GET reads the values of the SET before it.
COSTS = {"SET of 100 bytes": (20_000, "-t set -d 100"), "GET of 100 bytes": (30_000, "-t get"),
         "SET of 50 KB": (3_000, "-t set -d 50000"), "GET of 50 KB": (6_000, "-t get"),
         "a new connection": (500, "-t ping_mbulk -k 0 -c 10")}
MIX = ("--reads", 0.9)
WARMUP_S = 0.5  # for the handshakes


def cost_us(system: System, requests: int, options: str) -> float:
    before = system.cpu_seconds()
    subprocess.run(words("redis-benchmark", "-p", system.tls_ports[system.port], "--tls", "--cacert",
                         system.authority.cert, "-r", 100, "-n", requests, *options.split()),
                   check=True, capture_output=True)
    return float(system.cpu_seconds() - before) * 1e6 / requests


def costs(options: argparse.Namespace) -> None:
    table.header("", "one node's CPU time for", "Kvorum, µs", "relative to Valkey", "relative to Redis")
    with ExitStack() as stack:
        systems = [stack.enter_context(closing(start(options.folder))) for start in (
            kvorum(options.server, 1, tls=True), redis(options.valkey, *ALWAYS, tls=True),
            redis(["redis-server"], *ALWAYS, tls=True))]
        for title, load in COSTS.items():
            turns = [[cost_us(system, *load) for system in systems] for _ in range(options.rounds)]
            table.row(title, f"{median(turn[0] for turn in turns):.0f}",
                      *(f"{median(turn[0] / turn[peer] for turn in turns):.2f}" for peer in (1, 2)))


def measure_mix(deployment: Deployment, system: System, clients: int, seconds: float) -> list[float]:
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(deployment.load, system.port, *MIX, "--clients", clients, "--warmup", WARMUP_S,
                              "--duration", seconds)
        time.sleep(WARMUP_S)
        before = system.cpu_seconds_each()
        result = running.result()
    *nodes, balancer = (used * 1e6 / result["completed"] for used in cpu_since(system, before))
    latencies = [result[kind][figure] / 1000 for kind in ("reads", "writes") for figure in ("p50_us", "p99_us")]
    return [result["per_s"], *latencies, *sorted(nodes, reverse=True), balancer]


def deployed(options: argparse.Namespace, deployment: Deployment) -> None:
    table.header("", "clients", "behind HAProxy", "requests/s", "GET p50; p99, ms", "SET p50; p99, ms",
                 "each node's CPU, µs", "HAProxy's CPU, µs")
    with closing(deployment.kvorum(options.server)) as ours, closing(deployment.valkey(options.valkey)) as theirs:
        for clients in (3, 51):
            turns = [[measure_mix(deployment, system, clients, options.seconds) for system in (ours, theirs)]
                     for _ in range(options.rounds)]
            ratio = f" (**{median(turn[0][0] / turn[1][0] for turn in turns):.2f}**)"
            for number, title in enumerate(("Kvorum, 3 nodes", "one Valkey that syncs")):
                rate, *rest, balancer = map(median, zip(*(turn[number] for turn in turns), strict=True))
                table.row(str(clients), title, f"{rate:,.0f}" + ("" if number else ratio),
                          f"{rest[0]:.2f}; {rest[1]:.1f}", f"{rest[2]:.2f}; {rest[3]:.1f}",
                          " + ".join(f"{us:.0f}" for us in rest[4:]), f"{balancer:.0f}")


def storm(options: argparse.Namespace, deployment: Deployment) -> None:
    table.header("", f"{options.storm:,} new clients at", "served", "seconds", "elections",
                 "others' GET p99 before; during, ms", "others' SET p99 before; during, ms")
    steady = (*MIX, "--clients", 12, "--rate", 2000, "--warmup", 1, "--duration", 4)
    with closing(deployment.kvorum(options.server)) as system, ThreadPoolExecutor(1) as pool:
        for title, port in (("HAProxy", system.port), ("one node", deployment.backends[0].port)):
            term, before = deployment.term(), deployment.load(port, *steady)
            during = pool.submit(deployment.load, port, *steady)
            time.sleep(1)
            crowd = deployment.load(port, "--reads", 1, "--clients", options.storm, "--requests", options.storm,
                                    "--patience", 40, is_crowd=True)
            table.row(title, f"{crowd['completed']:,}", f"{crowd['seconds']:.1f}", str(deployment.term() - term),
                      *("; ".join(f"{run[kind]['p99_us'] / 1000:.1f}" for run in (before, during.result()))
                        for kind in ("reads", "writes")))


def main() -> None:
    parts = ("costs", "deployed", "storm")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=parts, default=parts)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--server", type=Path, help="another kvorum-server than that in --bin")
    parser.add_argument("--valkey", nargs=1, help="valkey-server; by default, the newest one is installed")
    parser.add_argument("--folder", type=Path, default=ROOT / "build/bench")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2, help="of each turn behind HAProxy")
    parser.add_argument("--storm", type=int, default=5000, help="clients")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    options.server = (options.server or options.bin / "kvorum-server").absolute()
    options.valkey = options.valkey or valkey_or_exit(options.folder)
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    if "costs" in options.parts:
        costs(options)
    for part in (deployed, storm):
        if part.__name__ in options.parts:
            with tempfile.TemporaryDirectory(dir=options.folder.absolute()) as folder:
                part(options, Deployment(options.bin, Path(folder), most_clients=options.storm + 100))


if __name__ == "__main__":
    main()
