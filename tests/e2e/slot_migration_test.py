#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Slot migration, rebalancing and retirement on real processes. tests/compat/elastic.py has client libraries.

Usage: slot_migration_test.py <kvorum-server> [unittest arguments]"""
import hashlib
import json
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, Writer, wait_until
from kvorum_groups import Groups, slot_of
from redis_server import LIBRARY, content, fill

SERVER = sys.argv.pop(1)


class SlotMigration(unittest.TestCase):
    def start(self, shards=2, size=1, options=()):
        self.cluster = self.enterContext(Groups(SERVER, first=shards, size=size, options=options))
        self.cluster.settle(shards)
        return self.cluster

    def proxy(self, number):
        return self.enterContext(self.cluster.client(number, proxy=True, timeout=60))

    def tool(self, *line, code=0):
        run = subprocess.run(self.cluster.tool_line(*line), capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(run.returncode, code, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def set_rate(self, rate):
        for number in self.cluster.running():
            wait_until(lambda number=number: self.cluster.ask(number, "CONFIG", "SET", "snapshot-rate", rate), "a rate")

    def refuses(self, text, number, *command):
        with self.assertRaisesRegex(ReplyError, text):
            self.cluster.ask(number, *command)

    def fill_slot_of_b(self, megabytes):
        self.proxy(1).pipeline([("SET", f"{{b}}{n}", "x" * 10_000) for n in range(100 * megabytes)])

    def restored(self, backup):
        copy = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        subprocess.run([self.cluster.tool_line("", 1)[0], "restore", backup, copy.nodes[1].dir, "1"], check=True,
                       capture_output=True)
        copy.start(1)
        wait_until(lambda: "serves clients" in copy.log_tail(1), "the restored node")
        return self.enterContext(copy.client(1))

    def test_one_shard_becomes_three_and_one_again(self):
        cluster = self.start(shards=1)
        fill(self.proxy(1), 200)
        before = content(self.proxy(1))
        writer = Writer(cluster)
        for _ in range(2):
            cluster.divide(1, cluster.add_learners(1, 1), "EMPTY", "FORCE")
        cluster.settle(3)
        self.assertEqual([shard["slots"] for shard in cluster.groups(2)], ["0-16383", "", ""])
        self.assertIn("move slots", self.tool("rebalance", 1, "--dry-run"))
        self.assertEqual(cluster.jobs(1), [])
        self.tool("rebalance", 2, "--by", "slots")
        self.assertIn("nothing to move", self.tool("rebalance", 3, "--by", "slots"))
        self.refuses("still owns", 1, "RAFT", "RETIRE")
        for number in (1, 2):
            self.assertIn("is retired", self.tool("rebalance", number, "--drain", number, "--retire"))
            wait_until(lambda number=number: cluster.page(number, "/readyz")[0] == 503, "a node that is not ready")
            with cluster.client(number) as subscriber:
                self.assertEqual(subscriber("SUBSCRIBE", "news")[2], 1, "libraries do not repeat a failed one")
                self.assertRaises(ConnectionError, subscriber.read)
            self.assertEqual(cluster.terminate(number), 0)
        writer.stop(at_least=10)
        cluster.kill(3)
        cluster.start(3)
        cluster.settle(1)
        last = self.proxy(3)
        last("DEL", *last("KEYS", "key:*"))
        self.assertEqual(content(last), before)
        self.assertEqual(last("SWAPDB", 5, 6), "OK")
        cluster.wait_for_health()
        self.tool("status", 3)
        self.tool("backup", 3, backup := Path(cluster.folder, "last.snap"))
        self.assertEqual(self.restored(backup)("MSET", "a", 1, "b", 2), "OK")
        cluster.divide(3, cluster.add_learners(3, 1), "SLOTS", 0, 8191, "FORCE")
        self.assertEqual(content(self.proxy(4)), before)
        (learner,) = cluster.add_learners(4, 1)
        self.assertEqual(content(self.proxy(learner)), before)
        self.assertNotIn("was retired", cluster.log_tail(learner, lines=1000), "the first shard was never its own")

    def test_a_job_outlasts_both_leaders_and_shows_everywhere(self):
        cluster = self.start(size=3)
        fill(self.proxy(1), 100)
        self.fill_slot_of_b(2)
        self.proxy(1)("RPUSH", "{b}list", *range(100_000))
        self.proxy(1)("SET", "{b}large", "y" * 3_000_000, "EX", 1000)
        before = content(self.proxy(1))
        self.set_rate("20kb")
        cluster.begin_migration(1, 5, 0, 4000, 5000, 5000)
        self.assertEqual(cluster.await_job(1, "copying")["slot_ranges"], "0-4000 5000-5000")
        self.assertEqual(cluster.await_job(4, "copying")["operation"], "IMPORT")
        cluster.wait_for_health()
        self.assertIn("migration of slots 0-4000 5000 to shard", self.tool("status", 4))
        wait_until(lambda: "kvorum_slot_migration_jobs 1" in cluster.page(2)[1], "the metric")
        wait_until(lambda: "copying" in json.loads(cluster.page(6, "/status.json")[1])["slot_migration"], "the page")
        self.tool("backup", 4, backup := Path(cluster.folder, "target.snap"), "--one-shard")
        copy = self.restored(backup)
        self.assertEqual((copy("DBSIZE"), copy("CLUSTER", "GETSLOTMIGRATIONS")), (cluster.ask(4, "DBSIZE"), []))
        for member in (4, 1):
            cluster.kill(cluster.leader_of(member))
            cluster.start_all()
            cluster.settle(2)
        self.set_rate(0)
        self.assertEqual(cluster.await_job(1)["state"], "success")
        self.assertEqual(cluster.info(cluster.leader_of(4))["slots"], "0-4000 5000 8192-16383")
        self.assertEqual(content(self.proxy(2)), before)

    def test_bad_requests_move_nothing(self):
        cluster = self.start()
        own, other = (cluster.ask(number, "CLUSTER", "MYID").decode() for number in (1, 2))
        self.fill_slot_of_b(1)
        self.set_rate("1kb")
        cluster.begin_migration(1, 2, 3300, 3300)
        holes = " ".join(f"{n} {n}" for n in range(1, 32, 2))
        for text, words in {"does not own": f"8000 9000 NODE {other}", "out of range": f"0 16384 NODE {other}",
                            "greater": f"9 1 NODE {other}", "overlap": f"0 9 5 20 NODE {other}",
                            "Unknown node": "0 9 NODE nobody", "this shard": f"0 9 NODE {own}", "syntax": "0 9 NODE",
                            "16 slot ranges": f"{holes} NODE {other}",
                            "another job": f"0 9 NODE {other} SLOTSRANGE 3000 4000 NODE {other}"}.items():
            self.refuses(text, 1, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *words.split())
        cluster.await_job(1, "copying")
        self.assertIn("does not include the migration of slots 3300", self.tool("rebalance", 1, "--dry-run"))
        self.refuses("is receiving", 2, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 9000, 9000, "NODE", own)
        self.assertEqual(cluster.ask(1, "CLUSTER", "CANCELSLOTMIGRATIONS"), "OK")
        self.assertEqual([job["state"] for job in cluster.jobs(1)], ["cancelled"])
        wait_until(lambda: not cluster.jobs(2), "the target drops its keys")
        self.assertEqual(cluster.ask(1, "RAFT", "SLOTSIZES")[0][:2], [3300, 100])

    def test_a_target_without_room_gets_nothing(self):
        cluster = self.start(options=("--maxmemory", "8mb"))
        self.fill_slot_of_b(5)
        cluster.ask(2, "SET", "{a}", "x" * 5_000_000)
        self.assertIn("Nothing has moved", self.tool("rebalance", 1, "--drain", 1, code=1))
        cluster.begin_migration(1, 2, 0, 0, 3300, 3300)
        self.assertIn("maxmemory", cluster.await_job(1)["message"])
        wait_until(lambda: "kvorum_slot_migration_failed 1" in cluster.page(1)[1], "the metric")
        cluster.ask(2, "DEL", "{a}")
        cluster.kill(2)
        cluster.start(2, "--min-free-disk", "1000gb")
        wait_until(lambda: "disk" in cluster.info(2)["problems"], "a full disk")
        self.assertIn("disk space", self.tool("rebalance", 1, "--drain", 1, code=1))
        self.assertEqual(cluster.info(1)["slots"], "0-8191")

    def test_the_tool_loses_neither_keys_nor_functions(self):
        cluster = self.start(options=("--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"))
        self.proxy(1).pipeline([("SET", f"{{b}}{n}", 1) for n in range(3000)]
                               + [("SET", key, "x" * 5_000_000) for key in ("{a}", "{b}")])
        self.assertIn("maxmemory", self.tool("rebalance", 1, "--drain", 1, code=1))
        cluster.ask(1, "FUNCTION", "LOAD", LIBRARY)
        self.assertIn("differ in functions", self.tool("rebalance", 1, "--drain", 1, code=1))
        wait_until(lambda: cluster.groups(1)[1]["differs_in"] == "functions", "the comparison")
        self.assertIn("differ in functions", self.tool("rebalance", 1, "--drain", 1, code=1))

    def test_a_backup_beside_an_empty_shard_serves_both_restores(self):
        cluster = self.start(shards=1)
        cluster.divide(1, cluster.add_learners(1, 1), "EMPTY", "FORCE")
        cluster.settle(2)
        empty = cluster.info(2)
        wait_until(lambda: f'shard="empty-{empty["group"]}"' in cluster.page(1)[1], "a label of its own")
        self.tool("backup", 1, backup := Path(cluster.folder, "first.snap"))
        self.assertEqual(self.restored(backup)("MSET", "a", 1, "b", 2), "OK")
        subprocess.run([cluster.tool_line("", 1)[0], "restore", backup, Path(cluster.folder, "new"), "7",
                        "--members", "7", "--cluster-id", str(empty["cluster_id"]), "--shard", empty["group"]],
                       check=True, capture_output=True)

    def test_a_standalone_client_sees_one_script_cache(self):
        cluster = self.start()
        script = "return redis.call('INCR', KEYS[1])"
        name = hashlib.sha1(script.encode()).hexdigest()
        cluster.ask(1, "ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-script")
        client = self.proxy(1)
        client("AUTH", "app", "")

        def transaction(*call):
            return ("MULTI",), call, ("EXEC",)
        replies = client.pipeline([*transaction("EVAL", script, 1, "{a}"), *transaction("EVALSHA", name, 1, "{b}")])
        self.assertEqual(replies[2::3], [[1], [1]])
        self.proxy(2)("SCRIPT", "FLUSH")
        with self.assertRaisesRegex(ReplyError, "NOSCRIPT"):
            client("EVALSHA", name, 1, "{b}")
        self.assertEqual([client("EVAL", script, 1, "{b}"), client("EVALSHA", name, 1, "{b}")], [2, 3])
        cluster.begin_migration(1, 2, 0, 4095)
        self.assertEqual(cluster.await_job(1)["state"], "success")
        self.assertEqual(client.pipeline(transaction("EVALSHA", name, 1, "{b}"))[2], [4])
        cluster.ask(2, "SCRIPT", "FLUSH")
        self.assertEqual(client.pipeline([("EVAL", script, 1, "{c}"), ("EVALSHA", name, 1, "{a}")]), [1, 2])
        other = hashlib.sha1(b"return 2").hexdigest()
        client.pipeline([("MULTI",), ("EVAL", "return 2", 1, "{c}"), ("EVALSHA", other, 1, "{c}"), ("EXEC",)])
        self.assertEqual(client.pipeline(transaction("EVALSHA", other, 1, "{a}"))[2], [2])
        client("EVAL", "return 1", 1, "{a}")
        self.assertEqual(cluster.ask(1, "SCRIPT", "EXISTS", hashlib.sha1(b"return 1").hexdigest()), [0])

    def test_a_pop_keeps_its_deadline_when_its_slot_arrives(self):
        cluster = self.start()
        client = self.proxy(2)
        began = time.monotonic()
        client.send(("BLPOP", "{b}", 4))
        time.sleep(2)
        cluster.begin_migration(1, 2, 3300, 3300)
        self.assertIsNone(client.read())
        self.assertEqual(cluster.await_job(1)["state"], "success")
        self.assertTrue(4 <= time.monotonic() - began < 6, "a second timeout would end after 6 s")

    def test_a_full_shard_of_small_keys_is_relieved(self):
        cluster = self.start()
        for number, count in (1, 120_000), (2, 60_000):
            keys = [key for n in range(count) if (slot_of(key := f"rate:{n}") < 8192) == (number == 1)]
            for first in range(0, len(keys), 5000):
                self.proxy(number).pipeline([("SET", key, 1, "EX", 9999) for key in keys[first:first + 5000]])
        used = re.search(rb"used_memory:(\d+)", cluster.ask(1, "INFO", "memory"))[1]
        cluster.ask(1, "CONFIG", "SET", "maxmemory", used)
        self.tool("rebalance", 1, "--dry-run")

    def test_the_commands_of_valkey_cli(self):
        cluster = self.start()
        target = cluster.ask(2, "CLUSTER", "MYID")
        cluster.tell_leader(1, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE\0", 0, 9, "NODE", target)
        self.assertEqual(cluster.await_job(1)["state"], "success")
        self.refuses("kvorum-tool rebalance", 1, "CLUSTER", "SETSLOT", 10, "STABLE")
        self.refuses("kvorum-tool member remove", 1, "CLUSTER", "FORGET", "name")

    def test_a_shard_that_never_had_slots_leaves_an_ordinary_cluster(self):
        cluster = self.start(shards=1)
        cluster.divide(1, cluster.add_learners(1, 1), "EMPTY", "FORCE")
        cluster.settle(2)
        self.refuses("CROSSSLOT", 1, "MSET", "a", 1, "b", 2)
        self.tool("rebalance", 1, "--drain", 2, "--retire")
        self.assertEqual(cluster.ask(1, "MSET", "a", 1, "b", 2), "OK")

    def test_a_lost_empty_shard_is_retired_by_force(self):
        cluster = self.start()
        self.tool("rebalance", 1, "--drain", 2)
        shard = cluster.info(2)["group"]
        self.refuses("is running", 1, "RAFT", "RETIRE", shard, "FORCE")
        cluster.kill(2)
        self.assertEqual(self.proxy(1)("DBSIZE"), 0)
        wait_until(lambda: cluster.groups(1)[1]["leader"] == 0, "the shard is down")
        self.assertEqual(cluster.ask(1, "RAFT", "RETIRE", shard, "FORCE"), "OK")
        cluster.settle(1)
        cluster.start(2)
        wait_until(lambda: "was retired" in cluster.log_tail(2), "the node hears of it")
        self.assertEqual(cluster.ask(1, "MSET", "a", 1, "b", 2), "OK")


if __name__ == "__main__":
    unittest.main()
