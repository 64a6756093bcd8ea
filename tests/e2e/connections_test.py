#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sockets of clients: who is closed and who is not, and clients that die while they wait.

Usage: connections_test.py <kvorum-server> [unittest arguments]"""
import os
import signal
import socket
import subprocess
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Client, Cluster, ReplyError, free_port, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)
# A client that sends its standard input to a port, and then only exists.
WORKER = ("import socket, sys, time; s = socket.create_connection(('127.0.0.1', int(sys.argv[1]))); "
          "print(flush=True); s.sendall(sys.stdin.buffer.read()); time.sleep(99)")


class OneNode(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(SERVER, nodes=1, options=("--timeout", "1", "--request-timeout", "1",
                                                         "--bind", "127.0.0.1", "-::*"))
        self.cluster.__enter__()
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.node = self.cluster.nodes[1]
        self.cluster.wait_for_leader()

    def open(self, host="127.0.0.1"):
        client = Client(self.node.port, host)
        self.addCleanup(client.close)
        return client

    def worker_dies(self, *commands):
        sent = b"".join(Client.encode(c) for c in commands)
        worker = subprocess.Popen([sys.executable, "-c", WORKER, str(self.node.port)],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        worker.stdin.write(sent)
        worker.stdin.close()
        worker.stdout.readline()
        with self.open() as client:
            wait_until(lambda: b"cmd=blpop" in client("CLIENT", "LIST"), "the worker waits")
            worker.send_signal(signal.SIGKILL)
            worker.wait()
            worker.stdout.close()
            wait_until(lambda: b"cmd=blpop" not in client("CLIENT", "LIST"), "the dead worker has gone")

    def test_a_dead_worker_takes_no_job(self):
        much = ["SET", "behind", "x" * 600_000]  # more than the server reads while the client waits
        for behind in ([], [["PING"]], [["SET", "behind", 1]], [much]):
            self.worker_dies(["BLPOP", "jobs", 0], *behind)
            with self.open() as client:
                self.assertEqual(client("RPUSH", "jobs", "job"), 1)
                self.assertEqual(client("LPOP", "jobs"), b"job")
                self.assertEqual(client("EXISTS", "behind"), 0)

    def test_only_idle_clients_are_closed(self):
        idle, listens, monitors, waits = (self.open() for _ in range(4))
        idle("PING")
        listens("SUBSCRIBE", "news")
        monitors("MONITOR")
        waits.send(["BLPOP", "jobs", 0])
        self.assertEqual(idle.socket.recv(1), b"")
        time.sleep(1.5)
        with self.open() as client:
            client("PUBLISH", "news", "late")
            client("RPUSH", "jobs", "job")
        self.assertEqual(listens.read(), [b"message", b"news", b"late"])
        self.assertEqual(waits.read(), [b"jobs", b"job"])
        self.assertIn("BLPOP", monitors.read())
        self.assertIn("PUBLISH", monitors.read())

    def test_a_large_request_may_take_its_time(self):
        client = self.open()
        request = Client.encode(["SET", "large", "x" * 400_000])
        for at in range(0, len(request), 50_000):  # eight times a fifth of a second
            client.socket.sendall(request[at:at + 50_000])
            time.sleep(0.2)
        self.assertEqual(client.read(), "OK")
        drips = self.open()
        drips.socket.sendall(b"*3\r\n$3\r\nSET\r\n")
        self.assertEqual(drips.socket.recv(1), b"")

    def test_urgent_data_does_not_silence_a_client(self):
        client = self.open()
        client.socket.sendall(b"PING\r\n")
        client.socket.send(b"!", socket.MSG_OOB)
        client.socket.sendall(b"PING\r\n")
        self.assertEqual([client.read(), client.read()], ["PONG", "PONG"])

    def test_addresses_of_both_families(self):
        with self.open("::1") as client:
            client("CLIENT", "SETNAME", "six")
            line = next(x for x in client("CLIENT", "LIST").decode().splitlines() if "name=six" in x)
            address = line.split("addr=", 1)[1].split(" ", 1)[0]
            self.assertRegex(address, r"^\[::1\]:\d+$")
            self.assertEqual(client("CLIENT", "KILL", "ADDR", address, "SKIPME", "no"), 1)

    def test_keepalive_probes_after_the_configured_time(self):
        def seconds_to_probes():
            # Timer 02 is that of keepalive. A socket shows another one until its last bytes are acknowledged.
            with open("/proc/net/tcp") as table:
                rows = [line.split() for line in table]
            return [int(row[5][3:], 16) / os.sysconf("SC_CLK_TCK") for row in rows
                    if row[1].endswith(f":{self.node.port:04X}") and row[3] == "01" and row[5].startswith("02:")]

        with self.open() as client:
            client("CONFIG", "SET", "timeout", "0")
            left = wait_until(seconds_to_probes, "a timer for probes")
            self.assertLessEqual(max(left), 300)


class Health(unittest.TestCase):
    def test_the_health_check_needs_no_port(self):
        tool = os.path.join(os.path.dirname(os.path.abspath(SERVER)), "kvorum-tool")
        with Cluster(SERVER, nodes=1, options=("--maxclients", "1")) as cluster:
            cluster.wait_for_leader()
            with cluster.client(1):  # there is room for no other client
                self.assertEqual(subprocess.run([tool, "alive"], check=False).returncode, 0)


class AtMaxclients(unittest.TestCase):
    REFUSAL = "ERR max number of clients reached"

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(SERVER, nodes=1))
        self.cluster.wait_for_leader()
        self.first = self.connect()
        wait_until(lambda: b"connected_clients:1\r" in self.first("INFO"), "no other client")
        self.first("CONFIG", "SET", "maxclients", 1)

    def connect(self) -> Client:
        client: Client = self.enterContext(self.cluster.client(1, proxy=True))
        return client

    def test_an_application_is_refused_and_nothing_runs(self) -> None:
        for command in (("PING",), ("SET", "k", 1), ("MULTI",), ("SUBSCRIBE", "c"), ("EVAL", "", 0), ("FLUSHALL",)):
            client = self.connect()
            client.socket.sendall(b"".join(map(Client.encode, [("SELECT", 0), command, ("SET", "k", 1)])))
            self.assertEqual([client.read(), str(client.read())], ["OK", self.REFUSAL])
            self.assertRaises(OSError, client.read)
        self.assertIsNone(self.first("GET", "k"))
        self.assertIn(b"rejected_connections:6\r", self.first("INFO"))

    def test_an_operator_gets_past_a_leak_and_stays(self) -> None:
        self.first("CONFIG", "SET", "requirepass", "secret")
        leaked = [self.connect() for _ in range(40)]
        operator = self.connect()
        self.assertRaisesRegex(ReplyError, "NOAUTH", operator, "CLIENT", "LIST")
        operator("AUTH", "secret")
        leaked += [self.connect() for _ in range(40)]
        self.assertLessEqual(operator("CLIENT", "LIST").count(b"\n"), 17)
        leaked += [self.connect() for _ in range(40)]
        self.assertEqual({str(client.read()) for client in leaked}, {self.REFUSAL})
        self.assertEqual(operator("CONFIG", "SET", "maxmemory", "1gb"), "OK")
        self.assertEqual(operator("ACL", "SETUSER", "leaking", "off"), "OK")
        operator("CONFIG", "SET", "maxclients", 2)
        self.assertEqual(operator("SET", "k", 1), "OK")

    def test_an_operator_needs_no_rights_to_keys_or_channels_to_stay(self) -> None:
        self.first("ACL", "SETUSER", "operator", "on", ">secret", "+@admin")
        self.first("ACL", "SETUSER", "shop", "on", ">other", "+@read", "~*")
        operator = self.connect()
        operator("AUTH", "operator", "secret")
        for _ in range(40):
            self.connect()("AUTH", "shop", "other")
        self.assertIn(b"user=operator", operator("CLIENT", "LIST"))

    def test_the_tool_names_the_cause(self) -> None:
        tool = os.path.join(os.path.dirname(os.path.abspath(SERVER)), "kvorum-tool")
        status = subprocess.run([tool, "status", f"127.0.0.1:{self.cluster.nodes[1].port}"],
                                capture_output=True, text=True, check=False)
        self.assertIn("maxclients is reached", status.stdout)


class Loading(unittest.TestCase):
    def test_a_node_that_loads_answers(self):
        with Cluster(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            with cluster.client(1) as client:
                for at in range(0, 1_000_000, 50_000):
                    client("MSET", *(x for i in range(at, at + 50_000) for x in (f"key:{i}", i)))
                client("SAVE")
            cluster.kill(1)
            cluster.start(1)
            heard = set()

            def ready():
                try:
                    heard.add(("livez", cluster.page(1, "/livez")[0]))
                    heard.add(("readyz", cluster.page(1, "/readyz")[0]))
                    with cluster.client(1, timeout=2.0) as client:
                        heard.update(getattr(reply, "word", reply)
                                     for reply in client.pipeline([["PING"], ["GET", "key:1"]]))
                except OSError:
                    return False
                return b"1" in heard
            wait_until(ready, "the node serves", pause=0.001)
            self.assertIn("LOADING", heard)
            self.assertIn(("livez", 200), heard)
            self.assertIn(("readyz", 503), heard)
            self.assertNotIn(("livez", 503), heard)

    def test_a_node_can_be_stopped_while_it_starts(self):
        # The node asks a member that does not exist to take it in.
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            cluster.start(1, "--join", f"127.0.0.1:{free_port()}", "--cluster-nodes",
                          f"1=127.0.0.1:{cluster.nodes[1].port}@{cluster.nodes[1].peer_port}")
            time.sleep(0.5)
            self.assertTrue(cluster.nodes[1].running)
            self.assertEqual(cluster.terminate(1, 5), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
