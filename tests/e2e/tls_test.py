# SPDX-License-Identifier: Apache-2.0
"""tls_test.py <bin folder>

One node with TLS: the bytes of a connection, who is refused, and certificates that change.
"""
import contextlib
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from kvorum_cluster import PATIENCE_S, Client, ReplyError, free_port, wait_until
from kvorum_tls import Authority, Pair, TlsCluster

BIN = Path(sys.argv.pop(1))
VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)


class OneNode(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(
            TlsCluster(BIN / "kvorum-server", nodes=1, options=["--metrics-tls", "yes", "--io-threads", "2"]))
        self.cluster.wait_for_leader()
        self.node = self.cluster.nodes[1]
        self.authority = self.cluster.authority
        self.client = self.connect(self.cluster.context)

    def connect(self, context: ssl.SSLContext | None, session: ssl.SSLSession | None = None) -> Client:
        return self.enterContext(Client(self.node.port, timeout=PATIENCE_S, tls=context, session=session))

    def refused(self, context: ssl.SSLContext | None, session: ssl.SSLSession | None = None) -> None:
        with self.assertRaises((ConnectionError, ssl.SSLError)):
            self.connect(context, session)("PING")

    def logged(self, text: str) -> int:
        return wait_until(lambda: self.cluster.log_tail(1, 1000).count(text), f"the log says: {text}")

    def scrape(self, context: ssl.SSLContext) -> tuple[str, ssl.SSLSession]:
        with Client(self.node.metrics_port, timeout=PATIENCE_S, tls=context) as https:
            https.socket.sendall(b"GET /metrics HTTP/1.1\r\n\r\n")
            return https.stream.read().decode(), https.socket.session

    def metric(self, name: str) -> float:
        return float(re.findall(rf"^{name} (\S+)$", self.scrape(self.authority.context())[0], re.M)[0])


class Bytes(OneNode):
    def test_values_of_all_sizes_arrive_before_the_connection_ends(self) -> None:
        for version in VERSIONS:
            context = self.authority.context(self.cluster.user)
            context.maximum_version = version
            client = self.connect(context)
            values = [os.urandom(size) for size in (0, 16_384, 262_145, 9 << 20)]
            client.pipeline([("SET", i, value) for i, value in enumerate(values)])
            replies = client.pipeline([("GET", i) for i in range(len(values))] + [("QUIT",)])
            self.assertTrue(replies == [*values, "OK"])

    def test_values_that_are_encrypted_from_the_store_arrive_whole(self) -> None:
        """I/O threads would copy them first. The pipeline fills the socket in the middle of a value."""
        sizes = [base + more for base in (1 << 14, 1 << 15, 1 << 16, 1 << 18) for more in range(-12, 3)] + [3 << 20]
        values = [os.urandom(size) for size in sizes]
        with (TlsCluster(BIN / "kvorum-server", nodes=1, options=["--io-threads", "1"]) as cluster,
              cluster.client(cluster.wait_for_leader()) as client):
            client.pipeline([("SET", i, value) for i, value in enumerate(values)])
            self.assertTrue([client("GET", i) for i in range(len(values))] == values)
            replies = client.pipeline([(name, i) for i in range(len(values)) for name in ("STRLEN", "GET")] * 3)
            self.assertTrue(replies == [part for value in values for part in (len(value), value)] * 3)

    def test_a_crowd_has_more_time_for_its_handshakes(self) -> None:
        crowd = [self.connect(None) for _ in range(400)]
        time.sleep(5.5)
        for raw in crowd[0], crowd[-1]:
            with self.cluster.context.wrap_socket(raw.socket, server_hostname="127.0.0.1") as client:
                client.sendall(b"PING\r\n")
                self.assertEqual(client.recv(100), b"+PONG\r\n")

    def test_a_client_displaces_a_stalled_handshake(self) -> None:
        self.client("CONFIG", "SET", "maxclients", 50)
        for _ in range(200):
            self.connect(None)
        wait_until(lambda: b"rejected_connections:0" not in self.client("INFO"), "a full node")
        time.sleep(2)
        self.assertEqual(self.connect(self.cluster.context)("PING"), "PONG")

    def test_plain_clients_and_stalled_handshakes_share_maxclients(self) -> None:
        port = free_port()
        self.cluster.kill(1)
        arguments = [*self.cluster.arguments(1), "--port", str(port), "--maxclients", "200"]
        with mock.patch.object(self.cluster, "arguments", return_value=arguments):
            self.cluster.start(1)
        self.cluster.wait_for_leader()
        descriptors = Path(f"/proc/{self.node.process.pid}/fd")
        before = len(os.listdir(descriptors))
        for _ in range(220):
            self.connect(None)
        wait_until(lambda: len(os.listdir(descriptors)) > before + 190, "accepted connections")
        for _ in range(150):
            self.assertEqual(self.enterContext(Client(port, timeout=PATIENCE_S))("PING"), "PONG")
        # A handshake's own timeout is ten seconds here.
        wait_until(lambda: len(os.listdir(descriptors)) < before + 250, "displaced handshakes", 5)

    def test_clients_leave_the_log_its_descriptors(self) -> None:
        self.cluster.kill(1)
        arguments = ["prlimit", "--nofile=116", *self.cluster.arguments(1), "--wal-segment-size", "1mb"]
        with mock.patch.object(self.cluster, "arguments", return_value=arguments):
            self.cluster.start(1)
        self.cluster.wait_for_leader()
        writer = self.connect(self.cluster.context)
        for context in self.cluster.context, None:
            for _ in range(70):
                with contextlib.suppress(OSError):
                    self.connect(context)
        for _ in range(20):
            self.assertEqual(writer("SET", "key", "x" * 200_000), "OK")
        self.assertEqual(writer("SAVE"), "OK")

    def test_new_clients_do_not_grow_the_table_of_descriptors(self) -> None:
        status = Path(f"/proc/{self.node.process.pid}/status").read_text()
        self.assertGreater(int(re.findall(r"FDSize:\s*(\d+)", status)[0]),
                           int(self.client("CONFIG", "GET", "maxclients")[1]))

    def test_the_chain_is_completed_from_the_cas(self) -> None:
        def shown() -> str:
            text = subprocess.run(["openssl", "s_client", "-showcerts", f"127.0.0.1:{self.node.port}"],
                                  input="", capture_output=True, text=True, check=False).stdout
            return "".join(re.findall(r"-----BEGIN CERT.*?END CERTIFICATE-----\n", text, re.S))
        root = Path(self.authority.cert).read_text()
        self.assertEqual(shown(), Path(self.cluster.own.cert).read_text() + root)
        pair = self.authority.issue_through_intermediate("node", time.time() + 3600)
        leaf, end, middle = Path(pair.cert).read_text().partition("END CERTIFICATE-----\n")
        bundle = Path(self.cluster.folder, "bundle.crt")
        Path(pair.cert).write_text(leaf + end)
        bundle.write_text(root + middle)
        self.client("CONFIG", "SET", "tls-cert-file", pair.cert, "tls-key-file", pair.key,
                    "tls-ca-cert-file", str(bundle))
        self.assertEqual(shown(), leaf + end + middle + root)

    def test_last_flight_request_and_goodbye_in_one_piece(self) -> None:
        raw = self.connect(None)
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = self.cluster.context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.do_handshake()
                break
            raw.socket.sendall(outgoing.read())
            self.assertTrue(incoming.write(raw.socket.recv(1 << 16)))
        tls.write(b"INCR n\r\n")
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.unwrap()
        raw.socket.sendall(outgoing.read())
        incoming.write(raw.stream.read())
        self.assertEqual(tls.read(), b":1\r\n")

    def test_handshakes_that_stop_half_way_keep_nobody_out_and_are_dropped(self) -> None:
        halves = [self.connect(None) for _ in range(200)]
        for half in halves:
            half.socket.sendall(b"\x16\x03\x01\x02")
        self.assertEqual(self.connect(self.cluster.context)("PING"), "PONG")
        self.assertEqual({half.stream.read() for half in halves}, {b""})
        self.logged("not finished in time")

    def test_a_forged_record_ends_that_connection_alone(self) -> None:
        other = self.connect(self.cluster.context)
        other("PING")
        socket.socket.sendall(other.socket, b"\x17\x03\x03\x00\x20" + bytes(32))
        self.assertRaises((ConnectionError, ssl.SSLError), other.read)
        self.assertEqual(self.client("PING"), "PONG")

    def test_the_tool(self) -> None:
        def call(*options: str) -> tuple[int, str]:
            done = subprocess.run([BIN / "kvorum-tool", "call", *options, f"127.0.0.1:{self.node.port}",
                                   "MGET", "a", "b"], capture_output=True, text=True, env={"REDISCLI_AUTH": "word"})
            return done.returncode, done.stdout + done.stderr
        self.client("SET", "b", "x" * 100_000)
        self.client("CONFIG", "SET", "requirepass", "word")
        trust = ("--cacert", self.authority.cert)
        own = ("--cert", self.cluster.user.cert, "--key", self.cluster.user.key)
        self.assertEqual(call(*trust, *own), (0, "\n" + "x" * 100_000 + "\n"))
        self.assertIn("hostname mismatch", call(*trust, *own, "--sni", "another.example")[1])
        self.assertIn("certificate verify failed", call(*own)[1])
        self.assertEqual([call(*trust)[0], call()[0], call("--nonsense")[0]], [1, 1, 2])


class Refusals(OneNode):
    def test_each_reason_is_logged_once(self) -> None:
        context = self.authority.context
        reasons = {
            "it does not speak TLS": None,
            "peer did not return a certificate": context(),
            "certificate has expired": context(self.authority.issue("old", years=(2020, 2021))),
            "unable to get local issuer": context(Authority(self.cluster.folder).issue("user"))}
        for wrong in [*reasons.values()] * 3:
            self.refused(wrong)
        for reason in reasons:
            self.assertEqual(self.logged(reason), 1)
        wait_until(lambda: self.metric("kvorum_tls_handshake_failures_total") >= 12, "all are counted")

    def test_a_proxy_header_is_not_taken_for_plaintext(self) -> None:
        self.connect(None).socket.sendall(b"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n")
        self.assertEqual(self.logged("is not in proxy-protocol-from"), 1)

    def test_too_many_clients_are_told_so(self) -> None:
        self.client("CONFIG", "SET", "maxclients", 1)
        self.assertIn("max number of clients", str(self.connect(self.cluster.context).read()))

    def test_a_session_of_the_metrics_port_opens_no_other_port(self) -> None:
        for version in VERSIONS:
            context = self.authority.context()
            context.maximum_version = version
            self.refused(context, self.scrape(context)[1])

    def resumed_sessions(self, pair: Pair) -> list[tuple[ssl.SSLContext, ssl.SSLSession]]:
        """Of both versions, with tickets and with the server's cache. Each was resumed once."""
        sessions = []
        for version, options in (VERSIONS[0], ssl.OP_NO_TICKET), (VERSIONS[0], 0), (VERSIONS[1], 0):
            context = self.authority.context(pair)
            context.maximum_version = version
            context.options |= options
            first = self.connect(context)
            first("PING")
            second = self.connect(context, first.socket.session)
            second("PING")
            self.assertTrue(second.socket.session_reused)
            sessions.append((context, second.socket.session))
        return sessions

    def test_no_session_is_resumed_after_an_intermediate_ca_has_expired(self) -> None:
        for lifetime in 4, PATIENCE_S:  # the second one for a busy machine
            expires = int(time.time() + lifetime)
            try:
                sessions = self.resumed_sessions(self.authority.issue_through_intermediate("user", expires))
                break
            except OSError:
                if time.time() < expires:
                    raise
        time.sleep(max(0, expires + 1 - time.time()))
        for context, session in sessions:
            self.refused(context, session)

    def test_sessions_are_resumed_until_the_authority_changes(self) -> None:
        self.client("PING")
        session = self.client.socket.session
        self.assertTrue(self.connect(self.cluster.context, session).socket.session_reused)
        other = Authority(self.cluster.folder)
        self.client("CONFIG", "SET", "tls-ca-cert-file", "", "tls-ca-cert-dir", other.folder,
                    "tls-session-caching", "no")
        self.refused(self.cluster.context, session)
        context = self.authority.context(other.issue("user"))
        first = self.connect(context)
        first("PING")
        self.assertFalse(self.connect(context, first.socket.session).socket.session_reused)


class Files(OneNode):
    def shown_name(self) -> str:
        with self.cluster.client(1) as client:
            self.assertEqual(client("PING"), "PONG")
            return client.socket.getpeercert()["subject"][0][0][1]

    def test_wrong_files_are_refused_at_the_start_and_later(self) -> None:
        own = self.cluster.own
        cut, locked = Path(self.cluster.folder, "cut"), os.path.join(self.cluster.folder, "locked")
        cut.write_text(Path(own.cert).read_text() + Path(self.authority.cert).read_text()[:200])
        self.authority.openssl("pkey", "-in", own.key, "-out", locked, "-aes256", "-passout", "pass:1234")
        for reason, pair in {
                "has expired at 2021": self.authority.issue("old", years=(2020, 2021)),
                "not valid before 2119": self.authority.issue("early", years=(2119, 2120)),
                "does not fit": Pair(own.cert, self.cluster.user.key),
                "no certificate in PEM": Pair(own.key, own.cert),
                "cut off": Pair(str(cut), own.key),
                "tls-key-file-pass does not open it": Pair(own.cert, locked),
                "No such file": Pair(own.cert, own.key + "x")}.items():
            with self.assertRaisesRegex(ReplyError, reason):
                self.client("CONFIG", "SET", "tls-cert-file", pair.cert, "tls-key-file", pair.key)
            start = subprocess.run(self.cluster.arguments(1) + self.authority.options(pair), capture_output=True)
            self.assertEqual(start.returncode, 1)
            self.assertIn(reason, start.stderr.decode())
        self.assertEqual(self.shown_name(), "node")
        self.assertEqual(self.client("CONFIG", "SET", "tls-key-file", locked, "tls-key-file-pass", "1234"), "OK")

    def test_a_ca_is_retired_by_renaming_its_file_in_a_hashed_folder(self) -> None:
        folder = Path(self.cluster.folder, "trusted")
        folder.mkdir()
        old = Authority(self.cluster.folder)
        former = self.authority.context(old.issue("former"))
        shutil.copy(self.authority.cert, folder / "new.crt")
        shutil.copy(old.cert, folder / "old.crt")
        reload = "CONFIG", "SET", "tls-ca-cert-file", "", "tls-ca-cert-dir", folder
        self.client(*reload)
        self.assertEqual(self.connect(former)("PING"), "PONG")
        self.logged(f"/CN={old.folder.name} ({folder}/old.crt)")
        old.openssl("rehash", str(folder))
        (folder / "old.crt").rename(folder / "old.crt.disabled")
        shutil.copy(old.cert, folder / "old.pem~")
        for _ in "with a dead link", "without one":
            self.client(*reload)
            self.refused(former)
            self.assertEqual(self.connect(self.cluster.context)("PING"), "PONG")
            old.openssl("rehash", str(folder))

    def test_certificates_change_under_load(self) -> None:
        ending = threading.Event()

        def load() -> None:
            with self.cluster.client(1) as writer:
                while not ending.wait(0.005):
                    writer("INCR", self.shown_name())
        loading = self.enterContext(ThreadPoolExecutor()).submit(load)
        self.addCleanup(ending.set)
        own, second = self.cluster.own, self.authority.issue("second", years=(2020, 2100))
        left = self.metric("kvorum_tls_certificate_expiry_seconds")
        shutil.copy(second.cert, own.cert)
        self.cluster.signal(1, signal.SIGHUP)
        self.logged("the old ones stay in force")
        self.assertEqual(self.shown_name(), "node")
        self.assertGreater(self.metric("kvorum_tls_reload_failures_total"), 0)
        shutil.copy(second.key, own.key)
        self.cluster.signal(1, signal.SIGHUP)
        wait_until(lambda: self.client("GET", "second"), "SIGHUP brings the second certificate")
        self.assertLess(self.metric("kvorum_tls_certificate_expiry_seconds"), left - 19 * 365 * 86_400)
        self.client("CONFIG", "SET", "tls-auto-reload-interval", 1)
        for new, old in zip(self.authority.issue("third"), own, strict=True):
            shutil.copy(new, old)
        wait_until(lambda: self.client("GET", "third"), "the third one comes by itself")
        ending.set()
        loading.result()


if __name__ == "__main__":
    unittest.main(verbosity=2)
