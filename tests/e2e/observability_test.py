# SPDX-License-Identifier: Apache-2.0
"""observability_test.py <bin folder>

Runs three real nodes under load, a real Prometheus with the rules of deploy/, and every query of
the dashboard. An error or an empty panel fails. Also tests the pages beside /metrics, checks the
names with promtool, and checks that every metric of a rule or a panel exists.
"""
import json
import os
import re
import subprocess
import sys
import threading
import time
import unittest

from kvorum_cluster import Client, Cluster, ReplyError, wait_until
from kvorum_prometheus import (SAY_HOW_FAST_THE_MACHINE_IS, Prometheus, dashboard, evaluate_offline, filled_in,
                               panel_queries)

BIN = None
SCRAPES = 4  # of each node before the queries; a rate needs two
# These panels are empty while all is well, or without an archive and TLS.
MAY_BE_EMPTY = {"Problems", "Archive lag", "Recovery window", "Certificate validity"}
NAME = re.compile(r"(?<!:)\b(?:kvorum|process)_[a-z0-9_]+\b")


class Load(threading.Thread):
    """Writes, reads and errors, through the leader, both ports of a follower and a redirect."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.ending = threading.Event()
        self.failure = None

    def run(self):
        try:
            leader, follower = self.cluster.wait_for_leader(), self.cluster.wait_for_follower()
            with self.cluster.cluster_client() as anywhere, \
                    self.cluster.client(follower, proxy=True) as plain, \
                    self.cluster.client(leader) as direct:
                turn = 0
                while not self.ending.is_set():
                    turn += 1
                    self.one_turn(turn, follower, anywhere, plain, direct)
                    time.sleep(0.005)
        except Exception as failure:  # the test's thread shows it
            self.failure = failure

    def one_turn(self, turn, follower, anywhere, plain, direct):
        key = f"key:{turn % 100}"
        assert anywhere("SET", key, turn) == "OK"
        assert anywhere("GET", key) == str(turn).encode()
        assert plain("SET", key, -turn, "PX", 60000) == "OK"
        assert plain("GET", key) == str(-turn).encode()
        direct.pipeline([("INCR", "counter")] * 10 + [("SET", "counter")])
        with self.cluster.client(follower) as strict:
            try:
                strict("GET", key)
                raise AssertionError("a follower has served a read on the cluster port")
            except ReplyError as error:
                assert error.word == "MOVED", error

    def end(self):
        self.ending.set()
        self.join()
        if self.failure:
            raise self.failure


class ObservabilityTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(os.path.join(BIN, "kvorum-server"))
        cls.cluster.__enter__()
        cls.prometheus = cls.load = None
        try:
            cls.cluster.wait_for_leader()
            cls.prometheus = Prometheus(cls.cluster)
            cls.load = Load(cls.cluster)
            cls.load.start()
            wait_until(lambda: cls.load.failure or cls.prometheus.scraped(len(cls.cluster.nodes), SCRAPES),
                       f"{SCRAPES} scrapes of each node", patience=90, pause=0.2)
        except BaseException:
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        try:
            if cls.load:
                cls.load.end()
        finally:
            if cls.prometheus:
                cls.prometheus.end()
            cls.cluster.__exit__(*(sys.exc_info() if sys.exc_info()[0] else (None, None, None)))

    def rules(self):
        groups = self.prometheus.api("rules")["data"]["groups"]
        return [rule for group in groups for rule in group["rules"]]

    def test_promtool_has_nothing_to_say(self):
        for number in self.cluster.nodes:
            status, text, kind = self.cluster.page(number)
            self.assertEqual(status, 200)
            self.assertTrue(kind.startswith("text/plain; version=0.0.4"), kind)
            checked = subprocess.run(["promtool", "check", "metrics"], input=text, text=True,
                                     capture_output=True)
            self.assertEqual((checked.returncode, checked.stdout + checked.stderr), (0, ""))

    def test_pages(self):
        for number in self.cluster.nodes:
            self.assertEqual(self.cluster.page(number, "/livez")[:2], (200, "ok\n"))
            self.assertEqual(self.cluster.page(number, "/readyz")[:2], (200, "ok\n"))
            status, body, kind = self.cluster.page(number, "/version")
            self.assertEqual((status, kind), (200, "application/json"))
            self.assertEqual(set(json.loads(body)), {"version", "redis_version"})
            for path in ("/metric", "/metrics/", "/etc/passwd"):
                self.assertEqual(self.cluster.page(number, path)[0], 404, path)
            for method in ("POST", "PUT", "DELETE"):
                self.assertEqual(self.cluster.page(number, "/metrics", method)[0], 405, method)

    def test_every_panel_shows_something(self):
        empty = []
        asked = 0
        for title, expression in panel_queries():
            asked += 1
            if not self.prometheus.query(expression) and title not in MAY_BE_EMPTY:
                empty.append(f"{title}: {expression}")
        self.assertGreater(asked, 30)
        self.assertEqual(empty, [])

    def test_the_timeline_of_problems_is_never_empty(self):
        first = next(expression for title, expression in panel_queries() if title == "Problems")
        self.assertEqual([sample["value"][1] for sample in self.prometheus.query(first)], ["0"])

    # The same samples, a minute apart. Grafana's window is then one minute, too.
    def test_every_panel_shows_something_with_one_scrape_a_minute(self):
        queries = [expression for title, expression in panel_queries(window="60s") if title not in MAY_BE_EMPTY]
        names = "|".join({"up", *NAME.findall(" ".join(queries))})
        series = []
        for found in self.prometheus.api("query", query=f'{{__name__=~"{names}"}}[5m]')["data"]["result"]:
            labels = ",".join(f"{name}={json.dumps(value)}" for name, value in found["metric"].items())
            values = [value for _, value in found["values"][-SCRAPES:]]
            series.append({"series": f"{{{labels}}}", "values": " ".join(["_"] * (SCRAPES - len(values)) + values)})
        checks = [{"expr": f"group(({expression}) > -Inf)", "eval_time": f"{60 * SCRAPES - 30}s",
                   "exp_samples": [{"labels": "{}", "value": 1}]} for expression in queries]
        self.assertEqual(evaluate_offline([{"interval": "1m", "input_series": series, "promql_expr_test": checks}]), "")

    def test_every_alert_can_be_asked_and_none_fires(self):
        rules = self.rules()
        self.assertGreater(len(rules), 10)
        self.assertLessEqual(SAY_HOW_FAST_THE_MACHINE_IS, {rule["name"] for rule in rules})
        for rule in rules:
            self.prometheus.query(rule["query"])
            self.assertEqual(rule["health"], "ok", rule)
            if rule["type"] == "alerting" and rule["name"] not in SAY_HOW_FAST_THE_MACHINE_IS:
                self.assertEqual(rule["alerts"], [], rule["name"])

    def test_whatever_is_asked_for_exists(self):
        known = set(self.prometheus.api("label/__name__/values")["data"])
        asked = [expression for _, expression in panel_queries()]
        asked += [rule["query"] for rule in self.rules()]
        for expression in asked:
            self.assertEqual(set(NAME.findall(expression)) - known, set(), expression)

    def test_the_load_is_what_is_counted(self):
        for metric in ("kvorum_forwarded_total", "kvorum_redirected_total",
                       "kvorum_proposals_committed_total", "kvorum_raft_elections_won_total",
                       "kvorum_wal_fsync_latency_seconds_count"):
            value = float(self.prometheus.query(f"sum({metric})")[0]["value"][1])
            self.assertGreater(value, 0, metric)
        self.assertEqual(self.prometheus.query("sum(kvorum_raft_is_leader)")[0]["value"][1], "1")

    # A node without the others is alive but not ready.
    def test_a_lonely_node_is_alive_but_not_ready(self):
        with Cluster(os.path.join(BIN, "kvorum-server"), start=False) as lonely:
            lonely.start(1)
            wait_until(lambda: self.page_or_nothing(lonely, "/livez") == 200, "/livez")
            self.assertEqual(lonely.page(1, "/readyz")[0], 503)
            with Client(lonely.nodes[1].port) as client:
                self.assertEqual(client("PING"), "PONG")

    @staticmethod
    def page_or_nothing(cluster, path):
        try:
            return cluster.page(1, path)[0]
        except OSError:
            return None


if __name__ == "__main__":
    BIN = sys.argv[1]
    unittest.main(argv=sys.argv[:1], verbosity=2)
