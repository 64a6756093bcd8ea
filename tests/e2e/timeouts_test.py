# SPDX-License-Identifier: Apache-2.0
"""timeouts_test.py <kvorum-server>

Clients that time out, reconnect and resend, as libraries do, on real sockets.
"""
import select
import socket
import sys
import time
import unittest

from kvorum_cluster import Client, Cluster, ReplyError, wait_until

SERVER = None
LONG_PAUSE_S = 0.8


class Timeouts(unittest.TestCase):
    def test_a_paused_node_drops_the_writes_of_clients_that_gave_up(self):
        with Cluster(SERVER, patient=False) as cluster:
            for choose in (cluster.wait_for_leader, cluster.wait_for_follower):
                paused = choose()
                other = paused % 3 + 1
                known = cluster.client(paused, proxy=True)
                known("SET", "order", "new")
                cluster.pause(paused)
                time.sleep(0.1)
                known.send(("SET", "order", "paid"))
                # The kernel accepts this connection for the paused process.
                new = cluster.client(paused, proxy=True)
                for argv in (("MULTI",), ("SET", "order", "paid"), ("EXEC",)):
                    new.send(argv)
                time.sleep(LONG_PAUSE_S)
                known.close()
                new.close()
                with cluster.client(other, proxy=True) as client:
                    client("SET", "order", "shipped")
                    before = self.abandoned(cluster, other)
                    cluster.resume(paused)
                    wait_until(lambda n=paused: self.abandoned(cluster, n) > 0, "dropped commands")
                    with cluster.client(paused, proxy=True) as there:
                        there("SET", "behind", "them")
                    self.assertEqual((client("GET", "order"), self.abandoned(cluster, other)),
                                     (b"shipped", before))

    @staticmethod
    def abandoned(cluster, number):
        lines = cluster.page(number)[1].splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith("kvorum_abandoned_"))

    def test_a_healthy_node_executes_the_writes_of_a_client_that_closes_at_once(self):
        with Cluster(SERVER, patient=False) as cluster:
            for number in (cluster.wait_for_leader(), cluster.wait_for_follower()):
                with cluster.client(number, proxy=True) as client:
                    client.socket.sendall(Client.encode(("INCR", number)) * 5000)
                    client.socket.shutdown(socket.SHUT_WR)
                    self.assertEqual([client.read() for _ in range(5000)][-1], 5000)

    def test_so_it_does_if_the_client_reads_no_reply(self):
        with Cluster(SERVER, start=False, patient=False) as cluster:
            paths = {number: f"{cluster.folder}/{number}.sock" for number in cluster.nodes}
            for number, path in paths.items():
                cluster.start(number, "--unixsocket", path)
            for number in (cluster.wait_for_leader(), cluster.wait_for_follower()):
                commands = [("SELECT", 0), ("CLIENT", "ID"), *[("INCR", number)] * 50]
                for family, address in ((socket.AF_UNIX, paths[number]),
                                        (socket.AF_INET, ("127.0.0.1", cluster.nodes[number].proxy_port))):
                    for _ in range(10):
                        with socket.socket(family) as once:
                            once.connect(address)
                            once.sendall(b"".join(map(Client.encode, commands)))
                with cluster.client(number, proxy=True) as client:
                    wait_until(lambda n=number, ask=client: ask("GET", n) == b"1000", "all increments")
                    wait_until(lambda ask=client: ask("CLIENT", "LIST").count(b"cmd=incr") == 0, "the ends")

    def test_a_transfer_doubles_no_write_of_a_client_that_resends_at_switch_master(self):
        with Cluster(SERVER, patient=False) as cluster:
            leader = cluster.wait_for_leader()
            acknowledged = 0
            for _ in range(10):
                successor = leader % 3 + 1
                with cluster.client(1) as sentinel, cluster.client(leader) as admin, \
                        cluster.client(leader, proxy=True) as writer:
                    sentinel("SUBSCRIBE", "+switch-master")
                    admin.send(("RAFT", "TRANSFER", successor))
                    writer.send(("INCR", "n"))
                    while writer.socket in select.select([writer.socket, sentinel.socket], [], [], 10)[0]:
                        acknowledged = writer.read()
                        writer.send(("INCR", "n"))
                time.sleep(0.2)
                leader = cluster.wait_for_leader()
                with cluster.client(leader, proxy=True) as writer:
                    acknowledged += 1
                    self.assertEqual(writer("INCR", "n"), acknowledged)

    def test_a_connection_whose_setup_got_loading_is_closed_when_the_node_has_started(self):
        with Cluster(SERVER, start=False, patient=False) as cluster:
            cluster.start(1)  # it answers LOADING until the other nodes have started
            subscriber = wait_until(lambda: cluster.client(1, proxy=True), "an open port")
            with subscriber, cluster.client(1, proxy=True) as plain:
                self.assertRaisesRegex(ReplyError, "^LOADING", subscriber, "SUBSCRIBE", "news")
                self.assertRaisesRegex(ReplyError, "^LOADING", plain, "GET", "key")
                cluster.start_all()
                cluster.wait_for_leader()
                self.assertRaises(ConnectionError, subscriber.read)
                self.assertIsNone(plain("GET", "key"))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
