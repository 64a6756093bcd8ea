# SPDX-License-Identifier: Apache-2.0
"""Repeats a check before, during and after a fault. ../../README.md has the rules, under "Behind HAProxy"."""
import select
import sys
import time
import traceback
from collections.abc import Callable

from common import errors, fail

RECOVERY_S = 20
STABLE_S = 2


def passes(check: Callable[[], None]) -> bool:
    try:
        check()
    except Exception as error:
        errors.append(error)
        traceback.print_exc(limit=2)
        time.sleep(0.1)
        return False
    return True


def require(check: Callable[[], None], rounds: int, when: str) -> None:
    if not all(passes(check) for _ in range(rounds)):
        fail(f"{when}: {errors[-1]!r}")


def through_fault(check: Callable[[], None], rounds: int) -> None:
    require(check, rounds, "before the fault")
    print("READY", flush=True)
    while not select.select([sys.stdin], [], [], 0)[0]:
        passes(check)
    ended = failed = time.monotonic()
    while time.monotonic() < failed + STABLE_S:
        if not passes(check):
            failed = time.monotonic()
        if failed > ended + RECOVERY_S:
            fail(f"no recovery: {errors[-1]!r}")
    require(check, rounds, "after the fault")
