#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A slot migration under steady writes, beside Valkey's. Prints a Markdown table.

Both systems have two shards and sync every write. The first shard holds the data, and moves half of its slots.
Writes go at a fixed rate to all its keys, and to a few keys of the second shard. Their latency counts from when they
were due, and the table shows the worse of both shards. As a control, the same writes first run for the same time
without a migration.
"""
import argparse
import contextlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import astuple, dataclass
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))

from groups import result_of, start_load  # noqa: E402
from kvorum_cluster import Client, wait_until  # noqa: E402
from kvorum_groups import Groups, fields_of  # noqa: E402
from newer_servers import valkey_or_exit, version  # noqa: E402
from redis_server import info, redis_cluster  # noqa: E402

VALUE_BYTES = 1000
PATIENCE_S = 600


@dataclass
class Shards:
    source_port: int
    target_port: int
    source_pid: int


@dataclass
class Figures:
    megabytes_per_s: float
    p99_ms: float
    longest_ms: float
    control_longest_ms: float
    growth_mb: float


@contextlib.contextmanager
def kvorum(options: argparse.Namespace) -> Iterator[Shards]:
    with (tempfile.TemporaryDirectory() as folder,
          Groups(options.bin / "kvorum-server", first=2, size=options.members, folder=folder,
                 options=["--snapshot-rate", options.snapshot_rate], patient=False) as cluster):
        source, target = (cluster.nodes[leader] for leader in cluster.settle(2))
        yield Shards(source.port, target.port, source.process.pid)


@contextlib.contextmanager
def valkey(options: argparse.Namespace, command: list[str]) -> Iterator[Shards]:
    with redis_cluster(2, "--appendonly", "yes", "--appendfsync", "always", command=command) as (source, target):
        yield Shards(source.port, target.port, source.process.pid)


def resident_mb(pid: int) -> float:
    """Without a forked child, whose copied pages would add to it."""
    lines = Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmRSS")) * 1024 / 1e6


def migrate(shards: Shards) -> tuple[float, float]:
    """The seconds that it takes, and the growth of the source's resident memory."""
    with Client(shards.source_port, timeout=PATIENCE_S) as source, Client(shards.target_port) as target:
        before = peak = resident_mb(shards.source_pid)
        began = time.monotonic()
        source("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 4096, 8191, "NODE", target("CLUSTER", "MYID"))
        while (job := fields_of(source("CLUSTER", "GETSLOTMIGRATIONS")[0]))["state"] != "success":
            if job["state"] == "failed":
                sys.exit(f"the migration has failed: {job['message']}")
            peak = max(peak, resident_mb(shards.source_pid))
            time.sleep(0.02)
        return time.monotonic() - began, peak - before


def start_writes(shards: Shards, source_keys: str, seconds: float,
                 options: argparse.Namespace) -> list[subprocess.Popen[bytes]]:
    with Client(shards.source_port, timeout=PATIENCE_S) as source:
        wait_until(lambda: not any(value == "1" for name, value in info(source, "persistence").items()
                                   if name.endswith("_in_progress")), "the end of snapshots", PATIENCE_S, pause=1)
    target_keys = f"--cluster --first-slot 8192 --slots 8192 --keys 1000 --value-size {VALUE_BYTES}"
    steady = f"--clients 16 --pipeline 64 --warmup 1 --duration {seconds} --rate"
    return [start_load(options.bin, shards.source_port, f"{source_keys} {steady} {options.rate}"),
            start_load(options.bin, shards.target_port, f"{target_keys} {steady} {options.rate // 4}")]


def figures_of(loads: list[subprocess.Popen[bytes]]) -> dict[str, float]:
    results = [result_of(load)["writes"] for load in loads]
    return {name: max(result[name] for result in results) for name in ("p99_us", "max_us")}


def measure(shards: Shards, megabytes: int, least_speed: float, options: argparse.Namespace) -> Figures:
    keys = f"--cluster --slots 8192 --keys {2 * megabytes * 10**6 // VALUE_BYTES} --value-size {VALUE_BYTES}"
    result_of(start_load(options.bin, shards.source_port, f"{keys} --fill --pipeline 32"))
    window_s = 2 + megabytes / least_speed
    control = figures_of(start_writes(shards, keys, window_s, options))
    loads = start_writes(shards, keys, window_s, options)
    time.sleep(1.5)
    seconds, growth = migrate(shards)
    if any(load.poll() is not None for load in loads):
        sys.exit("the writes have ended before the migration: lower --least-speed")
    writes = figures_of(loads)
    return Figures(megabytes / seconds, writes["p99_us"] / 1000, writes["max_us"] / 1000, control["max_us"] / 1000,
                   growth)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--valkey", help="path of a valkey-server; without it Debian's newest is fetched")
    parser.add_argument("--folder", type=Path, default=ROOT / "build/bench", help="for the data")
    parser.add_argument("--megabytes", type=int, nargs="+", default=[100, 1000], help="that move")
    parser.add_argument("--without-valkey", action="store_true")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--rate", type=int, default=2000, help="writes a second; the target gets a quarter as many")
    parser.add_argument("--members", type=int, default=1, help="of each Kvorum shard; Valkey has no replicas")
    parser.add_argument("--snapshot-rate", default="0", help="Kvorum's limit for the copy; Valkey has none")
    parser.add_argument("--least-speed", type=float, nargs=2, default=[70, 14],
                        help="MB/s of Kvorum and Valkey; it decides how long the writes last")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = str(options.folder)
    systems = {"Kvorum": partial(kvorum, options)}
    if not options.without_valkey:
        command = [options.valkey] if options.valkey else valkey_or_exit(ROOT / "build/bench")
        systems[f"Valkey {version(command)}"] = partial(valkey, options, command)
    print("| moved MB | system | MB/s | SET p99, ms | longest SET, ms | longest before, ms | source's RSS, +MB |")
    print("|---|---|---|---|---|---|---|")
    for megabytes in options.megabytes:
        runs: dict[str, list[Figures]] = {name: [] for name in systems}
        for _ in range(options.runs):
            for (name, start), least_speed in zip(systems.items(), options.least_speed, strict=False):
                with start() as shards:
                    runs[name].append(measure(shards, megabytes, least_speed, options))
        for name, figures in runs.items():
            cells = (f"{statistics.median(column):.0f} ({min(column):.0f}-{max(column):.0f})"
                     for column in zip(*map(astuple, figures), strict=True))
            print(f"| {megabytes} | {name} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
