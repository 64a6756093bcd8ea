#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plain clients at a follower's proxy port: what waits and what watches works as at the leader.

Usage: proxy_port_test.py <kvorum-server> [unittest arguments]"""
import os
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Cluster, ReplyError, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)
ROUNDS = 100


class AtAFollower(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(SERVER)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)

    def setUp(self):
        self.leader = self.cluster.wait_for_leader()
        self.follower = self.cluster.wait_for_follower()

    def open(self, number):
        client = self.cluster.client(number, proxy=True)
        self.addCleanup(client.close)
        return client

    def test_a_reader_of_a_stream_gets_entries_and_its_timeout(self):
        writer, reader = self.open(self.leader), self.open(self.follower)
        writer("XADD", "s", "1-1", "f", "v")
        self.assertEqual(reader("XREAD", "BLOCK", 500, "STREAMS", "s", "0"), [[b"s", [[b"1-1", [b"f", b"v"]]]]])
        self.assertIsNone(reader("XREAD", "BLOCK", 50, "STREAMS", "s", "$"))
        reader.send(["XREAD", "BLOCK", 0, "STREAMS", "s", "$"])
        time.sleep(0.05)
        writer("XADD", "s", "1-2", "f", "w")
        self.assertEqual(reader.read(), [[b"s", [[b"1-2", [b"f", b"w"]]]]])

    def test_a_pop_from_the_string_that_its_client_has_just_set_is_refused(self):
        client = self.open(self.follower)
        for number in range(ROUNDS):
            replies = client.pipeline([("SET", f"text{number}", 1), ("BLPOP", f"text{number}", 0)])
            self.assertIn("WRONGTYPE", str(replies[1]))

    def test_a_pop_says_null_only_if_nothing_was_pushed_before(self):
        for pusher in (self.open(self.leader), self.open(self.follower)):
            worker = self.open(self.follower)
            for number in range(ROUNDS):
                pusher("RPUSH", "jobs", number)
                self.assertEqual(worker("BLPOP", "jobs", 0.001), [b"jobs", b"%d" % number])
            self.assertIsNone(worker("BLPOP", "jobs", 0.001))

    def test_one_client_alone_can_watch_its_key(self):
        client = self.open(self.follower)
        for number in range(ROUNDS):
            client("SET", "own", number)
            replies = client.pipeline([["WATCH", "own"], ["MULTI"], ["INCR", "own"], ["EXEC"]])
            self.assertEqual(replies[-1], [number + 1])

    def test_a_removed_node_sends_its_clients_away(self):
        waits, listens = self.open(self.follower), self.open(self.follower)
        waits.send(["BLPOP", "jobs", 0])
        listens("SUBSCRIBE", "news")
        with self.cluster.client(self.leader) as client:
            self.assertEqual(client("RAFT", "REMOVE", self.follower), "OK")
        reply = waits.read()
        self.assertIsInstance(reply, ReplyError)
        self.assertIn("removed", str(reply))
        self.assertEqual(listens.socket.recv(1), b"")
        self.assertRaisesRegex(ReplyError, "^CLUSTERDOWN .*removed", self.open(self.follower), "SET", "k", "v")
        self.cluster.kill(self.follower)
        wait_until(lambda: self.cluster.leader(), "the others serve")


class AfterARestart(unittest.TestCase):
    def test_a_subscriber_gets_no_messages_from_the_replay_of_the_log(self):
        script = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', KEYS[1])"
        subscribe = ("PSUBSCRIBE", "[n_]*")  # without +switch-master

        def check_next_messages(subscriber, key):
            self.assertEqual([subscriber.read()[2:] for _ in range(2)], [[b"__keyevent@0__:set", key], [b"news", key]])

        with Cluster(SERVER) as cluster, cluster.cluster_client() as writer:
            follower = cluster.wait_for_leader() % 3 + 1
            others = cluster.nodes.keys() - {follower}
            writer("CONFIG", "SET", "notify-keyspace-events", "E$")
            with cluster.client(follower, proxy=True) as subscriber:
                subscriber(*subscribe)
                writer("EVAL", script, 1, "old")
                check_next_messages(subscriber, b"old")
            cluster.terminate(follower)
            # The follower replays the end of its log only when a leader says that it is committed.
            for number in others:
                cluster.pause(number)
            cluster.start(follower)

            def has_loaded():
                with cluster.client(follower) as client:
                    return client("PING") == "PONG"
            wait_until(has_loaded, "the follower accepts clients")
            with cluster.client(follower, proxy=True) as subscriber:
                subscriber(*subscribe)
                for number in others:
                    cluster.resume(number)
                cluster.wait_for_health()
                writer("EVAL", script, 1, "new")
                check_next_messages(subscriber, b"new")


if __name__ == "__main__":
    unittest.main(verbosity=2)
