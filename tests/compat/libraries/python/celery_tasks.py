# SPDX-License-Identifier: Apache-2.0
# Sends tasks to a worker with two processes, and waits for results. Each task must run once. The
# worker loads this file, too.
#
# When a worker's connection closes, Celery can drop a task that it has received, or push one back that it
# is running. That passes only if a trace shows such a close, and that the server delivered each push once.
import collections
import itertools
import os
import subprocess
import sys
import time

import celery
from celery_trace import Tap, Trace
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


def task_id(number):
    return f"number-{number}"


def send():
    sent = [next(numbers)]
    if sent[0] % 10 == 0:
        sent += [next(numbers), next(numbers)]
        result = celery.chord(double.s(n).set(task_id=task_id(n)) for n in sent)(total.s())
    elif sent[0] % 10 == 1:
        result = double.apply_async(sent, task_id=task_id(*sent), countdown=0.3)
    elif sent[0] % 10 == 2:
        result = fails_once.apply_async(sent, task_id=task_id(*sent))
    else:
        result = double.apply_async(sent, task_id=task_id(*sent))
    accepted.extend(sent)
    value = result.get(timeout=PATIENCE_S)
    if value != 2 * sum(sent):
        fail(f"the result for {sent} is {value}")


def done():
    with open(NOTES, encoding="ascii") as notes:
        return collections.Counter(map(int, notes))


def settings(tap):
    return dict.fromkeys(("CELERY_BROKER_URL", "CELERY_RESULT_BACKEND"), f"redis://127.0.0.1:{tap.port}/0")


def wait_for(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.1)


def trace():
    return Trace.of(sender_tap.connections + worker_tap.connections)


def check_deliveries():
    wait_for(lambda: not trace().faults_of_the_server())
    seen = trace()
    for fault in seen.faults_of_the_server():
        fail(fault)
    for number in accepted:
        if not seen.acknowledged[task_id(number)]:
            fail(f"the trace lacks task {number}")
    for number, runs in done().items():
        if runs > seen.delivered[task_id(number)]:
            fail(f"task {number} ran more often than it was delivered")


if __name__ == "__main__":
    sender_tap, worker_tap = Tap(int(sys.argv[2])), Tap(int(sys.argv[2]))
    os.environ.update(settings(sender_tap))
    open(NOTES, "w").close()
    # The runner ends the worker.
    worker = "celery --quiet --app celery_tasks worker --concurrency 2 --loglevel error"
    subprocess.Popen([sys.executable, "-W", "ignore", "-m", *worker.split()], env=os.environ | settings(worker_tap),
                     cwd=os.path.dirname(NOTES), stdin=subprocess.DEVNULL, stdout=sys.stderr)
    double.apply_async([0], task_id=task_id(0)).get(timeout=PATIENCE_S)  # the worker has started
    numbers = itertools.count(1)
    accepted = []
    repeat(send, threads=8)
    wait_for(lambda: done().keys() >= set(accepted))
    check_deliveries()
    tasks = done()
    lost = [n for n in accepted if n not in tasks]
    twice = [n for n in tasks if tasks[n] > 1]
    if not any(connection.closed_by == "server" for connection in worker_tap.connections):
        if lost:
            fail(f"{len(lost)} tasks are lost, one is {lost[0]}")
        if twice:
            fail(f"{len(twice)} tasks ran more than once, one is {twice[0]}")
    # The manual says to send such a task again.
    for number in lost:
        if double.delay(number).get(timeout=PATIENCE_S) != 2 * number:
            fail(f"task {number} has a wrong result when it is sent again")
    succeed(f"tasks={len(tasks)} dropped_by_celery={len(lost)} repeated_by_celery={len(twice)}")
