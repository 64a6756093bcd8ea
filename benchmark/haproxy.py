# SPDX-License-Identifier: Apache-2.0
"""The configuration of HAProxy as a round-robin TCP load balancer, for benchmark/production and tests/compat."""
import os
import shutil
from collections.abc import Iterable
from pathlib import Path

HAPROXY = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
HAPROXY_CONFIG = """\
global
  nbthread 1
  maxconn 400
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


def readyz_backend(nodes: Iterable[tuple[int, int, int]]) -> list[str]:
    """`nodes`: the id, proxy port and metrics port of each Kvorum node."""
    return ["option httpchk GET /readyz",
            *(f"server node{number} 127.0.0.1:{proxy} port {metrics}" for number, proxy, metrics in nodes)]


def configure_haproxy(folder: str, port: int, backend: Iterable[str]) -> list[str]:
    """Writes the configuration into `folder`. Returns the command that runs HAProxy in the foreground."""
    if not HAPROXY:
        raise FileNotFoundError("haproxy is missing: scripts/install-packages test")
    config = Path(folder, "haproxy.cfg")
    config.write_text(HAPROXY_CONFIG.format(port=port) + "".join(f"  {line}\n" for line in backend))
    return [HAPROXY, "-db", "-f", str(config)]
