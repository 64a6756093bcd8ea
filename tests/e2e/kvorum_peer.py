# SPDX-License-Identifier: Apache-2.0
"""Plays a node that sends any bytes to another one (docs/formats/peer.md).

    with Peer(port, secret) as peer:
        peer.greet(CONTROL, cluster=4711, sender=1, to=2, disk=5)   # "E": welcome
        peer.say(raft(7, 1, 0, 1))                                  # a frame, sealed

Standard library only. The seal of a frame comes from the server's own libcrypto.
"""
import ctypes
import ctypes.util
import hmac
import os
import socket
import struct

CONTROL, BULK, KNOCK, QUESTION = 1, 2, 3, 5
VERSION = 4
MAX = 2**64 - 1
CHALLENGE_BYTES = 38
ANSWER_BYTES = 33

_crypto = ctypes.CDLL(ctypes.util.find_library("crypto") or "libcrypto.so.3")
_crypto.EVP_CIPHER_CTX_new.restype = ctypes.c_void_p
_crypto.EVP_aes_256_gcm.restype = ctypes.c_void_p


def x25519(private, point):
    """RFC 7748, section 5."""
    p = 2**255 - 19
    k = int.from_bytes(private, "little") & (2**254 - 8) | 2**254
    u = int.from_bytes(point, "little") % 2**255
    pair = [(1, 0), (u, 1)]
    for bit in map(int, f"{k:b}"):
        (x2, z2), (x3, z3) = pair[bit], pair[1 - bit]
        aa, bb, da, cb = (x2 + z2)**2, (x2 - z2)**2, (x3 - z3) * (x2 + z2), (x3 + z3) * (x2 - z2)
        pair[bit] = aa * bb % p, (aa - bb) * (aa + 121665 * (aa - bb)) % p
        pair[1 - bit] = (da + cb)**2 % p, u * (da - cb)**2 % p
    x, z = pair[0]
    return (x * pow(z, p - 2, p) % p).to_bytes(32, "little")


PRIVATE = os.urandom(32)
PUBLIC = x25519(PRIVATE, bytes([9]))


def gcm(key, number, head, body):
    """The encrypted body and the tag of the frame with this number on its link."""
    encrypted = ctypes.create_string_buffer(len(body))
    context = ctypes.c_void_p(_crypto.EVP_CIPHER_CTX_new())
    size = ctypes.c_int()
    tag = ctypes.create_string_buffer(16)
    _crypto.EVP_EncryptInit_ex(context, ctypes.c_void_p(_crypto.EVP_aes_256_gcm()), None, key,
                               struct.pack("<QI", number, 0))
    _crypto.EVP_EncryptUpdate(context, None, ctypes.byref(size), head, len(head))
    _crypto.EVP_EncryptUpdate(context, encrypted, ctypes.byref(size), body, len(body))
    _crypto.EVP_EncryptFinal_ex(context, tag, ctypes.byref(size))
    _crypto.EVP_CIPHER_CTX_ctrl(context, 0x10, 16, tag)
    _crypto.EVP_CIPHER_CTX_free(context)
    return encrypted.raw + tag.raw


def _make_table():
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = (byte >> 1) ^ (0x82F63B78 if byte & 1 else 0)
        table.append(byte)
    return table


_CRC_TABLE = _make_table()


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = (crc >> 8) ^ _CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def header(length):
    length = struct.pack("<I", length)
    return length + struct.pack("<I", crc32c(length))


def raft(kind, *numbers, tail=b""):
    """The body of a frame with a Raft message. The term comes first."""
    return b"\x01" + bytes([kind]) + struct.pack(f"<{len(numbers)}Q", *numbers) + tail


def hello(link, cluster, sender, to, disk=1, known=0, host=b"127.0.0.1"):
    body = PUBLIC + struct.pack("<BQQQQQHHH", link, cluster, sender, to, disk, known, 7000, 0, 0)
    return body + bytes([len(host)]) + host


class Peer:
    """A link that the test opens to a node's peer port."""

    def __init__(self, port, secret=b"", timeout=10.0, host="127.0.0.1"):
        self.secret = secret
        self.socket = socket.create_connection((host, port), timeout)
        self.key = self.key_back = None
        self.frames = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def exactly(self, count):
        data = b""
        while len(data) < count:
            piece = self.socket.recv(count - len(data))
            if not piece:
                raise ConnectionError("closed")
            data += piece
        return data

    def put(self, data):
        """Sends bytes. If the node has closed, they are lost: `closed` tells."""
        try:
            self.socket.sendall(data)
        except (BrokenPipeError, ConnectionResetError):
            pass

    def closed(self):
        """Waits until the node has closed. Raises TimeoutError if it does not."""
        try:
            while self.socket.recv(1 << 16):
                pass
        except ConnectionResetError:
            pass
        return True

    def shake(self, body, magic=b"KVRM", version=VERSION, length=None, purpose=b"E"):
        """Sends this hello with a correct proof. Returns the verdict, or "" if the node just
        closes."""
        challenge = self.exactly(CHALLENGE_BYTES)
        greeting = magic + struct.pack("<HH", version, len(body) if length is None else length) + body
        said = challenge + greeting
        self.put(greeting + b"\x01" + hmac.digest(self.secret, purpose + said, "sha256"))
        try:
            answer = self.exactly(ANSWER_BYTES)
        except (ConnectionError, ConnectionResetError):
            return ""
        if answer[1:] == hmac.digest(self.secret, b"L" + said + answer[:1], "sha256"):
            said += x25519(PRIVATE, challenge[6:])
            self.key, self.key_back = (hmac.digest(self.secret, way + said, "sha256") for way in (b"X", b"Y"))
        return answer[:1].decode()

    def greet(self, link, cluster, sender, to, **more):
        return self.shake(hello(link, cluster, sender, to, **more))

    def sealed(self, body):
        head = header(len(body))
        self.frames += 1
        return head + gcm(self.key, self.frames - 1, head, body)

    def reply(self):
        """The reply to a question. Encrypting twice gives the clear bytes."""
        head = self.exactly(8)
        rest = self.exactly(struct.unpack("<II", head)[0] + 16)
        body = gcm(self.key_back, 0, head, rest[:-16])[:-16]
        assert gcm(self.key_back, 0, head, body) == rest, "the tag is wrong"
        return body

    def say(self, body):
        self.put(self.sealed(body))
