#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How long a standalone client's pipeline of 100 SETs with random keys takes on two shards.

One client alternates between a cluster of one shard and one of two. Prints a Markdown table of medians,
relative to one shard.
"""
import argparse
import pathlib
import random
import statistics
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_cluster import Client  # noqa: E402
from kvorum_groups import Groups  # noqa: E402

COMMANDS = 100
REPLIES = b"+OK\r\n" * COMMANDS


def seconds_of_pipeline(client: Client, rng: random.Random) -> float:
    request = b"".join(Client.encode(("SET", f"key:{rng.randrange(1_000_000)}", "value")) for _ in range(COMMANDS))
    began = time.perf_counter()
    client.socket.sendall(request)
    replies = client.stream.read(len(REPLIES))
    took = time.perf_counter() - began
    if replies != REPLIES:
        sys.exit(f"a command has failed: {replies!r}")
    return took


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=200)
    arguments = parser.parse_args()
    server, rng = arguments.bin / "kvorum-server", random.Random(1)
    print("| client's node | `proxy-parallel-pipelines` | one shard, ms | two shards, relative |")
    print("|---|---|---|---|")
    with Groups(server, patient=False) as one, Groups(server, first=2, patient=False) as two:
        leaders = one.settle(1)[0], two.settle(2)[0]
        for role, numbers in (("leader", leaders), ("follower", [leader % 3 + 1 for leader in leaders])):
            with one.client(numbers[0], proxy=True) as alone, two.client(numbers[1], proxy=True) as sharded:
                for setting in ("no", "yes"):
                    sharded("CONFIG", "SET", "proxy-parallel-pipelines", setting)
                    pairs = [(seconds_of_pipeline(alone, rng), seconds_of_pipeline(sharded, rng))
                             for _ in range(arguments.rounds)]
                    base, both = (statistics.median(times) for times in zip(*pairs, strict=True))
                    print(f"| {role} | {setting} | {1000 * base:.2f} | {both / base:.1f} |", flush=True)


if __name__ == "__main__":
    main()
