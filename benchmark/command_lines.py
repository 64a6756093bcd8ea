# SPDX-License-Identifier: Apache-2.0
"""The command line of one node of each system, for the benchmarks and tests/compat.

A node keeps its data below its working directory, unless `folder` names another place."""
from collections.abc import Iterable, Mapping

SECRET = "what-the-nodes-of-a-benchmark-know"
ALWAYS = ("--appendonly", "yes", "--appendfsync", "always")

Members = Mapping[int, tuple[str, int, int]]  # by id: the host, the port for clients and the port for peers


def words(*values: object) -> list[str]:
    return [str(value) for value in values]


def kvorum_command(server: object, number: int, members: Members, *extra: object) -> list[str]:
    """`server`: the program, or a list of words that runs it. Without `members`, `extra` must say which
    cluster the node joins."""
    program = server if isinstance(server, list) else [server]
    nodes = " ".join(f"{n}={host}:{port}@{peer}" for n, (host, port, peer) in members.items())
    return words(*program, "--node-id", number, *(("--cluster-nodes", nodes) if members else ()),
                 "--dir", "data", "--cluster-secret", SECRET, *extra)


def redis_command(server: Iterable[object], port: int, *extra: object, folder: str = ".") -> list[str]:
    """`server`: the command that runs redis-server or valkey-server."""
    return words(*server, "--port", port, "--dir", folder, "--save", "", *extra)


def etcd_command(number: int, members: Members, *extra: object, folder: str = "data") -> list[str]:
    host, *ports = members[number]
    clients, peers = (f"http://{host}:{port}" for port in ports)
    cluster = ",".join(f"{n}=http://{other}:{peer}" for n, (other, _, peer) in members.items())
    return words("etcd", "--name", number, "--data-dir", folder, "--initial-cluster", cluster,
                 "--listen-client-urls", clients, "--advertise-client-urls", clients,
                 "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, *extra)
