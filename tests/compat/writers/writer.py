# SPDX-License-Identifier: Apache-2.0
"""The writer for ../growing.py, which says what it prints."""
import itertools
import sys
import time

import redis

port, *keys = sys.argv[1:]
client = redis.RedisCluster("127.0.0.1", int(port))
for number in itertools.count():
    began, outcome = time.time_ns(), "ok"
    try:
        client.rpush(keys[number % len(keys)], number)
    except (redis.RedisError, redis.exceptions.RedisClusterException):
        outcome = "error"
    print(number, began // 10**6, time.time_ns() // 10**6, outcome, flush=True)
    time.sleep(0.002)
