# SPDX-License-Identifier: Apache-2.0
"""across_shards_test.py <kvorum-server>

Standalone clients of a cluster with two shards: commands across slots, the dry run of a split, a paused
relay host, and users that a shard has missed.
"""
import contextlib
import socket
import sys
import time
import unittest

from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import Groups, fields_of

SERVER = sys.argv.pop(1)
NEAR, FAR = "b", "a"  # keys of the first and of the second shard
KEYS = [f"key{n}" for n in range(200)]
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


def wait_for_stamps(cluster):
    wait_until(lambda: all(cluster.info(n)["feature_level"] >= 9 for n in cluster.running()), "level 9")


class ShardTest(unittest.TestCase):
    cluster: Groups

    def connect(self, number, proxy=True):
        client = self.cluster.client(number, proxy=proxy, timeout=30)
        self.addCleanup(client.close)
        return client

    def refused(self, text, client, *command):
        with self.assertRaisesRegex(ReplyError, text):
            client(*command)


class AcrossSlots(ShardTest):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(Groups(SERVER, first=2))
        wait_for_stamps(cls.cluster)

    def setUp(self):
        self.near, self.far = self.cluster.settle(2)
        for leader in (self.near, self.far):
            self.cluster.ask(leader, "FLUSHALL")
        self.node = self.near % 3 + 1
        self.plain = self.connect(self.node)

    def turn_on(self, setting):
        self.plain("CONFIG", "SET", setting, "yes")
        self.addCleanup(self.cluster.ask, self.node, "CONFIG", "SET", setting, "no")

    def test_reads_of_a_database_cover_all_shards(self):
        self.assertEqual(self.plain.pipeline([["RANDOMKEY"], ["DBSIZE"], ["KEYS", "*"]]), [None, 0, []])
        self.plain.pipeline([("SET", key, 1) for key in KEYS])
        wanted = sorted(key.encode() for key in KEYS)
        self.assertEqual((self.plain("DBSIZE"), sorted(self.plain("KEYS", "*"))), (len(KEYS), wanted))
        for count in (7, 1000):
            cursor, found = self.plain("SCAN", 0, "COUNT", count)
            while cursor != b"0":
                self.assertLess(int(cursor), 2**53)
                cursor, more = self.plain("SCAN", cursor, "COUNT", count)
                found += more
            self.assertEqual(sorted(found), wanted)
        self.refused("invalid cursor", self.plain, "SCAN", "x")
        self.plain("SELECT", 2)
        self.plain("SET", FAR, 1)
        self.assertEqual(self.plain.pipeline([["RANDOMKEY"], ["DBSIZE"]]), [b"a", 1])
        self.assertIn("several groups", str(self.plain.pipeline([["MULTI"], ["DBSIZE"], ["DISCARD"]])[1]))

    def test_commands_are_split_only_on_request(self):
        self.refused("^CROSSSLOT .*proxy-split-commands", self.plain, "MGET", NEAR, FAR)
        self.refused("proxy-split-commands", self.plain, "FLUSHDB")
        self.turn_on("proxy-split-commands")
        self.assertEqual(self.plain("MSET", *[word for key in KEYS for word in (key, key)], KEYS[0], "last"), "OK")
        self.assertEqual(self.plain("MGET", "none", *KEYS), [None, b"last", *(key.encode() for key in KEYS[1:])])
        commands = [("EXISTS", *KEYS, KEYS[0]), ("DEL", *KEYS[:50]), ("UNLINK", *KEYS[:60]), ("TOUCH", *KEYS)]
        self.assertEqual(self.plain.pipeline(commands), [201, 50, 10, 140])
        self.refused("wrong number", self.plain, "MSET", NEAR, 1, FAR)
        self.refused("same slot$", self.plain, "MSETNX", NEAR, 1, FAR, 1)
        self.assertEqual(self.plain.pipeline([["FLUSHDB"], ["DBSIZE"]]), ["OK", 0])

    def test_transactions_are_split_only_on_request(self):
        batch = [["MULTI"], ["MSET", NEAR, 1, FAR, 2], ["PING"], ["INCR", FAR], ["LPOP", NEAR],
                 ["MGET", FAR, "c", NEAR], ["EXEC"]]
        self.assertIn("proxy-split-transactions", str(self.plain.pipeline(batch)[1]))
        self.assertIn("proxy-split-transactions", str(self.plain.pipeline([batch[0], *batch[3:5], batch[-1]])[-1]))
        self.turn_on("proxy-split-transactions")
        done, pong, count, wrong, values = self.plain.pipeline(batch)[-1]
        self.assertEqual((done, pong, count, wrong.word, values), ("OK", "PONG", 3, "WRONGTYPE", [b"3", None, b"1"]))
        for refused in ([["WATCH", FAR], *batch], [*batch[:-1], ["EVAL", "return 1", 0], ["EXEC"]]):
            self.assertEqual(self.plain.pipeline(refused)[-1].word, "CROSSSLOT")
        self.assertEqual(self.plain("GET", FAR), b"3")

    def test_a_split_command_is_checked_whole(self):
        self.turn_on("proxy-split-commands")
        self.plain("ACL", "SETUSER", "near", "on", ">pw", f"~{NEAR}", "+mset", "+randomkey")
        user = self.connect(self.node)
        user("AUTH", "near", "pw")
        self.refused("NOPERM", user, "MSET", NEAR, 1, FAR, 1)
        self.assertIsNone(user("RANDOMKEY"))

    def test_a_split_write_that_has_run_in_part_is_in_doubt(self):
        self.turn_on("proxy-split-commands")
        self.plain("SET", FAR, "x" * 3_000_000)
        self.plain("CONFIG", "SET", "maxmemory", "2mb")
        self.addCleanup(self.plain, "CONFIG", "SET", "maxmemory", 0)
        self.refused("^INDOUBT .*OOM", self.plain, "MSET", NEAR, 1, "{a}more", 1)

    def test_a_parallel_pipeline_takes_few_commits(self):
        self.turn_on("proxy-parallel-pipelines")
        before = self.cluster.info(self.far)["last_index"]
        commands = [("INCR", key) for _ in range(100) for key in (FAR, NEAR)]
        tail = [("MULTI",), ("INCR", FAR), ("EXEC",), ("SELECT", 1), ("GET", FAR), ("BLPOP", NEAR, 0.01)]
        self.assertEqual(self.plain.pipeline(commands + tail),
                         [n for n in range(1, 101) for _ in range(2)] + ["OK", "QUEUED", [101], "OK", None, None])
        self.assertLess(self.cluster.info(self.far)["last_index"] - before, 50)

    def test_keyspace_events_of_all_shards(self):
        self.plain("CONFIG", "SET", "notify-keyspace-events", "E$")
        self.addCleanup(self.plain, "CONFIG", "SET", "notify-keyspace-events", "")
        standalone, of_cluster = self.connect(self.node), self.connect(self.node, proxy=False)
        for subscriber in (standalone, of_cluster):
            subscriber("PSUBSCRIBE", "__keyevent@0__:*")
        self.plain.pipeline([("SET", FAR, 1), ("SET", NEAR, 1)])
        self.assertEqual({standalone.read()[3], standalone.read()[3]}, {b"a", b"b"})
        self.assertEqual(of_cluster.read()[3], b"b")

    def test_a_client_blocked_in_another_shard_belongs_to_its_own_node(self):
        own = self.connect(self.node, proxy=False)
        client_id = self.plain("CLIENT", "ID")
        self.plain.send(["BLPOP", FAR, 0])
        wait_until(lambda: b"blocked_clients:1" in own("INFO", "clients"), "a blocked client")
        self.assertEqual(own("CLIENT", "UNBLOCK", client_id, "ERROR"), 1)
        self.assertEqual(self.plain.read().word, "UNBLOCKED")
        self.assertEqual(self.plain.pipeline([("RPUSH", FAR, 1), ("LPOP", FAR)]), [1, b"1"])
        self.plain.send(["BLPOP", FAR, 0])
        wait_until(lambda: b"blocked_clients:1" in own("INFO", "clients"), "a blocked client")
        own("CLIENT", "PAUSE", 600_000, "WRITE")
        wait_until(lambda: b" flags=b " not in own("CLIENT", "LIST"), "a paused client")
        self.assertEqual([self.cluster.ask(self.far, *words) for words in (("RPUSH", FAR, 2), ("LLEN", FAR))], [1, 1])
        own("CLIENT", "UNPAUSE")
        self.assertEqual(self.plain.read(), [b"a", b"2"])

    def test_a_killed_client_takes_no_later_element(self):
        for number in range(10):
            key, worker = f"{{{FAR}}}{number}", self.connect(self.node)
            client_id = worker("CLIENT", "ID")
            worker.send(["BLPOP", key, 0])
            wait_until(lambda: b"blocked_clients:1" in self.plain("INFO", "clients"), "a blocked client")
            self.assertEqual(self.plain.pipeline([("CLIENT", "KILL", "ID", client_id), ("RPUSH", key, "job")]), [1, 1])
            self.assertEqual(self.plain("LPOP", key), b"job")

    def test_hot_keys_are_those_of_the_own_shard(self):
        self.refused("slot 16000 not handled", self.plain, "HOTKEYS", "START", "METRICS", 1, "CPU", "SLOTS", 1, 16000)

    def test_each_watch_counts_from_its_own_moment(self):
        commands = [("WATCH", FAR), ("SET", "{a}j", 1), ("WATCH", "{a}j"), ("MULTI",), ("INCR", FAR), ("EXEC",)]
        self.assertEqual(self.plain.pipeline(commands)[-1], [1])
        commands.insert(3, ("SET", "{a}j", 2))
        self.assertIsNone(self.plain.pipeline(commands)[-1])

    def test_a_script_exists_only_if_all_shards_have_it(self):
        digest = self.cluster.ask(self.near, "SCRIPT", "LOAD", "return 57")
        self.assertEqual(self.plain("SCRIPT", "EXISTS", digest), [0])
        self.plain("SCRIPT", "LOAD", "return 57")
        self.assertEqual(self.plain("SCRIPT", "EXISTS", digest, "0" * 40), [1, 0])

    def test_a_transaction_changes_all_shards(self):
        self.plain.pipeline([["MULTI"], ["ACL", "SETUSER", "tx"], ["FUNCTION", "LOAD", LIBRARY], ["EXEC"]])
        self.assertIn(b"tx", self.cluster.ask(self.far, "ACL", "USERS"))
        self.assertEqual(self.plain("FCALL", "one", 1, FAR), 1)
        replies = self.plain.pipeline([["MULTI"], ["INCR", FAR], ["ACL", "DELUSER", "tx"], ["EXEC"]])
        self.assertEqual(replies[-1], [1, 1])
        self.assertNotIn(b"tx", self.cluster.ask(self.near, "ACL", "USERS"))

    def test_open_connections_outlive_a_rotation(self):
        self.plain("ACL", "SETUSER", "pool", "on", ">first", "~*", "+@all")
        pooled = self.connect(self.node)
        pooled("AUTH", "pool", "first")
        for number in range(12):
            self.cluster.ask(self.far if number % 2 else self.near, "ACL", "SETUSER", "pool", "resetpass", f">{number}")
            self.assertEqual([pooled("INCR", key) for key in (NEAR, FAR)], [number + 1] * 2)


class Failures(ShardTest):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.cluster = stack.enter_context(Groups(SERVER, first=2, options=["--indoubt-timeout", "1000"]))
        self.near, self.far = self.cluster.settle(2)
        wait_for_stamps(self.cluster)

    def pause_host(self, plain):
        followers = [n for n in (4, 5, 6) if n != self.far]

        def host():
            plain("SET", FAR, "start")
            return next((n for n in followers if b"cmd=set" in self.cluster.ask(n, "CLIENT", "LIST")), None)
        paused = wait_until(host, "a follower as the relay host")
        self.cluster.pause(paused)
        return paused

    def test_a_split_write_of_a_closed_client_does_not_land_later(self):
        plain = self.connect(1)
        plain("CONFIG", "SET", "proxy-split-commands", "yes", "indoubt-timeout", 60_000)
        paused = self.pause_host(plain)
        plain.send(["MSET", FAR, "first", "{a}x", "first", NEAR, "first"])
        plain.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(self.cluster.ask(self.far, "SET", FAR, "second"), "OK")
        time.sleep(1.5)  # the leader fences a follower that was silent for a second
        self.cluster.resume(paused)
        self.assertEqual(plain.read().word, "INDOUBT")
        self.assertEqual(self.cluster.ask(self.far, "GET", FAR), b"second")

    def test_an_abandoned_write_does_not_land_later(self):
        plain = self.connect(1)
        paused = self.pause_host(plain)
        self.refused("INDOUBT", plain, "SET", FAR, "first")
        self.assertEqual(plain("SET", FAR, "second"), "OK")
        self.cluster.resume(paused)
        wait_until(lambda: b"cmd=set" not in self.cluster.ask(paused, "CLIENT", "LIST"), "the end of the visit")
        self.assertEqual(plain("GET", FAR), b"second")

    def test_a_shard_that_was_down_gets_the_changes(self):
        plain = self.connect(1)
        plain("ACL", "SETUSER", "app", "on", ">old", "~*", "+@all")
        for number in (4, 5, 6):
            self.cluster.kill(number)
        for change in (["ACL", "SETUSER", "app", "resetpass", ">new"], ["FUNCTION", "LOAD", LIBRARY],
                       ["CONFIG", "SET", "maxmemory", "1gb"]):
            self.refused("^INDOUBT [^;]*; slots 8192-16383: no answer$", plain, *change)
        self.assertEqual(len(plain("SCRIPT", "LOAD", "return 1")), 40)
        for number in (4, 5, 6):
            self.cluster.start(number)
        far = self.connect(self.cluster.settle(2)[1])
        wait_until(lambda: far("CONFIG", "GET", "maxmemory")[1] == b"1073741824", "the setting")
        self.assertEqual(far("FCALL", "one", 0), 1)
        self.refused("WRONGPASS", far, "AUTH", "app", "old")
        self.assertEqual(far("AUTH", "app", "new"), "OK")


class DryRun(ShardTest):
    def test_it_names_the_requests_of_a_follower(self):
        with Groups(SERVER, size=2) as self.cluster:
            leader = self.cluster.leader_of(1)
            wait_for_stamps(self.cluster)
            learners = self.cluster.add_learners(leader, 2)

            def dry_run():
                return fields_of(self.cluster.tell_leader(leader, "RAFT", "DIVIDE", *learners, "KEYS", "50%", "DRYRUN"))
            plain = self.connect(3 - leader)
            plain("CLIENT", "SETNAME", "shop")
            plain.pipeline([["KEYS", "*"], ["SCAN", 0], ["MGET", "{a}1", "{a}2"]])
            wait_until(lambda: dry_run()["verdict"] == "ready", "a split without risks")
            plain.pipeline([["MGET", NEAR, FAR], ["FLUSHDB"], ["EVAL_RO", "return redis.call('DBSIZE')", 0],
                            ["HELLO", 3], ["CLIENT", "TRACKING", "on", "BCAST"]])
            wait_until(lambda: dry_run()["would_break"].count("(shop)") == 4, "four risks")
            for command in ("mget", "flushdb", "dbsize", "client\\|tracking"):
                self.assertRegex(dry_run()["would_break"], rf"{command} from 127\S+ \(shop\) at node {3 - leader}")
            self.assertEqual(self.cluster.info(3 - leader)["whole_keyspace_commands"], 3)
            self.refused("FORCE", self.cluster.ask, leader, "RAFT", "DIVIDE", *learners, "KEYS", "50%")
            plain("CONFIG", "SET", "proxy-split-commands", "yes")
            wait_until(lambda: "mget" not in dry_run()["would_break"], "a setting that covers MGET")
            self.assertIn(f"is off: proxy-split-commands at node {learners[0]}", dry_run()["would_break"])


if __name__ == "__main__":
    unittest.main()
