# SPDX-License-Identifier: Apache-2.0
"""The loads of costs_test.py. A seed chooses their commands, forms and nodes, and `count` how many clients,
groups or rules take part. The lines are those of costs.cc."""
from collections.abc import Callable, Iterator
from functools import partial
from random import Random
from typing import NamedTuple

from cost_writes import WRITES

JOBS = 60
EVENTS = 5
MOST_CAPTURE_RULES = 64
NOW_S = 1_700_000_000  # the fixture's clock
LATER_S, EARLIER_MS = NOW_S + 3600, (NOW_S - 3600) * 1000


class Load(NamedTuple):
    lines: list[str]
    deliveries: int  # at least so many replies and messages must reach the other clients
    work: int = 1  # the leader's instructions may grow in proportion to this
    is_endless: bool = False  # the other clients never finish, so only the wait for the replies is a cost


class Queue(NamedTuple):
    """`#` stands for the number of a job or a worker. No command of `upkeep` removes a job."""
    setup: str
    pops: tuple[str, ...]
    pushes: tuple[str, ...]
    upkeep: tuple[str, ...]


DEADLINES = ("EXPIRE q 3600", f"EXPIREAT q {LATER_S}", f"PEXPIREAT q {LATER_S}000 GT", "PERSIST q")
QUEUES = {
    "list": Queue("PING", ("BRPOP q 0", "BLPOP other q 0", "BLMOVE q taken RIGHT LEFT 0", "BLMPOP 0 1 q LEFT"),
                  ("LPUSH q job#", "RPUSH q job#"),
                  ("LTRIM q 0 999", "LTRIM q -1000 -1", "LTRIM q 0 -1", "LREM q 0 cancelled#", "LREM q 1 job#0#",
                   *DEADLINES)),
    "sorted set": Queue("PING", ("BZPOPMIN q 0", "BZPOPMAX other q 0", "BZMPOP 0 1 q MIN COUNT 1"),
                        ("ZADD q # job#", "ZADD q NX CH # job#"),
                        ("ZREM q cancelled#", "ZREMRANGEBYSCORE q -inf (0", "ZREMRANGEBYRANK q 0 -1001",
                         "ZREMRANGEBYRANK q 1000 -1", "ZREMRANGEBYLEX q - [a", "ZADD q XX 1 other", *DEADLINES)),
    "stream": Queue("XGROUP CREATE q g $ MKSTREAM", ("XREADGROUP GROUP g worker# COUNT 1 BLOCK 0 STREAMS q >",),
                    ("XADD q * job #", f"XADD q MINID {EARLIER_MS} * job #", "XADD q KEEPREF MAXLEN ~ 1000 * job #"),
                    (f"XTRIM q MINID {EARLIER_MS}", f"XTRIM q MINID ~ {EARLIER_MS}", "XTRIM q MAXLEN 1000",
                     "XTRIM q MAXLEN 0 ACKED", "XDEL q 1-#", "XGROUP DELCONSUMER q g gone#", *DEADLINES)),
}
# For each kind of listener: a setting, how it listens to the name `@`, and the write that it hears.
LISTENERS = {
    "XREAD clients": ("PING", "repeat", "XREAD BLOCK 0 STREAMS @ $", "XADD @ * n #"),
    "groups": ("PING", "repeat", "XREADGROUP GROUP g# c BLOCK 0 STREAMS @ >", "XADD @ * n #"),
    "subscribers": ("PING", "once", "SUBSCRIBE @", "INCR n;PUBLISH @ #"),
    "event subscribers": ("CONFIG SET notify-keyspace-events KA", "once", "SUBSCRIBE __keyspace@0__:@", "SET @ #"),
    "tracking clients": ("PING", "once", "HELLO 3;CLIENT TRACKING ON;GET @", "SET @ #"),
    "BCAST clients": ("PING", "once", "HELLO 3;CLIENT TRACKING ON BCAST PREFIX @", "SET @ #"),
}


def numbered(template: str, count: int) -> list[str]:
    return [template.replace("#", str(number)) for number in range(count)]


def clients(verb: str, template: str, count: int) -> list[str]:
    """They are spread over all nodes, beginning with the followers."""
    return [f"{verb} {(number + 1) % 3} {commands}" for number, commands in enumerate(numbered(template, count))]


def producer(queue: Queue, random: Random, count: int) -> Load:
    """Idle workers share the same number of jobs."""
    jobs = [f"{random.choice(queue.pushes)};{random.choice(queue.upkeep)}".replace("#", str(job))
            for job in range(1, JOBS + 1)]
    form, node = random.choice(["pipeline", "transactions", "producers"]), random.randrange(3)
    if form == "transactions":
        jobs = [f"MULTI;{job};EXEC" for job in jobs]
    senders = ["|".join(jobs[first::20]) for first in range(20)] if form == "producers" else [";".join(jobs)]
    return Load([f"once 0 {queue.setup}", *clients("repeat", random.choice(queue.pops), count),
                 *(f"load {node} {commands}" for commands in senders)], JOBS)


def one_job_at_a_time(queue: Queue, random: Random, count: int) -> Load:
    jobs = "|".join(numbered(f"{random.choice(queue.pushes)}|INCR n|INCR n", 3 * EVENTS))
    return Load([f"once 0 {queue.setup}", *clients("repeat", random.choice(queue.pops), count),
                 f"load {random.randrange(3)} {jobs}"], 3 * EVENTS)


def listeners(kind: str, all_hear: bool, random: Random, count: int) -> Load:
    """Either all listen to the name that is written, or each has a name of its own."""
    setting, verb, listen, write = LISTENERS[kind]
    name = "name:0:" if all_hear else "name:#:"
    setup = numbered(f"XGROUP CREATE {name} g# $ MKSTREAM", count) if kind == "groups" else [setting]
    writes = "|".join(numbered(write.replace("@", "name:0:"), EVENTS))
    heard_by = count if all_hear else 1
    return Load([f"once 0 {';'.join(setup)}", *clients(verb, name.join(listen.rsplit("@", 1)), count),
                 f"load {random.randrange(3)} {writes}"], heard_by, heard_by)


def futile_writes(kind: str, random: Random, count: int) -> Load:
    """Every write that brings the waiters nothing. They get the key of their own type only if it is a stream."""
    stream = "XADD q 1-1 f v;XADD q 1-2 f v;XADD q 1-3 f v;XADD q 1-4 f v;XGROUP CREATE q g $;XGROUP CREATE q h 0"
    if kind == "stream":
        setup, writes = stream, [*WRITES["an awaited stream"], *WRITES["any key"]]
        wait = random.choice(["XREAD BLOCK 0 STREAMS q $", *QUEUES[kind].pops])
    else:
        types = WRITES.keys() - {"an awaited stream", "any key", kind}
        setup, wait = "PING", random.choice(QUEUES[kind].pops)
        writes = [f"{write};DEL q" for name in sorted(types) for write in WRITES[name]]
    random.shuffle(writes)
    # A new reader may run once, at the first write.
    return Load([f"once 0 {setup}", *clients("repeat", wait, count), "once 0 EXPIRE q 7200",
                 f"load {random.randrange(3)} {random.choice(';|').join(writes)}"], 0)


def capture_rules(random: Random, count: int) -> Load:
    """One rule covers the keys that are written."""
    rules = numbered("XCAPTURE events:# PREFIX name:#:", min(count // 3, MOST_CAPTURE_RULES))
    writes = ";".join(numbered("SET name:0:# value", JOBS))
    return Load([f"once 0 {';'.join(rules)}", "repeat 1 XREAD BLOCK 0 STREAMS events:0 $",
                 f"load {random.randrange(3)} {writes}"], 1)


def flush_beside_rotation(random: Random, count: int) -> Load:
    """Workers rotate a list without end, which is no concern of another database."""
    return Load([*clients("repeat", "BRPOPLPUSH ring ring 0", count),
                 f"load {random.randrange(3)} LPUSH ring token|SELECT 1;FLUSHDB;LPUSH q job"], 1, is_endless=True)


def all_loads() -> Iterator[tuple[str, Callable[[Random, int], Load]]]:
    for name, queue in QUEUES.items():
        yield f"a producer for a {name}", partial(producer, queue)
        yield f"single jobs in a {name}", partial(one_job_at_a_time, queue)
        yield f"futile writes beside the waiters for a {name}", partial(futile_writes, name)
    for kind in LISTENERS:
        yield f"{kind} of one name", partial(listeners, kind, True)
        yield f"{kind} of other names", partial(listeners, kind, False)
    yield "capture rules", capture_rules
    yield "a flush beside a rotating list", flush_beside_rotation
