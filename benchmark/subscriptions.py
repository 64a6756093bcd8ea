#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pub/Sub on the proxy ports of three nodes, relative to one Valkey or to another build of Kvorum.

The two systems take turns. Prints a Markdown table of medians.
"""
import argparse
import contextlib
import itertools
import pathlib
import statistics
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

import newer_servers
from peers import redis

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_cluster import Client, Cluster  # noqa: E402

CHANNELS = 100_000
PIPELINE = 100
SERIALS = itertools.count()


class Ports(NamedTuple):
    subscriber: int
    publisher: int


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


def subscribe_to_many(ports: Ports) -> float:
    with Client(ports.subscriber) as client:
        return statistics.harmonic_mean([for_all_channels(client, "SUBSCRIBE user:%d"),
                                         for_all_channels(client, "UNSUBSCRIBE user:%d")])


def publish_to_many(ports: Ports) -> float:
    with Client(ports.subscriber) as listener, Client(ports.publisher) as publisher:
        for_all_channels(listener, "SUBSCRIBE user:%d")
        return for_all_channels(publisher, "PUBLISH user:%d m")


def subscribe_for_each_request(ports: Ports) -> float:
    requests = 3000
    with Client(ports.subscriber) as asker, Client(ports.publisher) as worker:
        began = time.perf_counter()
        for serial in itertools.islice(SERIALS, requests):
            asker("SUBSCRIBE", f"reply:{serial}")
            worker("PUBLISH", f"reply:{serial}", "m")
            asker.read()
            asker("UNSUBSCRIBE", f"reply:{serial}")
        return requests / (time.perf_counter() - began)


def start_kvorum(stack: contextlib.ExitStack, server: pathlib.Path) -> Ports:
    cluster = stack.enter_context(Cluster(server, patient=False))
    cluster.finish_starts()
    return Ports(cluster.nodes[1].proxy_port, cluster.nodes[2].proxy_port)


def start_valkey(stack: contextlib.ExitStack) -> Ports:
    folder = ROOT / "build/bench"
    folder.mkdir(parents=True, exist_ok=True)
    valkey = stack.enter_context(contextlib.closing(redis(newer_servers.valkey_or_exit(folder))(folder)))
    return Ports(valkey.port, valkey.port)


def rate(load: Callable[[Ports], float], ports: Ports) -> float:
    time.sleep(0.3)  # the last round's subscriptions end
    return load(ports)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", nargs="?", type=pathlib.Path, help="a kvorum-server to compare with")
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=11)
    arguments = parser.parse_args()
    loads: dict[str, Callable[[Ports], float]] = {
        "SUBSCRIBE and UNSUBSCRIBE of 100,000 channels, in pipelines of 100": subscribe_to_many,
        "PUBLISH to 100,000 channels, in pipelines of 100": publish_to_many,
        "SUBSCRIBE, PUBLISH and UNSUBSCRIBE for each request": subscribe_for_each_request}
    print(f"| | {arguments.other or 'Valkey 9, no persistence'} | Kvorum, 3 nodes |\n|---|---|---|")
    with contextlib.ExitStack() as stack:
        own = start_kvorum(stack, arguments.bin / "kvorum-server")
        other = start_kvorum(stack, arguments.other) if arguments.other else start_valkey(stack)
        for name, load in loads.items():
            rounds = [(rate(load, own), rate(load, other)) for _ in range(arguments.rounds)]
            baseline = statistics.median(theirs for _, theirs in rounds)
            ratio = statistics.median(ours / theirs for ours, theirs in rounds)
            print(f"| {name} | {baseline:,.0f}/s | **{ratio:.2f}** |", flush=True)


if __name__ == "__main__":
    main()
