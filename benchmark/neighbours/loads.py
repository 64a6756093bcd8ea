# SPDX-License-Identifier: Apache-2.0
"""The greedy loads. Every reply is one line, so the generators need no parser.

A slow command searches a list for a missing element, and the list's length sets its cost."""
import time
from dataclasses import dataclass
from typing import Literal

from peers import Client

from neighbours.targets import Address

Kind = Literal["set", "read", "write"]

# Without the INCR, the script would change nothing, and a server would not have to log it.
WRITE_SCRIPT = "local count = redis.call('INCR', KEYS[2]) redis.call('LPOS', KEYS[1], ARGV[1]) return count"
LIST, COUNTER, MISSING = "{greedy}list", "{greedy}count", "job-missing"
ELEMENTS_PER_PUSH = 10_000
CALIBRATION_ELEMENTS = 200_000
CALIBRATION_REQUESTS = 40


@dataclass(frozen=True)
class Load:
    title: str
    kind: Kind
    clients: int
    pipeline: int
    cost_ms: float = 0


LOADS = {
    "sets": Load("1 client, pipelines of 10,000 small SETs", "set", 1, 10_000),
    "reads": Load("30 clients, reads of 1 ms", "read", 30, 1, 1),
    "writes": Load("30 clients, writes of 1.5 ms", "write", 30, 1, 1.5),
    "pipeline": Load("1 client, pipelines of 100 writes of 1.5 ms", "write", 1, 100, 1.5),
}


def slow_command(address: Address, kind: Kind, elements: int) -> tuple[object, ...]:
    """Creates the list, and returns the command that searches it."""
    with Client(address[1], address[0]) as client:
        client("DEL", LIST)
        for first in range(0, elements, ELEMENTS_PER_PUSH):
            numbers = range(first, min(first + ELEMENTS_PER_PUSH, elements))
            client("RPUSH", LIST, *(b"job-%07d" % number for number in numbers))
        if kind == "read":
            return "LPOS", LIST, MISSING
        return "EVALSHA", client("SCRIPT", "LOAD", WRITE_SCRIPT), 2, LIST, COUNTER, MISSING


def prepare(address: Address, load: Load, elements_per_ms: dict[Kind, int]) -> bytes:
    """Creates the load's data, and returns one encoded pipeline."""
    if load.kind == "set":
        return b"".join(Client.encode(("SET", f"key:{n:05}", "x" * 16)) for n in range(load.pipeline))
    command = slow_command(address, load.kind, round(load.cost_ms * elements_per_ms[load.kind]))
    return bytes(Client.encode(command)) * load.pipeline


def search_speed(address: Address, kind: Kind) -> int:
    """Returns the elements that the server searches in a millisecond, without round trip and sync."""
    def shortest_ms(elements: int) -> float:
        command = slow_command(address, kind, elements)
        times = []
        with Client(address[1], address[0]) as client:
            for _ in range(CALIBRATION_REQUESTS):
                began = time.perf_counter()
                client(*command)
                times.append(time.perf_counter() - began)
        return min(times) * 1000  # Other work on the machine can only add time.

    overhead_ms = shortest_ms(1)
    search_ms = shortest_ms(CALIBRATION_ELEMENTS) - overhead_ms
    if search_ms <= 0:
        raise RuntimeError("the machine is too busy to time a command; use --elements-per-ms")
    return round(CALIBRATION_ELEMENTS / search_ms)
