# SPDX-License-Identifier: Apache-2.0
"""The trace of the Celery program must blame the server for the tasks that it loses, and for no others."""
import json
import socket
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "libraries/python"), str(HERE.parent / "e2e")]
from celery_trace import Connection, Tap, Trace  # noqa: E402
from kvorum_cluster import wait_until  # noqa: E402

TASK = json.dumps({"headers": {"id": "a", "task": "double"}})
LOST = ["task a was acknowledged and never delivered"]


def array(*words):
    return "".join([f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]).encode()


PUSH, POP, POPPED = array("LPUSH", "celery", TASK), array("BRPOP", "celery", "1"), array("celery", TASK)


def faults(*connections):
    return Trace.of(Connection(*pair) for pair in connections).faults_of_the_server()


class Blame(unittest.TestCase):
    def test_an_acknowledged_push_must_be_delivered(self):
        self.assertEqual(faults((PUSH, b":1\r\n"), (POP * 3, b"*-1\r\n_\r\n" + POPPED)), [])
        self.assertEqual(faults((PUSH, b":1\r\n"), (POP, b"*-1\r\n")), LOST)

    def test_a_part_of_a_reply_is_no_delivery(self):
        self.assertEqual(faults((PUSH, b":1\r\n"), (POP, POPPED[:-5])), LOST)

    def test_a_push_without_an_acknowledgement_may_have_happened(self):
        for reply in b"", b"-INDOUBT\r\n":
            self.assertEqual(faults((PUSH, reply)), [])
            self.assertEqual(faults((PUSH, reply), (POP, POPPED)), [])

    def test_each_delivery_needs_a_push(self):
        self.assertEqual(faults((PUSH, b":1\r\n"), (POP * 2, POPPED * 2)),
                         ["task a was delivered more often than pushed"])

    def test_a_task_that_a_transaction_pushes_back_must_be_delivered_again(self):
        restore = (array("HELLO", "3") + array("MULTI") + array("HDEL", "unacked", "a") + PUSH + array("EXEC"),
                   b"%1\r\n+proto\r\n:3\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n")
        self.assertEqual(faults((PUSH, b":1\r\n"), restore, (POP, POPPED)), LOST)
        self.assertEqual(faults((PUSH, b":1\r\n"), restore, (POP * 2, POPPED * 2)), [])


class Recording(unittest.TestCase):
    def test_a_reply_counts_although_the_client_has_closed(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        tap = Tap(listener.getsockname()[1])
        with socket.create_connection(("127.0.0.1", tap.port)) as client:
            client.sendall(POP)
        with listener.accept()[0] as server, server.makefile("rb") as requests:
            self.assertEqual(requests.read(), POP)
            server.sendall(POPPED)
        wait_until(lambda: Trace.of(tap.connections).delivered["a"] == 1, "the tap has the reply")
        self.assertEqual(tap.connections[0].closed_by, "client")


if __name__ == "__main__":
    unittest.main(verbosity=2)
