# SPDX-License-Identifier: Apache-2.0
"""A client that retries a command on the next node until it gets a definite reply.

A retry can execute a command twice. So send only commands that are safe to repeat.
"""
import os
import time
from collections.abc import Callable, Sequence
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

LOCAL_CLUSTER = ("127.0.0.1:6479", "127.0.0.1:6480", "127.0.0.1:6481")  # proxy ports of `make cluster`
# Longer than a node waits for a leader (5 s) and then for the outcome of a write (5 s).
SOCKET_TIMEOUT_S = 15
RETRY_PAUSE_S = 0.05


def is_transient(error: Exception) -> bool:
    """Whether the same command may succeed later, or on another node."""
    if isinstance(error, redis.AuthenticationError):
        return False
    # redis-py reports LOADING as a ConnectionError. Older versions leave the other prefixes in the text.
    kinds = (redis.ConnectionError, redis.TimeoutError, redis.exceptions.ClusterDownError,
             redis.exceptions.TryAgainError)
    return isinstance(error, kinds) or str(error).startswith(("INDOUBT", "CLUSTERDOWN", "TRYAGAIN"))


class RetryingClient:
    """Call it with a command. `addresses` are the nodes' proxy ports. Use one instance per thread.

    `options` go to redis.Redis, for example ssl=True. The default login comes from the environment
    variables REDIS_USER and REDISCLI_AUTH, and the default certificates from those that prod/env sets.
    """

    def __init__(self, addresses: Sequence[str], give_up_after_s: float = 60, **options: Any) -> None:
        options.setdefault("username", os.environ.get("REDIS_USER"))
        options.setdefault("password", os.environ.get("REDISCLI_AUTH"))
        if "KVORUMTOOL_CACERT" in os.environ:
            options = {"ssl": True, "ssl_check_hostname": True,
                       "ssl_ca_certs": os.environ["KVORUMTOOL_CACERT"],
                       "ssl_certfile": os.environ.get("KVORUMTOOL_CERT"),
                       "ssl_keyfile": os.environ.get("KVORUMTOOL_KEY"), **options}
        self.give_up_after_s = give_up_after_s
        self.nodes = [
            redis.Redis(host=host, port=int(port), decode_responses=True, socket_connect_timeout=1,
                        socket_timeout=SOCKET_TIMEOUT_S, retry=Retry(NoBackoff(), 0), **options)
            for host, _, port in (address.rpartition(":") for address in addresses)]
        for node in self.nodes:
            node.response_callbacks.clear()  # raw replies, which do not depend on the redis-py version

    def __call__(self, *command: str | int) -> Any:
        """Returns the reply. After a transient error is raised, the outcome of the command is unknown."""
        return self.retry(lambda node: node.execute_command(*command))

    def transaction(self, *commands: Sequence[str | int], only_if: Sequence[str]) -> Any:
        """Returns the replies, or None if a condition of `only_if` has failed."""
        def send(node: redis.Redis) -> Any:
            # The library's own transactions end with a plain EXEC.
            pipeline = node.pipeline(transaction=False)
            for command in (("MULTI",), *commands, ("EXEC", *only_if)):
                pipeline.execute_command(*command)
            replies = pipeline.execute(raise_on_error=False)
            if error := next((reply for reply in replies if isinstance(reply, Exception)), None):
                raise error
            return replies[-1]
        return self.retry(send)

    def retry(self, send: Callable[[redis.Redis], Any]) -> Any:
        deadline = time.monotonic() + self.give_up_after_s
        while True:
            try:
                return send(self.nodes[0])
            except redis.RedisError as error:
                if not is_transient(error) or time.monotonic() > deadline:
                    raise
            self.nodes.append(self.nodes.pop(0))
            time.sleep(RETRY_PAUSE_S)

    def close(self) -> None:
        for node in self.nodes:
            node.connection_pool.disconnect()
