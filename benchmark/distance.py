#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads, writes and failover of three nodes that are far apart, beside etcd. Prints a Markdown table.

The client is next to each node. A failover lasts from kill -9 of a leader that is being read until a
new write is acknowledged. Writes are tried at both other nodes, several at a time."""
import argparse
import statistics
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from command_lines import etcd_command, kvorum_command
from delayed_network import NODES, address, delayed, inside, set_up
from etcd_client import EtcdClient, coded
from peers import Client, ReplyError, System, wait_until
from side_by_side import ROOT

PORT, PROXY_PORT, PEER_PORT = 7001, 7002, 7003
MEMBERS = {node: (address(node), PORT, PEER_PORT) for node in NODES}
FAILURES = (OSError, ReplyError)


class Replicated(ABC):
    """One process in each namespace."""

    title: str

    def __init__(self, options: argparse.Namespace) -> None:
        self.system = System(options.folder)
        for node in NODES:
            self.system.start([*inside(node), *self.command(node, options)])

    @abstractmethod
    def command(self, node: int, options: argparse.Namespace) -> list[str]: ...

    @abstractmethod
    def connect(self, node: int) -> Any: ...

    @abstractmethod
    def read(self, connection: Any) -> None: ...

    @abstractmethod
    def write(self, connection: Any) -> None: ...

    @abstractmethod
    def leads(self, connection: Any) -> bool: ...

    def leader(self) -> int | None:
        """Only when all nodes serve."""
        found = None
        try:
            for node in NODES:
                with closing(self.connect(node)) as connection:
                    self.read(connection)
                    found = node if self.leads(connection) else found
        except FAILURES:
            return None
        return found


class Kvorum(Replicated):
    title = "Kvorum"

    def command(self, node: int, options: argparse.Namespace) -> list[str]:
        return kvorum_command(options.server.resolve(), node, MEMBERS, "--bind", address(node),
                              "--proxy-port", PROXY_PORT, "--protected-mode", "no")

    def connect(self, node: int) -> Any:
        return Client(PROXY_PORT, address(node))

    def read(self, connection: Any) -> None:
        connection("GET", "key")

    def write(self, connection: Any) -> None:
        connection("SET", "key", "value")

    def leads(self, connection: Any) -> bool:
        info = connection("RAFT", "INFO")
        return bool(info[info.index(b"role") + 1] == b"leader")


class Etcd(Replicated):
    title = "etcd"
    KEY = coded("key")

    def command(self, node: int, options: argparse.Namespace) -> list[str]:
        return etcd_command(node, MEMBERS)

    def connect(self, node: int) -> Any:
        return EtcdClient(address(node), PORT, timeout=10)

    def read(self, connection: Any) -> None:
        connection.post("kv/range", key=self.KEY)

    def write(self, connection: Any) -> None:
        connection.post("kv/put", key=self.KEY, value=self.KEY)

    def leads(self, connection: Any) -> bool:
        return bool(connection.leads())


def median_ms(cluster: Replicated, node: int, request: Callable[[Any], None], seconds: float) -> float:
    times = []
    with closing(cluster.connect(node)) as connection:
        end = time.perf_counter() + seconds
        while (began := time.perf_counter()) < end:
            request(connection)
            times.append(time.perf_counter() - began)
            time.sleep(0.002)
    return statistics.median(times) * 1000


def failover_ms(cluster: Replicated, round_trip_ms: float) -> float:
    leader = wait_until(cluster.leader, "a leader")
    median_ms(cluster, leader, cluster.read, 1)
    acknowledged: list[float] = []

    def attempt(node: int) -> None:
        with suppress(*FAILURES), closing(cluster.connect(node)) as connection:
            cluster.write(connection)
            acknowledged.append(time.perf_counter())

    def attempt_everywhere() -> list[float]:
        for node in set(NODES) - {leader}:
            threading.Thread(target=attempt, args=(node,), daemon=True).start()
        return acknowledged

    killed = cluster.system.processes[leader - 1]
    began = time.perf_counter()
    killed.kill()
    killed.wait()
    wait_until(attempt_everywhere, "a write", pause=max(round_trip_ms, 10) / 1000)
    cluster.system.processes[leader - 1] = cluster.system.spawn(leader - 1)
    return (min(acknowledged) - began) * 1000


def measure(cluster: Replicated, round_trip_ms: float, options: argparse.Namespace) -> list[float]:
    leader = wait_until(cluster.leader, "a leader")
    follower = leader % len(NODES) + 1
    median_ms(cluster, leader, cluster.write, 1)
    requests = ((leader, cluster.read), (follower, cluster.read), (leader, cluster.write))
    times = [median_ms(cluster, node, request, options.duration) for node, request in requests]
    return [*times, statistics.median(failover_ms(cluster, round_trip_ms) for _ in range(options.trials))]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", type=Path, default=Path(ROOT, "build/release/bin/kvorum-server"))
    parser.add_argument("--round-trips", type=float, nargs="+", default=[4, 40], help="milliseconds")
    parser.add_argument("--duration", type=float, default=2, help="seconds for each kind of request")
    parser.add_argument("--trials", type=int, default=7, help="failovers")
    parser.add_argument("--without-etcd", action="store_true")
    parser.add_argument("--folder", type=Path, default=Path(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    set_up()
    print("| round trip | | read at the leader | read at a follower | write | failover |")
    print("|---|---|---|---|---|---|")
    kinds: list[type[Kvorum | Etcd]] = [Kvorum] if options.without_etcd else [Kvorum, Etcd]
    for wanted in options.round_trips:
        with delayed(wanted) as round_trip:
            for kind in kinds:
                cluster = kind(options)
                with closing(cluster.system):
                    times = measure(cluster, round_trip, options)
                cells = " | ".join(f"{ms:.1f} ms ({ms / round_trip:.1f})" for ms in times)
                print(f"| {round_trip:.1f} ms | {kind.title} | {cells} |", flush=True)


if __name__ == "__main__":
    main()
