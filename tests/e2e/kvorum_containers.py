# SPDX-License-Identifier: Apache-2.0
"""Runs nodes with the environment of a container, for the tests of the files in deploy/.

A loopback address stands for each container, a free port for each of its ports, and a temporary folder for each
volume. Values are translated and never supplied, so a setting that the file lacks is missing in the node, too.
"""
import re
from pathlib import Path

from kvorum_cluster import Cluster, free_port
from kvorum_peer import QUESTION, TlsLink


class Containers(Cluster):
    """`names`: the node of each host name that resolves in the containers' network."""

    def __init__(self, binaries: Path, source: Path, names: dict[str, int]) -> None:
        super().__init__(binaries / "kvorum-server", nodes=len(set(names.values())), start=False, patient=False)
        self.names = names
        self.configuration = source / "deploy/docker/kvorum.conf"
        self.ports: dict[tuple[int, int], int] = {}
        for node in self.nodes.values():
            node.host = f"127.0.0.1{node.number}"

    def port(self, number: int, port: str) -> int:
        """The free port that stands for this port of the node's container."""
        assert port.isdigit() and 0 < int(port) < 65536, f"{port} is not a port"
        if (number, int(port)) not in self.ports:
            self.ports[number, int(port)] = free_port()
        return self.ports[number, int(port)]

    def member(self, word: str) -> str:
        """Translates [id=]host:port@peer-port."""
        parts = re.fullmatch(r"(\d+=|)(.+):(.+)@(.+)", word)
        assert parts and parts[2] in self.names, f"{word} names none of {list(self.names)}"
        number = self.names[parts[2]]
        return f"{parts[1]}{self.nodes[number].host}:{self.port(number, parts[3])}@{self.port(number, parts[4])}"

    def environment(self, number: int, variables: dict[str, str], mounts: dict[str, str]) -> list[str]:
        """NAME=value for `env`. `mounts`: the folder that stands for each mount point."""
        # The addresses and the path in the image's configuration file need translation, too.
        image = {"KVORUM_" + name.upper().replace("-", "_"): value for name, value in
                 re.findall(r"^(bind|metrics-bind|dir) (.*)", self.configuration.read_text(), re.M)}
        words = []
        for name, value in (image | variables).items():
            if name.endswith("_BIND"):
                assert "0.0.0.0" in value.split(), f"other containers cannot connect with {name}={value}"
                value = self.nodes[number].host
            elif name.endswith("_PORT"):
                value = str(self.port(number, value))
            elif name.endswith(("_NODES", "_ADDRESS")):
                value = " ".join(map(self.member, value.split()))
            elif value.startswith("/"):
                value = in_volume(value, mounts)
            words.append(f"{name}={value}")
        return words

    def accepts_secret(self, number: int, secret: str) -> bool:
        """Nodes on loopback also start without a secret, so only a handshake shows that they have one."""
        node = self.nodes[number]
        with TlsLink(TlsLink.connect(node.peer_port, node.host), secret=secret) as peer:
            verdict: bytes = peer.greet(QUESTION, cluster=0, sender=99, to=0, disk=0)
        assert verdict in (b"W", b"S"), f"the verdict is {verdict!r}"
        return verdict == b"W"


def in_volume(path: str, mounts: dict[str, str]) -> str:
    for point, folder in mounts.items():
        if Path(path).is_relative_to(point):
            return str(folder / Path(path).relative_to(point))
    raise AssertionError(f"{path} is in none of the volumes at {list(mounts)}")
