#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Hostile and broken input, as far as it needs real sockets and real time. The rest is tested in
tests/resp, tests/store and tests/server. All use the line numbers of one list.

Usage: bad_inputs_test.py <kvorum-server> [unittest arguments]"""
import os
import socket
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Client, Cluster, ReplyError, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)
PATIENCE_S = 10.0
PEER_HELLO = b"KVRM\x04\0\x50\0" + bytes(range(80))
TLS_HELLO = bytes.fromhex("1603010200010001fc0303") + bytes(range(9, 13)) * 16


class Raw(Client):
    """A connection on which the test sends any bytes."""

    def put(self, data):
        """False: the other side has closed meanwhile."""
        try:
            self.socket.sendall(data)
            return True
        except (BrokenPipeError, ConnectionResetError):
            return False

    def rest(self):
        """Reads until the other side closes. Raises TimeoutError if it does not."""
        got = b""
        while True:
            try:
                piece = self.socket.recv(1 << 16)
            except ConnectionResetError:
                return got
            if not piece:
                return got
            got += piece


def memory_of(process):
    """Resident memory in bytes."""
    with open(f"/proc/{process.pid}/statm") as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def own_address():
    """An address of this machine other than loopback, or None. Sends nothing."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect(("192.0.2.1", 9))
        except OSError:
            return None
        address = probe.getsockname()[0]
        return None if address.startswith("127.") or address == "0.0.0.0" else address


def one_node(*options):
    cluster = Cluster(SERVER, nodes=1, options=options)
    cluster.__enter__()
    return cluster


class OneNode(unittest.TestCase):
    OPTIONS = ()
    PASSWORD = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = one_node(*cls.OPTIONS)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.node = cls.cluster.nodes[1]
        wait_until(cls.answers, "the node answers")

    @classmethod
    def answers(cls):
        try:
            with Client(cls.node.port) as client:
                if cls.PASSWORD:
                    client("AUTH", cls.PASSWORD)
                client("SET", "alive", "yes")
                return client("GET", "alive") == b"yes"
        except (OSError, ReplyError):
            return False

    def tearDown(self):
        self.assertTrue(self.node.running)
        self.assertTrue(self.answers())

    def open(self, timeout=PATIENCE_S):
        connection = Raw(self.node.port, timeout=timeout)
        self.addCleanup(connection.close)
        return connection

    def log(self):
        with open(self.node.log, errors="replace") as log:
            return log.read()


class Strangers(OneNode):
    PASSWORD = "secret"
    OPTIONS = ("--requirepass", PASSWORD, "--auth-timeout", "1")

    def test_line_11_multibulk_length(self):
        connection = self.open()
        connection.put(b"*100\r\n")
        self.assertEqual(connection.rest(),
                         b"-ERR Protocol error: unauthenticated multibulk length\r\n")

    def test_line_12_bulk_length(self):
        connection = self.open()
        connection.put(b"*2\r\n$3\r\nGET\r\n$100000000\r\n")
        self.assertEqual(connection.rest(), b"-ERR Protocol error: unauthenticated bulk length\r\n")

    def flood(self, command, batch_bytes, pause):
        """Sends until the server closes the connection. Does not read replies."""
        before = memory_of(self.node.process)
        connection = self.open()
        batch = command * (batch_bytes // len(command))
        sent = 0
        while sent < 1 << 30 and connection.put(batch):
            sent += len(batch)
            time.sleep(pause)
        self.assertLess(sent, 1 << 30)
        self.assertLess(memory_of(self.node.process) - before, 8 << 20)

    def test_line_13_a_pipeline_faster_than_it_is_executed(self):
        self.flood(Client.encode(["SET", "k", "v" * 16000]) * 64, 32 << 20, 0)
        self.cluster.wait_for_log(1, "Closing client that reached max query buffer length")

    def test_line_14_replies_are_not_read(self):
        # Slowly, because even a server without much processor time must execute the commands.
        self.flood(Client.encode(["GET", "k"]), 32 << 10, 0.005)
        self.cluster.wait_for_log(1, "Closing client that does not read its replies")

    def test_line_18_a_slow_handshake(self):
        started = time.monotonic()
        silent, drip = self.open(), self.open()
        closed = threading.Event()

        def trickle():
            for byte in b"*1\r\n$4\r\nPING\r\n" * 4:
                if closed.wait(0.1) or not drip.put(bytes([byte])):
                    return
        thread = threading.Thread(target=trickle)
        thread.start()
        try:
            self.assertEqual(silent.rest(), b"")
            drip.rest()  # raises if the server does not close
        finally:
            closed.set()
            thread.join()
        self.assertGreater(time.monotonic() - started, 0.9)
        self.assertLess(time.monotonic() - started, PATIENCE_S)

    def test_line_18_who_authenticates_stays(self):
        connection = self.open()
        connection("AUTH", self.PASSWORD)
        silent = self.open()
        silent.rest()
        self.assertEqual(connection("PING"), "PONG")


class Limits(OneNode):
    OPTIONS = ("--output-hard-limit", "8mb", "--output-soft-limit", "4mb",
               "--output-soft-seconds", "1", "--request-timeout", "1",
               "--proto-max-bulk-len", "512mb", "--client-query-buffer-limit", "600mb",
               "--maxclients", "8")

    def setUp(self):
        """A connection that a client has closed counts until the node notices."""
        self.first = self.open()
        wait_until(self.alone, "the clients of the test before are gone")

    def alone(self):
        try:
            return self.first("CLIENT", "LIST").count(b"\n") == 1
        except ReplyError:  # one connection too many: the server has closed it
            self.first = self.open()
            return False

    def test_line_15_one_reply_beyond_the_hard_limit(self):
        """No client could ever read such a reply."""
        with self.open() as client:
            client("SET", "big", b"x" * (16 << 20))
            self.assertEqual(len(client("GET", "big")), 16 << 20)

    def test_line_15_a_client_that_does_not_read_is_served_no_further(self):
        with self.open() as client:
            client("SET", "value", b"x" * (1 << 20))
        before = memory_of(self.node.process)
        connection = self.open()
        connection.put(Client.encode(["GET", "value"]) * 500)
        most = 0

        def closed():
            nonlocal most
            most = max(most, memory_of(self.node.process) - before)
            with self.open() as client:
                return b"cmd=get" not in client("CLIENT", "LIST")
        wait_until(closed, "the client was closed")
        self.assertLess(most, 40 << 20)
        self.assertLess(len(connection.rest()), 100 << 20)

    def test_line_17_an_announced_value_that_never_comes(self):
        before = memory_of(self.node.process)
        connection = self.open()
        connection.put(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870912\r\n")
        most = 0
        connection.socket.settimeout(0.1)
        started = time.monotonic()
        while True:
            most = max(most, memory_of(self.node.process) - before)
            self.assertLess(time.monotonic() - started, PATIENCE_S, "still open")
            try:
                self.assertEqual(connection.socket.recv(100), b"")
                break
            except TimeoutError:
                continue
            except ConnectionResetError:
                break
        self.assertLess(most, 4 << 20)

    def test_line_17_a_client_that_goes_on_is_not_closed(self):
        """Many requests that are incomplete at times are not one slow request."""
        connection = self.open()
        request = Client.encode(["PING"])
        connection.put(request[:5])
        for _ in range(30):
            time.sleep(0.1)
            connection.put(request[5:] + request[:5])
            self.assertEqual(connection.read(), "PONG")

    def test_who_closes_at_once_leaves_nothing_behind(self):
        """Port checks do that, and clients that want no reply."""
        for round in range(50):
            for last in (b"\r\n", b"CLIENT REPLY OFF\r\nINCR rounds\r\n"):
                connection = Raw(self.node.port, timeout=PATIENCE_S)
                connection.put(last)
                connection.close()
            # The node allows eight connections.
            wait_until(self.alone, "nobody is left")
        self.assertEqual(self.first("GET", "rounds"), b"50")

    def test_who_closes_one_direction_is_answered(self):
        for _ in range(50):
            connection = self.open()
            connection.put(b"SET k 1\r\nGET k\r\n")
            connection.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(connection.rest(), b"+OK\r\n$1\r\n1\r\n")

    def test_line_48_http(self):
        for request in (b"POST / HTTP/1.1\r\n", b"Host: x\r\n") * 3:
            connection = self.open()
            connection.put(request)
            self.assertEqual(connection.rest(), b"")
        self.cluster.wait_for_log(1, "Possible SECURITY ATTACK")
        self.assertEqual(self.log().count("Possible SECURITY ATTACK"), 1)

    def test_line_50_one_client_too_many(self):
        clients = [self.first] + [self.open() for _ in range(7)]
        for client in clients:
            self.assertEqual(client("PING"), "PONG")
        self.assertEqual(self.open().rest(), b"-ERR max number of clients reached\r\n")
        self.assertEqual(clients[0]("PING"), "PONG")
        for client in clients:
            client.close()
        wait_until(self.answers, "room again")

    def test_line_56_other_protocols_on_the_client_port(self):
        for greeting in (TLS_HELLO, PEER_HELLO):
            for port in (self.node.port, self.node.proxy_port):
                connection = Raw(port, timeout=PATIENCE_S)
                self.addCleanup(connection.close)
                connection.put(greeting)
                self.assertRegex(connection.rest(), rb"^(-ERR [^\r]*\r\n)?$")
        self.assertLessEqual(self.log().count("Possible SECURITY ATTACK"), 1)


class FewDescriptors(Cluster):
    def arguments(self, number):
        return ["sh", "-c", 'ulimit -n 600; exec "$@"', "sh", *super().arguments(number)]


class Descriptors(unittest.TestCase):
    """Clients must not use up the file descriptors: the log needs one for its next segment."""

    def test_the_log_goes_on(self):
        with FewDescriptors(SERVER, nodes=1, options=("--wal-segment-size", "1mb")) as cluster:
            cluster.wait_for_leader()
            node = cluster.nodes[1]
            cluster.wait_for_log(1, "maxclients is 344 and not 10000")
            with cluster.client(1) as client:
                for _ in range(400):
                    self.addCleanup(socket.create_connection(("127.0.0.1", node.port), 10).close)
                for i in range(20):
                    client("SET", f"k{i}", b"x" * (200 << 10))
                with self.assertRaisesRegex(ReplyError, "operating system"):
                    client("CONFIG", "SET", "maxclients", 10000)
                self.assertEqual(client("CONFIG", "SET", "timeout", 0), "OK")
            self.assertTrue(node.running)


class Remote(OneNode):
    OPTIONS = ("--bind", "0.0.0.0")

    @unittest.skipUnless(own_address(), "this machine has only loopback addresses")
    def test_line_51_protected_mode(self):
        connection = Raw(self.node.port, host=own_address(), timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        connection.socket.settimeout(PATIENCE_S)
        self.assertRegex(connection.rest(), rb"^-DENIED Kvorum is running in protected mode .*\r\n$")
        with self.open() as local:
            local("CONFIG", "SET", "requirepass", "secret")
            with Client(self.node.port, host=own_address()) as client:
                self.assertEqual(client("AUTH", "secret"), "OK")
            local("CONFIG", "SET", "requirepass", "")


class Metrics(OneNode):
    def exchange(self, request, pieces=None):
        """The status line, or b"" if the server closes without one. Raises if it does not close in
        time."""
        connection = Raw(self.node.metrics_port, timeout=PATIENCE_S)
        try:
            started = time.monotonic()
            if pieces is None:
                connection.put(request)
                reply = connection.rest()
            else:
                done = threading.Event()
                thread = threading.Thread(target=lambda: [
                    done.wait(pieces) for byte in request
                    if not done.is_set() and connection.put(bytes([byte]))])
                thread.start()
                try:
                    reply = connection.rest()
                finally:
                    done.set()
                    thread.join()
            self.assertLess(time.monotonic() - started, PATIENCE_S)
            return reply.split(b"\r\n")[0]
        finally:
            connection.close()

    def tearDown(self):
        super().tearDown()
        status, body, _ = self.cluster.page(1)
        self.assertEqual((status, "kvorum_" in body), (200, True))

    def test_line_60_a_header_of_a_megabyte(self):
        line = self.exchange(b"GET /metrics HTTP/1.1\r\nX: " + b"x" * (1 << 20) + b"\r\n\r\n")
        self.assertRegex(line, rb"^(|HTTP/1\.[01] 4.*)$")

    def test_line_60_paths(self):
        for path in (b"/../", b"/../../etc/passwd", b"/%2e%2e/", b"/%00", b"*", b"", b"//",
                     b"http://other/metrics", b"/" + b"x" * 9000):
            line = self.exchange(b"GET " + path + b" HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertRegex(line, rb"^(|HTTP/1\.[01] 4.*)$", path)

    def test_line_60_methods(self):
        for method in (b"POST", b"PUT", b"DELETE", b"CONNECT", b"OPTIONS", b"TRACE", b"FOO"):
            line = self.exchange(method + b" /metrics HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertRegex(line, rb"^(|HTTP/1\.[01] 4.*)$", method)
        line = self.exchange(b"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n")
        self.assertRegex(line, rb"^(|HTTP/1\.[01] 4.*)$")

    def test_line_60_slow_headers(self):
        # One client stops in the middle, another sends a byte now and then.
        results = []
        threads = [threading.Thread(target=lambda p=p: results.append(
            self.exchange(b"GET /metrics HTTP/1.1\r\nX: " + b"x" * 1000, pieces=p)))
            for p in (0.2, 30.0)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(len(results), 2)
        for line in results:
            self.assertRegex(line, rb"^(|HTTP/1\.[01] 4.*)$")

    def test_line_60_only_loopback_listens(self):
        if not own_address():
            self.skipTest("this machine has only loopback addresses")
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection((own_address(), self.node.metrics_port), 2).close()


if __name__ == "__main__":
    unittest.main(verbosity=2)
