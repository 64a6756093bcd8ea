#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""memory_test.py SERVER: the resident memory of a real process follows its data (docs/guarantees.md)."""
import re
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


if __name__ == "__main__":
    unittest.main()
