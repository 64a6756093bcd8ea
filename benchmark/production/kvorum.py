# SPDX-License-Identifier: Apache-2.0
"""Three Kvorum nodes. Clients use the proxy port of any node that passes /readyz."""
import http.client
from contextlib import closing
from pathlib import Path

from command_lines import kvorum_command
from haproxy import Backend
from peers import Client, SlowDisk, System, ask, free_port, raft_nodes

from production.node import NODES, REPLY_S, Node, Status, fields

METRICS = {"kvorum_peer_sent_bytes_total": "network", "kvorum_snapshot_received_bytes_total": "snapshot_received",
           "kvorum_wal_appended_bytes_total": "log", "kvorum_state_divergences_total": "divergences",
           "kvorum_state_comparisons_total": "comparisons"}


class KvorumNode(Node):
    def __init__(self, system: System, index: int, server: Path) -> None:
        super().__init__(system, index)
        self.disk = SlowDisk(server, Path(system.folder, f"delay{index}"))
        self.id = index + 1
        self.peer_port, self.proxy_port, self.metrics_port = free_port(), free_port(), free_port()

    def status(self, client: Client) -> Status:
        info = fields(client("INFO", "persistence").decode())
        reply = client("RAFT", "INFO")
        raft = dict(zip(reply[::2], reply[1::2], strict=True))
        ready = bool(int(raft[b"ready"]))
        return Status(loaded=ready, ready=ready and raft[b"membership"] == b"voter", leads=bool(int(raft[b"serves"])),
                      term=int(raft[b"term"]), position=int(raft[b"applied_index"]),
                      snapshotting=info["rdb_bgsave_in_progress"] == "1", snapshots=int(info["rdb_saves"]))

    def counters(self) -> dict[str, int]:
        with closing(http.client.HTTPConnection("127.0.0.1", self.metrics_port, timeout=REPLY_S)) as connection:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        found = {}
        for metric, name in METRICS.items():
            values = [float(line.split()[-1]) for line in lines if line.startswith(metric)]
            if not values:
                raise RuntimeError(f"{self.name} has no metric {metric}")
            found[name] = int(sum(values))
        found["network"] += self.info("stats", "total_net_output_bytes")
        return found

    def begin_snapshot(self) -> None:
        ask(self.port, "RAFT", "SNAPSHOT")


class Kvorum:
    title = "Kvorum"
    raft = True

    def __init__(self, system: System, server: Path, options: list[str]) -> None:
        self.system = system
        self.server = server
        self.options = options
        self.nodes = [KvorumNode(system, index, server) for index in range(NODES)]
        for node in self.nodes:
            node.first_start(*self.command(node, self.nodes))

    def command(self, node: KvorumNode, known: list[KvorumNode], *more: str) -> list[str]:
        members = {other.id: ("127.0.0.1", other.port, other.peer_port) for other in known}
        return [*node.disk.prefix, *kvorum_command(self.server, node.id, members, "--proxy-port", node.proxy_port,
                                                   "--metrics-port", node.metrics_port, *more, *self.options)]

    def backends(self) -> list[Backend]:
        return [Backend(node.id, node.proxy_port, node.metrics_port) for node in self.nodes]

    def backup_command(self, follower: Node, file: Path) -> list[str]:
        return [str(self.server.with_name("kvorum-tool")), "backup", f"127.0.0.1:{follower.port}", str(file)]

    def prepare_replacement(self, dead: Node, leader: Node) -> bool:
        node = self.nodes[dead.index]
        ask(leader.port, "RAFT", "REMOVE", node.id)
        members = raft_nodes(leader.port)
        if not members or node.id in members:
            return False
        node.id = max(other.id for other in self.nodes) + 1
        self.system.commands[node.index] = self.command(
            node, [node], "--join", f"127.0.0.1:{self.nodes[leader.index].peer_port}")
        return True
