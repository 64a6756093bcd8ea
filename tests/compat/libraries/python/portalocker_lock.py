# SPDX-License-Identifier: Apache-2.0
"""portalocker's RedisLock is a subscription, and PUBSUB NUMSUB tells a rival that it is held."""
import contextlib
import itertools
import sys
import time

import portalocker
from common import fail, succeed
from rounds import through_fault

NOTICE_S = 1  # for a holder to notice that its connection is closed
HANDOVER_S = 5
names = (f"lock-{number}" for number in itertools.count())
granted = 0


def new_lock(name: str, cleanup: contextlib.ExitStack) -> portalocker.RedisLock:
    lock = portalocker.RedisLock(name, redis_kwargs={"host": "127.0.0.1", "port": int(sys.argv[2])},
                                 thread_sleep_time=0.01, interrupt_on_lost=False)
    cleanup.callback(lock.release)
    return lock


def expect_refusal(rival: portalocker.RedisLock, holder: portalocker.RedisLock) -> None:
    try:
        rival.acquire(fail_when_locked=True)
    except portalocker.AlreadyLocked:
        return
    time.sleep(NOTICE_S)
    holder.ensure_held()
    rival.ensure_held()
    fail("two holders of one lock")


def compete() -> None:
    global granted
    name = next(names)
    with contextlib.ExitStack() as cleanup:
        first, second, third = (new_lock(name, cleanup) for _ in range(3))
        first.acquire(fail_when_locked=True)
        expect_refusal(second, first)
        expect_refusal(third, first)
        first.release()
        second.acquire(timeout=HANDOVER_S, check_interval=0.01)
        expect_refusal(first, second)
        granted += 2


through_fault(compete, rounds=26)
succeed(f"locks={granted}")
