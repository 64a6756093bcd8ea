#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""limits_test.py SERVER: under a real cap on memory, a request beyond a limit gets an error, and all nodes serve on."""
import concurrent.futures
import contextlib
import re
import sys
import unittest

from kvorum_cluster import Cluster, ReplyError, wait_until
from kvorum_groups import Groups, fields_of, key_in

SERVER = None
DATA_LIMIT = 764 << 20
HARD = "OOM command would exceed 'maxmemory-hard'"
OPTIONS = ("--maxmemory", "32mb", "--indoubt-timeout", 60000)


def info(client, field):
    return int(re.search(rf"^{field}:(\d+)", client("INFO").decode(), re.M)[1])


class Limits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(SERVER, options=OPTIONS, data_limit=DATA_LIMIT))
        leader = cls.cluster.wait_for_leader()
        cls.routes = (leader, leader % 3 + 1)
        with cls.cluster.client(leader) as client:
            wait_until(lambda: not isinstance(client.pipeline([("CONFIG", "SET", "script-work-limit", 30000)])[0],
                                              ReplyError), "the newest feature level")

    def clients(self):
        """One at the leader and one at a follower, each on an empty database."""
        for number in self.routes:
            with self.subTest(node=number), self.cluster.client(number, proxy=True, timeout=60) as client:
                client("FLUSHALL")
                yield client
                self.expect_all_serve(client)

    def expect_all_serve(self, client):
        client("FLUSHALL")
        client("SET", "kept", 1)
        for number in (1, 2, 3):
            with self.cluster.client(number, proxy=True, timeout=60) as other:
                self.assertEqual(other("GET", "kept"), b"1")

    def configure(self, *pair):
        with self.cluster.client(self.routes[0], proxy=True, timeout=60) as client:
            client("CONFIG", "SET", *pair)

    def expect_error(self, client, text, *command):
        with self.assertRaises(ReplyError) as caught:
            client(*command)
        self.assertIn(text, str(caught.exception))

    def test_short_commands_with_large_results(self):
        for client in self.clients():
            replies = client.pipeline([("SETBIT", f"cart:{i}", 4_000_000_000, 1) for i in range(3)])
            self.assertEqual([str(reply) for reply in replies], [HARD] * 3)
            client("RPUSH", "ids", *[1] * 2000)
            client("SET", "page:1", "x" * 1_000_000)
            self.expect_error(client, HARD, "SORT", "ids", "GET", "page:*", "STORE", "pages")
            self.assertEqual(client("DBSIZE"), 2)

    def test_scripts_that_grow_the_data_again_and_again(self):
        script = "redis.call('DEL', 'none') while true do redis.call('RPUSH', 'jobs', ARGV[1]) end"
        with self.cluster.client(self.routes[1], proxy=True, timeout=60) as client:
            for _ in range(8):
                self.expect_error(client, HARD, "EVAL", script, 0, "x" * 66_000)
            self.expect_all_serve(client)

    def fill(self, client, keys):
        """Writes values of 100 kB at full speed. Returns the replies, up to the first error."""
        replies = []
        while len(replies) < keys and all(reply == "OK" for reply in replies):
            batch = range(len(replies), len(replies) + 20)
            replies += client.pipeline([("SET", key, b"x" * 100_000) for key in batch])
        return replies

    def test_a_fill_ends_with_an_error_and_a_full_follower_loads_a_snapshot(self):
        with Cluster(SERVER, options=(*OPTIONS[2:], "--keep-log-size", "16mb"), data_limit=DATA_LIMIT) as cluster, \
                cluster.client(leader := cluster.wait_for_leader(), timeout=60) as client:
            follower = leader % 3 + 1
            self.fill(client, 3000)
            with cluster.client(follower, proxy=True, timeout=60) as other:
                self.assertEqual(other("DBSIZE"), 3000)
            cluster.terminate(follower)
            missed = info(client, "kvorum_applied_index") + 1
            self.assertEqual({str(reply) for reply in self.fill(client, 10_000)}, {"OK", HARD})
            client("DEL", 0)
            client("SAVE")
            saved = info(client, "kvorum_snapshot_index")
            wait_until(lambda: fields_of(client("RAFT", "INFO"))["log_first_index"] > missed, "the compaction")
            cluster.start(follower)
            # The follower drops its keys for the load. No stale read may see that.
            with wait_until(lambda: cluster.client(follower, timeout=60), "the follower") as reader:
                wait_until(lambda: reader("PING"), "the follower has started")
                reader("READONLY")

                def has_loaded():
                    kept, deleted = reader.pipeline([("EXISTS", 1), ("EXISTS", 0)])
                    self.assertEqual(kept, 1)
                    # A read that is forwarded during the replay sees the deletion too.
                    return deleted == 0 and info(reader, "kvorum_applied_index") >= saved and \
                        info(reader, "async_loading") == 0
                wait_until(has_loaded, "the snapshot is loaded", pause=0.001)
                self.assertIn(b"snapshot-installed", repr(reader("RAFT", "EVENTS")).encode())
            self.assertEqual(len(cluster.running()), 3)

    def test_requests_whose_copies_do_not_fit(self):
        piece = b"x" * (1 << 20)
        for client in self.clients():
            for command in ("SET", "PUBLISH"):
                self.expect_error(client, HARD, command, "k", piece * 80)
            replies = client.pipeline([("MULTI",), *[("SET", "k", piece)] * 80, ("EXEC",)])
            self.assertIn(HARD, str(replies[-1]))

    def test_large_reads_between_writes(self):
        value = b"x" * (15 << 20)
        for client in self.clients():
            client("SET", "page", value)
            replies = client.pipeline([("SET", "a", 1), *[("GET", "page")] * 20, ("SET", "a", 2)])
            self.assertTrue(replies == ["OK", *[value] * 20, "OK"])

    def test_a_string_that_grows_during_snapshots(self):
        with Cluster(SERVER, options=OPTIONS[2:], data_limit=704 << 20) as cluster, \
                cluster.client(cluster.wait_for_leader(), timeout=60) as client:
            wait_until(lambda: client.pipeline([("CONFIG", "SET", "maxmemory-hard", 0)]) == ["OK"],
                       "the newest feature level")
            with self.assertRaisesRegex(ReplyError, HARD):
                for _ in range(512):
                    client.pipeline([("BGSAVE",)])
                    client("APPEND", "report", b"x" * (1 << 20))
            self.assertGreater(client("STRLEN", "report"), 64 << 20)
            self.assertEqual(len(cluster.running()), 3)

    def test_many_clients_with_large_values(self):
        value = b"x" * (15 << 20)

        def write(number):
            # Beyond maxmemory-clients, some of them are disconnected.
            with contextlib.suppress(OSError), cluster.client(leader, timeout=60) as client:
                for turn in range(3):
                    client.pipeline([("SET", f"{number}:{turn}:{i}", value) for i in range(2)])

        with Cluster(SERVER, options=OPTIONS[2:], data_limit=704 << 20) as cluster, \
                concurrent.futures.ThreadPoolExecutor(12) as clients:
            leader = cluster.wait_for_leader()
            list(clients.map(write, range(12)))
            with cluster.client(leader, timeout=60) as client:
                self.assertGreater(client("DBSIZE"), 0)
            self.assertEqual(len(cluster.running()), 3)

    def test_large_values_and_large_replies_on_each_route_to_a_nearly_full_shard(self):
        mib = b"x" * (1 << 20)
        tag = "{" + key_in(0, 8000) + "}"
        transaction = [("MULTI",), ("SET", tag + "small", 1), *[("GET", tag + "large")] * 3, ("EXEC",)]

        def send(number, commands):
            # Beyond maxmemory-clients, some clients are disconnected.
            with contextlib.suppress(OSError), cluster.client(number, proxy=True, timeout=60) as client:
                client.pipeline(commands)

        with Groups(SERVER, first=2, options=OPTIONS[2:], data_limit=704 << 20) as cluster, \
                concurrent.futures.ThreadPoolExecutor(24) as clients:
            leader, other_shard = cluster.settle(2)
            with cluster.client(leader, proxy=True, timeout=60) as client:
                client("SET", tag + "large", mib * 15)
                for number in range(190):
                    client("SET", f"{tag}{number}", mib[:1_000_000])
            for number in (leader, leader % 3 + 1, other_shard):
                list(clients.map(send, [number] * 6, [transaction * 3] * 6))
                list(clients.map(send, [number] * 12, [[("SET", tag + "large", mib * 15)] * 2] * 12))
                list(clients.map(send, [number] * 24, [[("SET", tag + "page", mib * 3)] * 2] * 24))
                self.assertEqual(len(cluster.running()), 6, f"after the clients of node {number}")
            self.assertEqual(cluster.ask(leader, "STRLEN", tag + "large", proxy=True), 15 << 20)

    def test_many_clients_fetch_one_large_value_from_a_nearly_full_shard(self):
        value = b"x" * (20 << 20)
        tag = "{" + key_in(0, 8000) + "}"

        def fetch(number, commands):
            """Whether the client has got the value. Beyond maxmemory-clients, it is disconnected."""
            with contextlib.suppress(OSError), cluster.client(number, proxy=True, timeout=60) as client:
                replies = client.pipeline(commands)
                errors = [str(reply) for reply in replies if reply != value]
                self.assertEqual([e for e in errors if not re.search("reply too large|INDOUBT", e)], [])
                return value in replies
            return False

        with Groups(SERVER, first=2, options=OPTIONS[2:], data_limit=704 << 20) as cluster, \
                concurrent.futures.ThreadPoolExecutor(30) as clients:
            leader, _ = cluster.settle(2)
            with cluster.client(leader, proxy=True, timeout=60) as client:
                client("SET", tag + "large", value)
                for number in range(290):
                    client("SET", f"{tag}{number}", value[:1_040_000])
            with cluster.client(4, proxy=True, timeout=60) as client:
                reply = client.pipeline([("MULTI",), ("SET", tag + "w", 1), *[("GET", tag + "large")] * 2,
                                         ("EXEC",)])[-1]
                self.assertEqual((len(reply), reply[0]), (3, "OK"))
                self.assertTrue(all(one == value or str(one) == "ERR reply too large" for one in reply[1:]))
            self.assertIn(True, list(clients.map(fetch, [4, 5, 6] * 10, [[("GET", tag + "large")]] * 30)))
            for number in (leader, leader % 3 + 1, 4):
                list(clients.map(fetch, [number] * 20, [[("GETEX", tag + "large", "PERSIST")] * 3] * 20))
                self.assertEqual(len(cluster.running()), 6, f"after the clients of node {number}")
                wait_until(lambda n=number: fetch(n, [("GET", tag + "large")]), "a single client is served")

    def test_a_fast_sender_is_not_read_ahead(self):
        self.configure("maxmemory-clients", "4mb")
        self.addCleanup(self.configure, "maxmemory-clients", "127mb")
        with self.cluster.client(self.routes[0], proxy=True, timeout=60) as client:
            self.assertEqual(client.pipeline([("SET", "key", b"x" * 20_000)] * 3000), ["OK"] * 3000)
            self.assertEqual(client("EXISTS", *["key"] * 300_000), 300_000)

    def test_replies(self):
        for client in self.clients():
            client("HSET", "hash", "field", b"x" * 10_000_000)
            self.expect_error(client, "reply too large", "HMGET", "hash", *["field"] * 200)
            client("SADD", "set", "x" * 4096)
            self.expect_error(client, "reply too large", "SRANDMEMBER", "set", -1_000_000)
            self.expect_error(client, "reply too large; the command was executed", "EVAL",
                              "redis.call('SET', 'w', 1) local t = {'x'} for i = 1, 99 do t = {t, t} end return t", 0)
            self.assertEqual(client("GET", "w"), b"1")
            self.expect_error(client, "reply too large", "COMMAND", "DOCS", *["set"] * 200_000)

    def test_a_loop_of_overwrites_needs_no_more_memory_than_one(self):
        script = "for i = 1, 300 do redis.call('SUNIONSTORE', 'copy', 'set') end return 1"
        with self.cluster.client(self.routes[0], timeout=60, proxy=True) as client:
            client("SADD", "set", *(f"{i:010000}" for i in range(300)))
            self.assertEqual(client("EVAL", script, 0), 1)
            self.assertGreater(info(client, "script_work_peak_ms"), 0)
            self.expect_all_serve(client)

    def test_subscribers_that_do_not_read(self):
        with self.cluster.client(self.routes[0], proxy=True, timeout=60) as client:
            subscribers = [self.enterContext(self.cluster.client(self.routes[0], proxy=True)) for _ in range(30)]
            for subscriber in subscribers:
                subscriber("SUBSCRIBE", "news")
            for _ in range(300):
                client("PUBLISH", "news", "x" * 100_000)
            self.assertGreater(info(client, "evicted_clients"), 10)
            self.assertLessEqual(info(client, "mem_clients_normal"), DATA_LIMIT // 4)
            self.expect_all_serve(client)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
