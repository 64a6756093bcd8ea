# SPDX-License-Identifier: Apache-2.0
"""stopping_test.py <kvorum-server>

What busy clients see when their node gets SIGTERM.
"""
import contextlib
import select
import signal
import socket
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from kvorum_cluster import PATIENCE_S, Cluster, wait_until
from kvorum_tls import TlsCluster

SERVER = sys.argv.pop(1)
CLIENTS = 8


def has_ended(client):
    """The check of a connection pool, before it reuses a connection."""
    return bool(select.select([client.socket], [], [], 0)[0])


def count_like_a_pool(client, key):
    count = client("INCR", key)
    while not has_ended(client):
        count = client("INCR", key)
    return count


def count_in_transactions(client, key):
    while True:
        client("WATCH", key)
        count = int(client("GET", key) or 0) + 1
        client("MULTI")
        client("SET", key, count)
        client("EXEC")
        if has_ended(client):
            return count


def count_without_waiting(client, key):
    """Sends beside the replies, as the libraries do that share one connection."""
    window = threading.Semaphore(4)

    def send():
        with contextlib.suppress(OSError):
            while window.acquire(timeout=1):
                client.send(["INCR", key])

    sender = threading.Thread(target=send)
    sender.start()
    count = 0
    with contextlib.suppress(OSError):
        while True:
            count = client.read()
            window.release()
    sender.join()
    return count


class Stopping(unittest.TestCase):
    def check(self, count, kind=Cluster):
        """Each client gets the reply to every write that was executed. Most also get no error."""
        with kind(SERVER) as cluster:
            for stops_leader in True, False:
                leader = cluster.wait_for_leader()
                stopped = leader if stops_leader else leader % 3 + 1
                self.stop_under_load(cluster, stopped, count, [f"{stops_leader}{i}" for i in range(CLIENTS)])
                cluster.start(stopped)

    def stop_under_load(self, cluster, stopped, count, keys):
        def run(key):
            with cluster.client(stopped, proxy=True, timeout=PATIENCE_S) as client:
                return count(client, key)

        with cluster.client(stopped % 3 + 1, proxy=True) as witness, ThreadPoolExecutor(CLIENTS) as pool:
            runs = {key: pool.submit(run, key) for key in keys}
            try:
                wait_until(lambda: all(witness("MGET", *keys)), "each client has written")
            finally:
                self.assertEqual(cluster.terminate(stopped), 0)
            # A client that this machine holds up for 100 ms can miss its node.
            counts = {key: run.result() for key, run in runs.items() if not run.exception()}
            self.assertGreater(len(counts), CLIENTS // 2, [run.exception() for run in runs.values()])
            self.assertEqual(counts, {key: int(witness("GET", key)) for key in counts})

    def test_a_pool_sees_the_end_with_the_last_reply(self):
        self.check(count_like_a_pool)

    def test_a_pool_with_tls_does_too(self):
        self.check(count_like_a_pool, TlsCluster)

    def test_a_transaction_can_finish(self):
        self.check(count_in_transactions)

    def test_a_request_that_crosses_the_end_is_not_executed(self):
        self.check(count_without_waiting)

    def test_a_slow_reader_that_keeps_sending_gets_its_replies(self):
        with Cluster(SERVER, nodes=1) as cluster:
            with cluster.client(cluster.wait_for_leader()) as client:
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
                client("SET", "page", "x" * 100_000)
                requests = client.encode(["INCR", "n"]) + client.encode(["GET", "page"])
                count = 0
                with contextlib.suppress(OSError):
                    while True:
                        with contextlib.suppress(OSError):
                            client.socket.sendall(requests * 2)
                        count = client.read()
                        client.read()
                        if count == 10:
                            cluster.signal(1, signal.SIGTERM)
                        time.sleep(0.02)
            self.assertEqual(cluster.nodes[1].process.wait(PATIENCE_S), 0)
            cluster.start(1)
            with cluster.client(cluster.wait_for_leader()) as client:
                self.assertEqual(int(client("GET", "n")), count)


if __name__ == "__main__":
    unittest.main(verbosity=2)
