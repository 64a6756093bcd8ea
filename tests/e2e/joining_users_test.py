# SPDX-License-Identifier: Apache-2.0
"""joining_users_test.py <kvorum-server>

Who may use a new node while its snapshot is still on the way.
"""
import os
import sys
import unittest

from kvorum_cluster import SECRET, Client, Cluster, Node, ReplyError, wait_until

SERVER = sys.argv.pop(1)
OPTIONS = ("--snapshot-log-size", "1mb", "--keep-log-size", "0", "--snapshot-rate", "10kb", "--wal-segment-size", "1mb")
FORBIDDEN = [("CONFIG", "GET", "masterauth"), ("CONFIG", "SET", "maxclients", 77), ("PUBLISH", "orders", "x"),
             ("PSUBSCRIBE", "*"), ("MONITOR",), ("CLIENT", "TRACKING", "ON", "BCAST"), ("READONLY",), ("GET", 0)]


class Joining(Cluster):
    """Node 1 begins alone, and later nodes join it."""

    def arguments(self, number: int) -> list[str]:
        node = self.nodes[number]
        join = ["--join", f"127.0.0.1:{self.nodes[1].peer_port}"] if number > 1 else []
        return [self.server, "--node-id", str(number), "--dir", node.dir, "--port", str(node.port),
                "--raft-port", str(node.peer_port), "--cluster-secret", SECRET, *join, *OPTIONS]


def raft_info(client: Client) -> dict[bytes, int]:
    fields = client("RAFT", "INFO")
    return dict(zip(fields[::2], fields[1::2], strict=True))


class NewNode(unittest.TestCase):
    def fill(self, cluster: Cluster, users: bool) -> None:
        """Leaves a snapshot that takes minutes to send, and adds a node that is not started yet."""
        admin = self.enterContext(cluster.client(cluster.wait_for_leader()))
        if users:
            admin("ACL", "SETUSER", "admin", "on", ">pw", "~*", "&*", "+@all")
            admin("AUTH", "admin", "pw")
            admin("ACL", "SETUSER", "default", "off")
        for key in range(80):
            admin("SET", key, os.urandom(100_000))

        def compacted() -> bool:
            admin("SAVE")
            return raft_info(admin)[b"log_first_index"] > 50
        wait_until(compacted, "the Raft log is compacted")
        cluster.nodes[2] = Node(2, cluster.folder)

    def connect(self, cluster: Cluster, number: int) -> Client:
        def answers() -> bool:
            with cluster.client(number) as client:
                return bool(client("INFO", "server"))
        wait_until(answers, "the new node answers INFO")
        return self.enterContext(cluster.client(number))

    def check_closed_until_caught_up(self, cluster: Cluster) -> None:
        for restart in False, True:
            if restart:
                cluster.kill(2)
            cluster.start(2)
            for command in *FORBIDDEN, ("AUTH", "admin", "pw"):
                self.assertRaisesRegex(ReplyError, "^LOADING", self.connect(cluster, 2), *command)
            stranger = self.connect(cluster, 2)
            self.assertEqual(raft_info(stranger)[b"applied_index"], 0)
            self.assertRegex(str(stranger.pipeline([("MULTI",), FORBIDDEN[0], ("EXEC",)])[-1]), "^EXECABORT")
        with cluster.client(1) as admin:
            admin("AUTH", "admin", "pw")
            admin("CONFIG", "SET", "snapshot-rate", 0)
        wait_until(lambda: "NOAUTH" in str(stranger.pipeline([("PING",)])), "the users have arrived")
        stranger("AUTH", "admin", "pw")
        wait_until(lambda: stranger("CONFIG", "GET", "maxclients")[1] != b"77", "the administrator is served")

    def test_a_joining_node_serves_nobody_before_it_has_the_users(self) -> None:
        with Joining(SERVER, nodes=1) as cluster:
            self.fill(cluster, users=True)
            self.check_closed_until_caught_up(cluster)

    def test_neither_does_one_that_finds_the_cluster_through_cluster_nodes(self) -> None:
        with Cluster(SERVER, nodes=1, options=(*OPTIONS, "--cluster-id", 7)) as cluster:
            self.fill(cluster, users=True)
            cluster.terminate(1)
            cluster.start(1)
            self.check_closed_until_caught_up(cluster)

    def test_without_users_a_joining_node_can_be_administered(self) -> None:
        with Joining(SERVER, nodes=1) as cluster:
            self.fill(cluster, users=False)
            cluster.start(2)
            client = self.connect(cluster, 2)
            self.assertEqual(client("CONFIG", "SET", "maxclients", 77), "OK")
            self.assertEqual(raft_info(client)[b"applied_index"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
