# SPDX-License-Identifier: Apache-2.0
"""Finds the process that has one end of a local TCP connection."""
import contextlib
import os
import socket
import struct

NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1
HEADER = struct.Struct("=IHH8x")


def inode_of(local, remote):
    """Of the socket with these IPv4 addresses and ports. Unlike /proc/net/tcp, sock_diag(7) need not list all."""
    if not local or not remote:
        raise ConnectionError("the connection has ended")
    request = struct.pack("!BB2xiHH16s16s4xq", socket.AF_INET, socket.IPPROTO_TCP, -1, local[1], remote[1],
                          socket.inet_aton(local[0]), socket.inet_aton(remote[0]), -1)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(HEADER.pack(HEADER.size + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST) + request)
        reply = kernel.recv(4096)
    if HEADER.unpack_from(reply)[1] != SOCK_DIAG_BY_FAMILY:
        raise ConnectionError("no such socket")
    return struct.unpack_from("=68xI", reply, HEADER.size)[0]


def has_socket(pid, inode):
    with contextlib.suppress(OSError):
        for name in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/fd/{name}") == f"socket:[{inode}]":
                    return True
    return False
