# SPDX-License-Identifier: Apache-2.0
"""config_watch.py [host:proxy-port ...]: a local copy of some strings that follows their changes."""
import sys

from retrying_client import LOCAL_CLUSTER, RetryingClient


def number_of(event_id: str) -> int:
    return int(event_id.partition("-")[2])


class Watch:
    """`values` mirrors the strings whose keys begin with {name}:. `name` must have no glob characters."""

    def __init__(self, kvorum: RetryingClient, name: str) -> None:
        self.kvorum = kvorum
        self.stream, self.prefix = f"{{{name}}}-changes", f"{{{name}}}:"
        self.values: dict[str, str] = {}
        self.reload()

    def reload(self) -> None:
        # The position comes first, so every change during the scan is read again as an event.
        self.position: str = self.kvorum("XCAPTURE", self.stream, "PREFIX", self.prefix, "VALUES", "MAXBYTES", "1mb")
        self.values.clear()
        cursor = None
        while cursor != "0":
            cursor, keys = self.kvorum("SCAN", cursor or 0, "MATCH", f"{self.prefix}*", "COUNT", 1000)
            for key in keys:
                self.store(key, None)

    def store(self, key: str, value: str | None) -> None:
        # Without a value in the event, the key is gone, or its value is too long.
        value = self.kvorum("GET", key) if value is None else value
        if value is None:
            self.values.pop(key, None)
        else:
            self.values[key] = value

    def follow(self, wait_ms: int = 5000) -> None:
        """Applies the next changes. After a failover it continues where it was."""
        reply = self.kvorum("XREAD", "COUNT", 1000, "BLOCK", wait_ms, "STREAMS", self.stream, self.position)
        for event_id, words in reply[0][1] if reply else ():
            event = dict(zip(words[::2], words[1::2], strict=True))
            if number_of(event_id) != number_of(self.position) + 1 or not event["key"]:
                self.reload()  # after a gap, a flush or a change of the rule
                return
            self.store(event["key"], None if event["event"] == "expired" else event.get("value"))
            self.position = event_id


def main() -> None:
    kvorum = RetryingClient(sys.argv[1:] or LOCAL_CLUSTER)
    kvorum("SET", "{config}:colour", "red")
    watch = Watch(kvorum, "config")
    print(watch.values)
    kvorum("SET", "{config}:colour", "green")
    watch.follow()
    print(watch.values)


if __name__ == "__main__":
    main()
