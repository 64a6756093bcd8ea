#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""memory_test.py SERVER: the resident memory of a real process follows its data (docs/reference/consistency.md)."""
import random
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, wait_until

SERVER = sys.argv.pop(1)
MB = 1 << 20
CONSTANT = 64 * MB


class Ageing(unittest.TestCase):
    def start(self, *options):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=options))
        self.client = self.enterContext(cluster.client(cluster.wait_for_leader(), timeout=60))
        self.status = Path(f"/proc/{cluster.nodes[1].process.pid}/status")

    def resident(self):
        return int(re.search(r"RssAnon:\s+(\d+)", self.status.read_text())[1]) * 1024

    def used(self):
        return int(re.search(rb"used_memory:(\d+)", self.client("INFO", "memory"))[1])

    def repeat(self, first, count, statement):
        self.client("EVAL", f"for i = ARGV[1], ARGV[2] do {statement} end", 0, first, first + count - 1)

    def test_a_full_cache_stays_small_while_the_size_of_its_values_changes(self):
        maxmemory = 48 * MB
        self.start("--maxmemory", maxmemory, "--maxmemory-policy", "volatile-ttl")
        key = peak = 0
        for size in (400, 440, 900, 5000, 16000, 32768):
            count = MB // size
            for _ in range(maxmemory // MB):
                # One key in fifty outlives all others.
                self.repeat(key, count, f"redis.call('SET', i, string.rep('v', {size}), 'EX', "
                                        "i % 50 == 0 and 999999 or 9999)")
                key += count
                peak = max(peak, self.resident())
        self.assertGreater(self.used(), 0.9 * maxmemory)
        self.assertLess(peak, 1.4 * maxmemory + CONSTANT)

    def test_memory_returns_when_most_keys_of_each_type_are_deleted(self):
        self.start()
        for first in range(0, 60_000, 1000):
            self.repeat(first, 1000, "local v = string.rep('v', 400) redis.call('SET', 's' .. i, v, 'EX', 9999) "
                        "redis.call('HSET', 'h' .. i, 'f', v) redis.call('RPUSH', 'l' .. i, v) "
                        "redis.call('SADD', 't' .. i, v) redis.call('ZADD', 'z' .. i, 1, v) "
                        "redis.call('XADD', 'x' .. i, '*', 'f', v)")
        self.assertGreater(self.resident(), 2 * CONSTANT)
        for first in range(0, 60_000, 1000):
            self.repeat(first, 1000, "if i % 20 > 0 then "
                        "redis.call('DEL', 's' .. i, 'h' .. i, 'l' .. i, 't' .. i, 'z' .. i, 'x' .. i) end")
        wait_until(lambda: self.resident() < 1.25 * self.used() + CONSTANT, "a process as small as its data")
        self.assertEqual(self.client("DBSIZE"), 6 * 3000)


class OnTmpfs(Cluster):
    """The node sees a machine of 256 MiB, and its directory is a much larger tmpfs."""

    def launcher(self):
        meminfo = Path(self.folder, "meminfo")
        meminfo.write_text("MemTotal: 262144 kB\n")
        mounts = 'mkdir -p "$2" && mount --bind "$1" /proc/meminfo && mount -t tmpfs -o size=2g none "$2"'
        return ["unshare", "-rm", "sh", "-c", f'{mounts} && shift 2 && exec "$@"', "sh", str(meminfo),
                self.nodes[1].dir]

    def arguments(self, number):
        return self.launcher() + super().arguments(number)

    def charged(self):
        process = Path(f"/proc/{self.nodes[1].process.pid}")
        resident = int(re.search(r"RssAnon:\s+(\d+)", (process / "status").read_text())[1]) * 1024
        return resident + shutil.disk_usage(f"{process}/root{self.nodes[1].dir}").used


class FilesInMemory(unittest.TestCase):
    def start(self):
        options = ("--maxmemory", "10%", "--maxmemory-policy", "allkeys-lru")
        cluster = self.enterContext(OnTmpfs(SERVER, nodes=1, options=options, start=False))
        probe = subprocess.run([*cluster.launcher(), "true"], capture_output=True, text=True, check=False)
        if probe.returncode != 0:
            self.skipTest(f"no private mounts: {probe.stderr.strip()}")
        cluster.start(1)
        return cluster, self.enterContext(cluster.client(cluster.wait_for_leader(), timeout=60))

    def test_a_burst_that_does_not_compress_waits_for_snapshots(self):
        _, client = self.start()
        client.pipeline([("SET", i, bytes(MB)) for i in range(24)])
        client("SAVE")
        value = random.Random(1).randbytes(2 * MB)
        for turn in range(5):
            self.assertEqual(set(client.pipeline([("SET", f"{turn}:{i}", value) for i in range(50)])), {"OK"})

    def test_a_cache_and_its_files_stay_within_the_memory_together(self):
        cluster, client = self.start()
        draw = random.Random(1)
        for turn in range(300):
            replies = client.pipeline([("SET", f"{turn}:{i}", draw.randbytes(20_000)) for i in range(50)])
            self.assertEqual(set(replies), {"OK"})
            self.assertLess(cluster.charged(), 256 * MB)
        self.assertIn(b"maxmemory:%d\r" % (256 * MB // 100 * 10), client("INFO", "memory"))


if __name__ == "__main__":
    unittest.main()
