# SPDX-License-Identifier: Apache-2.0
# Makes each call of Django's cache API with many keys, and checks its effect with single-key reads.
# CACHE_BACKEND names the backend. Prints "REFUSED call: error" for each call that gets an error reply.
import os
import sys
from collections.abc import Callable

import django
import redis
from common import fail, succeed
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

BACKEND = os.environ["CACHE_BACKEND"]
VALUES = {f"page:{n}": n for n in range(200)}
OTHERS = {f"user:{n}": n for n in range(20)}


def stored() -> dict[str, int]:
    return {key: value for key in VALUES | OTHERS if (value := cache.get(key)) is not None}


def fill() -> None:
    for key, value in (VALUES | OTHERS).items():
        cache.set(key, value)


def get() -> bool:
    return stored() == VALUES | OTHERS


def get_many() -> bool:
    return list(cache.get_many(["missing", *VALUES]).items()) == list(VALUES.items())


def set_many() -> bool:
    values = {key: value + 1 for key, value in VALUES.items()}
    cache.set_many(values)
    return stored() == values | OTHERS


def delete_many() -> bool:
    cache.delete_many(list(VALUES))
    return stored() == OTHERS


def incr() -> bool:
    return all(cache.incr(key, 2) == value + 2 for key, value in OTHERS.items())


def clear() -> bool:
    cache.clear()
    return not stored()


def sessions() -> bool:
    for n in range(20):
        session = SessionStore()
        session["visits"] = n
        session.save()
        session.cycle_key()
        key = session.session_key
        if SessionStore(key).get("visits") != n:
            return False
        session.flush()
        if session.exists(key):
            return False
    return True


def keys() -> bool:
    return sorted(cache.keys("page:*")) == sorted(set(cache.iter_keys("page:*"))) == sorted(VALUES)


def delete_pattern() -> bool:
    return cache.delete_pattern("page:*") == len(VALUES) and stored() == OTHERS


def lock() -> bool:
    for name in (f"lock:{n}" for n in range(20)):
        with cache.lock(name, timeout=20):
            if cache.lock(name).acquire(blocking=False):
                return False
        if cache.lock(name).locked():
            return False
    return True


settings.configure(CACHES={"default": {"BACKEND": BACKEND, "LOCATION": f"redis://127.0.0.1:{sys.argv[2]}/0",
                                       "KEY_PREFIX": os.environ.get("KEY_PREFIX", "")}})
django.setup()
calls: list[Callable[[], bool]] = [get, get_many, set_many, delete_many, incr, clear, sessions]
if BACKEND.startswith("django_redis."):
    calls += [keys, delete_pattern, lock]
for call in calls:
    fill()
    try:
        if not call():
            fail(f"result of {call.__name__}")
    except redis.ResponseError as error:
        print(f"REFUSED {call.__name__}: {error}", flush=True)
fill()  # the runner checks which shards have keys
succeed(f"calls={len(calls)}")
