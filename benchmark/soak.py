#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The memory of a full cache, for as long as you like.

Three nodes have a limit, and clients write many times as much: for a minute each, small, middle and
large values under the same keys. Every third minute, a follower stands still until it needs a
snapshot, and then loads it beside its old data. At the end 95 % of the keys are deleted. Prints the
memory of the processes beside `maxmemory`. Exit code 1: it exceeded twice the limit and 1 GB, which
docs/deployment.md tells people to reserve.
"""
import argparse
import json
import os
import subprocess
import sys
import time

from full import Peak
from peers import resident_mib
from side_by_side import ROOT
from cache import used
from kvorum_cluster import Client, Cluster

VALUE_BYTES = (64, 1000, 5000)
DELETED = 0.95
RESERVE_MIB = 1024


class Processes:
    """The cluster's processes, as Peak wants them."""

    def __init__(self, cluster):
        self.cluster = cluster

    def rss_mib(self):
        return [resident_mib(node.process.pid) for node in self.cluster.nodes.values()]


def leader(cluster):
    return cluster.nodes[cluster.wait_for_leader()]


def write(arguments, cluster, value_bytes, seconds, seed):
    """Returns how many bytes were written."""
    rate = min(arguments.rate, arguments.bytes_a_second // value_bytes)
    done = subprocess.run(
        [os.path.join(arguments.bin, "kvorum-bench"), "--port", str(leader(cluster).proxy_port),
         "--keys", str(arguments.keys), "--value-size", str(value_bytes), "--rate", str(rate),
         "--duration", str(seconds), "--seed", str(seed), "--json"],
        capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(done.stderr or done.stdout)
    return json.loads(done.stdout)["writes"]["count"] * value_bytes


def delete_most(port):
    with Client(port, timeout=60.0) as client:
        cursor, keys = b"0", []
        while True:
            cursor, page = client("SCAN", cursor, "COUNT", 1000)
            keys += page
            if cursor == b"0":
                break
        doomed = keys[:int(len(keys) * DELETED)]
        for i in range(0, len(doomed), 1000):
            client("UNLINK", *doomed[i:i + 1000])


def minute(arguments, cluster, number):
    """Returns how many bytes were written."""
    value_bytes = VALUE_BYTES[number % len(VALUE_BYTES)]
    if number % 3 != 2:
        return write(arguments, cluster, value_bytes, arguments.step, 2 * number)
    follower = cluster.wait_for_follower()
    cluster.pause(follower)
    try:
        written = write(arguments, cluster, value_bytes, arguments.step / 2, 2 * number)
    finally:
        cluster.resume(follower)
    return written + write(arguments, cluster, value_bytes, arguments.step / 2, 2 * number + 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--minutes", type=int, default=60)
    parser.add_argument("--step", type=float, default=60.0, help="seconds of a minute, to try the script")
    parser.add_argument("--limit", type=int, default=200, help="maxmemory, MiB")
    parser.add_argument("--keys", type=int, default=2_000_000)
    parser.add_argument("--rate", type=int, default=10_000, help="writes a second, at most")
    parser.add_argument("--bytes-a-second", type=int, default=10_000_000, help="at most")
    arguments = parser.parse_args()
    options = ["--maxmemory", f"{arguments.limit}mb", "--maxmemory-policy", "allkeys-lru"]
    with Cluster(os.path.join(arguments.bin, "kvorum-server"), options=options) as cluster:
        cluster.wait_for_leader()
        processes = Processes(cluster)
        highest, written = 0.0, 0
        print("| minute | values, bytes | written, x the limit | used_memory, MiB | largest process, MiB |\n"
              "|---|---|---|---|---|")
        for number in range(arguments.minutes):
            peak = Peak(processes)
            try:
                written += minute(arguments, cluster, number)
            finally:
                largest = peak.end()
            highest = max(highest, largest)
            print(f"| {number + 1} | {VALUE_BYTES[number % len(VALUE_BYTES)]} | {written / 2**20 / arguments.limit:.0f} "
                  f"| {used(leader(cluster).port) / 2**20:.0f} | {largest:.0f} |", flush=True)
        delete_most(leader(cluster).port)
        time.sleep(15)
        after = max(processes.rss_mib())
    print(f"\nlargest process {highest:.0f} MiB; after {DELETED:.0%} of the keys were deleted {after:.0f} MiB, "
          f"{after / highest:.0%} of that")
    return 1 if highest > 2 * arguments.limit + RESERVE_MIB else 0


if __name__ == "__main__":
    sys.exit(main())
