# SPDX-License-Identifier: Apache-2.0
"""python_jobs.py celery|rq|django PORT: see ../frameworks.py. The workers load this file, too."""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable

import celery
import redis
import rq
from django.conf import settings
from django.core.cache import cache

PARALLEL = 4
Submit = Callable[[int], object]


def note(notes: str) -> None:
    """Each finished job adds a byte to this file."""
    with open(notes, "ab", buffering=0) as file:
        file.write(b".")


app = celery.Celery("python_jobs")
note_task = app.task(name="note")(note)


def spawn(command: str) -> None:
    subprocess.Popen([sys.executable, "-W", "ignore", "-m", *command.split()], stdin=subprocess.DEVNULL,
                     stdout=sys.stderr)


def with_celery(url: str, notes: str) -> Submit:
    os.environ["CELERY_BROKER_URL"] = url
    spawn(f"celery --quiet --app python_jobs worker --concurrency {PARALLEL} --loglevel error")
    return lambda _: note_task.delay(notes)


def with_rq(url: str, notes: str) -> Submit:
    """RQ's default worker forks for each job, which would hide the server's part."""
    for _ in range(PARALLEL):
        spawn(f"rq.cli worker --quiet --url {url} --worker-class rq.worker.SimpleWorker")
    queue = rq.Queue(connection=redis.Redis.from_url(url))
    return lambda _: queue.enqueue("python_jobs.note", notes)


def with_django(url: str, notes: str) -> Submit:
    """A request reads three fragments and a page, and every tenth one saves its session."""
    settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache",
                                           "LOCATION": url}})
    cache.set_many({f"fragment:{i}": "f" * 200 for i in range(3)})

    def request(number: int) -> None:
        cache.get_many([f"fragment:{i}" for i in range(3)])
        cache.get_or_set(f"page:{number % 100}", "p" * 2000)
        if number % 10 == 0:
            cache.set(f"session:{number}", {"visits": number})
        note(notes)
    return request


def main() -> None:
    name, port = sys.argv[1:]
    notes = pathlib.Path(f"notes-{port}").absolute()
    start = {"celery": with_celery, "rq": with_rq, "django": with_django}[name]
    submit = start(f"redis://127.0.0.1:{port}/0", str(notes))
    with concurrent.futures.ThreadPoolExecutor(PARALLEL) as producers:
        for jobs in map(int, sys.stdin):
            notes.write_bytes(b"")
            began = time.monotonic()
            list(producers.map(submit, range(jobs)))
            while notes.stat().st_size < jobs:
                time.sleep(0.002)
            print(time.monotonic() - began, flush=True)


if __name__ == "__main__":
    main()
