#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One shard becomes three and one again, while five libraries write, block, subscribe and scan.

    elastic.py build/release/bin/kvorum-server

The leaders of source and target get kill -9 during migrations. No acknowledged write may be missing, and each SCAN
has every lasting key once. A library repeats a command when its connection breaks. So only a write that was under
way at a kill may be there twice, and only a job that was popped then may be missing.
"""
import collections
import contextlib
import itertools
import subprocess
import sys
import tempfile
import threading
import time

import writer_programs
from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import Groups, key_in
from redis_server import content, fill
from writer_programs import Writer, now_ms

LIBRARIES = ("redis-py", "go-redis-tuned", "ioredis", "jedis-tuned", "lettuce-tuned")
PATIENCE_S = 120


class Trial:
    def __init__(self, cluster, commands, stack):
        self.cluster, self.kills = cluster, []
        with cluster.client(1, proxy=True, timeout=PATIENCE_S) as client:
            fill(client, 150, "lasting:")
        self.lasting = self.lasting_keys()
        seeds = [f"127.0.0.1:{node.port}" for node in cluster.nodes.values()]
        self.writers, self.scanners = [], []
        for i, (name, command) in enumerate(commands.items()):
            keys = [key_in(first, first + 2047, name) for first in range(0, 16384, 2048)]
            self.writers.append(stack.enter_context(Writer(
                command, "cluster", seeds, cluster.folder, pause_ms=5, keys=keys,
                topic=key_in(i * 3200, i * 3200 + 999, f"jobs-{name}"))))
            self.scanners.append(stack.enter_context(Writer(
                command, "standalone", [f"127.0.0.1:{cluster.nodes[1 + i % 3].proxy_port}"], cluster.folder,
                pause_ms=100, keys=["lasting:*"])))
        self.produced, self.newest = collections.defaultdict(set), 0
        self.stopping = threading.Event()
        self.producer = threading.Thread(target=self.produce, daemon=True)
        self.producer.start()

    def lasting_keys(self):
        with self.cluster.client(1, proxy=True, timeout=PATIENCE_S) as client:
            return {name: value for name, value in content(client).items()
                    if name != "functions" and name[1].startswith(b"lasting:")}

    def produce(self):
        for number in itertools.takewhile(lambda _: not self.stopping.wait(0.05), itertools.count(1)):
            self.newest = number
            with contextlib.suppress(OSError, ReplyError), self.cluster.client(1 + number % 3, proxy=True) as client:
                for writer in self.writers:
                    client("RPUSH", writer.topic, number)
                    self.produced[writer.topic].add(number)
                    client("PUBLISH", writer.topic, number)

    def await_all(self):
        since, number = now_ms(), self.newest
        for writer in self.writers:
            wait_until(lambda w=writer: w.has_written(since, count=20) and w.has_heard(number)
                       and max(w.jobs, default=0) > number, f"{writer} writes, pops and listens", PATIENCE_S, 0.2)

    def set_rate(self, rate):
        for number in self.cluster.running():
            wait_until(lambda n=number: self.cluster.ask(n, "CONFIG", "SET", "snapshot-rate", rate), "a rate")

    def rebalance(self, *options):
        self.set_rate("10kb")
        with subprocess.Popen(self.cluster.tool_line("rebalance", 1, *options)) as tool:
            for side in ("from shard", "to shard"):
                leader = wait_until(lambda side=side: next(
                    (n for n in self.cluster.running()
                     if (state := self.cluster.info(n))["serves"] and side in state["slot_migration"]
                     and "copying" in state["slot_migration"]), None), f"a migration {side}", PATIENCE_S)
                began = now_ms()
                self.cluster.kill(leader)
                self.kills.append((began, now_ms()))
                time.sleep(0.3)
                self.cluster.start_all()
            self.set_rate("64mb")
            assert tool.wait(PATIENCE_S) == 0
        self.await_all()

    def run(self):
        self.await_all()
        for _ in range(2):
            self.cluster.divide(1, self.cluster.add_learners(1), "EMPTY", "FORCE")
        self.cluster.settle(3)
        time.sleep(3)  # Lettuce refreshes its map
        self.rebalance()
        for first in (4, 7):
            self.rebalance("--drain", first, "--retire")
            for number in range(first, first + 3):
                self.cluster.terminate(number)
                del self.cluster.nodes[number]
        self.cluster.settle(1)
        self.await_all()
        self.stopping.set()
        self.producer.join()
        time.sleep(2)  # for the last pops
        for program in self.writers + self.scanners:
            program.stop()

    def judge(self, writer, scanner):
        def stored(keys):
            return [int(n) for key in keys for n in self.cluster.ask(1, "LRANGE", key, 0, -1, proxy=True)]

        counts = collections.Counter(stored(writer.keys))
        twice = [write for write in writer.writes if counts[write.number] > 1]
        resent = sum(any(w.began <= end and w.ended >= begin for begin, end in self.kills) for w in twice)
        jobs = writer.jobs + stored([writer.topic])
        unheard = len(self.produced[writer.topic] - set(jobs))
        keys = sum(database == 0 for database, _ in self.lasting)
        faults = {"lost": sum(write.ok and write.number not in counts for write in writer.writes),
                  "doubled": len(twice) - resent + len(jobs) - len(set(jobs))
                  + len(writer.messages) - len(set(writer.messages)),
                  "wrong scans": sum(scan != (keys, keys) for scan in scanner.scans)}
        good = not any(faults.values()) and unheard <= len(self.kills) and bool(scanner.scans)
        print(f"{'ok' if good else 'FAILED':7} {writer.library:15} {len(writer.writes)} writes, {len(jobs)} jobs, "
              f"{len(writer.messages)} messages, {len(scanner.scans)} scans; {faults}; "
              f"{resent} resent by the library, {unheard} pops without a reply, "
              f"{sum(not write.ok for write in writer.writes)} errors")
        return good


def main(server):
    with contextlib.ExitStack() as stack:
        commands = writer_programs.build(LIBRARIES, stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = stack.enter_context(Groups(server, patient=False))
        cluster.settle(1)
        trial = Trial(cluster, commands, stack)
        trial.run()
        verdicts = list(map(trial.judge, trial.writers, trial.scanners, strict=True))
        assert trial.lasting_keys() == trial.lasting, "values, TTLs or consumer groups have changed"
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
