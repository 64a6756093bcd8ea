#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster that has two groups from its first start on.

Usage: groups_test.py <kvorum-server> [unittest arguments]"""
import concurrent.futures
import contextlib
import re
import subprocess
import sys
import threading
import unittest

from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import Groups, fields_of, slot_of

SERVER = sys.argv.pop(1)
NEAR, FAR = "b", "a"  # keys of the first and of the second group
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


class TwoGroups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(Groups(SERVER, first=2))

    def setUp(self):
        self.near, self.far = self.cluster.settle(2)
        for leader in (self.near, self.far):
            self.cluster.ask(leader, "FLUSHALL")
        self.plain = self.connect(self.near % 3 + 1)

    def connect(self, number, proxy=True):
        client = self.cluster.client(number, proxy=proxy)
        self.addCleanup(client.close)
        return client

    def refused(self, text, client, *command):
        with self.assertRaisesRegex(ReplyError, text):
            client(*command)

    def blocked_in_far_group(self):
        return sum(b" flags=b " in self.cluster.ask(n, "CLIENT", "LIST") for n in (4, 5, 6))

    def test_every_node_shows_all_groups(self):
        cluster = self.cluster
        ports = [cluster.nodes[n].port for n in (self.near, self.far)]
        for number in cluster.nodes:
            slots = cluster.ask(number, "CLUSTER", "SLOTS")
            self.assertEqual([(s[0], s[1], s[2][1], len(s)) for s in slots],
                             [(0, 8191, ports[0], 5), (8192, 16383, ports[1], 5)])
            shards = map(fields_of, cluster.ask(number, "CLUSTER", "SHARDS"))
            self.assertEqual([s["slots"] for s in shards], [[0, 8191], [8192, 16383]])
            self.assertIn(b"known_nodes:6\r\ncluster_size:2", cluster.ask(number, "CLUSTER", "INFO"))
            self.assertEqual(len(cluster.ask(number, "CLUSTER", "REPLICAS", slots[1][2][2])), 2)
            key, port = (FAR, ports[1]) if number <= 3 else (NEAR, ports[0])
            self.refused(f"MOVED {slot_of(key)} 127.0.0.1:{port}", cluster.ask, number, "GET", key)
        self.assertEqual(len({cluster.ask(n, "CLUSTER", "MYSHARDID") for n in cluster.nodes}), 2)
        self.plain.pipeline([("SET", NEAR, 1), ("SET", FAR, 1)])
        for verb, line in (("check", "All 16384 slots covered"), ("info", "2 keys in 2 masters")):
            said = subprocess.check_output(["redis-cli", "--cluster", verb, f"127.0.0.1:{ports[0]}"])
            self.assertIn(line, said.decode())

    def test_a_pipeline_keeps_its_order_across_groups(self):
        commands = [("INCR", key) for _ in range(30) for key in (FAR, FAR, NEAR)]
        expected = [n for i in range(1, 31) for n in (2 * i - 1, 2 * i, i)]
        self.assertEqual(self.plain.pipeline(commands), expected)
        large = b"x" * 3_000_000
        self.assertEqual(self.plain.pipeline([("SET", FAR, large)] + [("GET", FAR)] * 8),
                         ["OK"] + [large] * 8)

    def test_a_mixed_pipeline_for_another_group_is_sent_at_once(self):
        self.plain("SET", FAR, 0)
        before = self.cluster.info(self.far)["last_index"]
        turn = [("MULTI",), ("INCR", FAR), ("EXEC",), ("PING",), ("GET", FAR), ("PUBLISH", "c", "m")]
        expected = [r for i in range(1, 101) for r in ("OK", "QUEUED", [i], "PONG", b"%d" % i, 0)]
        self.assertEqual(self.plain.pipeline(turn * 100), expected)
        self.assertLess(self.cluster.info(self.far)["last_index"] - before, 50)

    def test_a_transaction_of_another_group_publishes_only_if_it_is_executed(self):
        subscriber = self.connect(self.near)
        subscriber("SUBSCRIBE", "outcome")
        wait_until(lambda: self.plain("PUBSUB", "NUMSUB", "outcome")[1] == 1, "the subscriber is counted")
        self.plain("WATCH", FAR)
        self.cluster.ask(self.far, "INCR", FAR)
        for text, outcome in (("aborted", None), ("executed", [2, 1])):
            transaction = [("MULTI",), ("INCR", FAR), ("PUBLISH", "outcome", text), ("EXEC",)]
            self.assertEqual(self.plain.pipeline(transaction)[-1], outcome)
        self.assertEqual(subscriber.read(), [b"message", b"outcome", b"executed"])

    def test_only_its_own_node_pauses_kills_and_counts_a_client(self):
        own = self.connect(self.near % 3 + 1)
        hosts = [self.connect(number, proxy=False) for number in (4, 5, 6)]
        for host in hosts:
            host("CONFIG", "RESETSTAT")
            host("CLIENT", "PAUSE", 600_000, "WRITE")
            self.addCleanup(host, "CLIENT", "UNPAUSE")
        self.assertEqual(self.plain("INCR", FAR), 1)
        self.refused("WRONGTYPE", self.plain, "LPOP", FAR)
        self.plain.send(["BLPOP", "{a}jobs", 0])
        wait_until(self.blocked_in_far_group, "the client waits")
        for host in hosts:
            self.assertNotIn(b"WRONGTYPE", host("INFO", "errorstats"))
            host("CLIENT", "KILL", "TYPE", "normal")
        own("RPUSH", "{a}jobs", "job")
        self.assertEqual(self.plain.read(), [b"{a}jobs", b"job"])
        self.assertIn(b"WRONGTYPE", own("INFO", "errorstats"))

        own("CLIENT", "PAUSE", 600_000, "WRITE")
        self.plain.send(["INCR", FAR])
        wait_until(lambda: b"blocked_clients:1" in own("INFO", "clients"), "the client is paused")
        self.assertEqual(own("GET", FAR), b"1")
        own("CLIENT", "UNPAUSE")
        self.assertEqual(self.plain.read(), 2)

    def test_the_settings_of_a_session_travel(self):
        self.plain("SELECT", 3)
        self.plain("HELLO", 3)
        self.plain.send(["CLIENT", "REPLY", "SKIP"])
        self.plain.send(["HSET", FAR, "f", "v"])
        self.assertEqual(self.plain("HGETALL", FAR), {b"f": b"v"})
        self.assertGreater(self.plain("MEMORY", "USAGE", FAR), 0)
        self.assertEqual(self.cluster.ask(self.far, "EXISTS", FAR), 0)
        self.assertEqual(self.plain("CONFIG", "GET", "databases"), {b"databases": b"16"})

    def test_what_one_group_cannot_do_is_refused(self):
        for command in (["FLUSHALL"], ["FLUSHDB"], ["SWAPDB", 0, 1]):
            self.refused("several groups", self.plain, *command)
        self.plain("SET", FAR, 1)
        self.refused("has keys", self.plain, "REPLICAOF", "127.0.0.1", 1)
        self.assertEqual(self.plain("DEL", FAR), 1)
        self.refused("CROSSSLOT", self.plain, "MSET", NEAR, 1, "c", 2)
        replies = self.plain.pipeline([["MULTI"], ["SET", NEAR, 1], ["SET", FAR, 1], ["EXEC"]])
        self.assertEqual(replies[-1].word, "CROSSSLOT")
        self.refused("non local key", self.plain, "EVAL", "redis.call('SET', 'a', 1)", 1, NEAR)
        self.refused("BY option", self.plain, "SORT", NEAR, "BY", "weight*")
        self.assertEqual(self.plain("SORT", NEAR, "BY", "{b}weight*", "GET", "#"), [])
        self.assertEqual([self.plain("GET", key) for key in (NEAR, FAR)], [None, None])

    def test_a_key_of_another_group_is_watched(self):
        transaction = [["MULTI"], ["INCR", FAR], ["SET", "{a}x", 1], ["EXEC"]]
        self.plain("WATCH", FAR)
        self.assertEqual(self.plain.pipeline(transaction)[-1], [1, "OK"])
        for forgets, outcome in ((False, None), (True, [4, "OK"])):
            self.plain("WATCH", FAR)
            self.cluster.ask(self.far, "INCR", FAR)
            if forgets:
                self.plain("UNWATCH")
            self.assertEqual(self.plain.pipeline(transaction)[-1], outcome)

    def test_a_client_waits_in_another_group_until_it_leaves(self):
        self.assertIsNone(self.plain("BLPOP", FAR, 0.05))
        self.plain.send(["BLPOP", FAR, 0])
        wait_until(self.blocked_in_far_group, "a client that waits")
        self.cluster.ask(self.far, "RPUSH", FAR, "job")
        self.assertEqual(self.plain.read(), [b"a", b"job"])
        self.plain.send(["BLPOP", FAR, 0])
        self.plain.send(["SET", NEAR, "never"])
        wait_until(self.blocked_in_far_group, "a client that waits")
        self.plain.close()
        wait_until(lambda: not self.blocked_in_far_group(), "nobody waits")
        self.cluster.ask(self.far, "RPUSH", FAR, "job")
        self.assertEqual(self.cluster.ask(self.far, "LLEN", FAR), 1)
        self.assertIsNone(self.cluster.ask(self.near, "GET", NEAR))

    def test_messages_reach_all_groups_once(self):
        listeners = [self.connect(number) for number in self.cluster.nodes]
        for listener in listeners:
            listener("SUBSCRIBE", "news")
        script = ("EVAL", "redis.call('PUBLISH', 'news', ARGV[1])", 1, FAR)
        for text, command in enumerate([("PUBLISH", "news"), script, ("PUBLISH", "news")]):
            self.plain(*command, text)
            self.assertEqual([int(listener.read()[2]) for listener in listeners], [text] * 6)
        self.refused("MOVED", self.cluster.ask, 1, "SSUBSCRIBE", FAR)
        self.refused("another group", self.plain, "SSUBSCRIBE", FAR)
        listeners[-1]("SSUBSCRIBE", FAR)
        self.plain("SPUBLISH", FAR, "text")
        self.assertEqual(listeners[-1].read(), [b"smessage", b"a", b"text"])

    def test_users_and_scripts_reach_all_groups(self):
        self.cluster.tell_leader(1, "ACL", "SETUSER", "app", "on", ">pw", "~a", "+@all")
        digest = self.plain("SCRIPT", "LOAD", "return redis.call('INCR', ARGV[1])")
        app = self.connect(1)
        app("AUTH", "app", "pw")
        self.assertEqual(app("EVALSHA", digest, 1, FAR, FAR), 1)
        self.refused("ACL failure", app, "EVALSHA", digest, 1, FAR, "{a}secret")
        self.assertEqual(self.plain("ACL", "DELUSER", "app"), 1)
        self.refused("WRONGPASS", self.cluster.ask, self.far, "AUTH", "app", "pw")

    def test_a_node_says_when_groups_differ(self):
        def differences():
            return self.cluster.groups(1)[1]["differs_in"]
        self.cluster.ask(self.far, "FUNCTION", "LOAD", LIBRARY)
        wait_until(lambda: differences() == "functions", "a difference")
        wait_until(lambda: "kvorum_groups_differing 1" in self.cluster.page(1)[1], "its gauge")
        self.assertEqual(self.plain("FUNCTION", "LOAD", LIBRARY), b"lib")
        wait_until(lambda: differences() == "nothing", "no difference")
        self.assertEqual([self.plain("FCALL", "one", 1, key) for key in (NEAR, FAR)], [1, 1])


class Members(unittest.TestCase):
    def test_groups_find_each_other_when_all_first_nodes_are_gone(self):
        with Groups(SERVER, first=2, size=1) as cluster:
            cluster.settle(2)
            cluster.ask(1, "SET", FAR, "kept", proxy=True)
            with self.assertRaisesRegex(ReplyError, "member already"):
                cluster.tell_leader(1, "RAFT", "ADD", 2, "127.0.0.1:1@2")
            for old in (1, 2):
                cluster.join(old)
                cluster.tell_leader(old, "RAFT", "REMOVE", old)
                cluster.kill(old)
                cluster.settle(2)
            cluster.ask(3, "SET", NEAR, "behind the note")
            cluster.ask(4, "SAVE")
            cluster.kill_all()
            for number in (3, 4):
                cluster.start(number)
            self.assertEqual(cluster.settle(2), [3, 4])
            self.assertEqual(cluster.ask(3, "GET", FAR, proxy=True), b"kept")

    def test_plain_clients_do_not_notice_a_restart_of_each_node_of_another_group(self):
        def count(client):
            replies = []
            while not ending.is_set():
                replies.append(client("INCR", FAR))
            return replies

        ending = threading.Event()
        with Groups(SERVER, first=2) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            cluster.settle(2)
            with cluster.client(1, proxy=True) as popper, cluster.client(2, proxy=True) as counter:
                popper.send(["BLPOP", "{a}jobs", 0])
                counting = pool.submit(count, counter)
                try:
                    for number in (4, 5, 6):
                        self.assertEqual(cluster.terminate(number), 0)
                        cluster.start(number)
                        cluster.settle(2)
                finally:
                    ending.set()
                self.assertEqual(counting.result(), list(range(1, counter("INCR", FAR))))
                counter("RPUSH", "{a}jobs", "job")
                self.assertEqual(popper.read(), [b"{a}jobs", b"job"])

    def test_a_dead_group_stops_only_its_own_slots(self):
        def relayed():
            return int(re.search(r"^kvorum_relayed_total (\d+)", cluster.page(1)[1], re.M)[1])

        with Groups(SERVER, first=2, size=1) as cluster:
            cluster.settle(2)
            with cluster.client(1, proxy=True) as client:
                client("INCR", FAR)
                cluster.pause(2)
                before = relayed()
                client.send(["INCR", FAR])
                wait_until(lambda: relayed() > before, "the write")
                cluster.kill(2)
                self.assertEqual(client.read().word, "INDOUBT")
                client("CONFIG", "SET", "election-park-timeout", 50)
                wait_until(lambda: "kvorum_groups_down 1" in cluster.page(1)[1], "the gauge")
                replies = client.pipeline([("INCR", FAR), ("INCR", NEAR),
                                           ("CONFIG", "SET", "maxmemory", "1gb")])
                self.assertEqual((replies[0].word, replies[1]), ("CLUSTERDOWN", 1))
                self.assertIn("slots 8192-16383: no answer", str(replies[2]))
                cluster.start(2)
                cluster.settle(2)
                self.assertEqual(client("INCR", FAR), 2)

    def test_data_of_one_group_are_not_cut_by_a_file(self):
        with Groups(SERVER, first=2, size=1, start=False) as cluster:
            lines, cluster.places[1] = cluster.places[1], []
            cluster.start(1)
            cluster.ask(cluster.leader_of(1), "SET", FAR, 1)
            cluster.kill(1)
            cluster.start(1, *lines)
            self.assertNotEqual(cluster.nodes[1].process.wait(30), 0)
            self.assertIn("bootstrapped with one shard", cluster.log_tail(1))


if __name__ == "__main__":
    unittest.main()
