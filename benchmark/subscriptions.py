#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pub/Sub on the proxy ports of three nodes, relative to another build of Kvorum.

The two clusters take turns. Prints a Markdown table of medians.
"""
import argparse
import itertools
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_cluster import Client, Cluster  # noqa: E402

CHANNELS = 100_000
PIPELINE = 100
SERIALS = itertools.count()


def for_all_channels(client: Client, command: str) -> float:
    """Commands a second."""
    commands = [Client.encode((command % (n * 7919 % CHANNELS)).split()) for n in range(CHANNELS)]
    requests = [b"".join(commands[first:first + PIPELINE]) + Client.encode(("PING", "end"))
                for first in range(0, CHANNELS, PIPELINE)]
    began = time.perf_counter()
    for request in requests:
        client.socket.sendall(request)
        replies = b""
        while not replies.endswith(b"end\r\n"):
            replies += client.socket.recv(1 << 20) or sys.exit("the connection is lost")
    return CHANNELS / (time.perf_counter() - began)


def subscribe_to_many(cluster: Cluster) -> float:
    with cluster.client(1, proxy=True) as client:
        return statistics.harmonic_mean([for_all_channels(client, "SUBSCRIBE user:%d"),
                                         for_all_channels(client, "UNSUBSCRIBE user:%d")])


def publish_to_many(cluster: Cluster) -> float:
    with cluster.client(1, proxy=True) as listener, cluster.client(2, proxy=True) as publisher:
        for_all_channels(listener, "SUBSCRIBE user:%d")
        return for_all_channels(publisher, "PUBLISH user:%d m")


def subscribe_for_each_request(cluster: Cluster) -> float:
    requests = 3000
    with cluster.client(1, proxy=True) as asker, cluster.client(2, proxy=True) as worker:
        began = time.perf_counter()
        for serial in itertools.islice(SERIALS, requests):
            asker("SUBSCRIBE", f"reply:{serial}")
            worker("PUBLISH", f"reply:{serial}", "m")
            asker.read()
            asker("UNSUBSCRIBE", f"reply:{serial}")
        return requests / (time.perf_counter() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", type=pathlib.Path, help="the kvorum-server to compare with")
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=11)
    arguments = parser.parse_args()
    loads: dict[str, Callable[[Cluster], float]] = {
        "SUBSCRIBE and UNSUBSCRIBE of 100,000 channels, in pipelines of 100": subscribe_to_many,
        "PUBLISH to 100,000 channels of another node, in pipelines of 100": publish_to_many,
        "SUBSCRIBE, PUBLISH at another node and UNSUBSCRIBE for each request": subscribe_for_each_request}
    print("| load | rate, relative |\n|---|---|")
    with Cluster(arguments.bin / "kvorum-server") as own, Cluster(arguments.other) as other:
        own.finish_starts()
        other.finish_starts()

        def rate(load: Callable[[Cluster], float], cluster: Cluster) -> float:
            time.sleep(0.3)  # the last round's subscriptions end
            return load(cluster)
        for name, load in loads.items():
            ratio = statistics.median(rate(load, own) / rate(load, other) for _ in range(arguments.rounds))
            print(f"| {name} | {ratio:.2f} |", flush=True)


if __name__ == "__main__":
    main()
