# SPDX-License-Identifier: Apache-2.0
"""The systems that failover.py compares: Kvorum, Valkey Cluster and Valkey with Sentinel.
benchmark/failover.py uses them too.

In each, nodes 1 and 2 replicate the keys with the hash tag TAG, and either can be their leader."""
import contextlib
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("e2e", "chaos/everything")]
sys.path.append(str(Path(__file__).resolve().parents[2] / "benchmark"))
import firewall  # noqa: E402
from command_lines import ALWAYS, redis_command  # noqa: E402
from kvorum_cluster import Cluster, ReplyError, free_port, wait_until  # noqa: E402
from network import Network  # noqa: E402
from redis_server import info, pairs  # noqa: E402

TAG = "{b}"  # slot 3300
PARK_TIMEOUT_S = 5  # the default of election-park-timeout
VALKEY_DETECTION_MS = 1000  # the defaults are 15 s for Cluster and 30 s for Sentinel
PATIENCE_S = 90


class System(Cluster):
    replicas = (1, 2, 3)  # the nodes that have the keys
    SENTINELS = ()
    failed = None  # the node that an event has made unusable

    def ask(self, number, *command):
        with self.client(number, timeout=2) as client:
            return client(*command)

    def leader(self):
        for number in self.replicas:
            with contextlib.suppress(OSError, ReplyError):
                if number != self.failed and self.leads(number):
                    return number
        return None

    def leads(self, number):
        return self.ask(number, "ROLE")[0] == b"master"

    def wait_until_healthy(self, patience=PATIENCE_S):
        """Returns the leader, once it is the only one and all replicas follow it."""
        def settled():
            with contextlib.suppress(OSError):
                leaders = [number for number in self.replicas if self.leads(number)]
                return len(leaders) == 1 and self.is_followed(leaders[0]) and leaders[0]
        return wait_until(settled, f"{self.title} is healthy", patience, pause=0.1)

    def transfer(self, successor):
        self.request_transfer(successor)
        wait_until(lambda: self.wait_until_healthy() == successor, f"node {successor} leads", pause=0.1)

    def addresses_of(self, numbers):
        return [f"{self.nodes[number].host}:{self.nodes[number].port}" for number in numbers]


class Kvorum(System):
    title = "Kvorum"
    ways = ("cluster", "sentinel", "standalone")

    def __init__(self, server, folder, partitionable):
        """Only a cluster that will be partitioned gets proxies between its nodes, since they add latency."""
        super().__init__(server, folder=folder, patient=False)
        self.network = Network(self.nodes)
        self.listen_ports = {number: free_port() for number in self.nodes if partitionable}
        for number, port in self.listen_ports.items():
            self.network.forward(number, port)

    def __exit__(self, *exception):
        super().__exit__(*exception)
        self.network.close()

    def arguments(self, number):
        behind_proxy = ["--raft-port", str(self.listen_ports[number])] if self.listen_ports else []
        return super().arguments(number) + behind_proxy

    def addresses(self, way):
        if way == "standalone":
            return [f"{self.nodes[2].host}:{self.nodes[2].proxy_port}"]
        return self.addresses_of(self.nodes)

    def is_followed(self, _):
        return all(self.page(number, "/readyz")[0] == 200 for number in self.nodes)

    def request_transfer(self, successor):
        self.ask(successor, "RAFT", "TRANSFER", successor)

    def partition(self, number):
        self.network.partition([number])

    def heal(self):
        self.network.heal()


class Valkey(System):
    """Six processes. Each simulated machine has its own loopback address, so a firewall can isolate it."""

    def __init__(self, command, folder, detection_ms=VALKEY_DETECTION_MS):
        super().__init__(command[-1], nodes=6, folder=folder)
        self.command = command
        self.detection_ms = detection_ms
        for node, machine in zip(self.nodes.values(), self.machines, strict=True):
            node.host = f"127.0.0.{10 + machine}"

    def command_line(self, number, *first):
        node = self.nodes[number]
        return redis_command([*self.command, *first], node.port, "--bind", node.host, "--bind-source-addr", node.host,
                             "--protected-mode", "no", folder=node.dir)

    def arguments(self, number, *first):
        return [*self.command_line(number, *first), *ALWAYS, "--repl-diskless-sync-delay", "0"]

    def is_followed(self, leader):
        def follows(number):
            with self.client(number, timeout=2) as client:
                link = info(client)
            return link.get("master_link_status") == "up" and link["master_host"] == self.nodes[leader].host
        return all(follows(number) for number in self.replicas if number != leader)

    def partition(self, number):
        isolated = self.nodes[number].host
        firewall.separate(isolated, {node.host for node in self.nodes.values()} - {isolated})

    def heal(self):
        firewall.heal()


class ValkeyCluster(Valkey):
    """Three masters with one replica each."""

    title = "Valkey Cluster"
    ways = ("cluster",)
    machines = range(1, 7)
    replicas = (1, 2)
    SLOTS = {1: (0, 5460), 3: (5461, 10922), 5: (10923, 16383)}

    def arguments(self, number):
        return [*super().arguments(number), "--cluster-enabled", "yes",
                "--cluster-port", str(self.nodes[number].peer_port),
                "--cluster-node-timeout", str(self.detection_ms)]

    def start_all(self):
        super().start_all()
        for number, node in self.nodes.items():
            wait_until(lambda number=number: self.ask(number, "PING"), "Valkey's start")
            self.ask(number, "CLUSTER", "SET-CONFIG-EPOCH", number)
            if number != 1:
                self.ask(1, "CLUSTER", "MEET", node.host, node.port, node.peer_port)
        for master, slots in self.SLOTS.items():
            self.ask(master, "CLUSTER", "ADDSLOTSRANGE", *slots)
        wait_until(self.is_up, "all slots are served")
        for master in self.SLOTS:
            self.ask(master + 1, "CLUSTER", "REPLICATE", self.ask(master, "CLUSTER", "MYID"))

    def is_up(self):
        return all(b"cluster_state:ok" in self.ask(number, "CLUSTER", "INFO") for number in self.nodes)

    def addresses(self, _):
        return self.addresses_of(self.nodes)

    def is_followed(self, leader):
        def lists_all_replicas(number):
            return all(len(shard) == 4 for shard in self.ask(number, "CLUSTER", "SLOTS"))
        return super().is_followed(leader) and self.is_up() and all(map(lists_all_replicas, self.nodes))

    def request_transfer(self, successor):
        self.ask(successor, "CLUSTER", "FAILOVER")


class ValkeySentinel(Valkey):
    """Three machines, each with a server and a sentinel."""

    title = "Valkey with Sentinel"
    ways = ("sentinel",)
    machines = (1, 2, 3, 1, 2, 3)
    SENTINELS = (4, 5, 6)

    def arguments(self, number):
        """Sentinel records each node's role in its configuration file, which thus outlives a restart."""
        first = f"{self.nodes[1].host} {self.nodes[1].port}"
        file = Path(self.nodes[number].dir, "valkey.conf")
        if number in self.SENTINELS:
            arguments = self.command_line(number, file, "--sentinel")
            text = (f"sentinel monitor mymaster {first} 2\n"
                    f"sentinel down-after-milliseconds mymaster {self.detection_ms}\n"
                    f"sentinel failover-timeout mymaster {2 * self.detection_ms + 1000}\n")
        else:
            arguments = super().arguments(number, file)
            text = "" if number == 1 else f"replicaof {first}\n"
        if not file.exists():
            file.write_text(text)
        return arguments

    def start_all(self):
        """A sentinel that starts before the replicas have connected finds them only ten seconds later."""
        for number in self.replicas:
            self.start(number)
        wait_until(lambda: super(ValkeySentinel, self).is_followed(1), "the replicas' first sync")
        super().start_all()

    def addresses(self, _):
        return self.addresses_of(self.SENTINELS)

    def leader(self):
        """A former master claims that role for seconds after its return, so this asks another sentinel."""
        with contextlib.suppress(OSError):
            _, port = self.ask(self.SENTINELS[1], "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
            usable = {self.nodes[number].port: number for number in self.replicas if number != self.failed}
            return usable.get(int(port))

    def is_followed(self, leader):
        def agrees(sentinel):
            master = pairs(self.ask(sentinel, "SENTINEL", "MASTER", "mymaster"))
            replicas = map(pairs, self.ask(sentinel, "SENTINEL", "REPLICAS", "mymaster"))
            return (int(master[b"port"]) == self.nodes[leader].port and master[b"flags"] == b"master"
                    and master[b"num-other-sentinels"] == b"2"
                    and [replica[b"flags"] for replica in replicas] == [b"slave"] * 2)
        return super().is_followed(leader) and all(map(agrees, self.SENTINELS))

    def transfer(self, _):
        """Sentinel chooses the successor. Before Valkey 9, it cannot pause the master's writes first."""
        def epoch():
            return pairs(self.ask(self.SENTINELS[0], "SENTINEL", "MASTER", "mymaster"))[b"config-epoch"]
        before = epoch()
        # With the short timeout, other sentinels can mistake the paused master for a failed one.
        self.detect_failures_after(30_000)
        try:
            self.ask(self.SENTINELS[0], "SENTINEL", "FAILOVER", "mymaster", "COORDINATED")
        except ReplyError as error:
            if error.word != "ERR":
                raise
            self.ask(self.SENTINELS[0], "SENTINEL", "FAILOVER", "mymaster")
        wait_until(lambda: epoch() != before, "Sentinel's failover", pause=0.1)
        self.wait_until_healthy()
        self.detect_failures_after(self.detection_ms)

    def detect_failures_after(self, milliseconds):
        for sentinel in self.SENTINELS:
            self.ask(sentinel, "SENTINEL", "SET", "mymaster", "down-after-milliseconds", milliseconds)
