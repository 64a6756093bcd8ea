# SPDX-License-Identifier: Apache-2.0
"""A client that uses a server as a cache: a GET for each request, and a SET after each miss."""
import statistics
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from peers import Client, ReplyError, used
from raw_pipeline import send_writes

PIPELINE = 16
CALIBRATION_ROUNDS = 3
KEY = b"key:%010d"


@dataclass(frozen=True)
class Outcome:
    miss_rate: float
    keys: int  # the mean, from when the cache was full


def pipelines(requests: Sequence[int]) -> Iterator[Sequence[int]]:
    """A repeated key begins a new pipeline, because its GET must follow the SET of an earlier miss."""
    start = 0
    for end in range(1, len(requests) + 1):
        if end == len(requests) or end - start == PIPELINE or requests[end] in requests[start:end]:
            yield requests[start:end]
            start = end


def mean_when_full(sizes: list[int], misses: list[int]) -> int:
    """`sizes`: the keys before each pipeline. A cache is full once it grows by less than it has missed."""
    full = next((i for i in range(1, len(sizes)) if sizes[i] < sizes[i - 1] + misses[i - 1]), -1)
    return round(statistics.fmean(sizes[full:]))


def replay(port: int, requests: Sequence[int], value_bytes: int, rate: float = 0) -> Outcome:
    """`rate`: the most requests a second, or 0 for no limit."""
    # Encoded once, with a format in place of the key, because the client is slower than the servers.
    count, get, store = (Client.encode(command).replace(KEY % 0, KEY)
                         for command in (["DBSIZE"], ["GET", KEY % 0], ["SET", KEY % 0, b"v" * value_bytes]))
    sizes, misses = [], []
    with Client(port, timeout=60.0) as client:
        due = time.monotonic()
        for keys in pipelines(requests):
            client.socket.sendall(count + b"".join([get % key for key in keys]))
            size, values = client.read(), [client.read() for _ in keys]
            for reply in (size, *values):
                if isinstance(reply, ReplyError):
                    raise reply
            missed = [key for key, found in zip(keys, values, strict=True) if found is None]
            send_writes(client.socket, b"".join(store % key for key in missed), len(missed))
            sizes.append(size)
            misses.append(len(missed))
            due += len(keys) / rate if rate else 0
            if (early := due - time.monotonic()) > 0:
                time.sleep(early)
    return Outcome(sum(misses) / len(requests), mean_when_full(sizes, misses))


def maxmemory_for(port: int, keys: int, value_bytes: int) -> int:
    """The limit at which this empty server holds so many keys. Leaves the server full.

    The memory of the keys is only a first guess: eviction has its own structures, and may begin below the limit."""
    empty = used(port)
    replay(port, range(keys), value_bytes)
    maxmemory: int = used(port)
    key_bytes = (maxmemory - empty) // keys
    for number in range(1, CALIBRATION_ROUNDS + 1):
        with Client(port) as client:
            client("CONFIG", "SET", "maxmemory", maxmemory)
        # Three hits for each miss: a pipeline full of SETs would enlarge the client buffers, which Valkey counts.
        requests = [key for new in range(number * keys, (number + 1) * keys)
                    for key in (new, *range(new % 4, 12, 4))]
        held = replay(port, requests, value_bytes).keys
        maxmemory += (keys - held) * key_bytes
    return maxmemory
