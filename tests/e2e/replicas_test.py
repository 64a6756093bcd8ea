#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Real Redis servers follow Kvorum, also while its nodes fail.

Usage: replicas_test.py <kvorum-server> [unittest arguments]
MORE_SERVERS has the commands of other servers, one a line. FAULTS is the number of faults."""
import contextlib
import os
import random
import shlex
import signal
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, wait_until
from redis_server import COMMAND, Redis, differences, fill, info

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")
SERVERS = [COMMAND, *map(shlex.split, os.environ.get("MORE_SERVERS", "").splitlines())]
# Each # becomes a digit.
WRITES = """INCR n#|INCRBYFLOAT f# 0.#|SET brief# # PX 1#|APPEND brief# #|SETEX t# 900# #|DEL t#
GETEX t# PERSIST|MSETEX 2 t# a t# b EX 9000|SET t# c IFEQ a|BITOP ONE bits t# n#|COPY n# n# DB 1
RPUSH l# # #|BLPOP l# l# 0.001|BLMOVE l# l# LEFT RIGHT 0.001|SORT l# LIMIT 0 9 STORE l#|SELECT 0
SADD s# ## x#|SPOP s# 2|SUNIONSTORE s# s# s#|ZINCRBY z# 0.# m#|BZPOPMIN z# 0.001|SELECT 1
ZUNIONSTORE z# 2 z# s#|HINCRBYFLOAT h# f# 0.#|HSETNX h# f# 1|HGETDEL h# FIELDS 1 f#|SWAPDB 0 1
XADD x MAXLEN 2# * f #|XGROUP CREATE x g 0|XREADGROUP GROUP g c# COUNT 2 STREAMS x >|PFADD p# ##
XREADGROUP GROUP g c# STREAMS x 0|XAUTOCLAIM x g c# # 0 COUNT 2|MULTI;INCR n#;RENAME l# l#;EXEC
EVAL redis.call('incr','e')redis.call('set','now',redis.call('time')[2]) 0"""


def write_until(ending, cluster):
    chance = random.Random(1)
    writes = WRITES.replace("\n", "|").split("|")
    while not ending.wait(0.005):
        text = ";".join(chance.choices(writes, k=30))
        text = "".join(str(chance.randrange(10)) if c == "#" else c for c in text)
        with contextlib.suppress(OSError), cluster.client(chance.randint(1, 3), True, 1) as client:
            client.pipeline([line.split() for line in text.split(";")])


class Replicas(unittest.TestCase):
    def begin(self, nodes=1, options=()):
        self.cluster = self.enterContext(Cluster(SERVER, nodes, options))
        return self.connect(self.cluster.wait_for_leader())

    def connect(self, number):
        return self.enterContext(self.cluster.client(number, proxy=True, timeout=60))

    def replica(self, node=1, command=COMMAND, options=()):
        redis = self.enterContext(Redis("--logfile", "log", "--propagation-error-behavior", "panic",
                                        *options, command=command))
        self.point(redis, node)
        return redis

    def point(self, redis, node):
        redis("REPLICAOF", "127.0.0.1", self.cluster.nodes[node].port)

    def log_of(self, redis):
        return Path(redis.folder, "log").read_text()

    def catch_up(self, client, *replicas):
        mark = os.urandom(8)
        client("SET", "mark", mark)
        wait_until(lambda: all(redis("GET", "mark") == mark for redis in replicas), "the replicas")

    def assert_equal_data(self, client, *replicas):
        self.catch_up(client, *replicas)
        for redis in replicas:
            self.assertEqual(differences(redis.client, client), [], redis.command)

    def test_three_servers_follow_three_nodes_that_fail(self):
        client = self.begin(3)
        cluster = self.cluster
        fill(client, 12, field_deadlines=False)
        ending = threading.Event()
        writer = self.enterContext(ThreadPoolExecutor()).submit(write_until, ending, cluster)
        self.addCleanup(ending.set)
        replicas = [self.replica(n + 1, SERVERS[n % len(SERVERS)]) for n in range(3)]
        self.catch_up(client, *replicas)
        for fault in range(int(os.environ.get("FAULTS", "3"))):
            leader = cluster.wait_for_leader()
            if fault % 3 == 1:
                cluster.pause(leader)
                self.connect(leader % 3 + 1)("GET", "mark")
                cluster.resume(leader)
            elif fault % 6 == 5:
                cluster.kill_all()
            else:
                cluster.kill(leader)
            cluster.start_all()
            client = self.connect(cluster.wait_for_leader())
            for n, redis in enumerate(replicas):
                self.point(redis, (n + fault + 1) % 3 + 1)
            self.catch_up(client, *replicas)
            if fault == 0:
                copies = [self.log_of(redis).count("Full resync from") for redis in replicas]
                self.assertEqual(copies, [1, 1, 1])
        ending.set()
        writer.result()
        for database in (1, 0):
            client("SELECT", database)
            wait_until(lambda: all(client("PTTL", f"brief{n}") < 0 for n in range(10)), "expiry")
        self.assert_equal_data(client, *replicas)

    def test_deadlines_of_fields_reach_the_servers_that_know_them(self):
        client = self.begin()
        for command in SERVERS:
            client("FLUSHALL")
            redis = self.replica(command=command)
            self.catch_up(client, redis)
            # The replica gets these commands when their first deadlines have passed.
            redis.process.send_signal(signal.SIGSTOP)
            client.pipeline([line.split() for line in (
                "MULTI", "HSETEX h PX 20 FIELDS 4 a 1 b 2 c 3 d 4", "HPERSIST h FIELDS 1 a",
                "HINCRBY h b 1", "HEXPIRE h 9000 FIELDS 2 b c", "HINCRBYFLOAT h c 0.5", "EXEC")])
            wait_until(lambda: client("HLEN", "h") == 3, "expiry")
            client("RESTORE", "copy", 9_000_000, client("DUMP", "h"))
            redis.process.send_signal(signal.SIGCONT)
            if redis("COMMAND", "INFO", "hpexpire") == [None]:
                wait_until(lambda r=redis: "have deadlines" in self.log_of(r), "the reason")
                self.assertIn("have deadlines", info(client)["stream_last_error"])
                self.assertEqual(redis("KEYS", "*"), [b"mark"])
                client("DEL", "h", "copy")
            later = self.replica(command=command)
            self.assert_equal_data(client, redis, later)
            for one in (redis, later):
                one("REPLICAOF", "NO", "ONE")

    def test_a_replica_that_does_not_read_is_dropped_and_gets_a_new_copy(self):
        client = self.begin(options=("--repl-backlog-size", "1mb"))
        redis = self.replica()
        self.catch_up(client, redis)
        redis.process.send_signal(signal.SIGSTOP)
        client("SET", "large", os.urandom(6 << 20))
        wait_until(lambda: client("BITOP", "NOT", "large", "large") and
                   "backlog" in info(client).get("stream_last_error", ""), "the hang-up", pause=0)
        self.assertLess(int(info(client)["stream_backlog_bytes"]), 17 << 20)
        redis.process.send_signal(signal.SIGCONT)
        self.assert_equal_data(client, redis)

    def test_a_restored_cluster_has_another_stream(self):
        client = self.begin()
        node, backup = self.cluster.nodes[1], Path(self.cluster.folder, "backup")
        ids = set()
        # The last restore even keeps the id of the cluster.
        named = ("--members", "1", "--cluster-id", "7")
        for source, options in ((node.dir, ()), (backup, named), (backup, named), (None, ())):
            answer = self.connect(1)
            answer.send(("PSYNC", "?", -1))
            ids.add(wait_until(lambda a=answer: a.stream.readline().split(), "FULLRESYNC")[1])
            if source is None:
                break
            client("INCR", "n")
            subprocess.check_output([TOOL, "backup", f"127.0.0.1:{node.port}", backup])
            self.cluster.kill(1)
            node.dir += "-new"
            subprocess.check_output([TOOL, "restore", source, node.dir, "1", *options])
            self.cluster.start(1)
            client = self.connect(self.cluster.wait_for_leader())
        self.assertEqual((len(ids), client("GET", "n")), (4, b"3"))

    def test_redis_cli_and_a_user_get_copies_from_a_follower(self):
        client = self.begin(3)
        fill(client, 5, field_deadlines=False)
        follower = self.cluster.wait_for_follower()
        for option, keys in (("--functions-rdb", 0), ("--rdb", client("DBSIZE"))):
            subprocess.run(["redis-cli", "-p", str(self.cluster.nodes[follower].port), option,
                            Path(self.cluster.folder, "dump.rdb")], check=True, capture_output=True)
            with Redis("--dir", self.cluster.folder) as redis:
                self.assertEqual((redis("FCALL", "one", 0), redis("DBSIZE")), (1, keys))
        self.assertNotIn("stream_id", info(client))
        client("ACL", "SETUSER", "copier", "on", ">pw", "+psync", "+replconf", "%R~*")
        client("ACL", "SETUSER", "default", ">secret")
        redis = self.replica(follower, options=("--masteruser", "copier", "--masterauth", "pw"))
        self.catch_up(client, redis)
        self.assertRaisesRegex(ReplyError, "NOAUTH", self.connect(follower), "SYNC")
        dump = client("FUNCTION", "DUMP")
        client.pipeline([("FUNCTION", "DELETE", "lib"), ("FUNCTION", "RESTORE", dump)])
        self.assert_equal_data(client, redis)
        client("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1)
        wait_until(lambda: redis("DBSIZE") == 0, "evictions at the replica")


if __name__ == "__main__":
    unittest.main(verbosity=2)
