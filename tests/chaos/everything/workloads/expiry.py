# SPDX-License-Identifier: Apache-2.0
"""TTLs of keys and of hash fields: a value is visible until its expiry time, and not after it.

The nodes and the test share the machine's clock. Each value is written once, with an absolute expiry time."""
import collections
import time
from typing import NamedTuple

from deployment import FIRST
from request import Outcome, single

from workloads.workload import Workload

SHORT_TTL_S = 1.5
LONG_TTL_S = 86_400  # these values reach the replica and the restores
CLOCK_TOLERANCE_S = 0.05


class Item(NamedTuple):
    key: str
    name: str
    expires: float  # time.monotonic()


class Expiry(Workload):
    def __init__(self):
        self.recent = {tag: collections.deque(maxlen=6) for tag in self.tags}

    def write(self, item, unix_ms):
        raise NotImplementedError

    def read(self, item):
        raise NotImplementedError

    def start(self, run):
        run.report.require(f"{self.name}: read before expiry", f"{self.name}: read after expiry")

    def generate(self, turn):
        recent = self.recent[turn.tag]
        if recent and turn.random.random() < 0.6:
            item = turn.random.choice(recent)
            return single(*self.read(item), note=item)
        ttl = LONG_TTL_S if turn.random.random() < 0.2 else turn.random.uniform(0.01, SHORT_TTL_S)
        item = Item(turn.key("item"), str(turn.serial()), time.monotonic() + ttl)
        recent.append(item)
        return single(*self.write(item, int((time.time() + ttl) * 1000)), note=item)

    def final_reads(self, requests):
        return [single(*self.read(item), note=item) for item in sorted({r.note for r in requests})]

    def check(self, requests, run):
        writes = {r.note: r for r in requests if r.commands[0] != self.read(r.note)}
        for read in requests:
            item, write = read.note, writes[read.note]
            if read is write or not read.done:
                continue
            if write.outcome is Outcome.REFUSED:
                allowed = [None]
            elif read.sent > item.expires + CLOCK_TOLERANCE_S:
                allowed = [None]
                run.report.count(f"{self.name}: read after expiry")
            elif (write.done and write.answered < read.sent
                  and read.answered < item.expires - CLOCK_TOLERANCE_S):
                allowed = [item.name.encode()]
                run.report.count(f"{self.name}: read before expiry")
            else:
                allowed = [None, item.name.encode()]
            if read.reply not in allowed:
                run.report.add(f"{read} contradicts {write}, which expires at {item.expires:.3f}")


class KeyExpiry(Expiry):
    name = "key-ttl"

    @classmethod
    def writes_lasting_key(cls, request):
        """Such a key outlives the run, and no other request changes it."""
        return (request.workload == cls.name and request.commands[0][0] == "SET"
                and request.note.expires > request.sent + LONG_TTL_S / 2)

    def write(self, item, unix_ms):
        return "SET", f"{item.key}:{item.name}", item.name, "PXAT", unix_ms

    def read(self, item):
        return "GET", f"{item.key}:{item.name}"


class FieldExpiry(Expiry):
    name = "field-ttl"
    tags = (FIRST,)  # Redis before 7.4 cannot replicate field TTLs, so they avoid the replica's shard

    def write(self, item, unix_ms):
        return "HSETEX", item.key, "PXAT", unix_ms, "FIELDS", 1, item.name, item.name

    def read(self, item):
        return "HGET", item.key, item.name
