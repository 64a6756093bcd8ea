# SPDX-License-Identifier: Apache-2.0
"""One event on one system, with all clients at once: what each application saw, and what was stored."""
import collections
import contextlib
import itertools
import threading
import time
from typing import NamedTuple

from failover_systems import PATIENCE_S, TAG
from kvorum_cluster import ReplyError, wait_until
from writer_programs import LIBRARIES, Writer, now_ms

WRITE_PAUSE_MS = 30
JOB_PAUSE_S = 0.2
STARTING_AT_ONCE = 3  # more would starve the servers of CPU
RECOVERY_S = 20  # for the clients, once the system is healthy again
DRAIN_S = 2  # for late writes and the last jobs


class Outcome(NamedTuple):
    pause_s: float  # the longest time between two acknowledged writes
    stuck: bool  # that pause had not ended when the trial did
    errors: int
    lost: int  # acknowledged, but not stored
    doubled: int  # stored more than once
    late: int  # stored after a newer, acknowledged write, which a SET would have overwritten
    jobs_lost: int  # pushed and acknowledged, but neither delivered nor left in the queue
    deaf: bool  # the subscriber did not hear again


def count_writes(writes, stored):
    """(lost, doubled, late). `stored` has the numbers in the order in which they were executed."""
    acknowledged = {write.number for write in writes if write.ok}
    late, newest = set(), -1
    for number in stored:
        if number < newest:
            late.add(number)
        elif number in acknowledged:
            newest = number
    doubled = sum(count > 1 for count in collections.Counter(stored).values())
    return len(acknowledged - set(stored)), doubled, len(late)


class Producer(threading.Thread):
    """Sends each writer jobs and messages, through the leader of the majority. It never resends one."""

    def __init__(self, system, topics):
        super().__init__(daemon=True)
        self.system = system
        self.acknowledged = {topic: set() for topic in topics}
        self.number = 0
        self.ending = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.join()

    def run(self):
        while not self.ending.wait(JOB_PAUSE_S):
            if leader := self.system.leader():
                self.number += 1
                with contextlib.suppress(OSError):
                    self.send(leader)

    def send(self, leader):
        commands = [(verb, key, self.number) for verb in ("RPUSH", "PUBLISH") for key in self.acknowledged]
        with self.system.client(leader, timeout=1) as client:
            for jobs, reply in zip(self.acknowledged.values(), client.pipeline(commands), strict=False):
                if not isinstance(reply, ReplyError):
                    jobs.add(self.number)


def start_writers(system, commands, clients, stack):
    """The JVMs come last in `clients`. They start first, while the machine is still idle."""
    writers = []

    def await_starts(pending):
        wait_until(lambda: sum(not writer.has_written(0) for writer in writers) <= pending,
                   "the writers' start", PATIENCE_S, pause=0.1)
    for library, way in reversed(clients):
        await_starts(STARTING_AT_ONCE - 1)
        writers.insert(0, stack.enter_context(Writer(
            commands[library], way, system.addresses(way), system.folder, pause_ms=WRITE_PAUSE_MS,
            keys=[f"{TAG}writes:{library}:{way}"], topic=f"{TAG}jobs:{library}:{way}")))
    await_starts(0)
    return writers


def await_clients(writers, producer, patience):
    """The writers that do not both write and hear within the patience."""
    since_ms, since_number, deadline = now_ms(), producer.number, time.monotonic() + patience
    while writers and time.monotonic() < deadline:
        time.sleep(0.5)
        writers = [w for w in writers if not (w.has_written(since_ms) and w.has_heard(since_number))]
    return writers


def drain(system, writers):
    """Waits until no worker takes jobs any more. Stopping one that still does would lose a job."""
    def queued():
        with system.client(system.wait_until_healthy()) as client:
            return client.pipeline([("LLEN", writer.topic) for writer in writers])
    before, after = None, queued()
    while before != after:
        time.sleep(DRAIN_S)
        before, after = after, queued()


def outcome_of(writer, client, producer, period, last_missed):
    began, healed, ended = period
    writes = writer.writes
    stored, queued = ([int(number) for number in client("LRANGE", key, 0, -1)]
                      for key in (*writer.keys, writer.topic))
    times = [began, *(write.ended for write in writes if write.ok and began < write.ended < ended), ended]
    return Outcome(max(b - a for a, b in itertools.pairwise(times)) / 1000, times[-2] < healed,
                   sum(not write.ok and write.ended > began for write in writes),
                   *count_writes(writes, stored),
                   len(producer.acknowledged[writer.topic] - {*writer.jobs, *queued}),
                   not writer.has_heard(last_missed))


def run_trial(system, event, commands):
    """The outcomes by (library, way). None if a lack of CPU caused a failover before the event."""
    clients = [(library, way) for library in commands for way in LIBRARIES[library][1] if way in system.ways]
    with system, contextlib.ExitStack() as stack:
        if system.wait_until_healthy() != 1:
            system.transfer(1)
        writers = start_writers(system, commands, clients, stack)
        with Producer(system, [writer.topic for writer in writers]) as producer:
            if idle := await_clients(writers, producer, PATIENCE_S):
                raise RuntimeError(f"no writes or no messages before the event: {', '.join(map(str, idle))}")
            if system.wait_until_healthy() != 1:
                return None
            began = now_ms()
            event(system)
            system.wait_until_healthy()
            healed, last_missed = now_ms(), producer.number
            await_clients(writers, producer, RECOVERY_S)
        drain(system, writers)
        period = began, healed, now_ms()
        stack.close()
        with system.client(system.wait_until_healthy()) as client:
            return {(writer.library, writer.way): outcome_of(writer, client, producer, period, last_missed)
                    for writer in writers}
