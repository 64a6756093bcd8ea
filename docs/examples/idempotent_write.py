# SPDX-License-Identifier: Apache-2.0
"""idempotent_write.py [host:proxy-port ...]: a write that takes effect exactly once."""
import sys
import uuid

from retrying_client import LOCAL_CLUSTER, RetryingClient

REMEMBER_S = 24 * 3600  # must exceed the time in which a request can be retried

# The write and the record of it are one Raft log entry, so a failover keeps both or neither.
DEPOSIT = """
local result = redis.call('GET', KEYS[2])
if result then return result end
redis.call('INCRBY', KEYS[1], ARGV[1])
result = redis.call('GET', KEYS[1])  -- as a string, because Lua numbers have only 53 bits
redis.call('SET', KEYS[2], result, 'EX', ARGV[2])
return result
"""


def deposit(kvorum: RetryingClient, account: str, amount: int, idempotency_key: str) -> int:
    """Returns the new balance. A repeated call with the same key returns the first call's result."""
    keys = (f"{{{account}}}:balance", f"{{{account}}}:request:{idempotency_key}")
    return int(kvorum("EVAL", DEPOSIT, 2, *keys, amount, REMEMBER_S))


def main() -> None:
    kvorum = RetryingClient(sys.argv[1:] or LOCAL_CLUSTER)
    key = uuid.uuid4().hex
    print("balance after the deposit:", deposit(kvorum, "alice", 10, key))
    print("balance after a retry:", deposit(kvorum, "alice", 10, key))


if __name__ == "__main__":
    main()
