#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""redis-cli through the file of the directive unixsocket.

Usage: unix_socket_test.py <kvorum-server> [unittest arguments]"""
import grp
import os
import stat
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Cluster, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)


def redis_cli(path, *words):
    result = subprocess.run(["redis-cli", "-s", path, *words], capture_output=True, text=True, timeout=60)
    return result.stdout.strip()


class UnixSocket(unittest.TestCase):
    def start(self, cluster, number):
        path = os.path.join(cluster.folder, f"{number}.sock")
        cluster.start(number, "--unixsocket", path, "--unixsocketperm", "700")
        return path

    def test_a_follower_serves_plain_clients(self):
        with Cluster(SERVER, start=False) as cluster:
            paths = {number: self.start(cluster, number) for number in cluster.nodes}
            cluster.wait_for_leader()
            path = paths[cluster.wait_for_follower()]
            self.assertEqual(redis_cli(path, "SET", "k", "v"), "OK")
            self.assertEqual(redis_cli(path, "GET", "k"), "v")
            self.assertIn(f" addr={path}:0 laddr={path}:0 ", redis_cli(path, "CLIENT", "INFO"))
            self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o700)

    def test_the_socket_gets_its_group(self):
        group = grp.getgrgid(1 if os.geteuid() == 0 else os.getgroups()[-1])
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            path = os.path.join(cluster.folder, "sock")
            cluster.start(1, "--unixsocket", path, "--unixsocketgroup", "no such group")
            self.assertEqual(cluster.nodes[1].process.wait(60), 1)
            self.assertIn("unixsocketgroup", cluster.log_tail(1))
            cluster.start(1, "--unixsocket", path, "--unixsocketgroup", group.gr_name)
            wait_until(lambda: redis_cli(path, "PING") == "PONG", "the start")
            self.assertEqual(os.stat(path).st_gid, group.gr_gid)

    def test_what_a_killed_server_left_is_replaced(self):
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            path = self.start(cluster, 1)
            wait_until(lambda: redis_cli(path, "PING") == "PONG", "the first start")
            cluster.kill(1)
            self.assertTrue(os.path.exists(path))
            self.start(cluster, 1)
            wait_until(lambda: redis_cli(path, "PING") == "PONG", "the second start")
            cluster.terminate(1)
            self.assertFalse(os.path.exists(path))

    def test_files_and_other_servers_keep_their_place(self):
        with Cluster(SERVER, nodes=1) as cluster, Cluster(SERVER, nodes=1, start=False) as other:
            taken = os.path.join(other.folder, "1.sock")
            with open(taken, "w") as file:
                file.write("notes")
            self.start(other, 1)
            self.assertNotEqual(other.nodes[1].process.wait(60), 0)
            self.assertIn(f"cannot listen on {taken}: Address already in use", other.log_tail(1))
            with open(taken) as file:
                self.assertEqual(file.read(), "notes")

            cluster.terminate(1)
            path = self.start(cluster, 1)
            wait_until(lambda: redis_cli(path, "PING") == "PONG", "the first server")
            other.start(1, "--unixsocket", path)
            self.assertNotEqual(other.nodes[1].process.wait(60), 0)
            self.assertEqual(redis_cli(path, "PING"), "PONG")


if __name__ == "__main__":
    unittest.main(verbosity=2)
