# SPDX-License-Identifier: Apache-2.0
"""The peer protocol, from docs/formats/peer.md alone and without the server's code."""
import hashlib
import hmac
import re
import socket
import ssl
import struct
import tempfile
from contextlib import suppress

from kvorum_cluster import PATIENCE_S, SECRET

HEAD = b"KVRM\5\0"
ANNOUNCEMENT = HEAD + bytes(32)
ANSWER_BYTES = 33
CONTROL, BULK, KNOCK, QUESTION = 1, 2, 3, 5
MAX = 2**64 - 1


def header(length):
    return struct.pack("<I", length)


def raft(kind, *numbers, tail=b""):
    """The body of a frame with a Raft message. The term comes first."""
    return b"\x01" + bytes([kind]) + struct.pack(f"<{len(numbers)}Q", *numbers) + tail


def hello(link, cluster, sender, to, disk=1, known=0, host=b"127.0.0.1"):
    body = struct.pack("<BQQQQQHHH", link, cluster, sender, to, disk, known, 7000, 0, 0)
    return body + bytes([len(host)]) + host


def closes(connection):
    """Waits until the other end has closed. Raises TimeoutError if it does not."""
    with suppress(ConnectionError, ssl.SSLError):
        while connection.recv(1 << 16):
            pass
    return True


def expand_label(secret, label, size):
    """RFC 8446, section 7.1, for one block and the hash of an empty context."""
    digest = {32: "sha256", 48: "sha384"}[len(secret)]
    parts = (b"tls13 " + label, hashlib.new(digest).digest())
    info = struct.pack(">H", size) + b"".join(bytes([len(part)]) + part for part in parts)
    return hmac.digest(secret, info + b"\1", digest)[:size]


def peer_context(certificate=None, client_certificate=None):
    """For one TlsLink. A test can create it before the node's time limit for the handshake begins."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if certificate else ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols(["kvorum-peer/5"])
    context.set_ecdh_curve("prime256v1")  # the system may prefer a curve that is far slower than a peer's
    if client_certificate:
        context.load_cert_chain(*client_certificate)
    if certificate:
        context.load_cert_chain(*certificate)
        context.num_tickets = 0
    return context


class TlsLink:
    """One end of a link. With a certificate, it is the listener. Python has no TLS exporter, so the channel
    binding comes from the key log."""

    def __init__(self, connection, certificate=None, secret=SECRET, client_certificate=None, context=None):
        self.secret = secret.encode()
        context = context or peer_context(certificate, client_certificate)
        if certificate:
            connection.sendall(ANNOUNCEMENT)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with tempfile.NamedTemporaryFile("r") as keys:
            context.keylog_filename = keys.name
            self.socket = context.wrap_socket(connection, server_side=bool(certificate))
            context.keylog_filename = None
            exporter = bytes.fromhex(re.search(r"^EXPORTER_SECRET \w+ (\w+)", keys.read(), re.M)[1])
        derived = expand_label(exporter, b"EXPORTER-Channel-Binding", len(exporter))
        self.transcript = expand_label(derived, b"exporter", 32)

    @staticmethod
    def connect(port, host="127.0.0.1"):
        """A socket on which the listener has announced TLS."""
        connection = socket.create_connection((host, port), PATIENCE_S)
        announcement = connection.recv(len(ANNOUNCEMENT))
        if not announcement:
            connection.close()
            raise ConnectionError("closed")
        assert announcement == ANNOUNCEMENT, announcement
        return connection

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def exactly(self, count):
        """Each part of the handshake, and each short frame, comes in one record."""
        data = self.socket.recv(count)
        if len(data) < count:
            raise ConnectionError("closed")
        return data

    def proof(self, purpose, verdict=b""):
        return hmac.digest(self.secret, purpose + self.transcript + verdict, "sha256")

    def send_hello(self, body, head=HEAD, length=None):
        """Returns the verdict."""
        greeting = head + struct.pack("<H", len(body) if length is None else length) + body
        self.transcript += greeting
        self.socket.sendall(greeting + b"\1" + self.proof(b"C"))
        answer = self.exactly(ANSWER_BYTES)
        assert answer[1:] == (bytes(32) if answer[:1] == b"S" else self.proof(b"A", answer[:1]))
        return answer[:1]

    def greet(self, *fields, **more):
        return self.send_hello(hello(*fields, **more))

    def read_hello(self):
        head = self.exactly(len(HEAD) + 2)
        body = self.exactly(int.from_bytes(head[-2:], "little"))
        self.transcript += head + body
        assert self.proof(b"C") in self.exactly(32 * self.exactly(1)[0])
        return body

    def answer(self, verdict):
        self.socket.sendall(verdict + self.proof(b"A", verdict))

    def put(self, data):
        """Sends bytes. If the node has closed, they are lost: `closed` tells."""
        with suppress(ConnectionError, ssl.SSLError):
            self.socket.sendall(data)

    def say(self, body):
        self.put(header(len(body)) + body)

    def reply(self):
        return self.exactly(int.from_bytes(self.exactly(4), "little"))

    def closed(self):
        return closes(self.socket)
