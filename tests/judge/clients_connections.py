# SPDX-License-Identifier: Apache-2.0
"""Twin connections that may block and track keys. The reference server gets each request first, so the test
knows which replies Kvorum owes, and never has to wait for the absence of one."""
import fnmatch
import re
from typing import NamedTuple

from clients_differences import documented
from clients_requests import RUN
from route_pipelines import Step
from route_replies import agree, split
from spread_connections import TIMEOUT_S, Twins, require

KVORUM, REDIS = 0, 1
ALL_KEYS = None  # in a set of invalidated keys
# What Redis 7.0 tells a blocked XREADGROUP. Later releases run the command again, as Kvorum does.
LOST_GROUP = (b"-UNBLOCKED the stream key", b"-NOGROUP the consumer group")


class Role(NamedTuple):
    node: int
    proxy: bool = True
    readonly: bool = False
    tracking: tuple[str, ...] = ()  # the arguments of CLIENT TRACKING


def text_of(steps: list[Step]) -> str:
    return "; ".join(repr(b" ".join(each.command).replace(RUN.encode(), b"RUN"))[2:-1][:160] for each in steps)


class Participant(Twins):
    """`reworded`: patterns for Kvorum's errors that the reference server words differently."""

    def __init__(self, role: Role, ports: tuple[int, int], protocol: int, history: list[str],
                 reworded: list[bytes]) -> None:
        super().__init__(role.node, ports, protocol, history)
        self.role, self.reworded = role, reworded
        self.waiting: list[Step] = []  # a blocked command, and those behind it
        self.watched: set[bytes] = set()
        self.may_abort = False  # its watch may have failed at one server only
        self.disputed: set[bytes] = set()  # keys that only the reference server may have invalidated
        self.cached: tuple[set, set] = (set(), set())  # keys that were read, and not invalidated since
        self.invalidated: tuple[set, set] = (set(), set())
        if role.readonly:
            self.clients[KVORUM]("READONLY")
        for client in self.clients if role.tracking else ():
            client("CLIENT", "TRACKING", *role.tracking)

    def note(self, text: str) -> None:
        marks = ["port"] * (not self.role.proxy) + ["READONLY"] * self.role.readonly + [*self.role.tracking]
        self.history.append(" ".join([f"node {self.node}, client {self.ids[REDIS]}", *marks]) + f": {text}")

    def write(self, side: int, steps: list[Step]) -> None:
        client = self.clients[side]
        client.socket.sendall(b"".join(client.encode(each.command) for each in steps))

    def take_invalidation(self, side: int) -> None:
        keys = self.clients[side].read()[1]
        self.invalidated[side].update([ALL_KEYS] if keys is None else keys)
        self.cached[side].difference_update(keys or set(self.cached[side]))

    def cache(self, side: int, step: Step, reply: bytes) -> None:
        if step.only_reads and not reply.startswith(b"-"):
            self.cached[side].update(step.keys)
        elif not step.only_reads and "NOLOOP" in self.role.tracking:
            self.cached[side].difference_update(step.keys)  # such a client drops the keys that it writes
        for inner, part in zip(step.queued, split(reply)[1], strict=False):
            self.cache(side, inner, part)

    def read(self, side: int, step: Step) -> bytes:
        while self.clients[side].stream.peek(1)[:1] == b">":
            self.take_invalidation(side)
        reply = self.clients[side].read_raw()[1]
        self.cache(side, step, reply)
        return reply

    def has_reply(self, side: int) -> bool:
        client = self.clients[side]
        while True:
            client.socket.setblocking(False)
            first = client.stream.peek(1)[:1]
            client.socket.settimeout(TIMEOUT_S)
            if first != b">":
                return bool(first)
            self.take_invalidation(side)

    def is_blocked(self, side: int, witness: Twins) -> bool:
        return bool(re.search(rb" flags=\w*b", witness.clients[side]("CLIENT", "LIST", "ID", self.ids[side])))

    def agrees(self, step: Step, ours: bytes, theirs: bytes) -> bool:
        if agree(step, ours, theirs):
            return True
        if ours[:1] == theirs[:1] == b"-":
            return documented("error text") and (
                any(fnmatch.fnmatchcase(ours[1:], one) for one in self.reworded)
                or ours.startswith((b"-NOGROUP", b"-WRONGTYPE")) and theirs.startswith(LOST_GROUP))
        (our_line, our_parts, _), (their_line, their_parts, _) = split(ours), split(theirs)
        return bool(step.queued) and our_line == their_line and all(
            map(self.agrees, step.queued, our_parts, their_parts, strict=False))

    def expect(self, step: Step, theirs: bytes) -> None:
        try:
            ours = self.read(KVORUM, step)
        except TimeoutError:
            ours = b"+(no reply)\r\n"
        if not self.agrees(step, ours, theirs):
            self.note(f"another reply to {text_of([step])}")
            require(False, ours[:600], theirs[:600])

    def expect_silence(self) -> None:
        if self.has_reply(KVORUM):
            self.note(f"an early reply to {text_of(self.waiting)}")
            require(False, self.read(KVORUM, self.waiting[0])[:600], "(blocked)")

    def reference_replies(self) -> list[bytes]:
        return [self.read(REDIS, each) for each in self.waiting]

    def end_wait(self, replies: list[bytes]) -> None:
        self.note(f"ends {text_of(self.waiting)}")
        for each, theirs in zip(self.waiting, replies, strict=True):
            self.expect(each, theirs)
        self.waiting = []

    def compare_invalidations(self) -> int:
        """Returns how many keys the reference server has invalidated since the last call."""
        self.note("compares its invalidations")
        (ours, theirs), self.invalidated = self.invalidated, (set(), set())
        theirs -= self.disputed - ours
        self.cached[KVORUM].difference_update(self.disputed)
        self.disputed = set()
        if not documented("more invalidations"):
            require(ours == theirs, ours, theirs)
        elif "BCAST" in self.role.tracking:
            require(ours >= theirs, ours, theirs)
        else:
            stale = self.cached[KVORUM] - self.cached[REDIS]
            require(not stale, f"{stale} still cached", "invalidated")
        return len(theirs)
