# SPDX-License-Identifier: Apache-2.0
"""What the phases need from a measured system, and the HAProxy in front of it."""
from collections.abc import Sequence
from pathlib import Path
from typing import Protocol

from haproxy import Backend, configure_haproxy
from peers import System, free_port

from production.node import Node


class Contestant(Protocol):
    """Its constructor starts the nodes. `raft`: it elects leaders, and its nodes compare digests."""
    title: str
    raft: bool

    @property
    def nodes(self) -> Sequence[Node]: ...

    def backends(self) -> list[Backend]: ...

    def backup_command(self, follower: Node, file: Path) -> list[str]: ...

    def prepare_replacement(self, dead: Node, leader: Node) -> bool:
        """Makes the next start of `dead` that of a new member. False: try again."""


def start_haproxy(system: System, contestant: Contestant, tool: Path) -> int:
    """Returns the port for clients."""
    port: int = free_port()
    system.start(configure_haproxy(system.folder, port, contestant.backends(), tool))
    return port
