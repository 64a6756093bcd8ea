# SPDX-License-Identifier: Apache-2.0
"""peer_tls_test.py <kvorum-server>

TLS between real nodes: the modes of peer-tls, and what must not cause an election.
peer_rotation_test.py has the rotations, and upgrade_test.py the released nodes.
"""
import os
import resource
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kvorum_cluster import PATIENCE_S, ReplyError, free_port, wait_until
from kvorum_linked import CLUSTER_ID, ENDLESS_SCRIPT, Linked
from kvorum_peer import CONTROL, KNOCK, TlsLink, peer_context
from kvorum_tls import Authority, TlsCluster

SERVER = sys.argv.pop(1)


class Modes(unittest.TestCase):
    def test_all_modes_bootstrap_one_cluster(self):
        with Linked(SERVER, start=False) as cluster:
            for number, mode in enumerate(("prefer", "require", "verify"), 1):
                cluster.start(number, "--peer-tls", mode)
            cluster.wait_for_tls()
            self.assertEqual(cluster.send(1, "CONFIG", "GET", "peer-tls")[1], b"require")

    def test_openssl_sees_tls_1_3_without_any_certificate_file(self):
        with Linked(SERVER, "--peer-tls", "require", certified=False) as cluster:
            cluster.wait_for_tls()
            scan = ["openssl", "s_client", "-connect", f"127.0.0.1:{cluster.nodes[1].peer_port}"]
            # On a busy machine, its ClientHello may come after the announcement.
            wait_until(lambda: b"New, TLSv1.3, Cipher is TLS_AES" in subprocess.run(
                scan, input=b"", capture_output=True, check=False).stdout, "TLS 1.3")
            with self.assertRaisesRegex(ReplyError, "peer-tls verify needs tls-cert-file"):
                cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")

    def test_files_that_cannot_be_used_matter_only_with_verify(self):
        with Linked(SERVER, start=False) as cluster:
            check = [SERVER, "--check-config", *cluster.arguments(1)[1:], "--peer-tls", "verify"]
            self.assertEqual(subprocess.run(check, capture_output=True, check=False).returncode, 0)
            for pair, reason in ((cluster.ca.issue("node", usage="serverAuth"), "no valid client certificate"),
                                 (cluster.ca.issue("node", usage="clientAuth"), "no valid server certificate"),
                                 (Authority(cluster.folder).issue("node"), "unable to get local issuer"),
                                 (cluster.ca.issue("node", years=(2020, 2021)), "has expired")):
                cluster.install(pair)
                done = subprocess.run(check, capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertIn(reason, done.stdout)
            cluster.start_all()
            cluster.wait_for_tls()
            cluster.wait_for_log(1, "a generated certificate")
            self.assertRaisesRegex(ReplyError, "has expired", cluster.send, 1, "CONFIG", "SET", "peer-tls", "verify")
            self.assertEqual(cluster.send(1, "CONFIG", "GET", "peer-tls")[1], b"require")

    def test_peers_get_a_renewed_certificate_although_the_client_certificate_is_broken(self):
        with TlsCluster(SERVER) as cluster:
            cluster.wait_for_leader()
            new = cluster.authority.issue("renewed")
            with cluster.client(1) as client:
                client("CONFIG", "SET", "tls-client-cert-file", "missing", "tls-client-key-file", "missing",
                       "tls-cert-file", new.cert, "tls-key-file", new.key)
            with TlsLink(TlsLink.connect(cluster.nodes[1].peer_port)) as link:
                self.assertEqual(link.socket.getpeercert(True), ssl.PEM_cert_to_DER_cert(Path(new.cert).read_text()))

    def test_the_log_marks_an_expired_certificate_among_the_cas(self):
        with Linked(SERVER, nodes=1, start=False) as cluster:
            cluster.trust(cluster.ca, cluster.ca.issue("old", years=(2020, 2021)))
            cluster.start(1)
            warning = "unusable: the certificate has expired"
            self.assertEqual(cluster.wait_for_log(1, warning).count(warning), 1)

    def test_verify_ends_the_links_of_an_untrusted_node(self):
        with Linked(SERVER, start=False) as cluster:
            cluster.start(1)
            cluster.start(2)
            other = Authority(cluster.folder)
            cluster.start(3, *other.options(other.issue("node")))
            cluster.wait_for_tls()
            cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")
            cluster.wait_for_tls(links=4)
            cluster.wait_for_log(1, "CONFIG SET peer-tls require")


class ThirtyTwoShards(Linked):
    """Only the first shard runs. The others have loopback addresses at which nobody listens."""

    def arguments(self, number):
        words = super().arguments(number)
        at = words.index("--cluster-nodes")
        shards = [f"0-511 {words[at + 1]}"]
        for shard in range(1, 32):
            nodes = (f"{n}=127.0.0.{n}:{self.unused}@{self.unused + 1}" for n in range(3 * shard + 1, 3 * shard + 4))
            shards.append(f"{512 * shard}-{512 * shard + 511} {' '.join(nodes)}")
        return [*words[:at], "--cluster-shard", " ".join(shards), *words[at + 2:]]

    unused = free_port(2)

    def leader(self):
        return next((number for number in self.running() if self.send(number, "ROLE")[0] == b"master"), None)


class Stability(unittest.TestCase):
    def test_a_script_of_five_seconds_causes_no_election(self):
        """Sanitized nodes update their keys meanwhile."""
        with Linked(SERVER, "--busy-reply-threshold", 100, "--script-work-limit", 0, certified=False) as cluster:
            cluster.wait_for_tls()
            term, before = cluster.term(), cluster.connections()
            leader = cluster.wait_for_leader()
            with cluster.client(leader) as client:
                client.send(ENDLESS_SCRIPT)
                time.sleep(5)
                self.assertEqual(cluster.send(leader, "SCRIPT", "KILL"), "OK")
                self.assertIsInstance(client.read(), ReplyError)
            self.assertEqual(cluster.term(), term)
            self.assertGreaterEqual(len(before & cluster.connections()), 12)

    def test_the_handshakes_of_95_peers_all_finish_without_an_election(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        with ThirtyTwoShards(SERVER) as cluster, ThreadPoolExecutor(285) as pool:
            cluster.wait_for_log(1, "this shard is empty")
            self.assertEqual(cluster.send(1, "RAFT", "BEGIN"), "OK")
            leader = cluster.wait_for_leader()
            term = cluster.term()
            all_connected = threading.Barrier(285, timeout=PATIENCE_S)
            contexts = [peer_context() for _ in range(285)]

            def knock(context):
                connection = TlsLink.connect(cluster.nodes[leader].peer_port)
                all_connected.wait()
                with TlsLink(connection, context=context) as link:
                    return link.greet(KNOCK, CLUSTER_ID, 99, 0, disk=0)
            self.assertEqual(list(pool.map(knock, contexts)), [b"W"] * 285)
            self.assertEqual(cluster.term(), term)

    def test_the_peer_port_queues_the_connections_of_95_peers(self):
        with Linked(SERVER, certified=False) as cluster:
            cluster.wait_for_tls()
            cluster.pause(1)
            address = ("127.0.0.1", cluster.nodes[1].peer_port)
            queued = [self.enterContext(socket.create_connection(address, PATIENCE_S)) for _ in range(285)]
            cluster.resume(1)
            self.assertEqual(queued[-1].recv(4), b"KVRM")

    def test_a_record_with_a_corrupt_length_ends_its_link(self):
        with Linked(SERVER, certified=False) as cluster:
            cluster.wait_for_tls()
            with TlsLink(TlsLink.connect(cluster.nodes[1].peer_port)) as link:
                self.assertEqual(link.greet(CONTROL, CLUSTER_ID, 9, 1), b"W")
                os.write(link.socket.fileno(), b"\x17\3\3\x40\0")
                with self.assertRaises(ConnectionError):
                    for _ in range(300):  # like heartbeats, and too few to fill the record
                        os.write(link.socket.fileno(), bytes(50))
                        time.sleep(0.05)
            cluster.wait_for_log(1, "node 9 timed out in the middle of a message")


if __name__ == "__main__":
    unittest.main(verbosity=2)
