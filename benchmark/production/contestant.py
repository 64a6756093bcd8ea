# SPDX-License-Identifier: Apache-2.0
"""What the phases need from a measured system, and the HAProxy in front of it."""
import os
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Protocol

from peers import System, free_port

from production.node import Node

HAPROXY = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
HAPROXY_CONFIG = """\
global
  nbthread 1
  maxconn 100
listen nodes
  mode tcp
  bind 127.0.0.1:{port}
  balance roundrobin
  retries 3
  option redispatch 1
  timeout connect 1s
  timeout check 5s
  timeout client 10m
  timeout server 10m
  default-server check inter 500ms rise 1 fall 2 on-marked-down shutdown-sessions
"""


class Contestant(Protocol):
    """Its constructor starts the nodes. `raft`: it elects leaders, and its nodes compare digests."""
    title: str
    raft: bool

    @property
    def nodes(self) -> Sequence[Node]: ...

    def backend(self) -> list[str]:
        """HAProxy's health check and servers."""

    def backup_command(self, follower: Node, file: Path) -> list[str]: ...

    def prepare_replacement(self, dead: Node, leader: Node) -> bool:
        """Makes the next start of `dead` that of a new member. False: try again."""


def start_haproxy(system: System, contestant: Contestant) -> int:
    """Returns the port for clients."""
    port: int = free_port()
    config = Path(system.folder, "haproxy.cfg")
    config.write_text(HAPROXY_CONFIG.format(port=port) + "".join(f"  {line}\n" for line in contestant.backend()))
    system.start([HAPROXY, "-db", "-f", config])
    return port
