# SPDX-License-Identifier: Apache-2.0
"""A Valkey primary and two replicas, all with `appendfsync always`. Clients use the primary."""
from pathlib import Path

from command_lines import ALWAYS, redis_command
from haproxy import Backend
from peers import Client, System, ask

from production.node import NODES, Node, Status, fields


class ValkeyNode(Node):
    def status(self, client: Client) -> Status:
        info = fields(client("INFO", "persistence", "replication").decode())
        loaded, leads = info["loading"] == "0", info["role"] == "master"
        rewriting = info["aof_rewrite_in_progress"] == "1"
        return Status(loaded=loaded, ready=loaded and (leads or info["master_link_status"] == "up"), leads=leads,
                      position=int(info["master_repl_offset"]), snapshotting=rewriting,
                      snapshots=int(info["aof_rewrites"]) - rewriting, fork_bytes=int(info["current_cow_size"]))

    def counters(self) -> dict[str, int]:
        return {"network": self.info("stats", "total_net_output_bytes")}

    def begin_snapshot(self) -> None:
        ask(self.port, "BGREWRITEAOF")


class Valkey:
    title = "Valkey"
    raft = False

    def __init__(self, system: System, command: list[str]) -> None:
        self.nodes = [ValkeyNode(system, index) for index in range(NODES)]
        for node in self.nodes:
            role = ("--replicaof", "127.0.0.1", self.nodes[0].port) if node.index else ()
            # With the default limit, a full sync of gigabytes under this load can overflow and repeat forever.
            node.first_start(*redis_command(command, node.port, "--bind", "127.0.0.1", *ALWAYS,
                                            "--client-output-buffer-limit", "replica 0 0 0", *role))

    def backends(self) -> list[Backend]:
        return [Backend(1, self.nodes[0].port)]

    def backup_command(self, follower: Node, file: Path) -> list[str]:
        return ["redis-cli", "-p", str(follower.port), "--rdb", str(file)]

    def prepare_replacement(self, dead: Node, leader: Node) -> bool:
        return True
