# SPDX-License-Identifier: Apache-2.0
"""compose_test.py <bin folder> <source folder>

Starts three nodes with the environment of deploy/compose.yaml. Each has a loopback address of its own in place of
a container, so no peer port is open at the address that the nodes announce to clients.
"""
import re
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, SECRET, Client, Cluster, ReplyError, wait_until

BIN, SOURCE = Path(sys.argv.pop(1)), Path(sys.argv.pop(1))


def environment(service: str) -> dict[str, str]:
    """The variables that all nodes share, and those of the service."""
    text = (SOURCE / "deploy/compose.yaml").read_text()
    shared = re.findall(r"^x-environment:.*\n((?:  .*\n)+)", text, re.M)[0]
    own = re.findall(rf"^  {service}:\n((?:    .*\n)+)", text, re.M)[0]
    return dict(re.findall(r'^ +(KVORUM_\w+): "?(.*?)"?$', shared + own, re.M))


class Containers(Cluster):
    def __init__(self) -> None:
        super().__init__(BIN / "kvorum-server")
        self.hosts = {number: f"127.0.0.1{number}" for number in self.nodes}
        Path(self.folder, "secret").write_text(SECRET)

    def arguments(self, number: int) -> list[str]:
        node = self.nodes[number]
        values = environment(f"kvorum-{number}")
        ports = {environment(f"kvorum-{n}")["KVORUM_PORT"]: str(other.port) for n, other in self.nodes.items()}
        hosts = self.hosts
        values["KVORUM_CLUSTER_NODES"] = re.sub(
            r"kvorum-(\d):(\d+)@\d+", lambda m: f"{hosts[int(m[1])]}:{ports[m[2]]}@{self.nodes[int(m[1])].peer_port}",
            values["KVORUM_CLUSTER_NODES"])
        for name in "KVORUM_PORT", "KVORUM_CLUSTER_ANNOUNCE_PORT":
            values[name] = ports[values[name]]
        values |= {"KVORUM_PROXY_PORT": str(node.proxy_port), "KVORUM_METRICS_PORT": str(node.metrics_port),
                   "KVORUM_CLUSTER_SECRET_FILE": f"{self.folder}/secret", "KVORUM_DIR": node.dir,
                   "KVORUM_BIND": hosts[number], "KVORUM_METRICS_BIND": hosts[number]}
        return ["env", *(f"{name}={value}" for name, value in values.items()), self.server,
                str(SOURCE / "deploy/docker/kvorum.conf")]

    def client(self, number: int, proxy: bool = False, timeout: float = PATIENCE_S) -> Client:
        node = self.nodes[number]
        return Client(node.proxy_port if proxy else node.port, self.hosts[number], timeout)

    def wait_for_writes_at_every_node(self) -> None:
        def writes(number: int) -> bool:
            with self.client(number, proxy=True) as client:
                return client.pipeline([("SET", "key", number)]) == ["OK"]
        wait_until(lambda: all(writes(number) for number in self.nodes), "every node takes a write")


class Compose(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Containers())
        self.cluster.wait_for_writes_at_every_node()

    def test_every_node_serves_after_each_restart(self) -> None:
        for number in self.cluster.nodes:
            self.assertEqual(self.cluster.terminate(number), 0)
            self.cluster.start(number)
            self.cluster.wait_for_writes_at_every_node()

    def test_clients_are_redirected_to_the_announced_address(self) -> None:
        def redirection() -> ReplyError | None:
            with self.cluster.client(self.cluster.wait_for_follower()) as client:
                reply = client.pipeline([("SET", "key", "value")])[0]
                return reply if isinstance(reply, ReplyError) and reply.word == "MOVED" else None
        announced = environment("kvorum-1")["KVORUM_CLUSTER_ANNOUNCE_IP"]
        self.assertNotIn(announced, self.cluster.hosts.values())
        self.assertIn(str(wait_until(redirection, "a redirection")).split()[-1],
                      [f"{announced}:{node.port}" for node in self.cluster.nodes.values()])

    def move_node_3(self, host: str, announced: str) -> None:
        """The other nodes keep running, with its old address."""
        self.cluster.terminate(3)
        self.cluster.hosts[3] = host
        self.cluster.start(3, "--cluster-announce-ip", announced)
        self.cluster.wait_for_writes_at_every_node()

    def test_a_moved_node_is_found_at_the_source_ip_of_its_link(self) -> None:
        self.move_node_3("127.0.0.1", announced="127.0.0.99")  # connections on loopback come from 127.0.0.1

    def test_a_moved_node_is_found_at_its_announced_host(self) -> None:
        self.move_node_3("127.0.0.14", announced="127.0.0.14")


if __name__ == "__main__":
    unittest.main(verbosity=2)
