# SPDX-License-Identifier: Apache-2.0
"""The servers that run.py puts behind HAProxy, and their faults."""
import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from balancer import Backend, Balancer
from kvorum_cluster import Cluster, wait_until
from redis_server import Redis

NODES = (1, 2, 3)
RESTART_PATIENCE_S = 120  # a node may have to replay half a million jobs
SIMULATED_RESTART_S = 0.5


class BalancedKvorum:
    """The proxy ports of three nodes. HAProxy learns of a fault only from /readyz and refused connections."""

    def __init__(self, server: str) -> None:
        self.server = server

    @contextlib.contextmanager
    def running(self) -> Iterator[Balancer]:
        with Cluster(self.server, options=["--proxy-role", "standalone"], patient=False) as self.cluster:
            self.leader = self.cluster.wait_for_leader()
            nodes = [Backend(node.number, node.proxy_port, node.metrics_port) for node in self.cluster.nodes.values()]
            with Balancer(self.cluster.folder, nodes, Path(self.server).with_name("kvorum-tool")) as self.balancer:
                self.wait_until_ready()
                yield self.balancer

    def wait_until_ready(self) -> None:
        wait_until(lambda: all(self.cluster.page(number, "/readyz")[0] == 200 for number in NODES),
                   "all nodes are ready", RESTART_PATIENCE_S)
        self.balancer.wait_until_all_up()

    def kill_leader(self) -> None:
        self.cluster.kill(self.leader)

    def restart_all(self) -> None:
        """A rolling restart that begins with the leader."""
        for number in sorted(NODES, key=lambda number: number != self.leader):
            if code := self.cluster.terminate(number):
                raise RuntimeError(f"node {number} has exited with code {code}")
            self.cluster.start(number)
            self.wait_until_ready()


class BalancedValkey:
    """The control: HAProxy's three servers are one Valkey. A fault only breaks the connections of a server."""

    leader = 1

    def __init__(self, server: str) -> None:
        self.server = server

    @contextlib.contextmanager
    def running(self) -> Iterator[Balancer]:
        with (Redis(command=[self.server]) as valkey,
              Balancer(valkey.folder, [Backend(number, valkey.port) for number in NODES]) as self.balancer):
            self.balancer.wait_until_all_up()
            yield self.balancer

    def kill_leader(self) -> None:
        self.balancer.disable(self.leader)

    def restart_all(self) -> None:
        for number in NODES:
            self.balancer.disable(number)
            time.sleep(SIMULATED_RESTART_S)
            self.balancer.enable(number)
            self.balancer.wait_until_all_up()


BalancedSystem = BalancedKvorum | BalancedValkey
