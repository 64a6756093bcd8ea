# SPDX-License-Identifier: Apache-2.0
"""outages_test.py <kvorum-server>

Drives a real Prometheus through a table of states, with one shard and with two. In each state exactly
the expected alerts are pending, and the dashboard's first row agrees with what a client has seen. The
faults are in the last shard, and the client is at a follower of the first.
"""
import contextlib
import ctypes
import os
import sys
import time
import unittest

from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import SLOTS, Groups, key_in
from kvorum_prometheus import SAY_HOW_FAST_THE_MACHINE_IS, Prometheus, panel_queries

SERVER = None
OPTIONS = ("--election-timeout", 400, "--election-park-timeout", 300, "--indoubt-timeout", 1000,
           "--keep-log-size", "64kb")
SCRAPE_S = 0.5
QUIET_S = 3 * SCRAPE_S  # before and after the requests, so that the panels' window has them all
LOAD_S = 2
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000
KEY, MISSING = (key_in(SLOTS // 2, SLOTS - 1, prefix) for prefix in ("key", "missing"))


class Seen:
    """The results that one client has seen."""

    def __init__(self):
        self.requests = self.errors = self.hits = self.lookups = 0
        self.slowest_s = 0.0

    def ask(self, cluster, node, *argv):
        with cluster.client(node, proxy=True) as client:  # a node without a leader closes it
            began = time.monotonic()
            client.send(argv)
            reply = client.read()
            self.slowest_s = max(self.slowest_s, time.monotonic() - began)
        self.requests += 1
        if isinstance(reply, ReplyError):
            self.errors += 1
        elif argv[0] == "GET":
            self.lookups += 1
            self.hits += reply is not None


class Outages(unittest.TestCase):
    SHARDS = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=cls.SHARDS, options=OPTIONS))
        cls.prometheus = Prometheus(cls.cluster, f"{int(SCRAPE_S * 1000)}ms")
        cls.addClassCleanup(cls.prometheus.end)
        cls.members = list(cls.cluster.nodes)[-3:]
        cls.shard = f"{SLOTS - SLOTS // cls.SHARDS}-{SLOTS - 1}"
        wait_until(lambda: cls.prometheus.scraped(len(cls.cluster.nodes), 1), "the first scrapes", pause=0.2)

    def setUp(self):
        self.cluster.start_all()
        self.wait_until_ready(*self.cluster.nodes)
        # The first node with room becomes the leader.
        wait_until(lambda: all("disk_full" not in self.cluster.info(n)["problems"] for n in self.members),
                   "room on the disks")
        time.sleep(SCRAPE_S)
        leaders = self.cluster.settle(self.SHARDS)
        self.leader = leaders[-1]
        self.entry = leaders[0] % 3 + 1
        self.follower = next(n for n in self.members if n not in (self.leader, self.entry))
        self.cluster.ask(self.leader, "FLUSHALL")
        self.cluster.ask(self.entry, "SET", KEY, 1, proxy=True)

    def wait_until_ready(self, *numbers):
        for number in numbers:
            wait_until(lambda n=number: self.cluster.page(n, "/readyz")[0] == 200, f"node {number} is ready")

    def configure(self, numbers, name, value):
        for number in numbers:
            before = self.cluster.ask(number, "CONFIG", "GET", name)[1]
            self.cluster.ask(number, "CONFIG", "SET", name, value)
            self.addCleanup(self.cluster.ask, number, "CONFIG", "SET", name, before)

    def fill(self, megabytes):
        with self.cluster.client(self.leader) as client, contextlib.suppress(ReplyError):
            for number in range(megabytes * 20):
                client("SET", f"{{{KEY}}}{number}", os.urandom(50_000))

    def expect(self, serving, *alerts, meanwhile=None):
        """`alerts`: those with a * must name the shard. `meanwhile` runs before the last requests."""
        time.sleep(SCRAPE_S)
        self.prometheus.forget_events()
        began = time.time()
        time.sleep(QUIET_S)
        seen = Seen()
        for action in (None, meanwhile):
            if action:
                action()
            until = time.monotonic() + LOAD_S / 2
            while time.monotonic() < until:
                for argv in (("SET", KEY, 1), ("GET", KEY), ("GET", KEY), ("GET", MISSING), ("LPOP", KEY)):
                    seen.ask(self.cluster, self.entry, *argv)
                    time.sleep(0.01)
        time.sleep(QUIET_S)
        self.check_panels(seen, began, time.time(), serving)
        self.check_alerts(alerts)

    def check_panels(self, seen, began, ended, serving):
        seconds = int(ended - began)
        queries = dict(panel_queries(window=f"{seconds}s"))

        def shown(title):
            samples = self.prometheus.query(queries[title], time=ended)
            return float(samples[0]["value"][1]) if samples else None
        self.assertEqual(shown("Serving"), serving)
        # Prometheus extrapolates to the ends of the window, by up to one scrape at each.
        for title, count in (("Requests per second", seen.requests), ("Errors per second", seen.errors)):
            self.assertAlmostEqual(shown(title) * seconds, count, delta=count * 0.25, msg=title)
        if seen.lookups:
            self.assertAlmostEqual(shown("Hit rate"), seen.hits / seen.lookups, delta=0.05)
        else:
            self.assertIsNone(shown("Hit rate"))
        # A bucket's upper bound is twice its lower one.
        self.assertLessEqual(shown("Latency, p99"), 2 * seen.slowest_s)
        if seen.errors == seen.requests:
            self.assertGreater(shown("Latency, p99"), 0.05, "each request has waited for a leader")

    def check_alerts(self, names):
        def pending():
            return [alert for alert in self.prometheus.alerts()
                    if alert["labels"]["alertname"] not in SAY_HOW_FAST_THE_MACHINE_IS]

        def names_of(alerts):
            return {alert["labels"]["alertname"].removeprefix("Kvorum") for alert in alerts}
        expected = {name.rstrip("*") for name in names}
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: names_of(pending()) == expected, "the alerts", patience=10, pause=SCRAPE_S)
        alerts = pending()
        self.assertEqual(names_of(alerts), expected, alerts)
        for alert in alerts:
            self.assertNotRegex(alert["annotations"]["summary"], "<no value>|<error|  ")
            if f"{names_of([alert]).pop()}*" in names:
                self.assertEqual(alert["labels"]["shard"], self.shard)

    def test_healthy(self):
        self.expect(2)

    def test_full_cache(self):
        self.configure([self.leader], "maxmemory-policy", "allkeys-lru")
        self.configure([self.leader], "maxmemory", "2mb")
        self.fill(4)
        self.expect(2)
        self.assertTrue(self.prometheus.query("kvorum_evicted_keys_total > 0"))

    def test_leader_killed(self):
        def fail_over():
            self.cluster.kill(self.leader)
            time.sleep(2)  # a request in the election might get CLUSTERDOWN, and raise another alert
        self.expect(2, "NodeDown*", meanwhile=fail_over)

    def test_quorum_lost(self):
        for number in (self.leader, self.follower):
            self.cluster.kill(number)
        time.sleep(4)
        self.expect(0, "NodeDown*", "MajorityLost*", "NoLeader*", "NodeSeesNoLeader", "CommandsTimedOut",
                    "RequestsFail", *["GroupDown*"] * (self.SHARDS - 1))

    def test_out_of_memory(self):
        self.configure([self.leader], "maxmemory", "2mb")
        self.fill(4)
        self.expect(1, "OutOfMemory*", "MemoryNearLimit*", "RequestsFail")

    def test_disk_full(self):
        self.configure([*set(self.members) - {self.leader}, self.leader], "min-free-disk", "100000gb")
        self.expect(1, "DiskFull*", "DiskNearLimit*", "RequestsFail", "SnapshotsFail",
                    meanwhile=lambda: time.sleep(10))

    def test_hung_node(self):
        """Stops only the leader's main thread, as a debugger does."""
        libc = ctypes.CDLL(None)
        thread = self.cluster.nodes[self.leader].process.pid
        if libc.ptrace(PTRACE_SEIZE, thread, 0, 0) != 0:
            self.skipTest("ptrace is not allowed")
        libc.ptrace(PTRACE_INTERRUPT, thread, 0, 0)
        os.waitpid(thread, WAIT_ALL)
        self.addCleanup(libc.ptrace, PTRACE_DETACH, thread, 0, 0)
        time.sleep(4)
        self.expect(2, "NodeHung")

    def test_snapshot_transfer(self):
        self.configure([self.leader], "snapshot-rate", "100kb")
        self.cluster.kill(self.follower)
        missed = self.cluster.info(self.leader)["applied_index"] + 1
        self.fill(4)
        self.cluster.ask(self.leader, "SAVE")
        # The leader keeps a member's entries until it has been silent for an election timeout.
        wait_until(lambda: self.cluster.info(self.leader)["log_first_index"] > missed, "the compaction")
        self.cluster.start(self.follower)
        wait_until(lambda: "snapshot" in self.cluster.page(self.follower, "/readyz")[1], "the transfer")
        self.expect(2, "NodeCatchingUp*")

    def test_rolling_restart(self):
        """The client's own node stays, so that all its requests are in the counters."""
        def restart():
            for number in set(self.members) - {self.entry}:
                self.cluster.terminate(number)
                self.cluster.start(number)
                self.wait_until_ready(number)
        self.expect(2, meanwhile=restart)


class OutagesWithTwoShards(Outages):
    SHARDS = 2


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
