# SPDX-License-Identifier: Apache-2.0
"""peer_tls_test.py <kvorum-server>

TLS between real nodes: the modes of peer-tls, rotations under load, and what must not cause an election.
upgrade_test.py has the released nodes.
"""
import os
import re
import resource
import shutil
import ssl
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from kvorum_cluster import PATIENCE_S, SECRET, Cluster, ReplyError, free_port, wait_until
from kvorum_groups import fields_of
from kvorum_peer import CONTROL, KNOCK
from kvorum_peer_tls import TlsLink
from kvorum_slow import SlowPort
from kvorum_tls import Authority, Pair, TlsCluster

SERVER = sys.argv.pop(1)
CLUSTER_ID = 4711
ENDLESS_SCRIPT = ("EVAL_RO", "while true do redis.call('EXISTS', 'k') end", 0)


class Linked(Cluster):
    """The nodes share their certificate and secret files, and have no TLS port."""

    def __init__(self, *options, certified=True, **more):
        super().__init__(SERVER, options=["--cluster-id", CLUSTER_ID, "--election-timeout", 1000, *options], **more)
        self.secret, self.cas, *files = (Path(self.folder, name) for name in ("secret", "cas", "crt", "key"))
        self.secret.write_text(SECRET)
        self.own = Pair(*files)
        self.ca = Authority(self.folder)
        self.trust(self.ca)
        self.install(self.ca.issue("node"))
        if certified:
            self.options += ["--tls-cert-file", self.own.cert, "--tls-key-file", self.own.key,
                             "--tls-ca-cert-file", self.cas]

    def arguments(self, number):
        in_file = {"--cluster-secret": "--cluster-secret-file", SECRET: str(self.secret)}
        return [in_file.get(word, word) for word in super().arguments(number)]

    def trust(self, *authorities):
        self.cas.write_text("".join(Path(one.cert).read_text() for one in authorities))

    def install(self, pair):
        for source, target in zip(pair, self.own, strict=True):
            shutil.copy(source, target)

    def send(self, number, *argv):
        with self.client(number, timeout=PATIENCE_S) as client:
            return client(*argv)

    def send_to_each(self, *argv):
        """A node checks its links four times a second."""
        for number in self.running():
            self.send(number, *argv)
            time.sleep(0.3)
        self.wait_for_tls()

    def wait_for_tls(self, links=6):
        def count():
            pages = "".join(self.page(number)[1] for number in self.running())
            return len(re.findall(r"^kvorum_peer_tls\S+ 1$", pages, re.M))
        self.wait_for_leader()
        wait_until(lambda: count() == links, f"{links} links with TLS")

    def connections(self):
        """The open TCP connections to the peer ports."""
        ports = {f"{node.peer_port:04X}" for node in self.nodes.values()}
        rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
        return {row[9] for row in rows if row[2][-4:] in ports and row[3] == "01"}

    def term(self):
        return max(fields_of(self.send(number, "RAFT", "INFO"))["term"] for number in self.running())

    def wait_for_log(self, number, text):
        wait_until(lambda: text in self.log_tail(number, 200), f"'{text}' in the log of node {number}")

    @contextmanager
    def load(self):
        """A client of each node writes and reads. Any error fails the test."""
        ending = threading.Event()

        def work(number):
            with self.client(number, proxy=True, timeout=PATIENCE_S) as client:
                count = 0
                while not ending.wait(0.001):
                    count += 1
                    replies = client.pipeline([("INCR", number), ("GET", number)])
                    assert replies == [count, b"%d" % count], replies
        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(work, number) for number in self.nodes]
            try:
                yield
            finally:
                ending.set()
            for worker in workers:
                worker.result()


class Modes(unittest.TestCase):
    def test_all_modes_bootstrap_one_cluster(self):
        with Linked(start=False) as cluster:
            for number, mode in enumerate(("prefer", "require", "verify"), 1):
                cluster.start(number, "--peer-tls", mode)
            cluster.wait_for_tls()

    def test_openssl_sees_tls_1_3_without_any_certificate_file(self):
        with Linked("--peer-tls", "require", certified=False) as cluster:
            cluster.wait_for_tls()
            scan = ["openssl", "s_client", "-connect", f"127.0.0.1:{cluster.nodes[1].peer_port}"]
            # On a busy machine, its ClientHello may come after the announcement.
            wait_until(lambda: b"New, TLSv1.3, Cipher is TLS_AES" in subprocess.run(
                scan, input=b"", capture_output=True, check=False).stdout, "TLS 1.3")
            with self.assertRaisesRegex(ReplyError, "peer-tls verify needs tls-cert-file"):
                cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")

    def test_files_that_cannot_be_used_matter_only_with_verify(self):
        with Linked(start=False) as cluster:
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
            self.assertEqual(cluster.send(1, "CONFIG", "GET", "peer-tls")[1], b"prefer")

    def test_peers_get_a_renewed_certificate_although_the_client_certificate_is_broken(self):
        with TlsCluster(SERVER) as cluster:
            cluster.wait_for_leader()
            new = cluster.authority.issue("renewed")
            with cluster.client(1) as client:
                client("CONFIG", "SET", "tls-client-cert-file", "missing", "tls-client-key-file", "missing",
                       "tls-cert-file", new.cert, "tls-key-file", new.key)
            with TlsLink(TlsLink.connect(cluster.nodes[1].peer_port)) as link:
                self.assertEqual(link.socket.getpeercert(True), ssl.PEM_cert_to_DER_cert(Path(new.cert).read_text()))

    def test_verify_ends_the_links_of_an_untrusted_node(self):
        with Linked(start=False) as cluster:
            cluster.start(1)
            cluster.start(2)
            other = Authority(cluster.folder)
            cluster.start(3, *other.options(other.issue("node")))
            cluster.wait_for_tls()
            cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")
            cluster.wait_for_tls(links=4)
            cluster.wait_for_log(1, "CONFIG SET peer-tls require")

    def test_after_an_expiry_open_links_stay_and_require_works_without_a_quorum(self):
        with Linked("--peer-tls", "verify") as cluster:
            cluster.wait_for_tls()
            expires = time.time() + 6
            cluster.install(cluster.ca.issue_through_intermediate("node", expires))
            cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")
            time.sleep(max(0, expires + 1 - time.time()))
            cluster.wait_for_log(1, "expired TLS certificates: tls-cert-file")
            cluster.secret.write_text(f"{SECRET[::-1]} {SECRET}")
            cluster.send_to_each("RAFT", "RELOAD-SECRETS")
            cluster.secret.write_text(SECRET[::-1])
            with cluster.load():
                cluster.send_to_each("RAFT", "RELOAD-SECRETS")
            cluster.wait_for_tls()
            cluster.kill(3)
            cluster.kill(2)
            cluster.start(2, "--peer-tls", "require")
            cluster.wait_for_log(1, "certificate has expired")
            cluster.send(1, "CONFIG", "SET", "peer-tls", "require")
            cluster.wait_for_tls(links=2)
            self.assertEqual(cluster.log_tail(1, 1000).count("expired TLS certificates"), 1)

    def test_clients_notice_no_change_of_mode_secret_certificate_or_ca(self):
        with Linked() as cluster:
            cluster.wait_for_tls()
            reload = ("CONFIG", "SET", "tls-cert-file", str(cluster.own.cert))
            with cluster.load():
                before = cluster.connections()
                cluster.send_to_each("CONFIG", "SET", "peer-tls", "verify")
                for secrets in (f"{SECRET[::-1]} {SECRET}", SECRET[::-1]):
                    cluster.secret.write_text(secrets)
                    cluster.send_to_each("RAFT", "RELOAD-SECRETS")
                new = Authority(cluster.folder)
                cluster.trust(cluster.ca, new)
                cluster.send_to_each(*reload)
                cluster.install(new.issue("node"))
                cluster.send_to_each(*reload)
                cluster.trust(new)
                cluster.send_to_each(*reload)
                # Only the links for heartbeats reconnect. Other shards' clients would notice any other.
                self.assertEqual(len(before & cluster.connections()), 12)

    def test_a_node_with_a_removed_ca_or_secret_loses_its_links(self):
        with Linked("--peer-tls", "verify", "--tls-auto-reload-interval", 0, "--long-command-limit", 1000) as cluster:
            cluster.wait_for_tls()
            reload = ("CONFIG", "SET", "tls-cert-file", str(cluster.own.cert))
            new = Authority(cluster.folder)
            cluster.install(new.issue("node"))
            cluster.trust(new)
            cluster.send(1, *reload)
            cluster.wait_for_tls(links=2)
            cluster.send_to_each(*reload)
            with TlsLink(TlsLink.connect(cluster.nodes[1].peer_port), client_certificate=cluster.own) as silent:
                self.assertEqual(silent.greet(CONTROL, CLUSTER_ID, 9, 1), b"W")
                cluster.secret.write_text(SECRET[::-1])
                cluster.send(1, "RAFT", "RELOAD-SECRETS")
                cluster.wait_for_tls(links=2)
                self.assertEqual(silent.exactly(4), b"\xff" * 4)
                self.assertRaises(ConnectionError, silent.exactly, 1)


class Rotation(unittest.TestCase):
    """A renewal that must wait keeps its connection. A new one would give INDOUBT between shards."""

    def prepare(self, cluster):
        """All nodes get a second secret, and their file has only that one. Returns the leader and the followers."""
        cluster.wait_for_tls()
        cluster.secret.write_text(f"{SECRET[::-1]} {SECRET}")
        cluster.send_to_each("RAFT", "RELOAD-SECRETS")
        cluster.secret.write_text(SECRET[::-1])
        leader = cluster.wait_for_leader()
        return leader, [number for number in cluster.nodes if number != leader]

    def start_behind_slow_ports(self, *options):
        cluster = Linked(*options, certified=False, start=False)
        ports = {number: self.enterContext(SlowPort(node.peer_port, free_port()))
                 for number, node in cluster.nodes.items()}
        self.enterContext(cluster)
        for number, port in ports.items():
            cluster.start(number, "--raft-port", str(port.target))
        return cluster, ports

    def test_followers_remove_a_secret_during_a_long_script_of_the_leader(self):
        with Linked("--busy-reply-threshold", 100, "--script-work-limit", 0, certified=False) as cluster:
            leader, followers = self.prepare(cluster)
            term, before = cluster.term(), cluster.connections()
            with cluster.client(leader) as client:
                client.send(ENDLESS_SCRIPT)
                for number in followers:
                    cluster.send(number, "RAFT", "RELOAD-SECRETS")
                time.sleep(6.5)
                self.assertEqual(cluster.send(leader, "SCRIPT", "KILL"), "OK")
            with cluster.load():
                cluster.send_to_each("RAFT", "RELOAD-SECRETS")
            self.assertEqual(cluster.term(), term)
            self.assertEqual(len(before & cluster.connections()), 12)

    def test_a_long_script_begins_while_the_leader_replaces_its_links_for_heartbeats(self):
        cluster, ports = self.start_behind_slow_ports("--busy-reply-threshold", 100, "--script-work-limit", 0)
        leader, followers = self.prepare(cluster)
        term = cluster.term()
        for number in followers:
            ports[number].accepts.clear()
            cluster.send(number, "RAFT", "RELOAD-SECRETS")
        time.sleep(1)
        with cluster.client(leader) as client:
            client.send(ENDLESS_SCRIPT)
            time.sleep(3)
            self.assertEqual(cluster.send(leader, "SCRIPT", "KILL"), "OK")
        self.assertEqual(cluster.term(), term)

    def test_a_secret_is_removed_while_a_large_value_is_on_its_way_to_a_slow_member(self):
        cluster, ports = self.start_behind_slow_ports()
        leader, (slow, _) = self.prepare(cluster)
        before = cluster.connections()
        ports[slow].bytes_per_s = 2 << 20
        cluster.send(leader, "SET", "large", os.urandom(16 << 20))
        cluster.send_to_each("RAFT", "RELOAD-SECRETS")
        cluster.send(leader, "SET", "after", "v")
        last = fields_of(cluster.send(leader, "RAFT", "INFO"))["commit_index"]
        wait_until(lambda: fields_of(cluster.send(slow, "RAFT", "INFO"))["applied_index"] >= last, "both writes")
        self.assertEqual(len(before & cluster.connections()), 12)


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
        with Linked("--busy-reply-threshold", 100, "--script-work-limit", 0, certified=False) as cluster:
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
        with ThirtyTwoShards() as cluster, ThreadPoolExecutor(285) as pool:
            leader = cluster.wait_for_leader()
            term = cluster.term()
            all_connected = threading.Barrier(285, timeout=PATIENCE_S)

            def knock(_):
                connection = TlsLink.connect(cluster.nodes[leader].peer_port)
                all_connected.wait()
                with TlsLink(connection) as link:
                    return link.greet(KNOCK, CLUSTER_ID, 99, 0, disk=0)
            self.assertEqual(list(pool.map(knock, range(285))), [b"W"] * 285)
            self.assertEqual(cluster.term(), term)

    def test_a_record_with_a_corrupt_length_ends_its_link(self):
        with Linked(certified=False) as cluster:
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
