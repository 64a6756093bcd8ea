# SPDX-License-Identifier: Apache-2.0
# Enqueues jobs with RQ, and runs a worker until the queue is empty.
import operator
import sys

import redis
import rq
from common import fail, succeed

queue = rq.Queue(connection=redis.Redis(port=int(sys.argv[2])))
jobs = [queue.enqueue(operator.mul, 2, n) for n in range(20)]
rq.SimpleWorker([queue], connection=queue.connection).work(burst=True, logging_level="ERROR")
if [job.return_value() for job in jobs] != [2 * n for n in range(20)]:
    fail("results of the jobs")
succeed(f"jobs={len(jobs)}")
