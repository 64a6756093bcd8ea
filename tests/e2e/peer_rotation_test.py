# SPDX-License-Identifier: Apache-2.0
"""peer_rotation_test.py <kvorum-server>

Peer links when a secret, certificate or CA is replaced or expires: under load, and with busy or slow members.
"""
import os
import sys
import time
import unittest

from kvorum_cluster import SECRET, free_port, wait_until
from kvorum_groups import fields_of
from kvorum_linked import CLUSTER_ID, ENDLESS_SCRIPT, Linked
from kvorum_peer import CONTROL, TlsLink
from kvorum_slow import SlowPort
from kvorum_tls import Authority

SERVER = sys.argv.pop(1)


class Rotation(unittest.TestCase):
    def test_after_an_expiry_open_links_stay_and_require_works_without_a_quorum(self):
        with Linked(SERVER, "--peer-tls", "verify") as cluster:
            cluster.wait_for_tls()
            expires = time.time() + 6
            cluster.install(cluster.ca.issue_through_intermediate("node", expires))
            cluster.send(1, "CONFIG", "SET", "peer-tls", "verify")
            time.sleep(max(0, expires + 1 - time.time()))
            cluster.wait_for_log(1, "expired TLS certificates: tls-cert-file")
            cluster.add_second_secret()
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
        with Linked(SERVER) as cluster:
            cluster.wait_for_tls()
            reload = ("CONFIG", "SET", "tls-cert-file", str(cluster.own.cert))
            with cluster.load():
                before = cluster.connections()
                cluster.send_to_each("CONFIG", "SET", "peer-tls", "verify")
                cluster.add_second_secret()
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
        with Linked(SERVER, "--peer-tls", "verify", "--tls-auto-reload-interval", 0,
                    "--long-command-limit", 1000) as cluster:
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


class WaitingRenewals(unittest.TestCase):
    """A renewal that must wait keeps its connection. A new one would give INDOUBT between shards."""

    def prepare(self, cluster):
        """Begins a rotation of the secret. Returns the leader and the followers."""
        cluster.wait_for_tls()
        cluster.add_second_secret()
        leader = cluster.wait_for_leader()
        return leader, [number for number in cluster.nodes if number != leader]

    def start_behind_slow_ports(self, *options):
        cluster = Linked(SERVER, *options, certified=False, start=False)
        ports = {number: self.enterContext(SlowPort(node.peer_port, free_port()))
                 for number, node in cluster.nodes.items()}
        self.enterContext(cluster)
        for number, port in ports.items():
            cluster.start(number, "--raft-port", str(port.target))
        return cluster, ports

    def test_followers_remove_a_secret_during_a_long_script_of_the_leader(self):
        with Linked(SERVER, "--busy-reply-threshold", 100, "--script-work-limit", 0, certified=False) as cluster:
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


if __name__ == "__main__":
    unittest.main(verbosity=2)
