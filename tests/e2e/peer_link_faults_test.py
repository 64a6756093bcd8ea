# SPDX-License-Identifier: Apache-2.0
"""peer_link_faults_test.py <kvorum-server>

Faults of single peer connections, as a proxy between the nodes causes them. The proxy has the cluster secret,
because it must read the hello to tell the connections apart.
"""
import re
import select
import socketserver
import struct
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from kvorum_cluster import Cluster, ReplyError, free_port, wait_until
from kvorum_peer import TlsLink
from kvorum_tls import Authority

SERVER = sys.argv.pop(1)
CONTROL, BULK = 1, 2
HELLO = struct.Struct("<B8xQ")  # link kind and sender: docs/formats/peer.md


class Link(socketserver.BaseRequestHandler):
    name = None
    is_closed = False
    drops_replies = False

    def handle(self):
        with (suppress(OSError), TlsLink(TlsLink.connect(self.server.target)) as listener,
              TlsLink(self.request, self.server.certificate) as dialler):
            hello = dialler.read_hello()
            self.name = HELLO.unpack_from(hello)
            self.server.links[self.name] = self
            if self.name != self.server.refused:
                dialler.answer(listener.send_hello(hello))
                self.relay(dialler.socket, listener.socket)

    def relay(self, dialler, listener):
        while not self.is_closed:
            # The record with the verdict may also have a frame.
            for source in [listener] if listener.pending() else select.select([dialler, listener], [], [], 0.1)[0]:
                data = source.recv(1 << 16)
                if not data:
                    return
                if source is dialler:
                    if self.name == self.server.refused:
                        return
                    listener.sendall(data)
                elif not self.drops_replies:
                    dialler.sendall(data)


class Proxy(socketserver.ThreadingTCPServer):
    allow_reuse_address = True

    def __init__(self, port, certificate):
        super().__init__(("127.0.0.1", port), Link)
        self.certificate = certificate
        self.target = free_port()
        self.links = {}  # the newest, by kind and sender
        self.refused = None  # a kind and sender


class Proxied(Cluster):
    def __init__(self):
        super().__init__(SERVER)
        certificate = Authority(self.folder).issue("proxy")
        self.proxies = {number: Proxy(node.peer_port, certificate) for number, node in self.nodes.items()}

    def arguments(self, number):
        return [*super().arguments(number), "--raft-port", str(self.proxies[number].target)]


class PeerLinkFaults(unittest.TestCase):
    def setUp(self):
        self.cluster = Proxied()
        for proxy in self.cluster.proxies.values():
            threading.Thread(target=self.enterContext(proxy).serve_forever).start()
            self.addCleanup(proxy.shutdown)
        self.enterContext(self.cluster).finish_starts()
        self.leader = self.cluster.wait_for_leader()
        self.follower, self.spare = (number for number in self.cluster.nodes if number != self.leader)
        self.cluster.kill(self.spare)
        self.client = self.enterContext(self.cluster.client(self.follower, proxy=True, timeout=60))
        self.work()

    def work(self):
        self.assertEqual(self.client("INCR", "n"), int(self.client("GET", "n")))

    def is_above_zero(self, number, metric):
        return re.search(rf"^{metric}\S* [0.]*[1-9]", self.cluster.page(number)[1], re.MULTILINE)

    def break_link(self, kind, sender, receiver, fault):
        links = self.cluster.proxies[receiver].links
        broken = links[kind, sender]
        setattr(broken, fault, True)
        wait_until(lambda: self.work() or links[kind, sender] is not broken, "a new connection")

    def test_a_follower_still_counts_after_its_bulk_link_has_reconnected(self):
        for _ in range(2):
            self.break_link(BULK, self.follower, self.leader, "is_closed")
            self.work()
        until = time.monotonic() + 2
        while time.monotonic() < until:
            self.work()

    def test_a_reply_waits_for_the_link_back_to_a_restarted_follower(self):
        cluster, spare = self.cluster, self.spare
        cluster.proxies[spare].refused = BULK, self.leader
        cluster.start(spare)
        wait_until(lambda: self.is_above_zero(spare, "kvorum_lag_seconds"), "the follower lags")
        with ThreadPoolExecutor() as pool, cluster.client(spare, proxy=True, timeout=20) as client:
            reply = pool.submit(client, "GET", "n")
            wait_until(lambda: self.is_above_zero(spare, "kvorum_forwarded_total"), "the read is forwarded")
            cluster.proxies[spare].refused = None
            self.assertEqual(reply.result(), b"1")

    def test_reads_end_at_a_follower_that_lacks_one_link_from_its_leader(self):
        cluster, proxy = self.cluster, self.cluster.proxies[self.spare]
        cluster.start(self.spare)
        for kind in CONTROL, BULK:
            wait_until(lambda: cluster.page(self.spare, "/readyz")[0] == 200, "a ready node")
            proxy.refused = kind, self.leader
            proxy.links[proxy.refused].is_closed = True
            wait_until(lambda: self.work() or "leader" in cluster.page(self.spare, "/readyz")[1], "no leader")
            with cluster.client(self.spare, proxy=True) as client:
                self.assertRaisesRegex(ReplyError, "CLUSTERDOWN", client, "GET", "n")
            proxy.refused = None

    def test_a_link_that_loses_its_replies_is_replaced(self):
        self.break_link(BULK, self.leader, self.follower, "drops_replies")
        self.break_link(CONTROL, self.follower, self.leader, "drops_replies")
        self.work()


if __name__ == "__main__":
    unittest.main(verbosity=2)
