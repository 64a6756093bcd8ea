# SPDX-License-Identifier: Apache-2.0
"""conditional_write.py [host:proxy-port ...]: an idempotent write and a fenced write, without a script."""
import sys
import uuid

from retrying_client import LOCAL_CLUSTER, RetryingClient

REMEMBER_S = 24 * 3600  # must exceed the time in which a request can be retried


def deposit(kvorum: RetryingClient, account: str, amount: int, idempotency_key: str) -> None:
    """When this returns, the deposit has been made once: by this call, or by an earlier one."""
    token = f"{{{account}}}:request:{idempotency_key}"
    kvorum.transaction(("SET", token, 1, "EX", REMEMBER_S), ("INCRBY", f"{{{account}}}:balance", amount),
                       only_if=("NX", token))


def write_as_holder(kvorum: RetryingClient, name: str, owner: str, text: str) -> bool:
    """False: `owner` does not hold the lock now, and must stop its work."""
    replies = kvorum.transaction(("SET", f"{{{name}}}:text", text), only_if=("IFEQ", f"{{{name}}}:owner", owner))
    return replies is not None


def main() -> None:
    kvorum = RetryingClient(sys.argv[1:] or LOCAL_CLUSTER)
    key = uuid.uuid4().hex
    for _ in range(2):
        deposit(kvorum, "bob", 10, key)
    print("balance after a deposit and its retry:", kvorum("GET", "{bob}:balance"))
    kvorum("SET", "{draft}:owner", "ada", "NX", "PX", 10_000)
    for owner in ("ada", "bob"):
        print(f"write by {owner}:", "accepted" if write_as_holder(kvorum, "draft", owner, "hello") else "rejected")


if __name__ == "__main__":
    main()
