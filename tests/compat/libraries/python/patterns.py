# SPDX-License-Identifier: Apache-2.0
"""The patterns of docs/develop/ that use XCAPTURE and conditional EXEC. ../../README.md has the checks."""
import contextlib
import select
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import redis

writer, watcher, worker = (redis.Redis(port=int(sys.argv[2]), protocol=2, decode_responses=True) for _ in range(3))
mirror: dict[str, str] = {}
expired: dict[str, str] = {}
errors = 0


def check(holds: bool, what: str) -> None:
    if not holds:
        print("WRONG", what)
        sys.exit(1)


def retry(send: Callable[[], Any]) -> Any:
    global errors
    while True:
        with contextlib.suppress(redis.RedisError):
            return send()
        errors += 1
        time.sleep(0.02)


def transaction(conditions: list[str], *commands: list[str | int]) -> Any:
    pipeline = writer.pipeline(transaction=False)
    for command in (["MULTI"], *commands, ["EXEC", *conditions]):
        pipeline.execute_command(*command)
    return pipeline.execute()[-1]


def write(i: int) -> None:
    for _ in range(2):
        retry(lambda: transaction(["NX", f"token:{i}"], ["SET", f"token:{i}", 1], ["INCR", "count"],
                                  ["SET", f"order:{i}", i, "PX", 20]))
    for owner in ("holder", "stale"):
        reply = retry(partial(transaction, ["IFEQ", "lock", owner], ["SET", f"config:{i % 10}", f"{owner}{i}"]))
        check((reply is not None) == (owner == "holder"), "the fence")


def watch(position: str) -> str:
    for _, events in retry(partial(watcher.xread, {"changes": position}, block=1)):
        for name, event in events:
            check(int(name.split("-")[1]) == int(position.split("-")[1]) + 1, "a gap")
            mirror[event["key"]], position = event["value"], name
    return position


def work() -> None:
    for start in (">", "0"):
        reply = retry(lambda start=start: worker.xreadgroup("g", "c", {"timeouts": start}, block=1))
    for name, event in reply[0][1]:
        check(expired.setdefault(event["key"], name) == name and event["key"] == f"order:{event['value']}", "an expiry")
        retry(lambda name=name: worker.xack("timeouts", "g", name))


position = watcher.execute_command("XCAPTURE", "changes", "PREFIX", "config:", "VALUES")
worker.execute_command("XCAPTURE", "timeouts", "PREFIX", "order:", "EVENTS", "x", "VALUES")
worker.xgroup_create("timeouts", "g")
writer.set("lock", "holder")
print("READY", flush=True)
count = 0
while count <= 200 or not select.select([sys.stdin], [], [], 0)[0]:
    write(count)
    count += 1
    position = watch(position)
    work()
while len(expired) < count:
    work()
check(retry(lambda: writer.get("count")) == str(count), "the count")
check(mirror == {f"config:{i % 10}": f"holder{i}" for i in range(count)}, "the mirror")
print(f"DONE rounds={count} errors={errors}")
