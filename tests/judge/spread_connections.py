# SPDX-License-Identifier: Apache-2.0
"""A connection to a proxy port and its twin at the reference server. Each method compares what the two receive."""
from kvorum_cluster import RawClient
from route_pipelines import Step
from route_replies import agree, split

TIMEOUT_S = 60
PONGS = (b"+PONG\r\n", b"*2\r\n$4\r\npong\r\n$0\r\n\r\n")


def step(*words: str | int, compare: str = "exact") -> Step:
    return Step(tuple(str(word).encode() for word in words), compare)


def until_pong(client: RawClient) -> list[bytes]:
    client.send(["PING"])
    frames = []
    while (frame := client.read_raw()[1]) not in PONGS:
        frames.append(frame)
    return frames


def by_subscription(messages: list[bytes]) -> list[bytes]:
    """Keeps the order for each channel and pattern. Redis tries the patterns in the order of a hash table."""
    return sorted(messages, key=lambda message: split(message)[1][:-1])


def without_name_order(confirmations: list[bytes]) -> object:
    frames = [split(confirmation)[:2] for confirmation in confirmations]
    return [(line, parts[::2]) for line, parts in frames], sorted(parts[1:2] for _, parts in frames)


def require(same: bool, ours: object, theirs: object) -> None:
    if not same:
        raise AssertionError(f"kvorum: {ours!r}\n  redis:  {theirs!r}")


class Twins:
    """`history` gets a line for each command."""

    def __init__(self, node: int, ports: tuple[int, int], protocol: int, history: list[str]) -> None:
        self.node, self.history = node, history
        self.clients = [RawClient(port, timeout=TIMEOUT_S) for port in ports]
        self.ids = [client.pipeline([("HELLO", protocol), ("CLIENT", "ID")])[1] for client in self.clients]

    def close(self) -> None:
        for client in self.clients:
            client.close()

    def note(self, text: str) -> None:
        self.history.append(f"node {self.node}, client {self.ids[0]}: {text}")

    def send(self, *steps: Step) -> None:
        self.note("; ".join(b" ".join(each.command).decode() for each in steps))
        for client in self.clients:
            client.socket.sendall(b"".join(client.encode(each.command) for each in steps))

    def compare_replies(self, *steps: Step) -> None:
        self.send(*steps)
        for each in steps:
            ours, theirs = (client.read_raw()[1] for client in self.clients)
            require(agree(each, ours, theirs) and not theirs.startswith(b"-"), ours, theirs)

    def compare_confirmations(self, name: str, *subjects: str) -> None:
        """For SUBSCRIBE and its relatives. Without arguments, the order of the channels is unspecified."""
        self.send(step(name, *subjects))
        ours, theirs = map(until_pong, self.clients)
        require(ours == theirs if subjects else without_name_order(ours) == without_name_order(theirs), ours, theirs)

    def compare_messages(self) -> int:
        """Waits for as many messages as the reference server has delivered, and returns their number."""
        kvorum, redis = self.clients
        theirs = until_pong(redis)
        try:
            ours = [kvorum.read_raw()[1] for _ in theirs] + until_pong(kvorum)
        except TimeoutError:
            raise AssertionError(f"node {self.node} has not delivered all of {theirs}") from None
        require(by_subscription(ours) == by_subscription(theirs), ours, theirs)
        return len(theirs)
