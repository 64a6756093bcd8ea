# SPDX-License-Identifier: Apache-2.0
"""single_node_test.py <kvorum-server>: what a node without peers says that it is, and where."""
import sys
import unittest

from kvorum_cluster import Client, Cluster, ReplyError

SERVER = sys.argv.pop(1)


class SingleNode(unittest.TestCase):
    def connect(self, *options, nodes=1, host="127.0.0.1"):
        self.cluster = self.enterContext(Cluster(SERVER, nodes=nodes, options=options))
        self.node = self.cluster.nodes[self.cluster.wait_for_leader()]
        return self.enterContext(Client(self.node.port, host))

    def assert_named(self, client, host):
        for question in ("CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "RAFT NODES", "RAFT GROUPS",
                         "SENTINEL MASTERS", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"):
            reply = str(client(*question.split()))
            self.assertIn(host, reply, question)
            self.assertNotIn("127.0.0.1", reply, question)

    def test_it_names_the_address_that_the_client_has_reached(self):
        self.assert_named(self.connect("--bind", "127.0.0.1 127.0.0.2", host="127.0.0.2"), "127.0.0.2")

    def test_an_announced_address_wins(self):
        self.assert_named(self.connect("--cluster-announce-ip", "127.0.0.3"), "127.0.0.3")

    def test_it_can_be_a_standalone_server(self):
        client = self.connect("--cluster-enabled", "no")
        self.assertIn(b"standalone", client("HELLO"))
        self.assertRegex(client("INFO").decode(), rf"(?s)tcp_port:{self.node.port}\r.*cluster_enabled:0")
        self.assertRaisesRegex(ReplyError, "cluster support disabled$", client, "CLUSTER", "SLOTS")
        self.assertRaisesRegex(ReplyError, "only at the start", client, "CONFIG", "SET", "cluster-enabled", "yes")
        self.assertEqual(client("CONFIG", "GET", "cluster-enabled")[1], b"no")
        self.assertNotIn("not as in Redis", self.cluster.log_tail(1))

    def test_a_member_of_a_cluster_only_warns(self):
        client = self.connect("--cluster-enabled", "no", nodes=2)
        self.assertIn(b"cluster", client("HELLO"))
        self.assertEqual(client("CONFIG", "GET", "cluster-enabled")[1], b"yes")
        self.assertRegex(self.cluster.wait_for_log(1, "cluster-enabled no"), "cluster-enabled no .*proxy-port")


if __name__ == "__main__":
    unittest.main()
