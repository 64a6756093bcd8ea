# SPDX-License-Identifier: Apache-2.0
"""Runs HAProxy with the file of `kvorum-tool init`, for the benchmarks and tests. Only its addresses change."""
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

HAPROXY = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
BUILT_TOOL = Path(__file__).resolve().parents[1] / "build/release/bin/kvorum-tool"


@dataclass(frozen=True)
class Backend:
    number: int  # HAProxy calls it node1, node2 and so on
    port: int
    metrics_port: int | None = None  # None: a server without /readyz, whose check is a connection
    host: str = "127.0.0.1"


def file_of_init(tool: Path) -> str:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([tool, "init", f"{folder}/files", "localhost:7000"], check=True, capture_output=True)
        return Path(folder, "files/haproxy.cfg").read_text()


def configure_haproxy(folder: str, port: int, backends: Iterable[Backend], tool: Path, more: str = "",
                      most_clients: int = 400) -> list[str]:
    """Writes the configuration into `folder`. Returns the command that runs HAProxy in the foreground.
    `more`: lines for the section `global`, which the file leaves to the machine's own configuration."""
    if not HAPROXY:
        raise FileNotFoundError("haproxy is missing: scripts/install-packages test")
    text, server = file_of_init(tool).replace(":6379\n", f":{port}\n").split("  server ")
    options = server.partition(" port 7003")[2]
    for backend in backends:
        check = f" port {backend.metrics_port}" if backend.metrics_port else ""
        text += f"  server node{backend.number} {backend.host}:{backend.port}{check}{options}"
        if not check:
            text = text.replace("  option httpchk GET /readyz\n", "")
    config = Path(folder, "haproxy.cfg")
    config.write_text(f"global\n  nbthread 1\n  maxconn {most_clients}\n{more}{text}")
    return [HAPROXY, "-db", "-f", str(config)]
