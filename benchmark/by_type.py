#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Collections compared with Redis: memory for each element, and speed of reads and writes.

Each system holds one large collection of each type with `--elements` elements, and hashes of ten
fields. The growth of the process gives the memory. Speed is measured in turn, A B C, C B A, so that
other work on the machine slows all alike. Prints two Markdown tables, the second with medians of
ratios.
"""
import argparse
import os
import statistics
import sys
import time

import newer_servers
from measure import Measure, Shape
from peers import ALWAYS, ask, kvorum, redis
from side_by_side import ROOT, commit

VALUE = "v" * 32
# The element, the bytes of its payload, how many elements a command adds, and the command. The
# twelve digits of __rand_int__ are nearly always different.
MEMORY = (
    ("field of a large hash, 16 + 32", 48, 1, ("hset", "hash", "fld:__rand_int__", VALUE)),
    ("field of a hash of ten, 8 + 32, its key included", 41, 10,
     ("hset", "key:__rand_int__", *(word for i in range(10) for word in (f"field:{i:02}", VALUE)))),
    ("member of a large set, 16", 16, 1, ("sadd", "set", "mbr:__rand_int__")),
    ("member of a large sorted set, 20 + score", 28, 1,
     ("zadd", "zset", "__rand_int__", "member__:__rand_int__")),
    ("member of a sorted set of ten, 9 + score, its key included", 12, 10,
     ("zadd", "ten:__rand_int__", *(word for i in range(10) for word in (str(i), f"member:{i:02}")))),
    ("element of a list, 32", 32, 1, ("rpush", "list", VALUE)),
    ("entry of a stream, two fields", 43, 1,
     ("xadd", "stream", "*", "name", "n:__rand_int__", "text", "t:__rand_int__")),
)
# Whether the command reads, and the command. `MIDDLE`: the middle index of list and sorted set.
SPEED = (
    (True, ("hget", "hash", "fld:__rand_int__")),
    (True, ("sismember", "set", "mbr:__rand_int__")),
    (True, ("zscore", "zset", "member__:__rand_int__")),
    (True, ("zcount", "zset", "0", "__rand_int__")),
    (True, ("zrange", "zset", "MIDDLE", "MIDDLE")),
    (True, ("lindex", "list", "MIDDLE")),
    (True, ("xlen", "stream")),
    (False, ("hset", "hash", "fld:__rand_int__", VALUE)),
    (False, ("sadd", "set", "mbr:__rand_int__")),
    (False, ("zadd", "zset", "__rand_int__", "member__:__rand_int__")),
    (False, ("rpush", "list", VALUE)),
    (False, ("xadd", "stream", "*", "name", "n:__rand_int__")),
    (False, ("set", "key:__rand_int__", VALUE)),
)


# Kvorum keeps the last 16 MiB of its log in memory, whatever the data need. They would count as
# memory of the elements, so the log is cut before each measurement, and little of it is kept.
SHORT_LOG = ("--keep-log-size", "1mb")
# The allocators return memory only some time after it was freed.
SETTLES_S = 12.0


class Side:
    """One system. `logs`: whether it has a log in memory."""

    def __init__(self, title, start, folder, logs):
        self.title = title
        self.logs = logs
        self.system = start(folder)

    def resident(self):
        if self.logs:
            ask(self.system.port, "RAFT", "SNAPSHOT")
        time.sleep(SETTLES_S)
        return sum(self.system.rss_mib()) * 2**20

    def fill(self, measure, elements):
        """The memory of an element, in bytes, for each row of MEMORY."""
        found = []
        before = self.resident()
        for _, _, at_once, command in MEMORY:
            measure.requests = elements // at_once
            figure = measure.redis_benchmark(self.system, Shape("", "", "", "", "-c", 10, "-P", 100, *command))
            if figure["failed"]:
                raise RuntimeError(f"{self.title}, {command[0]}: {figure['failed']}")
            after = self.resident()
            found.append((after - before) / elements)
            before = after
        return found


def speed(sides, measure, command, pipeline, rounds):
    """Requests a second of each system, a list for each round."""
    shape = Shape("", "", "", "", "-c", 50, "-P", pipeline, *command)
    measure.requests = 10_000 * min(pipeline, 8)
    found = []
    for number in range(rounds):
        order = sides if number % 2 == 0 else list(reversed(sides))
        one = {side: measure.redis_benchmark(side.system, shape)["per_s"] for side in order}
        found.append([one[side] for side in sides])
    return found


def ratio(rounds, ours, theirs):
    return f"{statistics.median(one[ours] / max(one[theirs], 1) for one in rounds):.2f}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--elements", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    arguments = parser.parse_args()
    os.makedirs(arguments.folder, exist_ok=True)
    newer, why_not = newer_servers.prepare(os.path.join(arguments.folder, newer_servers.SUITE))
    if why_not:
        print(why_not, file=sys.stderr)
    server = os.path.join(os.path.abspath(arguments.bin), "kvorum-server")
    # The upper limit of redis-benchmark's random numbers, which it keeps in an int.
    measure = Measure(arguments.bin, 2 * 10**9, 0, 0)
    sides, memory = [], []
    try:
        for title, start, logs in [("Kvorum", kvorum(server, 1, *SHORT_LOG), True),
                                   ("Redis 7", redis(["redis-server"]), False),
                                   ("Redis 7, always", redis(["redis-server"], *ALWAYS), False),
                                   *((name, redis(command), False) for name, command in newer.items())]:
            sides.append(Side(title, start, arguments.folder, logs))
            memory.append(sides[-1].fill(measure, arguments.elements))
            print(f"{title} is filled", file=sys.stderr, flush=True)
        for side in sides[3:]:
            side.system.close()
        print(f"Kvorum at commit {commit()}, {arguments.elements:,} elements.\n")
        weighed = [i for i, side in enumerate(sides) if side.title != "Redis 7, always"]
        print("| bytes of memory | payload | " + " | ".join(sides[i].title for i in weighed) + " |")
        print("|---|---|" + "---|" * len(weighed))
        for row, (what, payload, _, _) in enumerate(MEMORY):
            print(f"| {what} | {payload} | " + " | ".join(f"{memory[i][row]:.0f}" for i in weighed) + " |")
        print("\n| requests a second | 50 clients | pipelines of 16 | beside |\n|---|---|---|---|")
        for reads, command in SPEED:
            command = [str(arguments.elements // 2) if word == "MIDDLE" else word for word in command]
            beside = 1 if reads else 2
            found = [ratio(speed(sides[:3], measure, command, pipeline, arguments.rounds), 0, beside)
                     for pipeline in (1, 16)]
            print(f"| {command[0].upper()} | {found[0]} | {found[1]} | {sides[beside].title} |", flush=True)
    finally:
        for side in sides:
            side.system.close()


if __name__ == "__main__":
    main()
