# SPDX-License-Identifier: Apache-2.0
# Four visitors use a site that has its sessions in the cache of django-redis. Each visit must find
# what the visit before it saved. All visitors share one lock of the cache.
import sys
import threading
from importlib import import_module

import django
from common import Number, fail, repeat, succeed
from django.conf import settings
from django.core.cache import cache
from redis.backoff import ConstantBackoff
from redis.retry import Retry

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache",
                        "LOCATION": f"redis://127.0.0.1:{sys.argv[2]}/0",
                        # As in docs/develop/client-settings.md.
                        "OPTIONS": {"CONNECTION_POOL_KWARGS": {"retry": Retry(ConstantBackoff(0.1), 3)}}}},
    SESSION_ENGINE="django.contrib.sessions.backends.cache")
django.setup()
SessionStore = import_module(settings.SESSION_ENGINE).SessionStore
number = Number()
visitor = threading.local()


def visit():
    session = SessionStore(getattr(visitor, "key", None))
    saved = getattr(visitor, "visits", 0)
    if session.get("visits", 0) < saved:
        fail(f"a session has {session.get('visits', 0)} visits after {saved}")
    session["visits"] = saved + 1
    session.save()
    visitor.key, visitor.visits = session.session_key, saved + 1
    with cache.lock("lock", timeout=Number.LOCK_S, sleep=0.003):
        number.add_one(lambda: cache.incr("number"))


cache.set("number", 0, timeout=None)
repeat(visit, threads=4)
succeed(f"visits={number.added}")
