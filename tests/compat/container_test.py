# SPDX-License-Identifier: Apache-2.0
"""container_test.py <kvorum-server> [unittest options]

A single node runs in a network namespace of its own, as in a container. Clients that ask it for its address must
come back to it: from a neighbouring container, from the host, and through a port mapping.
"""
import contextlib
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import firewall
import run
import writer_programs
from kvorum_cluster import Cluster, die_with_parent, wait_until
from redis_server import Redis

SERVER = sys.argv.pop(1)
OUTSIDE, INSIDE = "172.17.0.1", "172.17.0.2"
LIBRARIES = ("redis-py", "glide", "go-redis", "rueidis", "ioredis", "node-redis", "jedis", "lettuce")


class Container(Cluster):
    """The clients' address is its gateway if they are on its host."""

    def __init__(self, *options, on_host):
        super().__init__(SERVER, nodes=1, options=["--bind", "0.0.0.0", "--protected-mode", "no", *options])
        self.on_host = on_host
        self.nodes[1].host = INSIDE

    def arguments(self, number):
        outside = f"nsenter --net --target {os.getpid()} ip"
        steps = [f"ip link add eth0 type veth peer name container netns {os.getpid()}",
                 f"ip address add {INSIDE}/16 dev eth0", "ip link set eth0 up", "ip link set lo up",
                 f"{outside} address add {OUTSIDE}/16 dev container", f"{outside} link set container up",
                 *[f"ip route add default via {OUTSIDE}"] * self.on_host, 'exec "$@"']
        return ["unshare", "--net", "sh", "-ec", "; ".join(steps), "sh", *super().arguments(number)]


class Clients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.valkey_go = run.prepare_program(("valkey-go", run.go_redis), scratch)
        cls.writers = writer_programs.build(LIBRARIES, scratch)
        if reason := firewall.enter_private_network():
            raise unittest.SkipTest(reason)

    def start(self, *options, on_host):
        self.container = self.enterContext(Container(*options, on_host=on_host))
        self.client = self.enterContext(self.container.client(self.container.wait_for_leader()))
        self.addCleanup(subprocess.run, ["ip", "link", "delete", "container"], check=True)
        self.port = self.container.nodes[1].port

    def assert_writes_arrive(self, host, libraries, way="cluster"):
        address = f"{host}:{self.port}"
        subprocess.run([*self.valkey_go, address, "INCR", way], check=True, timeout=60)
        self.assertEqual(self.client("GET", way), b"1")
        for library in libraries:
            key = f"{library}-{way}"
            with self.subTest(key), writer_programs.Writer(self.writers[library], way, [address],
                                                           self.container.folder, pause_ms=20, keys=[key]) as writer:
                wait_until(lambda: writer.has_written(0, 5), "five writes")
                self.assertGreaterEqual(self.client("LLEN", key), 5)

    @contextlib.contextmanager
    def redis_on_the_same_port(self):
        redis = Redis()
        redis.port = self.port
        with redis:
            yield
            self.assertEqual(redis("KEYS", "*"), [])

    def test_from_another_container(self):
        self.start(on_host=False)
        with self.redis_on_the_same_port():
            self.assert_writes_arrive(INSIDE, LIBRARIES)
            self.assert_writes_arrive(INSIDE, ("redis-py", "go-redis", "ioredis"), "sentinel")

    def test_from_the_host_to_the_containers_address(self):
        self.start(on_host=True)
        with self.redis_on_the_same_port():
            # The node cannot tell this from a port mapping, so the other libraries need cluster-announce-ip.
            self.assert_writes_arrive(INSIDE, ("redis-py", "glide", "go-redis", "rueidis", "lettuce"))

    def test_from_the_host_to_an_announced_address(self):
        self.start("--cluster-announce-ip", INSIDE, on_host=True)
        with self.redis_on_the_same_port():
            self.assert_writes_arrive(INSIDE, LIBRARIES)

    def test_through_a_port_mapping(self):
        self.start(on_host=True)
        config = Path(self.container.folder, "haproxy.cfg")
        config.write_text(f"listen mapping\n bind 127.0.0.1:{self.port}\n server node {INSIDE}:{self.port}\n")
        proxy = self.enterContext(subprocess.Popen(["haproxy", "-q", "-f", config], preexec_fn=die_with_parent))
        self.addCleanup(proxy.kill)
        self.container.nodes[1].host = "127.0.0.1"
        with self.container.client(self.container.wait_for_leader()) as mapped:
            # With Docker Desktop, the host cannot reach that address.
            self.assertNotIn(INSIDE, str(mapped.pipeline([("CLUSTER", form) for form in ("SLOTS", "SHARDS", "NODES")])))
        self.assert_writes_arrive("127.0.0.1", LIBRARIES)

    def test_valkey_go_reads_keys_of_several_slots_from_a_standalone_node(self):
        self.start("--cluster-enabled", "no", on_host=False)
        self.assert_writes_arrive(INSIDE, ())
        subprocess.run([*self.valkey_go, f"{INSIDE}:{self.port}", "MGET", "a", "b"], check=True, timeout=60)


if __name__ == "__main__":
    unittest.main()
