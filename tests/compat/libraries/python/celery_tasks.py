# SPDX-License-Identifier: Apache-2.0
# Sends tasks to a worker with two processes, and waits for results. Each task must run once. The
# worker loads this file, too.
import collections
import itertools
import os
import subprocess
import sys
import time

import celery
from common import fail, repeat, succeed

NOTES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "celery-notes")
PATIENCE_S = 15
app = celery.Celery("celery_tasks")
if prefix := os.environ.get("KEY_PREFIX"):
    app.conf.broker_transport_options = {"global_keyprefix": prefix}
    app.conf.result_backend_transport_options = {"global_keyprefix": prefix}


def note(number):
    """Each finished task is a line of the notes."""
    with open(NOTES, "ab", buffering=0) as notes:
        notes.write(b"%d\n" % number)


@app.task
def double(number):
    note(number)
    return 2 * number


@app.task(bind=True)
def fails_once(self, number):
    if self.request.retries == 0:
        raise self.retry(countdown=0.3)
    return double(number)


@app.task
def total(numbers):
    return sum(numbers)


def send():
    sent = [next(numbers)]
    if sent[0] % 10 == 0:
        sent += [next(numbers), next(numbers)]
        result = celery.chord(double.s(n) for n in sent)(total.s())
    elif sent[0] % 10 == 1:
        result = double.apply_async(sent, countdown=0.3)
    elif sent[0] % 10 == 2:
        result = fails_once.delay(*sent)
    else:
        result = double.delay(*sent)
    accepted.extend(sent)
    value = result.get(timeout=PATIENCE_S)
    if value != 2 * sum(sent):
        fail(f"the result for {sent} is {value}")


def done():
    with open(NOTES, encoding="ascii") as notes:
        return collections.Counter(map(int, notes))


if __name__ == "__main__":
    address = f"redis://127.0.0.1:{sys.argv[2]}/0"
    os.environ.update(CELERY_BROKER_URL=address, CELERY_RESULT_BACKEND=address)
    open(NOTES, "w").close()
    # The runner ends the worker.
    worker = "celery --quiet --app celery_tasks worker --concurrency 2 --loglevel error"
    subprocess.Popen([sys.executable, "-W", "ignore", "-m", *worker.split()],
                     cwd=os.path.dirname(NOTES), stdin=subprocess.DEVNULL, stdout=sys.stderr)
    double.delay(0).get(timeout=PATIENCE_S)  # the worker has started
    numbers = itertools.count(1)
    accepted = []
    repeat(send, threads=8)
    deadline = time.monotonic() + PATIENCE_S
    while not done().keys() >= set(accepted) and time.monotonic() < deadline:
        time.sleep(0.1)
    tasks = done()
    lost = [n for n in accepted if n not in tasks]
    twice = [n for n in tasks if tasks[n] > 1]
    if lost:
        fail(f"{len(lost)} tasks are lost, one is {lost[0]}")
    if twice:
        fail(f"{len(twice)} tasks ran more than once, one is {twice[0]}")
    succeed(f"tasks={len(tasks)}")
