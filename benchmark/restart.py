#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The time of a start after `kill -9`.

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

BATCH = 1000
PATIENCE_S = 900


def write_all(client: Client, data: Dataset, version: int) -> None:
    for first in range(0, data.keys, BATCH):
        writes = [data.write(key, version) for key in range(first, min(first + BATCH, data.keys))]
        send_writes(client.socket, b"".join(request for request, _ in writes), sum(count for _, count in writes))


def start(cluster: Cluster) -> float:
    def write() -> object:
        with cluster.client(1, timeout=PATIENCE_S) as client:
            return client("SET", "started", 1)

    began = time.monotonic()
    cluster.start(1)
    wait_until(write, "a write succeeds", PATIENCE_S, 0.01)
    return time.monotonic() - began


def peak_mib(cluster: Cluster) -> int:
    status = Path(f"/proc/{cluster.nodes[1].process.pid}/status").read_text("ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) // 1024


def measure(keys: int, options: argparse.Namespace) -> None:
    data = Dataset(keys, small=False)
    settings = "--snapshot-log-size", "100gb"
    with (tempfile.TemporaryDirectory(dir=options.folder) as folder,
          Cluster(options.server, nodes=1, options=settings, start=False, folder=folder, patient=False) as cluster):
        start(cluster)
        with cluster.client(1, timeout=PATIENCE_S) as client:
            write_all(client, data, 0)
            client("SAVE")
            write_all(client, data, 1)
        seconds, peaks = [], []
        for _ in range(options.rounds):
            cluster.kill(1)
            seconds.append(start(cluster))
            peaks.append(peak_mib(cluster))
    print(f"| {data.total_bytes / 1e9:.1f} GB | {statistics.median(seconds):.1f} s | {max(peaks):,} MiB |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=str(ROOT / "build/release/bin/kvorum-server"))
    parser.add_argument("--keys", type=int, nargs="+", default=[400_000, 4_000_000])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--folder", default=tempfile.gettempdir(), help="where data goes")
    options = parser.parse_args()
    print("| data | time | peak RSS |\n|---|---|---|")
    for keys in options.keys:
        measure(keys, options)


if __name__ == "__main__":
    main()
