# SPDX-License-Identifier: Apache-2.0
"""capture_test.py <kvorum-server>

Capture rules on real nodes. CAPTURE_KEYS and CAPTURE_KILLS in the environment set the size of the last test.
"""
import contextlib
import os
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from kvorum_cluster import Cluster, ReplyError, wait_until
from kvorum_groups import Groups, fields_of, key_in, slot_of
from redis_server import Redis

SERVER = sys.argv.pop(1)
KEYS = int(os.environ.get("CAPTURE_KEYS", "5000"))
KILLS = int(os.environ.get("CAPTURE_KILLS", "3"))
TAG = key_in(0, 8191)
STREAM, PREFIX = f"{{{TAG}}}timeouts", f"{{{TAG}}}order:"


def metric(cluster, name):
    lines = (line for node in cluster.running() for line in cluster.page(node)[1].splitlines())
    return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


class OneShard(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(SERVER))
        self.leader = self.cluster.wait_for_leader()
        self.client = self.connect(min({1, 2, 3} - {self.leader}))

    def connect(self, node):
        return self.enterContext(self.cluster.client(node, proxy=True))

    def test_an_expiry_wakes_readers_at_all_nodes(self):
        last = self.client("XCAPTURE", "s", "EVENTS", "x", "VALUES")
        self.client("XGROUP", "CREATE", "s", "g", "$")
        readers = [self.connect(node) for node in (1, 2, 3) for _ in range(2)]
        for watcher, worker in zip(readers[::2], readers[1::2], strict=True):
            watcher.send(("XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", last))
            worker.send(("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", ">"))
        self.client.pipeline([("SET", key, key.upper(), "PX", 100) for key in "abc"])
        values = [reader.read()[0][1][0][1][-1] for reader in readers]
        self.assertEqual((values[::2], sorted(values[1::2])), ([b"A"] * 3, [b"A", b"B", b"C"]))
        wait_until(lambda: metric(self.cluster, "kvorum_capture_events_total") == 4, "four events are counted")

    def test_a_full_cache_keeps_its_stream_and_accepts_writes(self):
        self.client("CONFIG", "SET", "maxmemory", "4mb", "maxmemory-policy", "allkeys-lru")
        self.assertRaisesRegex(ReplyError, "half of maxmemory", self.client, "XCAPTURE", "s")
        self.assertRegex(str(self.client.pipeline([("MULTI",), ("XCAPTURE", "s"), ("EXEC",)])[-1]), "half of")
        replies = self.client.pipeline([("XCAPTURE", name, "PREFIX", name, "MAXBYTES", "1mb") for name in "abc"])
        self.assertEqual([isinstance(reply, ReplyError) for reply in replies], [False, False, True])
        self.client.pipeline([("XUNCAPTURE", "a"), ("XUNCAPTURE", "b")])
        self.client("XCAPTURE", "s", "MAXBYTES", "64kb")
        self.client("XGROUP", "CREATE", "s", "g", 0)
        for batch in range(30):
            replies = self.client.pipeline([("SET", f"{batch}:{i}", "v" * 1000) for i in range(300)])
            self.assertEqual(set(replies), {"OK"})
        self.assertLess(self.client("DBSIZE"), 5000)
        self.assertEqual(len(self.client("XINFO", "GROUPS", "s")), 1)
        self.assertGreater(fields_of(self.client("XCAPTURES")[0])["lost"], 9000)
        wait_until(lambda: metric(self.cluster, "kvorum_capture_lost_total") > 9000, "the losses are counted")

    def test_a_rule_needs_the_right_to_read_all_keys(self):
        self.client("ACL", "SETUSER", "app", "on", ">pw", "+@all", "~app:*")
        self.client("AUTH", "app", "pw")
        for command in (("XCAPTURE", "app:s", "PREFIX", "app:"), ("XUNCAPTURE", "app:s"), ("XCAPTURES",)):
            self.assertRaisesRegex(ReplyError, "NOPERM", self.client, *command)

    def test_strict_slots_need_a_hash_tag(self):
        self.client("CONFIG", "SET", "cluster-strict-slots", "yes")
        self.assertRaisesRegex(ReplyError, "CROSSSLOT", self.client, "XCAPTURE", STREAM, "PREFIX", "order:")
        self.client("XCAPTURE", STREAM, "PREFIX", PREFIX)


class Restore(unittest.TestCase):
    def test_merged_shards_keep_the_rules_of_all(self):
        backup = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "backup")
        with Groups(SERVER, first=2, size=1) as source:
            source.finish_starts()
            for tag, leader in zip(("{b}", "{a}"), source.settle(2), strict=True):
                source.tell_leader(leader, "XCAPTURE", f"{tag}events", "PREFIX", tag)
            line = source.tool_line("backup", 1, backup, "--all-shards")
            subprocess.run(line, check=True, capture_output=True)
        with Groups(SERVER, size=1, start=False) as merged:
            subprocess.run([line[0], "restore", backup, merged.nodes[1].dir, "1", "--slots", "0-16383"], check=True,
                           capture_output=True)
            merged.start_all()
            for tag in ("{a}", "{b}"):
                merged.tell_leader(1, "SET", tag, 1)
                self.assertEqual([name[-2:] for name, _ in merged.ask(1, "XRANGE", f"{tag}events", "-", "+")],
                                 [b"-1", b"-2"])


class ThroughFaults(unittest.TestCase):
    def ask(self, *command):
        """Tries the nodes in turn. The command must be safe to repeat."""
        def answer():
            for node in self.cluster.running():
                with contextlib.suppress(OSError, EOFError, ReplyError):
                    return [self.cluster.ask(node, *command, proxy=True)]
            return None
        return wait_until(answer, " ".join(map(str, command[:2])), patience=60)[0]

    def work(self):
        """Returns the key and value of each event, by number. A lost reply leaves its events pending."""
        events = {}
        deadline = time.monotonic() + 200
        while len(events) < KEYS and time.monotonic() < deadline:
            self.ask("XREADGROUP", "GROUP", "g", "c", "BLOCK", 100, "STREAMS", STREAM, ">")
            pending = self.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", STREAM, 0)[0][1]
            events.update((int(name.split(b"-")[1]), tuple(fields[3::2])) for name, fields in pending)
            if pending:
                self.ask("XACK", STREAM, "g", *(name for name, _ in pending))
        return events

    def restart(self, *nodes):
        for node in nodes:
            self.cluster.kill(node)
        for node in nodes:
            self.cluster.start(node)
        self.cluster.finish_starts()

    def disturb(self, founders):
        for _ in range(KILLS):
            self.restart(self.cluster.leader_of(1))
        self.restart(*self.cluster.nodes)
        self.cluster.divide(1, founders, "SLOTS", 8192, 16383, "FORCE")
        self.cluster.settle(2)
        for source, target in ((1, founders[0]), (founders[0], 1)):
            self.cluster.begin_migration(source, target, slot_of(TAG), slot_of(TAG))
            self.assertEqual(self.cluster.await_job(source)["state"], "success")

    def test_a_consumer_group_gets_each_expiry_once(self):
        self.cluster = self.enterContext(Groups(SERVER))
        founders = self.cluster.add_learners(1)
        self.ask("XCAPTURE", "wide")
        self.assertRaisesRegex(ReplyError, "capture rule 'wide'", self.cluster.divide, 1, founders, "KEYS", "50%",
                               "DRYRUN")
        self.ask("XUNCAPTURE", "wide")
        self.ask("XCAPTURE", STREAM, "PREFIX", PREFIX, "EVENTS", "x", "VALUES")
        self.ask("XGROUP", "CREATE", STREAM, "g", "$")
        replica = self.enterContext(Redis("--replicaof", "127.0.0.1", self.cluster.nodes[1].port))
        span_ms = 5000 + 2000 * KILLS
        with self.cluster.client(1, proxy=True) as client:
            for first in range(0, KEYS, 1000):
                client.pipeline([("SET", f"{PREFIX}{i}", i, "PX", 1 + i * span_ms // KEYS)
                                 for i in range(first, min(first + 1000, KEYS))])
        with ThreadPoolExecutor(1) as pool:
            worker = pool.submit(self.work)
            self.disturb(founders)
            print(f"{self.ask('XLEN', STREAM)} events when the faults ended", file=sys.stderr)
            events = worker.result()
        self.assertEqual(sorted(events), list(range(2, KEYS + 2)))
        self.assertEqual(set(events.values()), {(f"{PREFIX}{i}".encode(), b"%d" % i) for i in range(KEYS)})
        entries = self.ask("XRANGE", STREAM, "-", "+")
        wait_until(lambda: replica("XRANGE", STREAM, "-", "+") == entries, "the replica has the stream", pause=0.5)


if __name__ == "__main__":
    unittest.main(verbosity=2)
