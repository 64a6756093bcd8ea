# SPDX-License-Identifier: Apache-2.0
"""Records Celery's connections, to tell a task that the server has lost from one that Celery has lost."""
import contextlib
import io
import itertools
import json
import socket
import threading
from collections import Counter
from dataclasses import dataclass, field

AGGREGATES = {b"*": 1, b"~": 1, b">": 1, b"%": 2}


@dataclass
class Connection:
    requests: bytearray = field(default_factory=bytearray)
    replies: bytearray = field(default_factory=bytearray)
    closed_by: str = ""  # the side that has closed first


class Tap:
    """A TCP forwarder. After a client has closed, it still records the replies that were on their way."""

    def __init__(self, port):
        self.connections = []
        listener = socket.create_server(("127.0.0.1", 0))
        self.port = listener.getsockname()[1]
        threading.Thread(target=self.accept, args=(listener, port), daemon=True).start()

    def accept(self, listener, port):
        while True:
            client = listener.accept()[0]
            server = socket.create_connection(("127.0.0.1", port))
            connection = Connection()
            self.connections.append(connection)
            for way in ("client", client, server, connection.requests), ("server", server, client, connection.replies):
                threading.Thread(target=self.copy, args=(connection, *way), daemon=True).start()

    @staticmethod
    def copy(connection, side, source, target, record):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                record += data
                with contextlib.suppress(OSError):
                    target.sendall(data)
        connection.closed_by = connection.closed_by or side
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)


def read_value(stream):
    """Integers, strings and arrays of RESP2 and RESP3. Any other value is None."""
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise EOFError
    kind, text = line[:1], line[1:-2]
    if kind == b":":
        return int(text)
    if kind in AGGREGATES and text != b"-1":
        return [read_value(stream) for _ in range(int(text) * AGGREGATES[kind])]
    if kind in b"$=" and text != b"-1":
        value = stream.read(int(text))
        if stream.read(2) != b"\r\n":
            raise EOFError
        return value
    return None


def values(data):
    stream = io.BytesIO(data)
    with contextlib.suppress(EOFError):
        while True:
            yield read_value(stream)


def exchanges(connection):
    """Each request and its reply, also within transactions. The reply is None if there was none."""
    replies = values(bytes(connection.replies))
    queued = None
    for request in values(bytes(connection.requests)):
        reply = next(replies, None)
        if request[0] == b"MULTI":
            queued = []
        elif request[0] == b"EXEC":
            yield from itertools.zip_longest(queued, reply or [])
            queued = None
        elif queued is not None:
            queued.append(request)
        else:
            yield request, reply


def task_ids(messages):
    """Workers also exchange messages that are no tasks."""
    headers = (json.loads(message)["headers"] for message in messages)
    return [header["id"] for header in headers if "task" in header]


@dataclass
class Trace:
    """How often each task was pushed to its queue and popped from it, by its id. A retry is another push."""

    sent: Counter = field(default_factory=Counter)
    acknowledged: Counter = field(default_factory=Counter)
    delivered: Counter = field(default_factory=Counter)

    @classmethod
    def of(cls, connections):
        trace = cls()
        for request, reply in itertools.chain.from_iterable(map(exchanges, connections)):
            if request[0] in (b"LPUSH", b"RPUSH"):
                trace.sent.update(task_ids(request[2:]))
                if isinstance(reply, int):
                    trace.acknowledged.update(task_ids(request[2:]))
            elif request[0] == b"BRPOP" and reply:
                trace.delivered.update(task_ids(reply[1:]))
        return trace

    def faults_of_the_server(self):
        return [*(f"task {task} was acknowledged and never delivered" for task in self.acknowledged - self.delivered),
                *(f"task {task} was delivered more often than pushed" for task in self.delivered - self.sent)]
