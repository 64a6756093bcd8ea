# SPDX-License-Identifier: Apache-2.0
"""A rolling restart, and the replacement of every member. Each waits only for what an operator would wait for."""
from peers import Cluster, Node, votes, wait_until


class GrowingCluster(Cluster):  # type: ignore[misc]
    """Nodes that are added after the first three join the running cluster."""

    def arguments(self, number: int) -> list[str]:
        words: list[str] = super().arguments(number)
        if number > 3:
            at = words.index("--cluster-nodes")
            leader = self.nodes[self.wait_for_leader()]
            words[at:at + 2] = "--join", f"127.0.0.1:{leader.port}", "--raft-port", str(self.nodes[number].peer_port)
        return words

    def leader_port(self) -> int:
        return int(self.nodes[self.wait_for_leader()].port)

    def leader_last(self) -> list[int]:
        leader = self.wait_for_leader()
        return sorted(self.running(), key=lambda number: number == leader)

    def start_until_ready(self, number: int) -> None:
        self.start(number)
        wait_until(lambda: self.page(number, "/readyz")[0] == 200, f"node {number} is ready")

    def add_voter(self) -> None:
        number = max(self.nodes) + 1
        self.nodes[number] = Node(number, self.folder)
        self.start_until_ready(number)
        wait_until(lambda: votes(self.leader_port(), number), f"node {number} is a voter")


def restart(cluster: GrowingCluster) -> None:
    for number in cluster.leader_last():
        cluster.terminate(number)
        cluster.start_until_ready(number)


def replace(cluster: GrowingCluster) -> None:
    for number in cluster.leader_last():
        cluster.add_voter()
        if cluster.wait_for_leader() == number:
            with cluster.client(number) as client:
                client("RAFT", "TRANSFER")
        with cluster.client(cluster.wait_for_leader()) as client:
            client("RAFT", "REMOVE", number)
        cluster.terminate(number)


DEPLOYMENTS = {"restart": restart, "replace": replace}
