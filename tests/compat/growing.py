#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three nodes become six and twelve while five cluster clients write.

    growing.py build/release/bin/kvorum-server

Each program in writers/ pushes ascending numbers to lists in all quarters of the slots. The first
division is calm, and no client may see an error. In the other two, a founder and the leaders of both
groups get kill -9.

No acknowledged number may be missing. These libraries send a command again when its connection
breaks. So a number may be there twice only if it was under way when a node was killed.
"""
import collections
import random
import sys
import tempfile
import time

import writer_programs
from kvorum_cluster import wait_until
from kvorum_groups import Groups, key_in
from writer_programs import now_ms

# Lettuce refuses a node that its map lacks, so it must refresh the map by itself.
LIBRARIES = ("redis-py", "go-redis", "ioredis", "jedis", "lettuce-refresh")


class Writer(writer_programs.Writer):
    def __init__(self, cluster, name, command):
        keys = [key_in(first, first + 4095, name) for first in range(0, 16384, 4096)]
        super().__init__(command, "cluster", [f"127.0.0.1:{cluster.nodes[1].port}"], cluster.folder,
                         pause_ms=2, keys=keys)

    def await_success(self, since):
        wait_until(lambda: self.has_written(since, count=100),
                   f"{self.library} writes to all groups", patience=90, pause=0.2)

    def judge(self, cluster, calm, kills):
        stored = collections.Counter(
            int(n) for key in self.keys for n in cluster.ask(1, "LRANGE", key, 0, -1, proxy=True))
        pushes = self.writes
        lost = sum(p.ok and p.number not in stored for p in pushes)
        twice = [p for p in pushes if stored[p.number] > 1]
        resent = sum(any(p.began <= end and p.ended >= begin for begin, end in kills) for p in twice)
        quiet = [p for p in pushes if p.began <= calm[1] and p.ended >= calm[0]]
        stormy = [p for p in pushes if p.ended >= kills[0][0]]
        good = lost == 0 and resent == len(twice) and all(p.ok for p in quiet)
        longest = [max(p.ended - p.began for p in some) for some in (quiet, stormy)]
        print(f"{'ok' if good else 'FAILED':7} {self.library:15} {len(pushes)} writes, {lost} lost, "
              f"{len(twice) - resent} doubled, {resent} resent by the library, "
              f"{sum(not p.ok for p in pushes)} errors; "
              f"longest wait {longest[0]} ms calm, {longest[1]} ms with kills")
        return good


def grow(cluster, writers):
    """Returns the time of the calm division, and those of the kills."""
    kills = []

    def all_write():
        since = now_ms()
        for writer in writers:
            writer.await_success(since)

    def learners_of(member):
        founders = cluster.add_learners(member)
        time.sleep(3)  # lettuce refreshes its map
        all_write()
        return founders

    def kill(*numbers):
        for number in numbers:
            time.sleep(random.uniform(0, 0.01))
            began = now_ms()
            cluster.kill(number)
            kills.append((began, now_ms()))
        time.sleep(0.3)
        cluster.start_all()

    all_write()
    founders = learners_of(1)
    began = now_ms()
    cluster.divide(1, founders, "SLOTS", 8192, 16383)
    all_write()
    calm = (began, now_ms())
    for member, first in ((1, 4096), (4, 12288)):
        founders = learners_of(member)
        leader = cluster.leader_of(member)
        with cluster.client(leader) as client:
            client.send(["RAFT", "DIVIDE", *founders, "SLOTS", first, first + 4095, "FORCE"])
            kill(leader, random.choice(founders))
        cluster.divide(member, founders, "SLOTS", first, first + 4095)
        cluster.settle(len(cluster.nodes) // 3)
        all_write()
        kill(cluster.leader_of(founders[0]))
    cluster.settle(4)
    all_write()
    return calm, kills


def main(server):
    with tempfile.TemporaryDirectory(prefix="kvorum-compat-") as scratch:
        commands = writer_programs.build(LIBRARIES, scratch)
        with Groups(server, patient=False) as cluster:
            cluster.settle(1)
            writers = [Writer(cluster, name, command) for name, command in commands.items()]
            calm, kills = grow(cluster, writers)
            for writer in writers:
                writer.stop()
            verdicts = [writer.judge(cluster, calm, kills) for writer in writers]
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
