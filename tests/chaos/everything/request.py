# SPDX-License-Identifier: Apache-2.0
"""A request of a workload, and what became of it."""
import dataclasses
import enum

from kvorum_cluster import ReplyError

# Errors that promise that the command was not executed.
REFUSALS = {"MOVED", "CLUSTERDOWN", "TRYAGAIN", "LOADING", "EXECABORT"}


class Outcome(enum.Enum):
    DONE = "done"
    REFUSED = "refused"
    INDOUBT = "in doubt"
    DISCONNECTED = "disconnected"


class Route(enum.Enum):
    LEADER = "the leader"
    FOLLOWER = "a follower's proxy port"
    OTHER_SHARD = "another shard's proxy port"


@dataclasses.dataclass
class Request:
    """One command, or the commands of a transaction from MULTI to EXEC."""

    commands: list[tuple]
    note: object = None  # for the workload's own check
    expected_error: str | None = None
    # The client fills in the rest.
    workload: str = ""
    tag: str = ""
    connection: int = 0
    route: Route | None = None  # according to the last known leaders
    sent: float = 0.0  # time.monotonic(), the same for a whole pipeline
    answered: float | None = None
    outcome: Outcome = Outcome.DISCONNECTED
    reply: object = None  # to the last command
    raw_reply: bytes = b""

    @property
    def done(self):
        return self.outcome is Outcome.DONE

    def __str__(self):
        commands = "; ".join(" ".join(map(str, command)) for command in self.commands)
        return (f"[{commands}] on connection {self.connection} to {self.route and self.route.value}, "
                f"sent at {self.sent:.3f}: {self.outcome.value} {self.raw_reply[:200]}")


def single(*command, **more):
    return Request([command], **more)


def transaction(*commands, **more):
    return Request([("MULTI",), *commands, ("EXEC",)], **more)


def outcome_of(reply):
    word = reply.word if isinstance(reply, ReplyError) else None
    return Outcome.REFUSED if word in REFUSALS else Outcome.INDOUBT if word == "INDOUBT" else Outcome.DONE
