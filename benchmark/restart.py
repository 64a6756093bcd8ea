#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The time of a start after `kill -9`, relative to that of a released server on the same data directory.

One node has the data of the production load, once in a snapshot and once more in the log behind it. The time
lasts until a write succeeds. The page cache is not dropped. Prints a Markdown table.
"""
import argparse
import statistics
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))

from kvorum_cluster import Client, Cluster, wait_until  # noqa: E402
from production.dataset import Dataset  # noqa: E402
from raw_pipeline import send_writes  # noqa: E402
from released_programs import released_program  # noqa: E402

BATCH = 1000
PATIENCE_S = 900


def write_all(client: Client, data: Dataset, version: int) -> None:
    for first in range(0, data.keys, BATCH):
        writes = [data.write(key, version) for key in range(first, min(first + BATCH, data.keys))]
        send_writes(client.socket, b"".join(request for request, _ in writes), sum(count for _, count in writes))


def start(cluster: Cluster, server: str) -> float:
    def write() -> object:
        with cluster.client(1, timeout=PATIENCE_S) as client:
            return client("SET", "started", 1)

    cluster.server = server
    began = time.monotonic()
    cluster.start(1)
    wait_until(write, "a write succeeds", PATIENCE_S, 0.01)
    return time.monotonic() - began


def peak_mib(cluster: Cluster) -> int:
    status = Path(f"/proc/{cluster.nodes[1].process.pid}/status").read_text("ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) // 1024


def measure(keys: int, options: argparse.Namespace) -> None:
    data = Dataset(keys, small=False)
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        servers = released_program(options.release, "kvorum-server", folder), options.server
        settings = "--snapshot-log-size", "100gb", "--feature-level-max", options.level
        with Cluster(servers[0], nodes=1, options=settings, start=False, folder=folder) as cluster:
            start(cluster, servers[0])
            with cluster.client(1, timeout=PATIENCE_S) as client:
                write_all(client, data, 0)
                client("SAVE")
                write_all(client, data, 1)
            seconds: list[list[float]] = [[], []]
            peaks = [0, 0]
            for which in (0, 1) * options.rounds:
                cluster.kill(1)
                seconds[which].append(start(cluster, servers[which]))
                peaks[which] = max(peaks[which], peak_mib(cluster))
    ratios = [ours / theirs for theirs, ours in zip(*seconds, strict=True)]
    cells = (f"{statistics.median(times):.1f} s, {peak:,} MiB" for times, peak in zip(seconds, peaks, strict=True))
    print(f"| {data.total_bytes / 1e9:.1f} GB | {' | '.join(cells)} | "
          f"**{statistics.median(ratios):.2f}** ({min(ratios):.2f}..{max(ratios):.2f}) |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=str(ROOT / "build/release/bin/kvorum-server"))
    parser.add_argument("--release", default="e113c4f", help="the commit of a release that `make released` builds")
    parser.add_argument("--level", type=int, default=10, help="the feature level of that release")
    parser.add_argument("--keys", type=int, nargs="+", default=[400_000, 4_000_000])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--folder", default=tempfile.gettempdir(), help="where data goes")
    options = parser.parse_args()
    print(f"| data | release {options.release}: time, peak RSS | this build | ratio of the times |")
    print("|---|---|---|---|")
    for keys in options.keys:
        measure(keys, options)


if __name__ == "__main__":
    main()
