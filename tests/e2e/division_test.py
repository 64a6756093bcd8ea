#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""RAFT DIVIDE on real processes. tests/compat/growing.py does it under client libraries.

Usage: division_test.py <kvorum-server> [unittest arguments]"""
import concurrent.futures
import glob
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from kvorum_cluster import Node, ReplyError, wait_until
from kvorum_groups import Groups, fields_of, key_in, slot_of
from kvorum_tls import TlsCluster
from redis_server import Redis

SERVER = sys.argv.pop(1)
TOOL = os.path.join(os.path.dirname(SERVER), "kvorum-tool")
UPPER = ("SLOTS", 8192, 16383)


def push_numbers(cluster, key, ending):
    """Returns the numbers that were acknowledged. None is sent twice."""
    acknowledged, number = [], 0
    with cluster.cluster_client() as client:
        while not ending.is_set():
            number += 1
            try:
                client("RPUSH", key, number)
                acknowledged.append(number)
            except ReplyError as error:
                if error.word != "INDOUBT":
                    raise
            except OSError:
                pass
            time.sleep(0.002)
    return acknowledged


class TlsGroups(Groups, TlsCluster):
    """No port speaks in clear."""


class Division(unittest.TestCase):
    def refused(self, text, call, *arguments):
        with self.assertRaisesRegex(ReplyError, text):
            call(*arguments)

    def test_three_nodes_become_twelve_while_nodes_are_killed(self):
        keys = [key_in(first, first + 4095) for first in range(0, 16384, 4096)]
        ending = threading.Event()
        with Groups(SERVER) as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
            cluster.settle(1)
            writers = [pool.submit(push_numbers, cluster, key, ending) for key in keys]
            try:
                for member, first, last in ((1, 8192, 16383), (1, 4096, 8191), (4, 12288, 16383)):
                    founders = cluster.add_learners(member)
                    leader = cluster.leader_of(member)
                    with cluster.client(leader) as client:
                        client.send(["RAFT", "DIVIDE", *founders, "SLOTS", first, last, "FORCE"])
                        for victim in (leader, random.choice(founders)):
                            time.sleep(random.uniform(0, 0.01))
                            cluster.kill(victim)
                    cluster.start_all()
                    cluster.divide(member, founders, "SLOTS", first, last)
                    cluster.settle(len(cluster.nodes) // 3)
            finally:
                ending.set()
            acknowledged = [writer.result() for writer in writers]
            cluster.kill_all()
            cluster.start_all()
            for leader, key, numbers in zip(cluster.settle(4), keys, acknowledged, strict=True):
                stored = [int(n) for n in cluster.ask(1, "LRANGE", key, 0, -1, proxy=True)]
                self.assertEqual(len(stored), len(set(stored)))
                self.assertEqual([n for n in stored if n in set(numbers)], numbers)
                self.assertEqual(cluster.ask(leader, "KEYS", "*"), [key.encode()])

    def test_the_dry_run_and_what_speaks_against_a_division(self):
        with Groups(SERVER, size=1) as cluster:
            founders = cluster.add_learners(1, 1)
            names = [f"key{n}" for n in range(4000)]
            with cluster.client(1) as client:
                client.pipeline([("SET", n, "x" * (900 if slot_of(n) >= 12288 else 1)) for n in names])
            plan = fields_of(cluster.divide(1, founders, "KEYS", "50%", "DRYRUN"))
            first = int(plan["moving_slots"].split("-")[0])
            self.assertGreater(first, 13000)
            self.assertAlmostEqual(plan["moving_bytes"] / plan["staying_bytes"], 1, delta=0.02)
            self.assertEqual(plan["moving_keys"], sum(slot_of(n) >= first for n in names))
            for text, *words in (("must be a learner", 1, *UPPER), ("must be a learner", 9, *UPPER),
                                 ("must be a learner", 2, 2, *UPPER), ("syntax", *UPPER),
                                 ("keep others", 2, "SLOTS", 0, 16383), ("1% to 99%", 2, "KEYS", 50),
                                 ("within 0-16383", 2, "SLOTS", 9, 8),
                                 ("syntax", 2, *UPPER, "KEYS", "5%")):
                self.refused(text, cluster.ask, 1, "RAFT", "DIVIDE", *words)

            cluster.ask(1, "MGET", "{a}1", "{a}2")
            cluster.ask(1, "MGET", "a", "b")
            cluster.ask(1, "EVAL_RO", "return redis.call('GET', 'a')", 1, "b")
            cluster.ask(1, "CONFIG", "SET", "cluster-strict-slots", "yes")
            self.refused("CROSSSLOT", cluster.ask, 1, "DEL", "key1", "key2")
            info = cluster.info(1)
            self.assertEqual((info["cross_slot_commands"], info["cross_slot_scripts"]), (2, 1))
            self.refused("several slots", cluster.divide, 1, founders, "KEYS", "50%")
            cluster.divide(1, founders, "KEYS", "50%", "FORCE")
            for number, keys in ((1, plan["staying_keys"]), (2, plan["moving_keys"])):
                self.assertEqual(cluster.ask(number, "DBSIZE"), keys)
                wait_until(lambda n=number: not cluster.info(n)["removes_moved_keys"], "the sweep")
                self.assertIn(b"keys=%d," % keys, cluster.ask(number, "INFO", "keyspace"))

    def test_clients_that_wait_or_listen_follow_their_keys(self):
        with Groups(SERVER, size=1) as cluster:
            founders = cluster.add_learners(1, 1)
            cluster.tell_leader(1, "ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
            clients = [cluster.client(1, proxy=n > 1) for n in range(5)]
            for client in clients:
                self.addCleanup(client.close)
            popper, listener, plain_popper, watcher, cache = clients
            popper.send(["BLPOP", "{a}jobs", 0])
            plain_popper("AUTH", "app", "pw")
            plain_popper.send(["BLPOP", "{a}jobs", 0])
            listener("SSUBSCRIBE", "a")
            watcher("WATCH", "a")
            cache.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "a")])
            cluster.divide(1, founders, *UPPER)
            self.assertEqual(str(popper.read()), f"MOVED 15495 127.0.0.1:{cluster.nodes[2].port}")
            self.assertEqual(listener.read(), [b"sunsubscribe", b"a", 0])
            self.assertEqual(cache.read(), [b"invalidate", None])
            self.assertIsNone(watcher.pipeline([["MULTI"], ["INCR", "a"], ["EXEC"]])[-1])
            cluster.ask(2, "RPUSH", "{a}jobs", "job")
            self.assertEqual(plain_popper.read(), [b"{a}jobs", b"job"])

    def test_a_new_group_takes_members_and_a_lost_group_comes_back(self):
        with Groups(SERVER, size=1) as cluster:
            founders = cluster.add_learners(1, 1)
            for key in "ab":
                cluster.ask(1, "SET", key, key)
            cluster.divide(1, founders, *UPPER)
            late = cluster.join(2)
            self.assertEqual([cluster.ask(late, "GET", k, proxy=True) for k in "ab"], [b"a", b"b"])
            file = os.path.join(cluster.folder, "backup")
            address = f"127.0.0.1:{cluster.nodes[1].port}"
            subprocess.run([TOOL, "backup", address, file, "--one-shard"], check=True, capture_output=True)
            cluster_id = cluster.info(1)["cluster_id"]
            cluster.kill(1)
            node = cluster.nodes[9] = Node(9, cluster.folder)
            cluster.places[9] = ["--cluster-nodes", f"9=127.0.0.1:{node.port}@{node.peer_port}"]
            subprocess.run([TOOL, "restore", file, node.dir, "9", "--members", "9",
                            "--cluster-id", cluster_id], check=True, capture_output=True)
            cluster.start(9)
            self.assertEqual(cluster.settle(2)[0], 9)
            self.assertEqual(cluster.ask(late, "GET", "b", proxy=True), b"b")
            self.refused("MOVED", cluster.ask, 9, "GET", "a")

    def test_clients_with_tls_are_sent_to_the_tls_port_of_the_new_group(self):
        with TlsGroups(SERVER, size=1) as cluster:
            cluster.divide(1, cluster.add_learners(1, 1), *UPPER, "FORCE")
            for _ in range(2):
                cluster.settle(2)
                for asked, key, owner in ((1, "a", 2), (2, "b", 1)):
                    self.refused(f"MOVED .*:{cluster.nodes[owner].port}$",
                                 cluster.ask, asked, "GET", key)
                    count = cluster.ask(asked, "INCR", key, proxy=True)
                    self.assertEqual(int(cluster.ask(owner, "GET", key)), count)
                    ports = [one[2][1] for one in cluster.ask(asked, "CLUSTER", "SLOTS")]
                    self.assertEqual(ports, [node.port for node in cluster.nodes.values()])
                cluster.kill_all()
                cluster.start_all()

    def test_a_redis_replica_follows_the_group_of_its_node(self):
        with Groups(SERVER, size=1) as cluster, Redis() as old, Redis() as new:
            founders = cluster.add_learners(1, 1)
            for key in "ab":
                cluster.ask(1, "INCR", key)
            for redis, node in zip((old, new), cluster.nodes.values(), strict=True):
                redis("REPLICAOF", "127.0.0.1", node.port)
                wait_until(lambda r=redis: r("DBSIZE") == 2, "the first copy")
            cluster.divide(1, founders, *UPPER, "FORCE")
            for count in (b"2", b"3"):
                for key in "ab":
                    cluster.ask(1, "INCR", key, proxy=True)
                wait_until(lambda c=count: old("MGET", "a", "b") == [None, c], "the old group")
                wait_until(lambda c=count: new("MGET", "a", "b") == [c, None], "the new group")

    def test_one_archive_keeps_the_histories_of_both_groups(self):
        archive = self.enterContext(tempfile.TemporaryDirectory())
        options = ("--archive-dir", archive, "--archive-interval", "50")
        with Groups(SERVER, size=1, options=options) as cluster:
            founders = cluster.add_learners(1, 1)
            for key in "ab":
                cluster.ask(1, "RPUSH", key, "before")
            cluster.divide(1, founders, *UPPER, "FORCE")
            for key in "ab":
                cluster.ask(1, "RPUSH", key, "after", proxy=True)
            cluster.settle(2)
            cluster_id = int(cluster.info(1)["cluster_id"])
            histories = [f"{cluster_id:016x}-{group['group']}" for group in cluster.groups(1)]

            def archived(history, key):  # the first try may be inside of the history's snapshot
                cluster.ask(1, "LSET", key, 1, "after", proxy=True)
                log = subprocess.run([TOOL, "log", archive, "--history", history, "--match", "lset"],
                                     capture_output=True, check=False)
                return log.stdout and glob.glob(f"{history}*.snap", root_dir=archive)
            wait_until(lambda: all(map(archived, histories, "ba", strict=True)), "both histories")
            cluster.kill_all()
            for (number, node), history in zip(cluster.nodes.items(), histories, strict=True):
                shutil.rmtree(node.dir)
                subprocess.run([TOOL, "restore", archive, node.dir, str(number), "--history", history],
                               check=True, capture_output=True)
                cluster.places[number] = ["--raft-port", str(node.peer_port)]
            cluster.start_all()
            for number, key in zip(cluster.nodes, "ba", strict=True):
                self.assertEqual(cluster.ask(cluster.leader_of(number), "KEYS", "*"), [key.encode()])
                self.assertEqual(cluster.ask(number, "LRANGE", key, 0, -1), [b"before", b"after"])


if __name__ == "__main__":
    unittest.main()
