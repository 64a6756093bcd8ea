# SPDX-License-Identifier: Apache-2.0
"""thread_limit_test.py <kvorum-server>

A thread that cannot start ends a start with a message, and never ends a node that serves.
"""
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, free_port, is_sanitized, wait_until

SERVER = sys.argv.pop(1)
LIBRARY = Path(SERVER).absolute().with_name("libkvorum_thread_limit.so")


class Limited(Cluster):
    """The nodes know each other by name."""

    @property
    def limit(self) -> Path:
        return Path(self.folder, "threads")

    def arguments(self, number: int) -> list[str]:
        named = [word.replace("=127.0.0.1:", "=localhost:") for word in super().arguments(number)]
        return ["env", f"LD_PRELOAD={LIBRARY}", f"THREAD_LIMIT_FILE={self.limit}", *named]


@unittest.skipIf(is_sanitized(SERVER) or not LIBRARY.exists(), "the library cannot be preloaded")
class ThreadLimit(unittest.TestCase):
    def test_a_start_names_each_thread_that_it_lacks(self) -> None:
        with Limited(SERVER, nodes=1, start=False) as cluster:
            node = cluster.nodes[1]
            for threads in range(50):
                cluster.limit.write_bytes(bytes(threads))
                cluster.start(1, "--io-threads", "2", "--audit-file", f"{cluster.folder}/audit",
                              "--archive-dir", f"{cluster.folder}/archive")
                wait_until(lambda: not node.running or cluster.leader(), "the start's outcome")
                if node.running:
                    break
                self.assertEqual(node.process.returncode, 1)
                self.assertIn(b"cannot start the thread", Path(node.log).read_bytes()[node.starts_at:])
            self.assertTrue(node.running)
            self.assertGreater(threads, 8)

    def test_name_lookups_fail_and_are_tried_again(self) -> None:
        with Limited(SERVER) as cluster:
            gone = cluster.wait_for_leader()
            cluster.limit.touch()
            cluster.kill(gone)
            with cluster.client(cluster.wait_for_leader(), proxy=True) as client:
                self.assertIsNone(client("BLPOP", "longer than the pause between lookups", 2))
            self.assertEqual(len(cluster.running()), 2)
            cluster.limit.unlink()
            cluster.start(gone)
            cluster.wait_for_health()

    def test_migrate_and_an_import_report_the_cause(self) -> None:
        with Limited(SERVER, nodes=1) as cluster, cluster.client(cluster.wait_for_leader(), proxy=True) as client:
            port = free_port()
            cluster.limit.touch()
            client("SET", "k", "v")
            with self.assertRaisesRegex(ReplyError, "IOERR .* cannot start the thread"):
                client("MIGRATE", "127.0.0.1", port, "k", 0, 1000)
            client("DEL", "k")
            client("REPLICAOF", "127.0.0.1", port)
            wait_until(lambda: b"cannot start the thread" in client("INFO"), "the cause")
            cluster.limit.unlink()
            wait_until(lambda: b"cannot start the thread" not in client("INFO"), "another attempt")


if __name__ == "__main__":
    unittest.main(verbosity=2)
