# SPDX-License-Identifier: Apache-2.0
"""The load generators' connection, which never blocks."""
import socket
from selectors import EVENT_READ, EVENT_WRITE, BaseSelector

from neighbours.targets import Address

RECEIVE_BYTES = 65536


class Connection:
    """The selector reports the connection's events with `number` as their data."""

    def __init__(self, address: Address, selector: BaseSelector, number: int) -> None:
        self.selector = selector
        self.number = number
        self.unsent = bytearray()
        self.partial_line = b""
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        self.socket.connect_ex(address)  # A failure shows in the first call of receive().
        selector.register(self.socket, EVENT_READ, number)

    def close(self) -> None:
        self.selector.unregister(self.socket)
        self.socket.close()

    def send(self, requests: bytes) -> None:
        self.unsent += requests
        try:
            del self.unsent[:self.socket.send(self.unsent)]
        except BlockingIOError:
            pass
        except ConnectionError:
            self.unsent.clear()  # The socket is readable now, so receive() reports the loss.
        self.selector.modify(self.socket, EVENT_READ | (EVENT_WRITE if self.unsent else 0), self.number)

    def receive(self, events: int) -> bytes:
        """Handles the selector's events, and returns whole lines. Raises if the connection is lost."""
        if events & EVENT_WRITE:
            self.send(b"")
        if not events & EVENT_READ:
            return b""
        received = self.socket.recv(RECEIVE_BYTES)
        if not received:
            raise ConnectionError("the server has closed a connection")
        lines, newline, self.partial_line = (self.partial_line + received).rpartition(b"\n")
        return lines + newline
