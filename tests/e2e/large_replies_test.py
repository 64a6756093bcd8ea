# SPDX-License-Identifier: Apache-2.0
"""large_replies_test.py <kvorum-server>

A large value goes from its record to the socket. The replies stay whole and in order, wherever the socket
stops accepting bytes, and whatever happens to the key afterwards.
"""
import random
import socket
import sys
import unittest

from kvorum_cluster import Cluster, wait_until
from redis_server import info

SERVER = sys.argv.pop(1)


class LargeReplies(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(SERVER))
        self.nodes = self.cluster.wait_for_leader(), self.cluster.wait_for_follower()
        self.admin = self.enterContext(self.cluster.client(self.nodes[0]))
        self.random = random.Random(1)

    def test_unread_replies_survive_a_change_of_their_keys(self) -> None:
        for node in self.nodes:
            values = {f"key:{i}": self.random.randbytes(self.random.randrange(30_000, 300_000)) for i in range(60)}
            self.admin("MSET", *(word for pair in values.items() for word in pair))
            with self.cluster.client(node, proxy=True) as slow:
                slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                commands = [command for key in values for command in (("GET", key), ("ECHO", key))]
                slow.socket.sendall(b"".join(map(slow.encode, [*commands, ("SET", "read", node)])))
                wait_until(lambda node=node: self.admin("GET", "read") == b"%d" % node, "all reads have run")
                for key, value in values.items():
                    self.admin(*self.random.choice([("DEL", key), ("SET", key, bytes(len(value)))]))
                expected = [reply for key, value in values.items() for reply in (value, key.encode())]
                self.assertTrue([slow.read() for _ in commands] == expected)

    def test_each_form_gets_the_value_and_counts_its_bytes(self) -> None:
        value = self.random.randbytes(100_000)
        self.admin("SET", "key", value)
        for node in self.nodes:
            with self.cluster.client(node, proxy=True) as client:
                self.assertTrue(client("GET", "key") == value)
                self.assertTrue(client("EVAL", "return {redis.call('GET', KEYS[1]), 1}", 1, "key") == [value, 1])
                replies = client.pipeline([("MULTI",), ("GET", "key"), ("GET", "key"), ("EXEC",)])
                self.assertTrue(replies[-1] == [value, value])
                wait_until(lambda client=client: int(info(client, "stats")["total_net_output_bytes"]) > 4 * len(value),
                           "the bytes are counted")


if __name__ == "__main__":
    unittest.main(verbosity=2)
