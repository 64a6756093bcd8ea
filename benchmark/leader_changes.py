# SPDX-License-Identifier: Apache-2.0
"""The changes of a shard's leader and their reasons, from RAFT EVENTS of all its nodes."""
from collections.abc import Iterable
from typing import Any

from peers import ask

KEPT_EVENTS = 1024  # by a node


class LeaderChanges:
    """Begins when the shard has its first leader. `ports`: of the nodes 1, 2 and so on."""

    def __init__(self, ports: Iterable[int]) -> None:
        self.ports = list(ports)
        self.events: dict[tuple[object, ...], dict[str, Any]] = {}  # by node and content
        self.collect()
        self.first_term = max(event["term"] for event in self.events.values())

    def collect(self) -> None:
        """Call it regularly, because a node keeps only its latest events."""
        for node, port in enumerate(self.ports, 1):
            for reply in ask(port, "RAFT", "EVENTS", KEPT_EVENTS) or []:
                words = [word.decode() if isinstance(word, bytes) else word for word in reply]
                self.events[node, *words] = dict(zip(words[::2], words[1::2], strict=True), node=node)

    def lines(self) -> list[str]:
        lines = []
        reasons: dict[int, str] = {}  # the latest of each node that is still without a leader
        # A node may follow within the same millisecond as the election.
        for event in sorted(self.events.values(), key=lambda event: (event["time"], event["event"] == "follows")):
            node = event["node"]
            match event["event"]:
                case "hands-over":
                    reasons[node] = f"node {node} transferred leadership ({event['why']})"
                case "leader-lost":
                    reasons.setdefault(node, f"node {node} lost its leader, node {event['leader']}")
                case "elected":
                    if event["term"] > self.first_term:
                        lines.append(f"{event['time']}: node {node} was elected in term {event['term']}: "
                                     f"{'; '.join(reasons.values()) or 'no reason was recorded'}")
                    reasons.clear()
                case "follows":
                    reasons.pop(node, None)
        return lines
