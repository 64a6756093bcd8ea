#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes of this build and of the newest release must expire keys in the same order. That order is part of
each digest.

Usage: mixed_expiry_test.py <kvorum-server> [unittest arguments]"""
import os
import sys
import tempfile
import unittest
from pathlib import Path
from random import Random

from kvorum_cluster import Writer, wait_until
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program
from upgrade_test import Mixed

NEW = os.path.abspath(sys.argv.pop(1))
KEYS = 30_000


class WithLateClock(Mixed):
    def arguments(self, number):
        return ["env", f"LD_PRELOAD={Path(NEW).with_name('libkvorum_late_clock.so')}",
                f"LATE_CLOCK_FILE={self.folder}/late", *super().arguments(number)]


class MixedExpiry(unittest.TestCase):
    def setUp(self):
        old = released_program(NEWEST, "kvorum-server", self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(WithLateClock(old))
        self.cluster.runs[1] = (NEW, ())
        self.cluster.start_all()
        self.cluster.wait_for_level(COMMITS[NEWEST])
        self.random = Random(1)

    def send(self, commands):
        with self.cluster.client(self.cluster.wait_for_leader(), timeout=60) as client:
            return [reply for at in range(0, len(commands), 5000) for reply in client.pipeline(commands[at:at + 5000])]

    def now_ms(self):
        return int(self.send([("EVAL", "return redis.call('TIME')[1]", 0)])[0]) * 1000

    def change_ttls(self, at_ms):
        """Half of the keys get one deadline. The others are renewed, shortened, or lose their TTL."""
        def change(key):
            return self.random.choice([("PEXPIREAT", key, at_ms)] * 4 + [
                ("SET", key, 2, "PXAT", at_ms + self.random.randrange(-500, 500)), ("PERSIST", key),
                ("PEXPIRE", key, 1500), ("APPEND", key, "x")])
        keys = [f"key:{number}" for number in range(KEYS)]
        self.send([("SET", key, 1, "EX", 1000) for key in keys])
        self.random.shuffle(keys)
        self.send([*map(change, keys), *map(change, keys[::3]), ("HSET", "hash", "a", 1, "b", 1),
                   ("HPEXPIREAT", "hash", at_ms, "FIELDS", 1, "a")])

    def expire_and_compare(self):
        wait_until(lambda: self.send([("DBSIZE",)])[0] < KEYS // 2 and not self.send([("HEXISTS", "hash", "a")])[0],
                   "the keys expire")
        writer = Writer(self.cluster)
        self.cluster.compares_digests()
        writer.stop()
        self.assertEqual([self.cluster.info(number)[b"state_divergences"] for number in self.cluster.nodes], [0] * 3)

    def test_digests_stay_equal(self):
        self.change_ttls(self.now_ms() + 3000)
        self.expire_and_compare()

        self.change_ttls(self.now_ms() + 4000)
        self.cluster.snapshot(1)
        self.cluster.run(1, NEW)
        self.expire_and_compare()

        before = self.now_ms()
        self.change_ttls(before + 3000)
        Path(self.cluster.folder, "late").write_bytes(bytes(600))
        wait_until(lambda: self.now_ms() < before, "the time of the log goes back")
        self.change_ttls(self.now_ms() + 3000)
        self.expire_and_compare()


if __name__ == "__main__":
    unittest.main(verbosity=2)
