#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each family of commands on small and large data: one Kvorum node beside Valkey without persistence.

One client sends a row's commands in pipelines and does not parse the replies, so the servers decide
the time. The servers take short turns, A B, B A, so other work on the machine slows both alike.

Prints a Markdown table of Kvorum's time divided by the peer's, as medians over the turns: processor
time of all threads, and in brackets the time that the client waited. That includes Kvorum's disk.
"""
import argparse
import contextlib
import math
import os
import random
import statistics
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

import newer_servers
from command_rows import FAMILIES, MANY, Command, name
from peers import Client, kvorum, redis
from side_by_side import ROOT, commit

# Small enough for a socket's buffer, so the client may send a pipeline before it reads.
PIPELINE_BYTES = 60_000
MOST_CALLS = 20_000
END = b"end-of-pipeline"


class Cost(NamedTuple):
    """In seconds."""
    processor: float
    waited: float


def pipelines(commands: Iterable[Command]) -> list[bytes]:
    found = [bytearray()]
    for command in commands:
        if len(found[-1]) > PIPELINE_BYTES:
            found.append(bytearray())
        found[-1] += Client.encode(command)
    return [bytes(one) + Client.encode(("ECHO", END)) for one in found]


class Server:
    def __init__(self, start: Callable[[str], Any], folder: str, stack: contextlib.ExitStack) -> None:
        system = stack.enter_context(contextlib.closing(start(folder)))
        self.socket = stack.enter_context(Client(system.port, timeout=300)).socket
        # What clock_getcpuclockid returns on Linux. /proc/<pid>/stat counts only hundredths of a second.
        self.clock: int = ~system.processes[0].pid << 3 | 2

    def run(self, requests: list[bytes]) -> Cost:
        worked, begun = time.clock_gettime(self.clock), time.perf_counter()
        for pipeline in requests:
            self.socket.sendall(pipeline)
            tail = b""
            while not tail.endswith(END + b"\r\n"):
                piece = self.socket.recv(1 << 16)
                if not piece or (not tail and piece.startswith(b"-")):
                    raise RuntimeError(f"{pipeline[:80]!r} got {piece[:80]!r}")
                tail = tail[-32:] + piece[-32:]
        waited = time.perf_counter() - begun
        # The kernel books a thread's time when the thread stops running.
        time.sleep(0.002)
        return Cost(time.clock_gettime(self.clock) - worked, waited)


def calls(row: str, size: int, count: int) -> list[bytes]:
    many = " ".join(MANY)
    lines = (row.format(i=i, m=name(i), many=many) for i in random.choices(range(size), k=count))
    return pipelines(tuple(command.split()) for line in lines for command in line.split(";"))


def compare(ours: Server, peer: Server, row: str, size: int, options: argparse.Namespace) -> tuple[Cost, float]:
    """The ratios, and Kvorum's processor time for one call."""
    count = 1
    while True:
        requests = calls(row, size, count)
        took = max(server.run(requests).processor for server in (ours, peer))
        if took >= options.turn / 2 or count == MOST_CALLS:
            break
        count = min(MOST_CALLS, math.ceil(count * options.turn / max(took, 1e-5)))
    turns = [{server: server.run(requests) for server in ((ours, peer) if number % 2 else (peer, ours))}
             for number in range(options.turns)]
    ratios = Cost(statistics.median(turn[ours].processor / max(turn[peer].processor, 1e-9) for turn in turns),
                  statistics.median(turn[ours].waited / turn[peer].waited for turn in turns))
    return ratios, statistics.median(turn[ours].processor for turn in turns) / count


def measure(family: str, start_peer: Callable[[str], Any], options: argparse.Namespace) -> None:
    """Prints the rows of a family. Each size gets new servers."""
    found: dict[str, list[tuple[Cost, float]]] = {row: [] for row in FAMILIES[family].rows}
    for size in options.sizes:
        random.seed(size)
        with contextlib.ExitStack() as stack:
            ours = Server(kvorum(options.server, 1), options.folder, stack)
            peer = Server(start_peer, options.folder, stack)
            data = pipelines(FAMILIES[family].fill(size))
            ours.run(data)
            peer.run(data)
            for row, cells in found.items():
                cells.append(compare(ours, peer, row, size, options))
    for row, cells in found.items():
        ratios = " | ".join(f"{cost.processor:.2f} ({cost.waited:.2f})" for cost, _ in cells)
        growth = ", ".join(f"{seconds * 1e6:.{1 if seconds < 1e-5 else 0}f}" for _, seconds in cells)
        print(f"| {family} | `{row}` | {ratios} | {growth} |", flush=True)


def choose_peer(options: argparse.Namespace) -> tuple[str, Callable[[str], Any]]:
    if options.baseline:
        return options.baseline, kvorum(options.baseline, 1)
    command = [options.valkey]
    if not options.valkey:
        newer, why_not = newer_servers.prepare(os.path.join(options.folder, newer_servers.SUITE))
        if "valkey" not in newer:
            sys.exit(f"{why_not} Name a valkey-server with --valkey.")
        command = newer["valkey"]
    return f"{os.path.basename(command[-1])} {newer_servers.version(command)}", redis(command)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    path = os.path.abspath
    parser.add_argument("--server", type=path, default=os.path.join(ROOT, "build/release/bin/kvorum-server"))
    parser.add_argument("--valkey", type=path, help="path of a valkey-server; without it Debian's newest is fetched")
    parser.add_argument("--baseline", type=path, help="compare with this kvorum-server instead")
    parser.add_argument("--only", nargs="+", choices=FAMILIES, default=list(FAMILIES))
    parser.add_argument("--sizes", nargs="+", type=int, default=[10, 400, 10_000, 100_000, 1_000_000])
    parser.add_argument("--turns", type=int, default=7)
    parser.add_argument("--turn", type=float, default=0.03, help="seconds of a turn, about")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    os.makedirs(options.folder, exist_ok=True)
    title, start_peer = choose_peer(options)
    print(f"Kvorum at commit {commit()} beside {title}: processor time (time waited). Above 1 is slower.\n")
    print("| data | command | " + " | ".join(f"{size:,}" for size in options.sizes) + " | Kvorum's µs, by size |")
    print("|---" * (len(options.sizes) + 3) + "|")
    for family in options.only:
        measure(family, start_peer, options)


if __name__ == "__main__":
    main()
