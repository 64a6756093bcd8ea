#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The longest wait of a client while one huge slot moves between two shards of three nodes.

Three clients write one command at a time: to the moving slot, and to another slot of each shard. A fourth sends
batches of writes to the moving data. As a control, the same clients first run without a migration. Prints a
Markdown table.
"""
import argparse
import random
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))

from command_rows import Command  # noqa: E402
from kvorum_cluster import Client, wait_until  # noqa: E402
from kvorum_groups import Groups, key_in, slot_of  # noqa: E402

TAG = key_in(0, 4095)
PROBES = {"moving slot": f"{{{TAG}}}probe", "source": key_in(4096, 8191), "target": key_in(8192, 16383)}
BATCH = 100


def key_with_ttl(i: int) -> Command:
    return ("SET", f"{{{TAG}}}{i}", "v" * 100, "EX", random.randrange(3600, 7200))


def member(i: int) -> Command:
    return ("ZADD", f"{{{TAG}}}scores", random.random(), f"member:{i}")


def both(i: int) -> Command:
    return member(i) if i % 2 else key_with_ttl(i)


def member_by_script(i: int) -> Command:
    return ("EVAL", "return redis.call('ZADD', KEYS[1], ARGV[1], ARGV[2])", 1, *member(i)[1:])


# How the data is made, and how it is written meanwhile.
SHAPES: dict[str, tuple[Callable[[int], Command], Callable[[int], Command]]] = {
    "keys": (key_with_ttl, key_with_ttl),
    "sorted-set": (member, member),
    "both": (both, both),
    "scripts": (both, lambda i: member_by_script(i) if i % 2 else key_with_ttl(i)),
}


def send(client: Client, commands: Iterable[Command]) -> None:
    for reply in client.pipeline(list(commands)):
        if isinstance(reply, Exception):
            raise reply


def longest_wait(port: int, batch: Callable[[], Iterable[Command]], pause: float, over: threading.Event) -> float:
    longest = 0.0
    with Client(port, timeout=60) as client:
        while not over.wait(pause):
            commands, began = list(batch()), time.monotonic()
            send(client, commands)
            longest = max(longest, time.monotonic() - began)
    return longest


def waits_during(work: Callable[[], object], ports: dict[str, int], load: Callable[[], Iterable[Command]]) -> str:
    over = threading.Event()

    def probe(name: str) -> float:
        return longest_wait(ports[name], lambda: [("INCR", PROBES[name])], 0.002, over)

    with ThreadPoolExecutor(len(PROBES) + 1) as pool:
        loader = pool.submit(longest_wait, ports["source"], load, 0.01, over)
        waits = pool.map(probe, PROBES)
        try:
            work()
        finally:
            over.set()
        loader.result()
        return " | ".join(f"{1000 * wait:.0f}" for wait in waits)


def measure(shape: str, options: argparse.Namespace) -> None:
    fill, write = SHAPES[shape]
    with (tempfile.TemporaryDirectory(dir=options.folder) as folder,
          Groups(options.server, first=2, folder=folder, patient=False) as cluster):
        cluster.finish_starts()
        source, target = cluster.settle(2)
        ports = {name: cluster.nodes[target if name == "target" else source].proxy_port for name in PROBES}
        with cluster.client(source, timeout=60) as client:
            for first in range(0, options.elements, 2000):
                send(client, map(fill, range(first, first + 2000)))

        def load() -> Iterable[Command]:
            return map(write, random.choices(range(options.elements), k=BATCH))

        def migrate() -> None:
            cluster.begin_migration(source, target, slot_of(TAG), slot_of(TAG))
            if (job := cluster.await_job(source))["state"] != "success":
                raise RuntimeError(job["message"])
            wait_until(lambda: cluster.ask(source, "DBSIZE") <= len(PROBES), "the source has deleted the slot")

        control = waits_during(lambda: time.sleep(3), ports, load)
        for title, waits in ("control", control), ("migration", waits_during(migrate, ports, load)):
            print(f"| {shape} | {title} | {waits} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=str(ROOT / "build/release/bin/kvorum-server"))
    parser.add_argument("--only", nargs="+", choices=SHAPES, default=list(SHAPES))
    parser.add_argument("--elements", type=int, default=600_000)
    parser.add_argument("--folder", default=tempfile.gettempdir(), help="where data goes")
    options = parser.parse_args()
    print("| data | longest write, ms | " + " | ".join(PROBES) + " |")
    print("|---" * (len(PROBES) + 2) + "|")
    for shape in options.only:
        measure(shape, options)


if __name__ == "__main__":
    main()
