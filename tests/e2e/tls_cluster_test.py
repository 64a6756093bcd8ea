# SPDX-License-Identifier: Apache-2.0
"""tls_cluster_test.py <bin folder>

Clusters in which nothing travels in clear: their first start, new members, the ports that clients
are told, and the bytes between the nodes.
"""
import contextlib
import select
import socket
import socketserver
import sys
import threading
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, SECRET, Client, Cluster, free_port, wait_until
from kvorum_tls import TlsCluster

SERVER = Path(sys.argv.pop(1), "kvorum-server")


class Tap(socketserver.ThreadingTCPServer):
    """Passes connections on to another port, and keeps the bytes of each direction."""

    daemon_threads = True

    def __init__(self, port: int, target: int) -> None:
        super().__init__(("127.0.0.1", port), socketserver.BaseRequestHandler)
        self.target = target
        self.streams: list[bytearray] = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, near: socket.socket, _: object) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as far:
            kept = {near: bytearray(), far: bytearray()}
            self.streams.extend(kept.values())
            while True:
                source = select.select(list(kept), [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                kept[source] += data
                (far if source is near else near).sendall(data)


class Clusters(unittest.TestCase):
    def test_no_value_is_found_between_the_nodes(self) -> None:
        cluster = self.enterContext(Cluster(SERVER, start=False))
        taps = [self.enterContext(Tap(node.peer_port, free_port())) for node in cluster.nodes.values()]
        for number, tap in zip(cluster.nodes, taps, strict=True):
            self.addCleanup(tap.shutdown)
            cluster.start(number, "--raft-port", str(tap.target))
        with cluster.client(cluster.wait_for_follower(), proxy=True, timeout=PATIENCE_S) as client:
            client("PUBLISH", "confidential", "confidential")
            client("SET", "confidential", "confidential" * 10_000)
            client("GETDEL", "confidential")
        cluster.kill_all()
        seen = b"".join(bytes(stream) for tap in taps for stream in tap.streams)
        self.assertGreater(len(seen), 120_000)
        for word in (b"confidential", b"LOADING", SECRET.encode()):
            self.assertFalse(word in seen, word)

    def test_a_client_keeps_its_connection_through_the_first_start(self) -> None:
        cluster = self.enterContext(TlsCluster(SERVER, start=False))
        cluster.start(1)
        early = self.enterContext(wait_until(lambda: cluster.client(1, proxy=True), "the port is open"))
        self.assertEqual(early("PING"), "PONG")
        cluster.start_all()
        wait_until(lambda: "ready for clients" in cluster.log_tail(1, 100), "the node has begun")
        cluster.wait_for_leader()
        self.assertEqual(early("INCR", "n"), 1)

    def test_a_node_joins_without_password_or_certificate(self) -> None:
        options = ["--requirepass", "unknown to the new node"]
        cluster = self.enterContext(TlsCluster(SERVER, options=options))
        member = cluster.nodes[2]
        new = self.enterContext(Cluster(SERVER, nodes=1, options=[
            "--node-id", 4, "--raft-port", free_port(), "--join", f"127.0.0.1:{member.peer_port}"]))
        wait_until(lambda: "voters 1 2 3 4" in new.log_tail(1, 100), "it votes")

    def test_each_client_is_told_the_ports_of_its_kind(self) -> None:
        cluster = self.enterContext(TlsCluster(SERVER, start=False))
        secure = {number: (node.port, node.proxy_port) for number, node in cluster.nodes.items()}
        plain = {number: (free_port(), free_port()) for number in cluster.nodes}
        for number, (port, proxy_port) in plain.items():
            cluster.start(number, "--port", str(port), "--proxy-port", str(proxy_port))
        follower = cluster.wait_for_follower()
        listeners = []
        for ports, context in ((secure, cluster.context), (plain, None)):
            client = self.enterContext(Client(ports[follower][0], timeout=PATIENCE_S, tls=context))
            mains, proxies = (set(kind) for kind in zip(*ports.values(), strict=True))
            wait_until(lambda c=client, m=mains: {node[1] for node in c("CLUSTER", "SLOTS")[0][2:]} == m,
                       "all nodes have told their ports")
            self.assertIn(int(client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1]), proxies)
            if moved := client.pipeline([("GET", "k")])[0]:  # unless this node leads by now
                self.assertIn(int(str(moved).rsplit(":", 1)[1]), mains)
            client("SUBSCRIBE", "+switch-master")
            listeners.append((client, proxies))
        if (leader := cluster.wait_for_leader()) == follower:
            return
        cluster.kill(leader)
        for client, proxies in listeners:
            self.assertLess({int(port) for port in client.read()[2].split()[2::2]}, proxies)


if __name__ == "__main__":
    unittest.main(verbosity=2)
