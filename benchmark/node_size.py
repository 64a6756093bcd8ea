#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What grows with the size of a node. Prints a Markdown table.

One node is filled until `used_memory` has the given size. It takes a snapshot, is killed and starts again with
a warm page cache. Then a random half of the keys is deleted. Two other clients measure the longest GET and SET.
"""
import argparse
import contextlib
import os
import random
import tempfile
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from peers import Client, kvorum, wait_until
from raw_pipeline import send_writes
from side_by_side import ROOT, commit

PATIENCE_S = 1800.0
PROBE_EVERY_S = 0.005
BATCH_BYTES = 2**20
COMMAND_KEYS = 100
TEMPLATES = 16  # with different values, so that a snapshot cannot compress them
PLACEHOLDER = b"<the batch>"
QUIET_S = 3.0  # without defragmentation, after which it counts as finished
COLUMNS = ("`used_memory`, GB", "values, bytes", "keys", "mappings: full, after deletes", "RSS, GB: the same",
           "descriptors", "files", "longest GET, ms: fill, snapshot, deletes", "longest SET, ms: the same",
           "fill, s", "snapshot, s", "start, s")


class Template:
    """Encoded commands, whose keys get the number of a batch. That costs the client almost nothing per key."""

    def __init__(self, command: str, arguments_by_key: list[tuple[bytes, ...]]) -> None:
        commands = [[command, *(word for words in arguments_by_key[at:at + COMMAND_KEYS] for word in words)]
                    for at in range(0, len(arguments_by_key), COMMAND_KEYS)]
        self.replies = len(commands)
        self.parts = b"".join(map(Client.encode, commands)).split(PLACEHOLDER)

    def send(self, client: Any, batch: int) -> None:
        send_writes(client.socket, (b"%0*d" % (len(PLACEHOLDER), batch)).join(self.parts), self.replies)


def info(client: Any, section: str, field: str) -> int:
    return int(client("INFO", section).decode().partition(f"\n{field}:")[2].split()[0])


class Data:
    def __init__(self, value_bytes: int) -> None:
        rng = random.Random(1)
        keys = [(b"%b%05d" % (PLACEHOLDER, i),) for i in range(max(2, BATCH_BYTES // (value_bytes + 32)))]
        self.writes = [Template("MSET", [(*key, rng.randbytes(value_bytes)) for key in keys]) for _ in range(TEMPLATES)]
        self.deletes = [Template("DEL", rng.sample(keys, len(keys) // 2)) for _ in range(TEMPLATES)]
        self.batches = 0

    def fill(self, client: Any, size_bytes: float) -> None:
        while info(client, "memory", "used_memory") < size_bytes:
            for template in self.writes:
                template.send(client, self.batches)
                self.batches += 1

    def delete_half(self, client: Any, settle_s: float) -> None:
        """Also waits for the defragmentation, which is what returns memory and may split mappings."""
        for batch in range(self.batches):
            self.deletes[batch % TEMPLATES].send(client, batch)
        deleted = busy = time.monotonic()
        while time.monotonic() < min(busy + QUIET_S, deleted + settle_s):
            time.sleep(0.1)
            if info(client, "memory", "active_defrag_running"):
                busy = time.monotonic()


def longest_reply_ms(port: int, ending: threading.Event, *command: str) -> float:
    longest = 0.0
    with Client(port, timeout=PATIENCE_S) as client:
        while not ending.wait(PROBE_EVERY_S):
            began = time.perf_counter()
            client(*command)
            longest = max(longest, time.perf_counter() - began)
    return longest * 1000


def probed(port: int, work: Callable[[Any], object]) -> tuple[float, float, float]:
    """The seconds of work(client), and the milliseconds of the longest GET and SET meanwhile."""
    ending = threading.Event()
    with ThreadPoolExecutor(2) as pool, Client(port, timeout=PATIENCE_S) as client:
        read = pool.submit(longest_reply_ms, port, ending, "GET", "probe:read")
        write = pool.submit(longest_reply_ms, port, ending, "SET", "probe:write", "1")
        began = time.monotonic()
        try:
            work(client)
        finally:
            ending.set()
        return time.monotonic() - began, read.result(), write.result()


def memory_of(system: Any) -> tuple[int, float]:
    """The number of mappings, and the RSS in GB."""
    return Path(f"/proc/{system.pids()[0]}/maps").read_bytes().count(b"\n"), system.rss_mib()[0] * 2**20 / 1e9


def restart_seconds(system: Any) -> float:
    system.kill()
    began = time.monotonic()
    process = system.processes[0] = system.spawn(0)
    wait_until(lambda: system.serving() or process.poll() is not None, "the node serves", PATIENCE_S)
    return time.monotonic() - began


def listed(figures: Iterable[float], decimals: int = 0) -> str:
    return ", ".join(f"{figure:.{decimals}f}" for figure in figures)


def measure(system: Any, size_bytes: float, value_bytes: int, settle_s: float) -> list[object]:
    data = Data(value_bytes)
    fill = probed(system.port, lambda client: data.fill(client, size_bytes))
    descriptors = len(os.listdir(f"/proc/{system.pids()[0]}/fd"))
    files = sum(len(names) for _, _, names in os.walk(Path(system.folder, "0")))
    with Client(system.port, timeout=PATIENCE_S) as client:
        wait_until(lambda: not info(client, "persistence", "rdb_bgsave_in_progress"), "no snapshot runs", PATIENCE_S)
        keys, used = client("DBSIZE"), info(client, "memory", "used_memory")
        client("SET", "probe:write", "2")  # so that the latest snapshot is out of date
    full = memory_of(system)
    snapshot = probed(system.port, lambda client: client("SAVE"))
    start_s = restart_seconds(system)
    deletes = probed(system.port, lambda client: data.delete_half(client, settle_s))
    mappings, rss = zip(full, memory_of(system), strict=True)
    (fill_s, snapshot_s, _), reads, writes = zip(fill, snapshot, deletes, strict=True)
    return [f"{used / 1e9:.1f}", f"{value_bytes:,}", f"{keys:,}", listed(mappings), listed(rss, 2), descriptors, files,
            listed(reads), listed(writes), f"{fill_s:.1f}", f"{snapshot_s:.1f}", f"{start_s:.1f}"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=tempfile.gettempdir(), help="where data goes")
    parser.add_argument("--gigabytes", type=float, nargs="+", default=[1.5, 15])
    parser.add_argument("--bytes", type=int, nargs="+", default=[100, 16_000, 100_000], help="of a value")
    parser.add_argument("--settle", type=float, default=120, help="most seconds to wait for defragmentation")
    parser.add_argument("option", nargs="*", help="for kvorum-server, after --")
    options = parser.parse_args()
    os.makedirs(options.folder, exist_ok=True)
    start = kvorum(Path(options.bin, "kvorum-server").resolve(), 1, *options.option)
    print(f"Kvorum at commit {commit()}.\n\n| {' | '.join(COLUMNS)} |\n{'|---' * len(COLUMNS)}|", flush=True)
    for value_bytes in options.bytes:
        for gigabytes in options.gigabytes:
            with contextlib.closing(start(options.folder)) as system:
                try:
                    cells = measure(system, gigabytes * 1e9, value_bytes, options.settle)
                except Exception as error:
                    error.add_note("End of the server log:\n" + Path(system.folder, "0.log").read_text()[-2000:])
                    raise
            print(f"| {' | '.join(map(str, cells))} |", flush=True)


if __name__ == "__main__":
    main()
