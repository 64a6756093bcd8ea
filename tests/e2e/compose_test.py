# SPDX-License-Identifier: Apache-2.0
"""compose_test.py <bin folder> <source folder>

Starts the nodes of deploy/compose.yaml, and connects to them through the ports that the file publishes. Each has a
loopback address of its own in place of a container, so no peer port is open at the address that the nodes announce
to clients.
"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Client, ReplyError, wait_until
from kvorum_containers import Containers, in_volume
from kvorum_yaml import documents

BIN, SOURCE = (Path(sys.argv.pop(1)).absolute() for _ in range(2))
TEXT = (SOURCE / "deploy/compose.yaml").read_text()
(FILE,) = documents(TEXT)
NAMES = {name: int(name.removeprefix("kvorum-")) for name in FILE["services"] if name.startswith("kvorum-")}
SERVICES = {number: FILE["services"][name] for name, number in NAMES.items()}


def advertised(command: str) -> dict[int, str]:
    """The host's port for each node, according to the usage comment at the top of the file."""
    first, last = re.search(rf"^# +{command} \d+ +any of (\d+)-(\d+)", TEXT, re.M).groups()
    return dict(zip(SERVICES, map(str, range(int(first), int(last) + 1)), strict=True))


def published(number: int) -> dict[str, str]:
    """The container's port for each address of the host."""
    return dict(entry.rsplit(":", 1) for entry in SERVICES[number]["ports"])


def scraped() -> dict[int, str]:
    """The port at which Prometheus scrapes each node."""
    (prometheus,) = documents((SOURCE / "deploy/prometheus/prometheus.yml").read_text())
    targets = prometheus["scrape_configs"][0]["static_configs"][0]["targets"]
    return {NAMES[host]: port for host, port in (target.split(":") for target in targets)}


CLUSTER_PORTS, PROXY_PORTS = advertised("redis-cli -c -p"), advertised("redis-cli -p")


class Project(Containers):
    def __init__(self) -> None:
        super().__init__(BIN, SOURCE, NAMES)

    def start_all(self) -> None:
        self.generate_secret()
        for number, node in self.nodes.items():
            node.port = self.port(number, published(number)[f"127.0.0.1:{CLUSTER_PORTS[number]}"])
            node.proxy_port = self.port(number, published(number)[f"127.0.0.1:{PROXY_PORTS[number]}"])
            node.metrics_port = self.port(number, scraped()[number])
            members = SERVICES[number]["environment"]["KVORUM_CLUSTER_NODES"]
            node.peer_port = self.port(number, re.search(rf"\b{number}=\S+@(\S+)", members)[1])
        super().start_all()

    def mounts(self, service: dict) -> dict[str, str]:
        found = {}
        for volume, point, *_ in (entry.split(":") for entry in service["volumes"]):
            assert volume in FILE["volumes"], f"the volume {volume} is not declared"
            Path(self.folder, volume).mkdir(exist_ok=True)
            found[point] = f"{self.folder}/{volume}"
        return found

    def generate_secret(self) -> None:
        service = FILE["services"]["secret"]
        *shell, script = service["command"]
        script = re.sub(r"(?<!\w)/(?!dev/)[\w/.-]+", lambda path: in_volume(path[0], self.mounts(service)), script)
        subprocess.run([*shell, script], cwd=self.folder, check=True, timeout=60)
        (folder,) = self.mounts(service).values()
        (file,) = Path(folder).iterdir()
        self.secret = file.read_text()

    def arguments(self, number: int) -> list[str]:
        variables = dict(SERVICES[number]["environment"])
        variables.setdefault("KVORUM_CLUSTER_ANNOUNCE_PROXY_PORT", variables["KVORUM_PROXY_PORT"])
        # The announced ports are the host's. Docker forwards each to a port of the container.
        for kind in ("PORT", "PROXY_PORT"):
            name, port = f"KVORUM_CLUSTER_ANNOUNCE_{kind}", variables[f"KVORUM_{kind}"]
            announced = f"{variables['KVORUM_CLUSTER_ANNOUNCE_IP']}:{variables[name]}"
            assert published(number).get(announced) == port, f"node {number}: {announced} does not lead to {port}"
            variables[name] = port
        return ["env", *self.environment(number, variables, self.mounts(SERVICES[number])), self.server,
                str(self.configuration)]

    def client(self, number: int, proxy: bool = False, timeout: float = PATIENCE_S) -> Client:
        return super().client(number, proxy, timeout)

    def wait_for_writes_at_every_node(self) -> None:
        def writes(number: int) -> bool:
            with self.client(number, proxy=True) as client:
                return client.pipeline([("SET", "key", number)]) == ["OK"]
        wait_until(lambda: all(writes(number) for number in self.nodes), "every node takes a write")


class File(unittest.TestCase):
    def test_each_node_publishes_its_client_ports_on_loopback(self) -> None:
        for number, service in SERVICES.items():
            variables = service["environment"]
            self.assertCountEqual(service["ports"], [
                f"127.0.0.1:{CLUSTER_PORTS[number]}:{variables['KVORUM_PORT']}",
                f"127.0.0.1:{PROXY_PORTS[number]}:{variables['KVORUM_PROXY_PORT']}"])

    def test_the_members_are_the_services(self) -> None:
        members = [f"{SERVICES[number]['environment']['KVORUM_NODE_ID']}={name}:"
                   f"{SERVICES[number]['environment']['KVORUM_PORT']}" for name, number in NAMES.items()]
        for service in SERVICES.values():
            listed = service["environment"]["KVORUM_CLUSTER_NODES"].split()
            self.assertCountEqual([member.split("@")[0] for member in listed], members)

    def test_one_service_builds_the_image_of_all_nodes(self) -> None:
        self.assertEqual([name for name, service in FILE["services"].items() if "build" in service], ["secret"])
        for service in SERVICES.values():
            self.assertEqual((service["image"], service["pull_policy"]), (FILE["services"]["secret"]["image"], "never"))

    def test_the_nodes_wait_for_the_secret(self) -> None:
        for service in SERVICES.values():
            self.assertEqual(service["depends_on"]["secret"], {"condition": "service_completed_successfully"})


class Compose(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Project())
        self.cluster.start_all()
        self.cluster.wait_for_writes_at_every_node()

    def test_every_node_requires_the_secret_and_serves_prometheus(self) -> None:
        for number in self.cluster.nodes:
            self.assertFalse(self.cluster.accepts_secret(number, ""))
            self.assertTrue(self.cluster.accepts_secret(number, self.cluster.secret))
            self.assertIn("kvorum_", self.cluster.page(number)[1])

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
        self.assertIn(str(wait_until(redirection, "a redirection")).split()[-1],
                      [f"127.0.0.1:{node.port}" for node in self.cluster.nodes.values()])

    def test_sentinel_clients_are_sent_to_the_published_proxy_port(self) -> None:
        def names_the_leader() -> bool:
            expected = self.cluster.nodes[self.cluster.wait_for_leader()].proxy_port
            with self.cluster.client(self.cluster.wait_for_follower(), proxy=True) as client:
                return client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") == [b"127.0.0.1", b"%d" % expected]
        wait_until(names_the_leader, "SENTINEL names the leader's proxy port")

    def move_node_3(self, host: str, announced: str) -> None:
        """The other nodes keep running, with its old address."""
        self.cluster.terminate(3)
        self.cluster.nodes[3].host = host
        self.cluster.start(3, "--cluster-announce-ip", announced)
        self.cluster.wait_for_writes_at_every_node()

    def test_a_moved_node_is_found_at_the_source_ip_of_its_link(self) -> None:
        self.move_node_3("127.0.0.1", announced="127.0.0.99")  # connections on loopback come from 127.0.0.1

    def test_a_moved_node_is_found_at_its_announced_host(self) -> None:
        self.move_node_3("127.0.0.14", announced="127.0.0.14")


if __name__ == "__main__":
    unittest.main(verbosity=2)
