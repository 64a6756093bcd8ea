#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients that cache values, and clients of Redis Sentinel, while the leader is killed.
Usage: caching_test.py <kvorum-server> [unittest arguments]"""
import os
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Client, Cluster, ReplyError, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)
NAME = "mymaster"


def master(client):
    """(host, port) of the leader, as Sentinel tells it."""
    host, port = client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME) or (b"", 0)
    return host.decode(), int(port)


class Copies:
    """A client that caches values until a message says that they have changed."""

    def __init__(self, client):
        self.client = client
        self.kept = {}
        client("HELLO", "3")
        client("CLIENT", "TRACKING", "ON")

    def fresh(self, key):
        self.client.send(("GET", key))
        while True:
            reply = self.client.read()
            if isinstance(reply, ReplyError):
                raise reply
            if not isinstance(reply, list):  # otherwise a push: [b"invalidate", keys or None]
                self.kept[key] = int(reply)
                return self.kept[key]
            self.drop(reply[1])

    def drop(self, keys):
        if keys is None:
            self.kept.clear()
        for key in keys or []:
            self.kept.pop(key.decode(), None)

    def listen(self):
        kind, keys = self.client.read()
        assert kind == b"invalidate", kind
        self.drop(keys)

    def get(self, key):
        return self.kept[key] if key in self.kept else self.fresh(key)


class Caching(unittest.TestCase):
    def test_no_copy_is_older_than_what_is_read_beside_it(self):
        """`data` is written before `flag`, so a client that has read `flag` must not use older data."""
        with Cluster(SERVER, nodes=3) as cluster:
            leader = cluster.wait_for_leader()
            followers = [number for number in cluster.nodes if number != leader]
            cluster.wait_for_follower()
            ending = threading.Event()
            clients = []

            def write():
                with cluster.client(followers[0], proxy=True) as client:
                    number = 0
                    while not ending.is_set():
                        number += 1
                        client.pipeline([("SET", "data", number), ("SET", "flag", number)])

            with cluster.client(followers[0], proxy=True) as client:
                client.pipeline([("SET", "data", 0), ("SET", "flag", 0)])
            writer = threading.Thread(target=write, daemon=True)
            writer.start()
            try:
                clients = [cluster.client(number, proxy=True) for number in followers]
                copies = [Copies(client) for client in clients]
                used = 0
                for turn in range(3000):
                    if turn == 1000:
                        cluster.kill(leader)
                    for one in copies:
                        flag = one.fresh("flag")
                        used += "data" in one.kept
                        self.assertGreaterEqual(one.get("data"), flag, f"turn {turn}")
                        one.get("data")
                self.assertGreater(copies[0].fresh("flag"), 100)
                print(f"  {used} copies were used")
            finally:
                ending.set()
                writer.join()
                for client in clients:
                    client.close()

    def test_copies_are_dropped_in_time_through_a_kill(self):
        with Cluster(SERVER, nodes=3) as cluster:
            leader = cluster.wait_for_leader()
            follower = cluster.wait_for_follower()
            with cluster.client(follower, proxy=True) as client, \
                    cluster.client(follower, proxy=True) as writer:
                copies = Copies(client)
                writer("SET", "k", 0)
                for number in range(1, 60):
                    if number == 20:
                        cluster.kill(leader)
                    copies.fresh("k")
                    self.assertEqual(writer("SET", "k", number), "OK")
                    while "k" in copies.kept:
                        copies.listen()
                    self.assertEqual(copies.get("k"), number)

    def test_sentinel_clients_follow_the_leader(self):
        with Cluster(SERVER, nodes=3) as cluster:
            leader = cluster.wait_for_leader()
            proxies = {number: ("127.0.0.1", node.proxy_port) for number, node in cluster.nodes.items()}
            for number in cluster.nodes:
                with cluster.client(number) as client:
                    wait_until(lambda: master(client) == proxies[leader], "the leader's proxy port")
            follower = cluster.wait_for_follower()
            with cluster.client(follower) as listener, cluster.client(follower) as client:
                listener("SUBSCRIBE", "+switch-master")
                cluster.kill(leader)
                kind, channel, text = listener.read()
                self.assertEqual((kind, channel), (b"message", b"+switch-master"))
                words = text.decode().split()
                self.assertEqual(words[:3], [NAME, "127.0.0.1", str(proxies[leader][1])])
                new = ("127.0.0.1", int(words[4]))
                self.assertIn(new, proxies.values())
                self.assertEqual(master(client), new)
                with Client(new[1]) as plain:
                    self.assertEqual(plain("ROLE")[0], b"master")
                    self.assertEqual(plain("SET", "k", "v"), "OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)
