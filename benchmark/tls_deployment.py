# SPDX-License-Identifier: Apache-2.0
"""The cluster of `kvorum-tool init --tls`, and a Valkey with its certificates and password, each behind HAProxy."""
import json
import ssl
import subprocess
from pathlib import Path
from typing import Any

from command_lines import ALWAYS, redis_command, words
from haproxy import Backend, configure_haproxy
from peers import Client, ReplyError, System, free_port, started, wait_until

DATA = ("--keys", 10_000, "--value-size", 100)


class Deployment:
    def __init__(self, programs: Path, folder: Path, most_clients: int) -> None:
        self.programs, self.files, self.most_clients = programs, folder / "files", most_clients
        ports = [free_port(4) for _ in range(3)]
        subprocess.run([programs / "kvorum-tool", "init", self.files, *(f"127.0.0.1:{port}" for port in ports),
                        "--tls"], check=True, capture_output=True)
        self.nodes = [self.files / f"127.0.0.1_{port}" for port in ports]
        self.backends = [Backend(number, port + 1, port + 3) for number, port in enumerate(ports, 1)]
        self.password = (self.files / "password").read_text().strip()
        self.context = ssl.create_default_context(cafile=self.files / "ca.crt")
        self.context.load_cert_chain(self.files / "client.crt", self.files / "client.key")

    def ask(self, port: int, *argv: object) -> Any:
        """The reply, or None."""
        try:
            with Client(port, tls=self.context) as client:
                client("AUTH", self.password)
                return client(*argv)
        except (OSError, ReplyError):
            return None

    def term(self) -> int:
        fields = self.ask(self.backends[0].port, "RAFT", "INFO")
        return int(fields[fields.index(b"term") + 1])

    def load(self, port: int, *options: object, is_crowd: bool = False) -> Any:
        """The result of kvorum-bench. A crowd may have errors. It stands for other machines, so it gives way."""
        argv = words(*(("chrt", "--idle", 0) if is_crowd else ()), self.programs / "kvorum-bench", "--port", port,
                     "--credentials", self.files, "--json", *DATA, *options)
        return json.loads(subprocess.run(argv, stdout=subprocess.PIPE, check=not is_crowd).stdout)

    def behind_haproxy(self, commands: list[list[str]], backends: list[Backend]) -> Any:
        """A system with data, whose last process is HAProxy."""
        def make(system: System) -> None:
            for command in commands:
                system.start(command)
            wait_until(lambda: all(self.ask(one.port, "SET", "ready", 1) for one in backends), "the servers")
            self.load(backends[0].port, "--fill")
            port = free_port()
            system.start(configure_haproxy(system.folder, port, backends, self.programs / "kvorum-tool",
                                           most_clients=self.most_clients))
            system.serve(lambda: self.ask(port, "PING") and port)
        return started(make)(self.files.parent)

    def kvorum(self, server: Path) -> Any:
        return self.behind_haproxy([words(server, node / "kvorum.conf") for node in self.nodes], self.backends)

    def valkey(self, command: list[str]) -> Any:
        port, node = free_port(), self.nodes[0]
        return self.behind_haproxy([redis_command(
            command, 0, *ALWAYS, "--requirepass", self.password, "--tls-port", port, "--tls-ca-cert-file",
            node / "ca.crt", "--tls-cert-file", node / "node.crt", "--tls-key-file", node / "node.key")],
            [Backend(1, port)])
