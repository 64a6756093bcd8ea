# SPDX-License-Identifier: Apache-2.0
"""fenced_lock.py [host:proxy-port ...]: a lock with a fencing token."""
import sqlite3
import sys
import time
import uuid

from retrying_client import LOCAL_CLUSTER, RetryingClient

# Safe to repeat: the current owner gets its own token again.
ACQUIRE = """
local holder = redis.call('HMGET', KEYS[1], 'owner', 'token')
if holder[1] == ARGV[1] then return tonumber(holder[2]) end
if holder[1] then return 0 end
local token = redis.call('INCR', KEYS[2])
redis.call('HSET', KEYS[1], 'owner', ARGV[1], 'token', token)
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return token
"""
RELEASE = """
if redis.call('HGET', KEYS[1], 'token') == ARGV[1] then redis.call('DEL', KEYS[1]) end
"""


def acquire(kvorum: RetryingClient, name: str, ttl_ms: int) -> int:
    """Waits for the lock. Returns a token that is greater than that of every earlier holder."""
    owner = uuid.uuid4().hex
    keys = (f"{{{name}}}:lock", f"{{{name}}}:token")
    while not (token := int(kvorum("EVAL", ACQUIRE, 2, *keys, owner, ttl_ms))):
        time.sleep(0.02)
    return token


def release(kvorum: RetryingClient, name: str, token: int) -> None:
    """Does nothing if the lock has expired, so it never releases somebody else's."""
    kvorum("EVAL", RELEASE, 1, f"{{{name}}}:lock", token)


class Report:
    """The resource that the lock protects. It checks the token and writes in one atomic step."""

    def __init__(self) -> None:
        self.database = sqlite3.connect(":memory:", isolation_level=None)
        self.database.execute("CREATE TABLE report AS SELECT 0 AS token, '' AS text")

    def write(self, token: int, text: str) -> bool:
        update = "UPDATE report SET token = :token, text = :text WHERE token <= :token"
        return self.database.execute(update, {"token": token, "text": text}).rowcount == 1


def main() -> None:
    kvorum = RetryingClient(sys.argv[1:] or LOCAL_CLUSTER)
    report = Report()
    stalled = acquire(kvorum, "report", ttl_ms=200)  # this holder stalls until its lock has expired
    current = acquire(kvorum, "report", ttl_ms=10_000)
    for token in (current, stalled):
        print(f"write with token {token}:", "accepted" if report.write(token, "text") else "rejected")
    release(kvorum, "report", current)


if __name__ == "__main__":
    main()
