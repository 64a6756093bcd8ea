# SPDX-License-Identifier: Apache-2.0
"""A running HAProxy, controlled through its runtime API. Its servers are named node1, node2 and so on."""
import csv
import socket
import subprocess
import sys
from pathlib import Path
from typing import Self

from kvorum_cluster import PATIENCE_S, die_with_parent, free_port, wait_until

sys.path.append(str(Path(__file__).resolve().parents[2] / "benchmark"))
from haproxy import BUILT_TOOL, Backend, configure_haproxy  # noqa: E402


class Balancer:
    def __init__(self, folder: str, backends: list[Backend], tool: Path = BUILT_TOOL) -> None:
        self.port, self.api_port = free_port(), free_port()
        self.log = Path(folder, "haproxy.log")
        api = f"  stats socket ipv4@127.0.0.1:{self.api_port} level admin\n"
        self.command = configure_haproxy(folder, self.port, backends, tool, api)

    def __enter__(self) -> Self:
        with self.log.open("w") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, preexec_fn=die_with_parent)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def ask(self, command: str) -> str:
        with socket.create_connection(("127.0.0.1", self.api_port), PATIENCE_S) as api, api.makefile() as reply:
            api.sendall(f"{command}\n".encode())
            return reply.read().strip()

    def change(self, command: str, number: int) -> None:
        if refusal := self.ask(f"{command} server kvorum/node{number}"):
            raise RuntimeError(f"HAProxy refuses {command}: {refusal}")

    def servers(self) -> list[dict[str, str]]:
        return [row for row in csv.DictReader(self.ask("show stat").splitlines()) if row["svname"].startswith("node")]

    def connections(self) -> list[int]:
        """How many connections each node has been chosen for."""
        return [int(server["lbtot"]) for server in self.servers()]

    def wait_until_all_up(self) -> None:
        wait_until(lambda: all(server["status"] == "UP" for server in self.servers()), "HAProxy uses all nodes")

    def disable(self, number: int) -> None:
        """Breaks the node's connections, and sends it no new ones."""
        self.change("disable", number)
        self.change("shutdown sessions", number)

    def enable(self, number: int) -> None:
        self.change("enable", number)
