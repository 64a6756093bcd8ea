#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The kernel's buffers for a node's clients fit into its memory. Usage: socket_buffers_test.py SERVER"""
import re
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Cluster, wait_until

MIB = 1 << 20
MEMORY = 300 * MIB
CLIENTS = 60
PLAIN_BYTES = CLIENTS * MIB // 4
VALUE = bytes(2 * MIB)
UNSENT, RECEIVED = 0, 1


class SmallMachine(Cluster):
    def launcher(self):
        meminfo = Path(self.folder, "meminfo")
        meminfo.write_text(f"MemTotal: {MEMORY >> 10} kB\n")
        return ["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', str(meminfo)]

    def arguments(self, number):
        return self.launcher() + super().arguments(number)


class SocketBuffers(unittest.TestCase):
    def setUp(self):
        # The node would otherwise disconnect clients that do not read while others wait.
        options = ("--maxmemory-clients", 0)
        self.cluster = self.enterContext(SmallMachine(SERVER, nodes=1, options=options, start=False))
        probe = subprocess.run([*self.cluster.launcher(), "true"], capture_output=True, text=True, check=False)
        if probe.returncode != 0:
            self.skipTest(f"no private mounts: {probe.stderr.strip()}")
        self.cluster.start(1)
        self.cluster.wait_for_leader()
        self.clients = [self.enterContext(self.cluster.client(1, timeout=PATIENCE_S)) for _ in range(CLIENTS)]

    def most_queued(self, side):
        """The bytes in the node's send or receive queues, once they have stopped growing."""
        port = f":{self.cluster.nodes[1].port:04X}"
        history, by_client = [], {}

        def is_steady():
            # The file can repeat or skip a row while other processes open and close sockets.
            rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
            by_client.update((row[2], int(row[4].split(":")[side], 16)) for row in rows
                             if row[1].endswith(port) and row[3] == "01")
            history.append(sum(by_client.values()))
            return history[-1] > CLIENTS * MIB // 16 and history[-20:] == history[-1:] * 20
        wait_until(is_steady, "full sockets")
        return max(history)

    def limited(self):
        return float(re.search(r"^kvorum_socket_limited_clients\S* (\S+)", self.cluster.page(1)[1], re.M)[1])

    def test_requests_for_a_paused_node(self):
        for client in self.clients:  # The kernel would enlarge each buffer now.
            self.assertEqual(client.pipeline([("SET", "key", VALUE)] * 2), ["OK"] * 2)
        self.cluster.pause(1)
        with ThreadPoolExecutor(CLIENTS) as threads:
            try:
                replies = [threads.submit(client, "SET", "key", VALUE) for client in self.clients]
                self.assertLess(self.most_queued(RECEIVED), PLAIN_BYTES + MEMORY // 8)
            finally:
                self.cluster.resume(1)
        self.assertEqual({reply.result() for reply in replies}, {"OK"})

    def test_replies_that_nobody_reads_yet(self):
        self.clients[0]("SET", "key", VALUE)
        self.clients += [self.enterContext(self.cluster.client(1, timeout=PATIENCE_S)) for _ in range(CLIENTS)]
        for client in self.clients:
            client.send(["GET", "key"])
        self.assertLess(self.most_queued(UNSENT), 2 * PLAIN_BYTES + MEMORY // 2)
        wait_until(self.limited, "the metric")
        for client in self.clients:
            self.assertEqual(client.read(), VALUE)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
