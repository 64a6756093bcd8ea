# SPDX-License-Identifier: Apache-2.0
"""long_commands_test.py <kvorum-server>

Slow requests, with real processes. The leader stays leader, other clients get their share, and
probes tell a busy process from one that stands still.
"""
import fcntl
import os
import signal
import socket
import subprocess
import sys
import threading
import unittest

from kvorum_cluster import (PATIENCE_S, Client, Cluster, ReplyError, die_with_parent,
                            wait_until)

SERVER = None
# Longer than a busy machine delays a process, and much shorter than the slow requests below.
STEADY = ("--election-timeout", "600", "--script-work-limit", "300")
KEYS = 300_000


def waiting(client):
    """How many received bytes are still unread."""
    client.socket.setblocking(False)
    try:
        return len(client.socket.recv(1 << 20, socket.MSG_PEEK))
    except BlockingIOError:
        return 0
    finally:
        client.socket.settimeout(PATIENCE_S)


def in_threads(count, work):
    threads = [threading.Thread(target=work) for _ in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def raft(cluster, number, field):
    with cluster.client(number, timeout=PATIENCE_S) as client:
        rows = client("RAFT", "INFO")
    return dict(zip(rows[::2], rows[1::2]))[field]


def script_without_end(client):
    """Every node executes it for about a second, and stops it. Returns the first word of the reply."""
    try:
        return client("EVAL", "redis.call('INCR', 'scripts') while true do end", 0)
    except ReplyError as error:
        return error.word


class LongCommands(unittest.TestCase):
    def term(self, cluster, number):
        return raft(cluster, number, b"term")

    def test_a_few_requests_do_not_unseat_the_leader(self):
        with Cluster(SERVER, options=STEADY) as cluster:
            leader = cluster.wait_for_leader()
            term = self.term(cluster, leader)
            port = cluster.nodes[leader].port
            with cluster.client(leader) as client:
                for start in range(0, KEYS, 10_000):
                    client("MSET", *[word for n in range(start, start + 10_000)
                                     for word in (f"key:{n}", "v")])
                client("SET", "large", "v" * 1_000_000)

            def ask():
                with Client(port, timeout=PATIENCE_S) as client:
                    self.assertEqual({len(value) for value in client.pipeline([("GET", "large")] * 20)},
                                     {1_000_000})
            in_threads(10, ask)

            with Client(port, timeout=PATIENCE_S) as slow, Client(port, timeout=PATIENCE_S) as quick:
                slow.socket.sendall(slow.encode(("KEYS", "nothing*")) * 100)
                quick("GET", "key:1")
                # The other client was served during the slow request, not after it.
                self.assertLess(waiting(slow), 100 * len(b"*0\r\n"))
                self.assertEqual([slow.read() for _ in range(100)], [[]] * 100)
            self.assertEqual(self.term(cluster, leader), term)


class LongWrites(unittest.TestCase):
    def test_nobody_is_in_doubt_although_no_node_fails(self):
        with Cluster(SERVER, options=(*STEADY, "--indoubt-timeout", "1000")) as cluster:
            leader = cluster.wait_for_leader()
            term = raft(cluster, leader, b"term")
            replies = []

            def write():
                number = 1 + len(threading.enumerate()) % 3
                # The last client waits until three nodes have each run all six scripts.
                with cluster.client(number, proxy=True, timeout=3 * PATIENCE_S) as client:
                    replies.append((script_without_end(client), client("SET", "key", number)))
            in_threads(6, write)
            self.assertEqual(replies, [("ERR", "OK")] * 6)
            self.assertEqual(raft(cluster, leader, b"term"), term)

    def test_a_script_beyond_the_long_command_limit_causes_no_election(self):
        options = (*STEADY, "--long-command-limit", "300", "--script-work-limit", "1000")
        with Cluster(SERVER, options=options) as cluster:
            cluster.finish_starts()
            leader = cluster.wait_for_leader()
            term = raft(cluster, leader, b"term")
            with cluster.client(leader, timeout=3 * PATIENCE_S) as client:
                self.assertEqual((script_without_end(client), client("SET", "key", 1)), ("ERR", "OK"))
            self.assertEqual(raft(cluster, leader, b"term"), term)

    def test_a_read_script_ends_at_the_long_command_limit(self):
        with Cluster(SERVER, nodes=1, options=("--long-command-limit", "300", "--script-work-limit", "0")) as cluster:
            cluster.finish_starts()
            with cluster.client(1, timeout=PATIENCE_S) as client, self.assertRaisesRegex(ReplyError, "took too long"):
                client("EVAL_RO", "while true do redis.call('EXISTS', 'key') end", 0)

    def test_a_stop_leaves_no_work_for_the_next_start(self):
        with Cluster(SERVER, nodes=1, options=STEADY) as cluster:
            cluster.wait_for_leader()
            with cluster.client(1, timeout=PATIENCE_S) as client:
                for _ in range(3):
                    self.assertEqual(script_without_end(client), "ERR")
            last = raft(cluster, 1, b"last_index")
            self.assertEqual(cluster.terminate(1), 0)
            cluster.start(1)
            cluster.wait_for_leader()
            self.assertGreaterEqual(raft(cluster, 1, b"snapshot_index"), last)


class Log(unittest.TestCase):
    def test_nobody_reads_it(self):
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            node = cluster.nodes[1]
            os.makedirs(node.dir)
            reader, writer = os.pipe()
            flags = fcntl.fcntl(writer, fcntl.F_GETFL)
            fcntl.fcntl(writer, fcntl.F_SETFL, flags | os.O_NONBLOCK)
            try:
                while True:
                    os.write(writer, b"x" * 4096)
            except BlockingIOError:
                fcntl.fcntl(writer, fcntl.F_SETFL, flags)  # the pipe is full, so writes would block
            node.process = subprocess.Popen(cluster.arguments(1), stdout=writer, stderr=writer,
                                            preexec_fn=die_with_parent)
            cluster.wait_for_leader()
            self.assertEqual(cluster.page(1, "/livez")[0], 200)
            wait_until(lambda: cluster.page(1, "/readyz")[0] == 200, "/readyz")
            self.assertEqual(cluster.terminate(1), 0)
            os.close(reader)
            os.close(writer)

    def test_a_renamed_file_is_opened_anew(self):
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            log = os.path.join(cluster.folder, "kvorum.log")
            cluster.start(1, "--logfile", log)
            cluster.wait_for_leader()
            wait_until(lambda: os.path.exists(log), "the log")
            os.rename(log, log + ".1")
            cluster.signal(1, signal.SIGHUP)
            wait_until(lambda: os.path.exists(log) and "SIGHUP" in open(log).read(), "a new log")
            with cluster.client(1) as client:
                self.assertEqual(client("PING"), "PONG")


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
