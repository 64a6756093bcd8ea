# SPDX-License-Identifier: Apache-2.0
"""The keys, their values, and the commands that write and read them.

A value is a function of its key's number and a version, so a check needs no copy of the data. Every write
replaces a whole value atomically. So the data keeps its size, and a client can repeat a write."""
import random
from typing import Any

from peers import Client

KEY = b"key:%012d"
KEY_BYTES = len(KEY % 0)
VALUE_BYTES = 1000
SMALL_VALUE_BYTES = 64
ELEMENTS = 4
TTL_S = 7 * 86400
POOL_BYTES = 2**25  # far beyond a compressor's window
MIXED = ("string", "hash", "string", "list", "string", "set", "string", "zset", "string", "string")
FIELDS = [b"f%d" % i for i in range(ELEMENTS)]
# A command, and its arguments after the key.
READ_PART = {"string": "GET", "hash": "HGET f0", "list": "LINDEX 0", "set": "SRANDMEMBER", "zset": "ZRANDMEMBER"}
READ_ALL = {"string": "GET", "hash": "HVALS", "list": "LRANGE 0 -1", "set": "SMEMBERS", "zset": "ZRANGE 0 -1"}
KEY_MARK = b"?" * KEY_BYTES


def with_key(command: str, key: bytes) -> list[str | bytes]:
    name, *arguments = command.split()
    return [name, key, *arguments]


def write_template(kind: str, ttl: bool, value_bytes: int) -> tuple[bytes, int]:
    """RESP with KEY_MARK for the key and %b for each element, and the number of lines in its replies."""
    mark = b"#" * (value_bytes if kind == "string" else value_bytes // ELEMENTS)
    writes: dict[str, list[list[object]]] = {
        "string": [["SET", KEY_MARK, mark, *(("EX", TTL_S) if ttl else ())]],
        "hash": [["HSET", KEY_MARK, *(word for field in FIELDS for word in (field, mark))]],
        "list": [["DEL", KEY_MARK], ["RPUSH", KEY_MARK, *[mark] * ELEMENTS]],
        "set": [["DEL", KEY_MARK], ["SADD", KEY_MARK, *[mark] * ELEMENTS]],
        "zset": [["DEL", KEY_MARK], ["ZADD", KEY_MARK, *(word for i in range(ELEMENTS) for word in (i, mark))]],
    }
    commands, lines = writes[kind], 1
    if ttl and kind != "string":
        commands.append(["EXPIRE", KEY_MARK, TTL_S])
    if len(commands) > 1:
        commands, lines = [["MULTI"], *commands, ["EXEC"]], 2 * len(commands) + 2
    return b"".join(map(Client.encode, commands)).replace(mark, b"%b"), lines


class Dataset:
    def __init__(self, keys: int, small: bool) -> None:
        self.keys = keys
        self.kinds = ("string",) if small else MIXED
        self.value_bytes = SMALL_VALUE_BYTES if small else VALUE_BYTES
        self.write_bytes = KEY_BYTES + self.value_bytes
        self.total_bytes = keys * self.write_bytes
        # Without these three bytes in values, a client can count replies and find errors without a parser.
        self.pool = random.Random(0).randbytes(POOL_BYTES + VALUE_BYTES).translate(bytes.maketrans(b"\n$-", b"abc"))
        self.writes = [write_template(self.kind(key), self.has_ttl(key), self.value_bytes)
                       for key in range(3 * len(self.kinds))]
        self.reads: list[bytes] = [Client.encode(with_key(READ_PART[kind], KEY_MARK)).replace(KEY_MARK, KEY)
                                   for kind in self.kinds]

    def kind(self, key: int) -> str:
        return self.kinds[key % len(self.kinds)]

    @staticmethod
    def has_ttl(key: int) -> bool:
        return key % 3 == 0

    def elements(self, key: int, version: int) -> tuple[bytes, ...]:
        at = (key * 2654435761 + version * 15485863) % POOL_BYTES
        if self.kind(key) == "string":
            return (self.pool[at:at + self.value_bytes],)
        size = self.value_bytes // ELEMENTS
        return tuple([self.pool[i:i + size] for i in range(at, at + self.value_bytes, size)])

    def write(self, key: int, version: int) -> tuple[bytes, int]:
        """The request, and the number of lines in its replies."""
        template, lines = self.writes[key % len(self.writes)]
        return template.replace(KEY_MARK, KEY % key) % self.elements(key, version), lines

    def read(self, key: int) -> bytes:
        """A request whose reply is one bulk string."""
        return self.reads[key % len(self.reads)] % key

    def read_all(self, key: int) -> list[str | bytes]:
        return with_key(READ_ALL[self.kind(key)], KEY % key)

    def matches(self, key: int, version: int, reply: Any) -> bool:
        """Whether the reply to `read_all` is that version."""
        found, expected = reply if isinstance(reply, list) else [reply], list(self.elements(key, version))
        return sorted(found) == sorted(expected) if self.kind(key) in ("hash", "set") else found == expected
