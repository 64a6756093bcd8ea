# SPDX-License-Identifier: Apache-2.0
"""Sends pipelines faster than a client that parses their replies."""
import socket


def send_writes(connection: socket.socket, requests: bytes, lines: int) -> None:
    """Waits for so many lines of replies. Raises if one of them is an error."""
    connection.sendall(requests)
    at_line_start = True
    while lines > 0:
        replies = connection.recv(2**20)
        if not replies or b"\n-" in replies or (at_line_start and replies.startswith(b"-")):
            raise RuntimeError(f"a write has failed: {replies[:200]!r}")
        lines -= replies.count(b"\n")
        at_line_start = replies.endswith(b"\n")
