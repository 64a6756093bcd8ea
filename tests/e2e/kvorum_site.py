# SPDX-License-Identifier: Apache-2.0
"""An operator's shell, and the nodes that it starts from the files of kvorum-tool init."""
import json
import os
import re
import signal
import ssl
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from kvorum_cluster import PATIENCE_S, Client, ClusterClient, free_port, limited_to, wait_until
from kvorum_groups import fields_of

EXTRA = "wal-segment-size 1mb\nelection-timeout 500\ndivision-timeout 30000\n"


class Site(ExitStack):
    """Machines are numbered as the manual's kv1.example, kv2.example and so on."""

    def __init__(self, server: Path) -> None:
        super().__init__()
        self.server = server
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.files = self.folder / "prod"
        self.ports = {machine: free_port(4) for machine in range(1, 8)}
        self.configs: dict[int, Path] = {}
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        self.login: tuple[str, str] | None = None  # an ACL user and its password
        self.extra = EXTRA
        self.data_limit: int | None = None  # bytes of memory for each node that starts
        self.before_join: Callable[[Path], None] = lambda _folder: None
        self.callback(lambda: self.kill(*self.running))

    def run(self, line: str, code: int = 0, answer: str = "yes") -> str:
        """Runs a line of the manual, and starts the nodes that it asks for. Returns all its output."""
        line = re.sub(r"kv(\d)\.example(:6379)?", lambda found: f"127.0.0.1:{self.ports[int(found[1])]}", line)
        if self.login:
            line = f"export KVORUMTOOL_USER={self.login[0]} REDISCLI_AUTH={self.login[1]}; {line}"
        script = f"[ ! -e prod/env ] || . prod/env; exec <<<{answer}; {line.replace(' /backup/', ' ')}"
        output = ""
        with subprocess.Popen(["timeout", "120", "bash", "-c", script], cwd=self.folder, text=True,
                              env=dict(os.environ, PATH=f"{self.server.parent}:{os.environ['PATH']}"),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as shell:
            for printed in shell.stdout or ():
                output += printed
                if found := re.fullmatch(r"  kvorum-server (\S+_(\d+)(\.node\d+)?/kvorum.conf)\n", printed):
                    (machine,) = (number for number, port in self.ports.items() if port == int(found[2]))
                    self.configs[machine] = self.folder / found[1]
                    if found[3]:
                        self.before_join(self.configs[machine].parent)
                        self.start(machine)
        assert shell.returncode == code, f"{line}: exit code {shell.returncode}\n{output}"
        return output

    def start(self, *machines: int, server: str | None = None) -> None:
        for machine in machines:
            config = self.configs[machine]
            config.write_text(config.read_text().replace(self.extra, "") + self.extra)
            with config.with_name("log").open("ab") as log:
                self.running[machine] = subprocess.Popen([server or self.server, config], stdout=log, stderr=log,
                                                         preexec_fn=limited_to(self.server, self.data_limit))

    def stop(self, *machines: int) -> None:
        for machine in machines:
            self.running[machine].terminate()
            code = self.running[machine].wait(PATIENCE_S)
            assert code == 0, f"machine {machine}: exit code {code}"
            del self.running[machine]

    def kill(self, *machines: int) -> None:
        for machine in machines:
            process = self.running.pop(machine)
            process.send_signal(signal.SIGKILL)
            process.wait()

    def connect(self, port: int) -> Client:
        tls = ssl.create_default_context(cafile=self.files / "ca.crt")
        tls.load_cert_chain(self.files / "client.crt", self.files / "client.key")
        client = Client(port, tls=tls)
        client("AUTH", *(self.login or [(self.files / "password").read_text().strip()]))
        return client

    def send(self, *argv: object) -> Any:
        with ClusterClient([self.ports[machine] for machine in self.running], open_client=self.connect) as client:
            return client(*argv)

    def info(self, machine: int) -> dict[str, Any]:
        with self.connect(self.ports[machine]) as client:
            return dict(fields_of(client("RAFT", "INFO")))

    def shards(self, field: str) -> list[Any]:
        """Waits until the cluster is healthy."""
        def healthy() -> Any:
            status = json.loads(self.run("kvorum-tool status --json 2>/dev/null || true"))
            return status["healthy"] and status["shards"]
        return [shard[field] for shard in wait_until(healthy, "a healthy cluster", pause=0.2)]
