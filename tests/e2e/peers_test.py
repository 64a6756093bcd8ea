#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The peer port, used by strangers, by nodes of another cluster, and by members that send nonsense.
The line numbers are those of the list in bad_inputs_test.py.

Usage: peers_test.py <kvorum-server> [unittest arguments]"""
import os
import random
import re
import shutil
import socket
import struct
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import PATIENCE_S, SECRET, Client, Cluster, ReplyError, free_port, wait_until  # noqa: E402
from kvorum_peer import BULK, CONTROL, KNOCK, MAX, QUESTION, TlsLink, closes, header, hello, raft  # noqa: E402

SERVER = sys.argv.pop(1)
CLUSTER_ID = 4711
HEARTBEAT, VOTE, APPEND, SNAPSHOT, LOST = 7, 3, 5, 9, 14
TLS_HELLO = bytes.fromhex("1603010200010001fc0303") + bytes(range(9, 13)) * 16
VERSION_4 = b"KVRM\4\0" + bytes(100)


def memory_of(process):
    """Resident memory in bytes."""
    with open(f"/proc/{process.pid}/statm") as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def disk_of(cluster, number):
    """The incarnation of the node's data directory."""
    with open(os.path.join(cluster.nodes[number].dir, "identity"), "rb") as identity:
        return struct.unpack_from("<Q", identity.read(), 28)[0]


class PeerPort(unittest.TestCase):
    """Three nodes. Nothing that these tests send may change them."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(SERVER, nodes=3, options=["--cluster-id", CLUSTER_ID])
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.leader = cls.cluster.wait_for_leader()
        cls.follower = cls.cluster.wait_for_follower()
        with cls.cluster.client(cls.leader) as client:
            client("SET", "kept", "value")
        cls.disk = disk_of(cls.cluster, cls.leader)
        wait_until(lambda: len(set(cls.terms().values())) == 1, "all know the term")

    @classmethod
    def terms(cls):
        terms = {}
        for number in cls.cluster.nodes:
            with cls.cluster.client(number) as client:
                info = client("INFO", "everything").decode()
            terms[number] = int(re.search(r"^kvorum_term:(\d+)", info, re.M).group(1))
        return terms

    def state(self):
        """The state of all nodes, which strangers must not change."""
        with self.cluster.client(self.leader) as client:
            self.assertEqual(client("GET", "kept"), b"value")
        return self.terms()

    def metric(self, number, name):
        found = re.search(rf"^{name}(?:{{[^}}]*}})? (\S+)$", self.cluster.page(number)[1], re.M)
        return float(found.group(1))

    def setUp(self):
        self.before = self.state()

    def tearDown(self):
        self.assertEqual(self.cluster.running(), list(self.cluster.nodes))
        self.assertEqual(self.state(), self.before)
        with self.cluster.client(self.leader) as client:
            client("INCR", "writes")
            self.assertEqual(client("WAIT", "2", "10000"), 2)  # both followers are connected

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.cluster.nodes[self.follower].peer_port), PATIENCE_S)

    def peer(self, secret=SECRET):
        return TlsLink(TlsLink.connect(self.cluster.nodes[self.follower].peer_port), secret=secret)

    def member(self, link=CONTROL):
        """A link whose sender the node takes for the leader."""
        peer = self.peer()
        self.addCleanup(peer.__exit__)
        self.assertEqual(peer.greet(link, CLUSTER_ID, self.leader, self.follower, disk=self.disk), b"W")
        return peer

    def test_line_56_clients_on_the_peer_port(self):
        for data in (Client.encode(["PING"]), b"PING\r\n", TLS_HELLO, b"GET / HTTP/1.1\r\n\r\n", VERSION_4):
            with self.connect() as connection:
                connection.sendall(data)
                self.assertTrue(closes(connection), data)
        with open(self.cluster.nodes[self.follower].log) as log:
            self.assertLessEqual(log.read().count("peer link refused"), 2)

    def test_line_57_hello(self):
        third = ({1, 2, 3} - {self.leader, self.follower}).pop()
        good = hello(CONTROL, CLUSTER_ID, self.leader, self.follower, disk=self.disk)
        pair = (self.leader, self.follower)
        for what, expected, body, more in (
                ("magic", "", good, {"head": b"KVRN\5\0"}),
                ("version", "", good, {"head": b"KVRM\4\0"}),
                ("cluster", b"N", hello(1, CLUSTER_ID + 1, *pair, disk=self.disk), {}),
                ("addressee", b"N", hello(1, CLUSTER_ID, self.leader, third, disk=self.disk), {}),
                ("another disk", b"N", hello(1, CLUSTER_ID, *pair, disk=self.disk + 1), {}),
                ("no disk", "", hello(1, CLUSTER_ID, *pair, disk=0), {}),
                ("itself", b"N", hello(1, CLUSTER_ID, self.follower, self.follower), {}),
                ("nobody", b"N", hello(1, CLUSTER_ID, 0, self.follower), {}),
                ("highest", "", hello(1, CLUSTER_ID, MAX, self.follower), {}),
                ("link", "", hello(6, CLUSTER_ID, *pair, disk=self.disk), {}),
                ("left over", "", good + b"x", {}),
                ("cut", "", good[:-1], {}),
                ("long", "", good, {"length": 1025}),
                ("no length", "", good, {"length": 0}),
                ("knock", b"W", hello(KNOCK, CLUSTER_ID, 9, 0, disk=0), {})):
            with self.subTest(what), self.peer() as peer:
                if expected:
                    self.assertEqual(peer.send_hello(body, **more), expected)
                else:
                    self.assertRaises(ConnectionError, peer.send_hello, body, **more)
                self.assertTrue(peer.closed())

    def test_only_the_questions_of_a_new_node_are_answered(self):
        nodes, flush = Client.encode(["RAFT", "NODES"]), Client.encode(["FLUSHALL"])
        for request in (nodes, flush, nodes + flush, nodes[:-1], Client.encode(["RAFT", "LOG"])):
            with self.peer() as peer:
                self.assertEqual(peer.greet(QUESTION, 0, 9, 0, disk=0), b"W")
                peer.say(request)
                if request == nodes:
                    self.assertTrue(peer.reply().startswith(b"*3\r\n"))
                self.assertRaises(ConnectionError, peer.reply)

    def test_strangers_are_not_heard(self):
        """Strangers know everything except the secret."""
        for secret in ("", "a secret of their own"):
            with self.subTest(secret), self.peer(secret) as peer:
                self.assertEqual(peer.greet(CONTROL, CLUSTER_ID, self.leader, self.follower,
                                            disk=self.disk, known=1), b"S")
                peer.put(header(10) + raft(HEARTBEAT, 2**62))
                self.assertTrue(peer.closed())

    def test_strangers_do_not_keep_members_out(self):
        others = [self.connect() for _ in range(300)]
        self.member()
        for connection in others:
            connection.close()

    def test_a_node_that_was_met_with_another_disk_halts_nobody(self):
        """The other node may belong to another cluster and look for its own node with this id."""
        with self.peer() as peer:
            self.assertEqual(peer.greet(CONTROL, CLUSTER_ID, self.leader, self.follower,
                                        disk=self.disk + 1, known=77), b"N")

    def test_numbers_far_beyond_what_is_known_are_not_believed(self):
        """Not even from a member: a term of 2^62 would be the last one."""
        far = 2**61
        term = self.before[self.follower]
        for body in (raft(HEARTBEAT, far, 1, 1, tail=b"\0" * 4), raft(VOTE, far, far, far, tail=b"\1"),
                     raft(4, far, tail=b"\0"), raft(8, far, 1, tail=b"\0"), raft(11, far),
                     raft(10, far, 1, 1, tail=b"\0"), raft(12, far, 1, 1),
                     raft(APPEND, far, 0, 0, 0, 1, tail=b"\0" * 5), raft(LOST, term, far)):
            peer = self.member(BULK)
            peer.say(body)
            self.assertTrue(peer.closed())

    def test_line_57_frames(self):
        follower = self.cluster.nodes[self.follower].process
        before = memory_of(follower)
        term = self.before[self.follower]
        entry = struct.pack("<QB", term, 2)
        # Previous index and term, commit, round, mark, then the entries.
        append = lambda entries: raft(APPEND, term, 1, term, 1, 1, tail=b"\0" * 4 + entries)  # noqa: E731
        for what, body in {
                "kind": b"\x09",
                "message kind": raft(15, term),
                "term 0": raft(7, 0, 1, 1),
                "term": raft(7, MAX, 1, 1),
                "index": raft(7, term, MAX, 1),
                "vote's index": raft(3, term, MAX, term, tail=b"\0"),
                "no bool": raft(3, term, 1, term, tail=b"\x02"),
                "left over": raft(7, term, 1, 1, tail=b"12345"),
                "cut": raft(7, term, 1),
                "count without entries": append(b"\xff\x07"),
                "count": append(b"\xff" * 9 + b"\x01"),
                "count times size": append(b"\xff\xff\xff\xff\x0f"),
                "entry's term": append(b"\x01" + struct.pack("<QB", term + 1, 1) + b"\0"),
                "entry's type": append(b"\x01" + struct.pack("<QB", term, 7) + b"\0"),
                "entry's length": append(b"\x01" + entry + b"\xff" * 9 + b"\x01"),
                "no envelope": append(b"\x01" + entry + b"\x04junk"),
                "voters": raft(9, term, 5, term, tail=b"\xff\xff\x03"),
                "piece beyond the end": raft(9, term, 5, term, tail=b"\x01" + struct.pack(
                    "<QQQ", 1, 2**61, 1000) + b"\x01x"),
                "forward's count": b"\x02" + struct.pack("<QBQ", term, 0, 1) + b"\xff" * 9 + b"\x01",
                "reply's count": b"\x03" + struct.pack("<Q", 1) + b"\xff\xff\x03"}.items():
            for link in (CONTROL, BULK):
                peer = self.member(link)
                peer.say(body)
                self.assertTrue(peer.closed(), what)
        for what, data in {
                "length": header(2**32 - 2),
                "longer than any": header((600 << 20) + 1),
                "no length": header(0)}.items():
            peer = self.member()
            peer.put(data)
            self.assertTrue(peer.closed(), what)
        self.assertLess(memory_of(follower) - before, 8 << 20)

    def test_line_57_random_bytes_after_a_good_hello(self):
        for seed in range(20):
            noise = random.Random(seed).randbytes(1000)
            peer = self.member()
            peer.put(b"\x40\0\0\0" + noise)
            self.assertTrue(peer.closed(), f"noise {seed}")
            peer = self.member()
            peer.say(noise)
            self.assertTrue(peer.closed(), f"framed noise {seed}")

    def test_line_57_a_great_length_is_believed_when_it_has_arrived(self):
        process = self.cluster.nodes[self.follower].process
        before = memory_of(process)
        peer = self.member(BULK)
        peer.put(header(600 << 20) + b"x" * 1000)
        time.sleep(0.3)
        self.assertLess(memory_of(process) - before, 4 << 20)

    def test_a_frame_that_is_never_finished_does_not_wait_for_ever(self):
        peer = self.member(BULK)
        peer.socket.settimeout(30)
        peer.put(header(1000) + b"x" * 500)
        self.assertTrue(peer.closed())

    def test_line_57_a_node_of_another_cluster_is_refused_calmly(self):
        """It dials again and again, but with pauses."""
        others = Cluster(SERVER, nodes=3, options=["--cluster-id", CLUSTER_ID + 1], start=False)
        self.addCleanup(others.__exit__, None, None, None)
        others.start_all()
        others.wait_for_leader()
        others.kill_all()
        for number, node in self.cluster.nodes.items():
            others.nodes[number].peer_port = node.peer_port
        lost = ({1, 2, 3} - {self.leader, self.follower}).pop()
        others.nodes[lost].peer_port = free_port()
        rejected = lambda: self.metric(self.follower, "kvorum_peer_rejected_total")  # noqa: E731
        at_first = rejected()
        others.start(lost)
        wait_until(lambda: rejected() > at_first + 2, "it was refused")
        time.sleep(1.0)
        self.assertLess(rejected() - at_first, 100)


class Secrets(unittest.TestCase):
    def write(self, cluster):
        with cluster.cluster_client() as client:
            return client("INCR", "writes")

    def test_two_clusters_whose_nodes_dial_each_other_by_mistake(self):
        """Both have the same ids and no cluster-id, so only the secret separates them. Both
        continue, and can restart."""
        with Cluster(SERVER) as production, Cluster(SERVER, start=False) as staging:
            staging.options = ["--cluster-secret", "the-secret-of-the-staging-cluster"]
            staging.start_all()
            self.assertEqual([self.write(production), self.write(staging)], [1, 1])
            # The nodes 1 of both clusters get the addresses of the other's nodes 2 and 3.
            for cluster in (production, staging):
                cluster.terminate(1)
            for number in (2, 3):
                a, b = production.nodes[number], staging.nodes[number]
                a.peer_port, b.peer_port = b.peer_port, a.peer_port
            for cluster in (production, staging):
                cluster.start(1)
            refused = "peer link refused: a peer that does not have the cluster-secret"
            for cluster in (production, staging):
                wait_until(lambda c=cluster: any(refused in c.log_tail(n, 1000) for n in (2, 3)),
                           "it was refused")
            self.assertEqual([self.write(production), self.write(staging)], [2, 2])
            for cluster in (production, staging):
                self.assertEqual(cluster.running(), [1, 2, 3])

    def test_the_secret_is_changed_without_a_stop(self):
        new = "what-all-nodes-of-a-test-will-know"
        with Cluster(SERVER) as cluster:
            self.write(cluster)
            for secrets in ([new, SECRET], [new]):
                for number in cluster.nodes:
                    cluster.terminate(number)
                    self.write(cluster)  # the other nodes continue
                    cluster.start(number, "--cluster-secret", *secrets)
                    wait_until(lambda: self.all_have(cluster), f"all are there again: {secrets}")
            self.assertEqual(self.write(cluster), 8)

    def all_have(self, cluster):
        """Whether a write reaches both followers."""
        try:
            with cluster.client(cluster.leader()) as client:
                client("SET", "some", "thing")
                return client("WAIT", "2", "1000") == 2
        except (OSError, ReplyError, KeyError):
            return False

    def test_a_newcomer_without_the_secret_spends_no_id(self):
        with Cluster(SERVER) as cluster:
            leader = cluster.nodes[cluster.wait_for_leader()]
            port = free_port()
            newcomer = Cluster(SERVER, nodes=1, start=False, options=[
                "--join", f"127.0.0.1:{leader.port}", "--node-id", 4, "--port", port,
                "--raft-port", free_port(), "--cluster-secret", "not-what-the-others-know"])
            self.addCleanup(newcomer.__exit__, None, None, None)
            newcomer.start(1)
            self.assertEqual(newcomer.nodes[1].process.wait(30), 1)
            self.assertIn("it has another cluster-secret than this node", newcomer.log_tail(1))
            with cluster.client(leader.number) as client:
                self.assertEqual(len(client("RAFT", "NODES")), 3)
            newcomer.start(1, "--cluster-secret", SECRET)
            wait_until(lambda: self.members(leader.port) == 4, "it was taken in")

    def test_a_newcomer_never_sends_its_password(self):
        with Cluster(SERVER, nodes=1, start=False) as newcomer, socket.create_server(("127.0.0.1", 0)) as member:
            member.settimeout(PATIENCE_S)
            newcomer.start(1, "--join", f"127.0.0.1:{member.getsockname()[1]}", "--node-id", "4",
                           "--raft-port", str(free_port()), "--requirepass", "a long password")
            for request in b"PING\r\n", Client.encode(["RAFT", "NODES"]):
                with member.accept()[0] as connection:
                    self.assertEqual(connection.recv(1000), request)
                    connection.sendall(b"-NOAUTH Authentication required.\r\n")
                    self.assertEqual(connection.recv(1000), b"")
            self.assertEqual(newcomer.nodes[1].process.wait(30), 1)
            self.assertIn("join needs no password if it names the peer port", newcomer.log_tail(1))

    @staticmethod
    def members(port):
        try:
            with Client(port) as client:
                return len(client("RAFT", "NODES"))
        except (OSError, ReplyError):
            return 0


class OldCopy(unittest.TestCase):
    def test_who_knows_of_lost_writes_says_so_and_does_not_serve(self):
        """An old copy of a directory and a node that was down form a majority."""
        with Cluster(SERVER) as cluster:
            with cluster.cluster_client() as client:
                client("SET", "early", "1")
            cluster.terminate(2)
            shutil.copytree(cluster.nodes[2].dir, cluster.nodes[2].dir + ".old")
            cluster.start(2)
            wait_until(lambda: cluster.leader() and len(cluster.running()) == 3, "all are there")
            cluster.terminate(3)
            with cluster.cluster_client() as client:
                for i in range(10):
                    client("SET", "acknowledged", i)
            time.sleep(1.5)  # nodes write down the commit index once a second
            cluster.kill_all()
            shutil.rmtree(cluster.nodes[2].dir)
            shutil.move(cluster.nodes[2].dir + ".old", cluster.nodes[2].dir)
            cluster.start(2)
            cluster.start(3)
            with cluster.cluster_client() as client:
                self.assertIsNone(client("GET", "acknowledged"))
                client("SET", "instead", "2")
            cluster.start(1)
            wait_until(lambda: "ACKNOWLEDGED WRITES ARE LOST" in cluster.log_tail(1), "it says so")
            with cluster.client(1) as client:
                client("READONLY")
                with self.assertRaisesRegex(ReplyError, "CLUSTERDOWN Acknowledged writes are missing"):
                    client("GET", "early")
            wait_until(lambda: "\nkvorum_acknowledged_lost 1" in cluster.page(1)[1], "the metric")
            cluster.kill(1)
            cluster.start(1)
            wait_until(lambda: cluster.log_tail(1, 100).count("ACKNOWLEDGED WRITES ARE LOST") == 2,
                       "it does not forget")


if __name__ == "__main__":
    unittest.main(verbosity=2)
