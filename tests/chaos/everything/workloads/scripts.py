# SPDX-License-Identifier: Apache-2.0
"""Lua scripts: a lock and a counted queue. The model recognizes them by their text (tests/model/model.h)."""
from request import single

from workloads.workload import LinearizableWorkload, keys_of

RELEASE_LOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
COUNT_JOB = "redis.call('INCR', KEYS[1]) return redis.call('RPUSH', KEYS[2], ARGV[1])"


class Scripts(LinearizableWorkload):
    name = "scripts"

    def generate(self, turn):
        lock, count, jobs = turn.key("lock"), turn.key("count"), turn.key("jobs")
        owner = turn.random.choice("ab")
        return single(*turn.random.choice([
            ("SETNX", lock, owner), ("EVAL", RELEASE_LOCK, 1, lock, owner),
            ("EVAL", COUNT_JOB, 2, count, jobs, turn.value()), ("LPOP", jobs), ("GET", count)]))

    def final_reads(self, requests):
        return [single("LRANGE", key, 0, -1) if key.endswith("jobs") else single("GET", key)
                for key in keys_of(requests)]
