#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What capture rules cost a pipelined SET on three nodes, and how large a stream without a reader becomes.

One client sends pipelines of a thousand writes. The cases take turns on the same cluster. Prints a Markdown table.
"""
import argparse
import statistics
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))

from command_rows import Command  # noqa: E402
from kvorum_cluster import Client, Cluster  # noqa: E402
from raw_pipeline import send_writes  # noqa: E402

BATCH = 1000
SETS: list[Command] = [("SET", f"key:{i:012}", "v" * 64) for i in range(BATCH)]
TRANSACTIONS: list[Command] = [
    command for write in SETS for command in (
        ("MULTI",), write, ("XADD", "manual", "MAXLEN", "~", 100_000, "*", "event", "set", "key", write[1]), ("EXEC",))]
# The prefixes of the rules, the commands, and the lines in their replies.
CASES: dict[str, tuple[list[str], list[Command], int]] = {
    "no rule": ([], SETS, BATCH),
    "64 rules that do not match": ([f"key:other:{i:02}" for i in range(64)], SETS, BATCH),
    "a rule that matches": (["key:"], SETS, BATCH),
    "`MULTI`, `SET`, `XADD`, `EXEC` without a rule": ([], TRANSACTIONS, 7 * BATCH),
}


def rate(client: Client, case: str, seconds: float) -> float:
    prefixes, commands, lines = CASES[case]
    rules = [Client.encode(("XCAPTURE", f"events:{prefix}", "PREFIX", prefix)) for prefix in prefixes]
    send_writes(client.socket, b"".join(rules), 2 * len(rules))
    requests = b"".join(map(Client.encode, commands))
    send_writes(client.socket, requests, lines)  # meanwhile the followers finish the previous case
    began, writes = time.monotonic(), 0
    while (took := time.monotonic() - began) < seconds:
        send_writes(client.socket, requests, lines)
        writes += BATCH
    removals = [Client.encode(("XUNCAPTURE", f"events:{prefix}")) for prefix in prefixes]
    send_writes(client.socket, b"".join(removals), len(removals))
    return writes / took


def size_of_stream(client: Client, events: int) -> float:
    """Its memory, relative to the default MAXBYTES."""
    client("XCAPTURE", "unread")
    requests = b"".join(map(Client.encode, SETS))
    for _ in range(events // BATCH):
        send_writes(client.socket, requests, BATCH)
    return int(client("MEMORY", "USAGE", "unread")) / 2**26


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=str(ROOT / "build/release/bin/kvorum-server"))
    parser.add_argument("--rounds", type=int, default=150)
    parser.add_argument("--duration", type=float, default=0.05, help="seconds of each case")
    parser.add_argument("--events", type=int, default=10_000_000, help="for the stream without a reader")
    options = parser.parse_args()
    with (Cluster(options.server) as cluster,
          cluster.client(cluster.wait_for_leader()) as client):
        rounds = [[rate(client, case, options.duration) for case in CASES] for _ in range(options.rounds)]
        print("| pipelined SET | rate, relative to that without a rule |\n|---|---|")
        for column, case in list(enumerate(CASES))[1:]:
            ratios = [rates[column] / rates[0] for rates in rounds]
            low, median, high = statistics.quantiles(ratios)
            print(f"| {case} | **{median:.2f}** ({low:.2f}..{high:.2f}) |")
        print(f"\nAfter {options.events:,} events without a reader, the stream's memory is "
              f"{size_of_stream(client, options.events):.2f} times `MAXBYTES`.")


if __name__ == "__main__":
    main()
