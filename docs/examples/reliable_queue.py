# SPDX-License-Identifier: Apache-2.0
"""reliable_queue.py [host:proxy-port ...]: a job queue with at-least-once delivery."""
import sys
import uuid
from typing import NamedTuple

import redis
from retrying_client import LOCAL_CLUSTER, RetryingClient

GROUP = "workers"
REMEMBER_S = 24 * 3600  # must exceed the time in which a producer can retry

ENQUEUE = """
if redis.call('EXISTS', KEYS[2]) == 1 then return end
redis.call('XADD', KEYS[1], '*', 'payload', ARGV[1])
redis.call('SET', KEYS[2], 1, 'EX', ARGV[2])
"""
# Abandoned jobs come first: their worker has died, or never received the reply that delivered them.
TAKE = """
local claimed = redis.call('XAUTOCLAIM', KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4], 'COUNT', 1)
local job = claimed[2][1]
if not job then
  local new = redis.call('XREADGROUP', 'GROUP', ARGV[1], ARGV[2], 'COUNT', 1, 'STREAMS', KEYS[1], '>')
  job = new and new[1][2][1]
end
if not job then return {claimed[1]} end
return {claimed[1], job[1], job[2][2]}
"""
# A job is pending only until its first XACK, so its result is stored once, even after a redelivery.
FINISH = """
if redis.call('XPENDING', KEYS[1], ARGV[1], ARGV[2], ARGV[2], 1)[1] then
  redis.call('RPUSH', KEYS[2], ARGV[3])
  redis.call('XACK', KEYS[1], ARGV[1], ARGV[2])
  redis.call('XDEL', KEYS[1], ARGV[2])
end
"""


class Job(NamedTuple):
    id: str
    payload: str


class Queue:
    """A job that is not finished within `redeliver_after_ms` is delivered again."""

    def __init__(self, kvorum: RetryingClient, name: str, redeliver_after_ms: int = 30_000) -> None:
        self.kvorum = kvorum
        self.stream, self.results = f"{{{name}}}:jobs", f"{{{name}}}:results"
        self.redeliver_after_ms = redeliver_after_ms
        self.cursor = "0-0"  # where the search for abandoned jobs continues
        try:
            kvorum("XGROUP", "CREATE", self.stream, GROUP, 0, "MKSTREAM")
        except redis.ResponseError as error:
            if "already exists" not in str(error):
                raise

    def enqueue(self, payload: str, idempotency_key: str) -> None:
        self.kvorum("EVAL", ENQUEUE, 2, self.stream, f"{self.stream}:{idempotency_key}", payload, REMEMBER_S)

    def take(self, worker: str) -> Job | None:
        """Returns None if no job is available now."""
        # One call looks at only ten pending jobs. Without a job, go on until a whole pass is done.
        whole_pass = False
        while True:
            whole_pass |= self.cursor == "0-0"
            self.cursor, *job = self.kvorum("EVAL", TAKE, 1, self.stream, GROUP, worker,
                                            self.redeliver_after_ms, self.cursor)
            if job:
                return Job(*job)
            if whole_pass and self.cursor == "0-0":
                return None

    def finish(self, job: Job, result: str) -> None:
        self.kvorum("EVAL", FINISH, 2, self.stream, self.results, GROUP, job.id, result)


def main() -> None:
    queue = Queue(RetryingClient(sys.argv[1:] or LOCAL_CLUSTER), "mail")
    for address in ("ada@example.com", "bob@example.com"):
        queue.enqueue(address, uuid.uuid4().hex)
    while job := queue.take("worker-1"):
        print("sending mail to", job.payload)
        queue.finish(job, f"sent to {job.payload}")


if __name__ == "__main__":
    main()
