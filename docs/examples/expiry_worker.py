# SPDX-License-Identifier: Apache-2.0
"""expiry_worker.py [host:proxy-port ...]: a worker that gets each expired key with its last value."""
import sys
from collections.abc import Callable

import redis
from retrying_client import LOCAL_CLUSTER, RetryingClient

STREAM, PREFIX, GROUP = "{shop}timeouts", "{shop}order:", "workers"


def prepare(kvorum: RetryingClient) -> None:
    """Call it at each start, before the first order."""
    kvorum("XCAPTURE", STREAM, "PREFIX", PREFIX, "EVENTS", "x", "VALUES", "MAXBYTES", "8mb")
    try:
        kvorum("XGROUP", "CREATE", STREAM, GROUP, 0, "MKSTREAM")
    except redis.ResponseError as error:
        if "already exists" not in str(error):
            raise


def work(kvorum: RetryingClient, worker: str, handle: Callable[[str, str | None], None], wait_ms: int = 5000) -> None:
    """Handles the next expiries. A worker keeps its name when it restarts."""
    read = ("XREADGROUP", "GROUP", GROUP, worker, "COUNT", 100)
    # Pending events come first: the worker has crashed, or the reply that delivered them was lost.
    events = kvorum(*read, "STREAMS", STREAM, 0)[0][1]
    if not events and (reply := kvorum(*read, "BLOCK", wait_ms, "STREAMS", STREAM, ">")):
        events = reply[0][1]
    for event_id, words in events:
        event = dict(zip(words[::2], words[1::2], strict=True)) if words else {}  # none if it was trimmed
        if event.get("event") == "expired":
            handle(event["key"], event.get("value"))
        kvorum("XACK", STREAM, GROUP, event_id)


def main() -> None:
    kvorum = RetryingClient(sys.argv[1:] or LOCAL_CLUSTER)
    prepare(kvorum)
    kvorum("SET", f"{PREFIX}7", "unpaid", "PX", 100)
    expired: dict[str, str | None] = {}
    while not expired:
        work(kvorum, "worker-1", expired.__setitem__)
    print(expired)


if __name__ == "__main__":
    main()
