# SPDX-License-Identifier: Apache-2.0
"""Clients that send requests at fixed times, whether or not the earlier ones are answered.

When a client's oldest request times out, the client reconnects and sends its unanswered requests again."""
import math
import selectors
import time
from collections import deque
from dataclasses import dataclass

from neighbours.connection import Connection
from neighbours.targets import Address

TIMEOUT_S = 1.0
TIMEOUT_CHECK_S = 0.02


@dataclass(slots=True)
class Request:
    """The times are seconds since the start of the run."""

    due: float
    attempts: int = 0
    last_sent: float = 0
    answered: float = math.inf  # Only a successful reply within the timeout counts.


class OpenLoop:
    def __init__(self, address: Address, encoded: bytes, clients: int, retries: int) -> None:
        self.address = address
        self.encoded = encoded
        self.retries = retries
        self.selector = selectors.DefaultSelector()
        self.connections: dict[int, Connection] = {}
        self.unanswered: list[deque[Request]] = [deque() for _ in range(clients)]
        self.disconnects = 0
        self.errors = 0

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()
        self.selector.close()

    def run(self, requests: list[Request]) -> None:
        """Sends the requests, which are sorted by time, and waits at most one timeout after the last."""
        began = time.perf_counter()
        sent = 0
        next_check = 0.0
        while (now := time.perf_counter() - began) < requests[-1].due + TIMEOUT_S:
            while sent < len(requests) and requests[sent].due <= now:
                self.send(sent % len(self.unanswered), [requests[sent]], now)
                sent += 1
            if now >= next_check:
                if sent == len(requests) and not any(self.unanswered):
                    return
                next_check = now + TIMEOUT_CHECK_S
                for client, waiting in enumerate(self.unanswered):
                    if waiting and now - waiting[0].last_sent > TIMEOUT_S:
                        self.reconnect(client, now)
            wake = min(next_check, requests[sent].due) if sent < len(requests) else next_check
            for key, events in self.selector.select(wake - now):
                self.receive(key.data, events, time.perf_counter() - began)

    def send(self, client: int, requests: list[Request], now: float) -> None:
        if client not in self.connections:
            self.connections[client] = Connection(self.address, self.selector, client)
        for request in requests:
            request.attempts += 1
            request.last_sent = now
        self.unanswered[client].extend(requests)
        self.connections[client].send(self.encoded * len(requests))

    def receive(self, client: int, events: int, now: float) -> None:
        try:
            lines = self.connections[client].receive(events)
        except ConnectionError:
            self.reconnect(client, now)
            return
        waiting = self.unanswered[client]
        # A server may send an error of its own accord before it closes a connection.
        for line in lines.splitlines()[:len(waiting)]:
            request = waiting.popleft()
            if line.startswith(b"-"):
                self.errors += 1
            elif now - request.last_sent <= TIMEOUT_S:
                request.answered = now

    def reconnect(self, client: int, now: float) -> None:
        self.disconnects += 1
        self.connections.pop(client).close()
        again = [request for request in self.unanswered[client] if request.attempts <= self.retries]
        self.unanswered[client].clear()
        if again:
            self.send(client, again, now)
