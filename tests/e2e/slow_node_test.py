# SPDX-License-Identifier: Apache-2.0
"""slow_node_test.py <kvorum-server>

A node whose disk hangs, bulk writers under a small limit, and waits for another shard.
"""
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, is_sanitized, wait_until
from kvorum_groups import Groups, key_in
from kvorum_slow import SlowDisk

SERVER = sys.argv.pop(1)


class WithDisks(Cluster):
    def disk(self, number: int) -> SlowDisk:
        return SlowDisk(SERVER, Path(self.folder, f"delay{number}"))

    def arguments(self, number: int) -> list[str]:
        return [*self.disk(number).prefix, *super().arguments(number)]


class SlowNode(unittest.TestCase):
    @unittest.skipIf(is_sanitized(SERVER), "a sanitizer must be the first library")
    def test_a_node_whose_disk_hangs_says_so_and_forwards(self) -> None:
        cluster = self.enterContext(WithDisks(SERVER, options=["--election-timeout", 1000]))
        cluster.finish_starts()
        slow = cluster.wait_for_follower()
        user, worker = (self.enterContext(cluster.client(slow, proxy=True, timeout=60)) for _ in range(2))
        worker.send(["BLPOP", "jobs", 0])
        wait_until(lambda: "kvorum_blocked_clients 1" in cluster.page(slow)[1], "the worker is counted")
        with cluster.disk(slow).delayed():
            self.assertEqual(set(user.pipeline([("SET", "page", "p" * 100_000)] * 80)), {"OK"})
            self.assertEqual(worker.read().word, "CLUSTERDOWN")
            wait_until(lambda: "majority: disk" in cluster.page(slow, "/readyz")[1], "the cause is named")
            wait_until(lambda: 'kvorum_problem{problem="lagging"} 1' in cluster.page(slow)[1], "the metric")
            self.assertRegex(cluster.page(slow)[1], r'kvorum_lag_seconds{cause="disk"} [1-9]')
            self.assertEqual(user.pipeline([("GET", "n"), ("INCR", "n"), ("GET", "n")]), [None, 1, b"1"])
            self.assertRaisesRegex(ReplyError, "lags behind", user, "CONFIG", "GET", "maxmemory")
            user.socket.sendall(b"WATCH n\r\nMULTI\r\nINCR n\r\nEXEC\r\n")
            self.assertEqual(user.read().word, "CLUSTERDOWN")
            self.assertRaises(OSError, user.read)
            with cluster.client(cluster.wait_for_leader()) as other:
                self.assertEqual(other("GET", "n"), b"1")
                wait_until(lambda: b"fail" in other("CLUSTER", "NODES"), "cluster clients avoid the node")
                self.assertRaises(ReplyError, other, "SHUTDOWN", "SAFE")
        wait_until(lambda: cluster.page(slow, "/readyz")[0] == 200, "the node is ready again")

    def test_bulk_writers_are_slowed_down_and_not_evicted(self) -> None:
        cluster = self.enterContext(Cluster(SERVER, options=["--maxmemory-clients", "1mb"]))
        cluster.finish_starts()

        def load(number: int) -> set[str]:
            with cluster.client(1 + number % 3, proxy=True, timeout=120) as client:
                return set(client.pipeline([("SET", f"k{number}", "v" * 10_000)] * 300))
        with ThreadPoolExecutor(24) as pool:
            self.assertEqual(list(pool.map(load, range(24))), [{"OK"}] * 24)

    def test_each_outage_of_another_shard_gets_its_own_time(self) -> None:
        cluster = self.enterContext(Groups(SERVER, first=2, options=["--election-park-timeout", 1500]))
        far = key_in(8192, 16383, "k")

        def serves() -> bool:
            with cluster.client(1, proxy=True) as other:
                return other.pipeline([("SET", far, 1)]) == ["OK"]
        wait_until(serves, "both shards serve")
        pooled = self.enterContext(cluster.client(1, proxy=True, timeout=60))
        for _ in range(2):
            for number in 4, 5, 6:
                cluster.kill(number)
            began = time.monotonic()
            self.assertEqual({reply.word for reply in pooled.pipeline([("GET", far)] * 100)}, {"CLUSTERDOWN"})
            self.assertGreater(time.monotonic() - began, 1)
            for number in 4, 5, 6:
                cluster.start(number)
            wait_until(serves, "the shard is back")


@unittest.skipIf(is_sanitized(SERVER), "a sanitizer must be the first library")
class SlowStart(unittest.TestCase):
    """A disk that hangs keeps the node loading."""

    def setUp(self):
        self.cluster = self.enterContext(WithDisks(SERVER, nodes=1))
        self.cluster.wait_for_leader()
        self.cluster.kill(1)

    def connect(self):
        return self.enterContext(wait_until(lambda: self.cluster.client(1), "an open port"))

    def test_a_connections_setup_waits_for_a_short_load(self):
        expected = {"HELLO 2": b"proto", "SELECT 1": "OK", "INFO": b"redis_version", "SUBSCRIBE news": b"news"}
        with self.cluster.disk(1).delayed():
            self.cluster.start(1, "--election-park-timeout", "60000")
            clients = {command: self.connect() for command in expected}
            for command, client in clients.items():
                client.send(command.split())
            replies = self.connect().pipeline([("SET", "k", 1), ("MULTI",), ("INCR", "k"), ("EXEC",)])
            self.assertEqual([reply.word for reply in replies], ["LOADING"] * 4)
        for command, client in clients.items():
            self.assertIn(expected[command], client.read())

    def test_it_is_refused_during_a_long_load(self):
        with self.cluster.disk(1).delayed():
            self.cluster.start(1, "--election-park-timeout", "300")
            client = self.connect()
            for _ in range(2):
                self.assertRaisesRegex(ReplyError, "^LOADING", client, "HELLO", 2)
        self.assertRaises(ConnectionError, client.read)


if __name__ == "__main__":
    unittest.main(verbosity=2)
