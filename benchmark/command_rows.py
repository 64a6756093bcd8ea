# SPDX-License-Identifier: Apache-2.0
"""A load for training.py: for each family of commands its data, and the commands on that data."""
import random
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

Command = tuple[str | bytes | float, ...]
VALUE = "v" * 32


@dataclass(frozen=True)
class Family:
    """`fill` gives the commands that make data of a size. A row leaves that size as it is.

    In a row, `;` separates commands. For each call, {i} becomes a number below the size, and {m} the
    name of that element. {many} becomes the keys of 150 sets."""
    fill: Callable[[int], Iterable[Command]]
    rows: tuple[str, ...]


def name(number: int) -> str:
    return f"member:{number}"


def add(start: Command, numbers: Iterable[int], words: Callable[[int], Command]) -> Iterator[Command]:
    """Commands that add an element for each number, in an order that is the same in each run."""
    shuffled = list(numbers)
    random.Random(1).shuffle(shuffled)
    for at in range(0, len(shuffled), 1000):
        yield (*start, *(word for number in shuffled[at:at + 1000] for word in words(number)))


def two(command: str, size: int, words: Callable[[int], Command]) -> Iterator[Command]:
    """The collections a and b. They have half of their elements in common."""
    yield from add((command, "a"), range(size), words)
    yield from add((command, "b"), range(size // 2, size // 2 + size), words)


def bitmaps(size: int) -> Iterator[Command]:
    """Ten bytes for each element."""
    yield ("SET", "a", random.randbytes(10 * size))
    yield ("SET", "b", random.randbytes(10 * size))
    yield ("SET", "zeroes", bytes(10 * size) + b"x")


MANY = tuple(f"s{number}" for number in range(150))


def many_sets(size: int) -> Iterator[Command]:
    """Each has a hundredth of the size, and all but one of its members are in every set."""
    for key in MANY:
        yield from add(("SADD", key, key), range(size // 100), lambda i: (name(i),))


FAMILIES = {
    "keys": Family(lambda size: add(("MSET",), range(size), lambda i: (name(i), VALUE)), (
        "GET {m}", f"SET {{m}} {VALUE[:8]}", "KEYS member:123*", "KEYS *r:*777*", "SCAN 0 MATCH *77 COUNT 1000")),
    "bitmaps": Family(bitmaps, ("BITCOUNT a", "BITPOS zeroes 1", "BITOP XOR to a b")),
    "hyperloglogs": Family(lambda size: two("PFADD", size, lambda i: (name(i),)), (
        "PFADD a {m}", "PFCOUNT a", "PFCOUNT a b", "PFMERGE to a b")),
    "lists": Family(lambda size: add(("RPUSH", "a"), range(size), lambda i: (name(i),)), (
        "LINDEX a {i}", "LRANGE a 0 99", "RPUSH a {m}; LPOP a", "SORT a ALPHA LIMIT 0 10")),
    "hashes": Family(lambda size: add(("HSET", "a"), range(size), lambda i: (name(i), VALUE)), (
        "HGET a {m}", "HSET a {m} {i}", "HGETALL a")),
    "sets": Family(lambda size: two("SADD", size, lambda i: (name(i),)), (
        "SISMEMBER a {m}", "SINTER a b", "SUNION a b", "SINTERCARD 2 a b", "SINTERSTORE to a b",
        "SUNIONSTORE to a b", "SDIFFSTORE to a b")),
    "integer-sets": Family(lambda size: two("SADD", size, lambda i: (i,)), ("SISMEMBER a {i}", "SINTER a b")),
    "many-sets": Family(many_sets, ("SINTERSTORE to {many}", "SUNIONSTORE to {many}")),
    "sorted-sets": Family(lambda size: two("ZADD", size, lambda i: (random.randrange(10**6), name(i))), (
        "ZSCORE a {m}", "ZRANK a {m}", "ZINCRBY a 1000 {m}", "ZRANGE a 0 99 WITHSCORES", "ZINTERCARD 2 a b",
        "ZINTERSTORE to 2 a b", "ZUNIONSTORE to 2 a b", "ZDIFFSTORE to 2 a b")),
    "equal-scores": Family(lambda size: add(("ZADD", "a"), range(size), lambda i: (0, name(i))), (
        "ZRANGEBYLEX a [{m} + LIMIT 0 10", "ZSCORE a {m}", "ZREM a {m}; ZADD a 0 {m}")),
    "geo": Family(lambda size: add(("GEOADD", "a"), range(size),
                                   lambda i: (random.uniform(0, 20), random.uniform(40, 55), name(i))), (
        "GEOSEARCH a FROMMEMBER {m} BYRADIUS 300 km COUNT 20", "GEOSEARCH a FROMMEMBER {m} BYRADIUS 50 km")),
    "streams": Family(lambda size: (("XADD", "a", f"{i}-1", "name", name(i), "text", VALUE) for i in range(size)), (
        "XRANGE a {i} + COUNT 10", "XADD b MAXLEN ~ 1000 * name {m} text {i}")),
}
