# SPDX-License-Identifier: Apache-2.0
"""examples_test.py <kvorum-server> [unittest arguments]

Runs the examples of docs/develop/ while leaders are killed. A kill rarely falls between a commit and
its reply, so the test also discards replies on purpose. Needs redis-py.
"""
import concurrent.futures
import itertools
import os
import pathlib
import re
import subprocess
import sys
import threading
import unittest

from kvorum_cluster import PATIENCE_S, Cluster, wait_until

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "docs/examples"
sys.path.insert(0, str(EXAMPLES))
sys.dont_write_bytecode = True  # docs/ is installed as a whole
import conditional_write  # noqa: E402
import config_watch  # noqa: E402
import expiry_worker  # noqa: E402
import fenced_lock  # noqa: E402
import idempotent_write  # noqa: E402
import redis  # noqa: E402
import reliable_queue  # noqa: E402
import retrying_client  # noqa: E402

SERVER = None
KILLS = 3
STEPS_BETWEEN_KILLS = 20


def lose_replies(node, calls):
    """Every fifth command is executed, and then fails as if its connection had broken."""
    execute = node.execute_command

    def lossy(*command):
        reply = execute(*command)
        if next(calls) % 5 == 0:
            raise redis.ConnectionError("the test has discarded the reply")
        return reply
    node.execute_command = lossy


class Examples(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(SERVER, nodes=3, patient=False))
        self.cluster.wait_for_leader()
        self.addresses = [f"127.0.0.1:{node.proxy_port}" for node in self.cluster.nodes.values()]

    def client(self, first=0):
        client = retrying_client.RetryingClient(self.addresses[first:] + self.addresses[:first])
        self.addCleanup(client.close)
        calls = itertools.count(1)
        for node in client.nodes:
            lose_replies(node, calls)
        return client

    def kill_leader(self):
        leader = self.cluster.wait_for_leader()
        self.cluster.kill(leader)
        self.cluster.wait_for_leader()
        self.cluster.start(leader)

    def during_failovers(self, step):
        """Repeats step(client, unique name) in three threads, which start at different nodes."""
        stop = threading.Event()
        steps = []

        def repeat(number):
            client = self.client(number)
            while not stop.is_set():
                step(client, f"{number}-{len(steps)}")
                steps.append(number)

        def wait_for_progress():
            goal = len(steps) + STEPS_BETWEEN_KILLS
            wait_until(lambda: len(steps) >= goal or any(thread.done() for thread in threads), "progress")

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            threads = [pool.submit(repeat, number) for number in range(3)]
            try:
                for _ in range(KILLS):
                    wait_for_progress()
                    self.kill_leader()
                wait_for_progress()
            finally:
                stop.set()
        for thread in threads:
            thread.result()

    def test_the_lock_has_one_holder_and_tokens_count_up(self):
        tokens = []

        def step(client, _):
            token = fenced_lock.acquire(client, "report", ttl_ms=600_000)
            tokens.append(token)
            self.assertEqual(client("HGET", "{report}:lock", "token"), str(token))
            self.assertEqual(tokens[-1], token)
            fenced_lock.release(client, "report", token)
        self.during_failovers(step)
        self.assertEqual(tokens, list(range(1, len(tokens) + 1)))

    def test_an_expired_holder_is_fenced_off_after_a_failover(self):
        client, report = self.client(), fenced_lock.Report()
        self.addCleanup(report.database.close)
        stalled = fenced_lock.acquire(client, "report", ttl_ms=100)
        self.kill_leader()
        current = fenced_lock.acquire(client, "report", ttl_ms=600_000)
        self.assertTrue(report.write(current, "new"))
        self.assertFalse(report.write(stalled, "old"))
        fenced_lock.release(client, "report", stalled)
        self.assertEqual(client("HGET", "{report}:lock", "token"), str(current))

    def test_each_deposit_counts_once(self):
        balances = []
        self.during_failovers(
            lambda client, name: balances.append(idempotent_write.deposit(client, "alice", 1, name)))
        self.assertEqual(sorted(balances), list(range(1, len(balances) + 1)))
        self.assertEqual(self.client()("GET", "{alice}:balance"), str(len(balances)))

    def test_a_conditional_deposit_counts_once_and_only_the_holder_writes(self):
        names = []
        self.client()("SET", "{draft}:owner", "ada")

        def step(client, name):
            for _ in range(2):
                conditional_write.deposit(client, "bob", 1, name)
            names.append(name)
            self.assertTrue(conditional_write.write_as_holder(client, "draft", "ada", "new"))
            self.assertFalse(conditional_write.write_as_holder(client, "draft", "bob", "old"))
            self.assertEqual(client("GET", "{draft}:text"), "new")
        self.during_failovers(step)
        self.assertEqual(self.client()("GET", "{bob}:balance"), str(len(names)))

    def test_a_watch_follows_changes_and_reloads_after_a_gap(self):
        client = self.client()
        watch, written = config_watch.Watch(client, "config"), {}

        def step(client, name):
            key = f"{{config}}:{name}"
            client("SET", key, name)
            written[key] = name
            client("SET", "{config}:brief", name, "PX", 1)
            if name.startswith("0"):
                watch.follow(wait_ms=1)
        self.during_failovers(step)
        wait_until(lambda: watch.follow(wait_ms=100) or watch.values == written, "an equal copy")
        for command in (("SET", "{config}:missed", "v"), ("DEL", watch.stream), ("SET", "{config}:seen", "v")):
            client(*command)
        watch.follow()
        self.assertEqual(watch.values, {**written, "{config}:missed": "v", "{config}:seen": "v"})

    def test_the_worker_gets_each_expired_value(self):
        expiry_worker.prepare(self.client())
        written, expired = {}, {}

        def step(client, name):
            client("SET", expiry_worker.PREFIX + name, name, "PX", 20)
            written[expiry_worker.PREFIX + name] = name
            expiry_worker.work(client, name[0], expired.__setitem__, wait_ms=1)
        self.during_failovers(step)
        client = self.client()

        def drained():
            for worker in "012":
                expiry_worker.work(client, worker, expired.__setitem__, wait_ms=10)
            return expired == written
        wait_until(drained, "all expiries")

    def test_the_same_retries_double_a_bare_incr(self):
        client = self.client()
        self.assertGreater([client("INCR", "n") for _ in range(10)][-1], 10)

    def test_each_job_has_one_result(self):
        payloads = []
        taken = itertools.count()

        def work(queue, worker):
            job = queue.take(worker)
            if job and next(taken) % 7 != 0:  # otherwise the worker dies with its job
                queue.finish(job, job.payload)

        def step(client, name):
            queue = reliable_queue.Queue(client, "mail", redeliver_after_ms=100)
            queue.enqueue(name, name)
            payloads.append(name)
            work(queue, name.split("-")[0])
        self.during_failovers(step)
        client = self.client()
        queue = reliable_queue.Queue(client, "mail", redeliver_after_ms=0)
        wait_until(lambda: work(queue, "last") or client("XLEN", queue.stream) == 0, "an empty queue",
                   patience=4 * PATIENCE_S, pause=0)
        self.assertCountEqual(client("LRANGE", queue.results, 0, -1), payloads)

    def test_an_abandoned_job_is_found_behind_many_that_are_being_worked_on(self):
        client = retrying_client.RetryingClient(self.addresses)
        self.addCleanup(client.close)
        queue = reliable_queue.Queue(client, "mail")
        for number in range(25):
            queue.enqueue(str(number), str(number))
        last = [queue.take("busy") for _ in range(25)][-1]
        client("XCLAIM", queue.stream, reliable_queue.GROUP, "dead", 0, last.id, "IDLE", 60_000)
        self.assertEqual(reliable_queue.Queue(client, "mail").take("new"), last)
        self.assertIsNone(queue.take("new"))

    def test_the_programs_print_what_the_guide_shows(self):
        guide = "".join(page.read_text(encoding="utf-8") for page in EXAMPLES.parent.glob("develop/*.md"))
        rights = re.search(r"The user needs `(.*?)`", guide)[1].split()
        self.client()("ACL", "SETUSER", "app", "on", ">secret", "~*", *rights)
        login = {**os.environ, "REDIS_USER": "app", "REDISCLI_AUTH": "secret"}
        for program in ("fenced_lock.py", "idempotent_write.py", "reliable_queue.py", "conditional_write.py",
                        "config_watch.py", "expiry_worker.py"):
            done = subprocess.run([sys.executable, "-B", EXAMPLES / program, *self.addresses], env=login,
                                  capture_output=True, text=True, timeout=120, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(f"$ python3 docs/examples/{program}\n{done.stdout}```", guide)

    def test_errors_of_the_application_are_not_retried(self):
        client = self.client()
        client("SET", "{alice}:balance", "text")
        self.assertRaisesRegex(redis.ResponseError, "not an integer",
                               idempotent_write.deposit, client, "alice", 1, "key")

    def test_no_quorum_is_a_transient_error(self):
        self.cluster.kill(2)
        self.cluster.kill(3)
        with self.cluster.client(1) as admin:
            admin("CONFIG", "SET", "election-park-timeout", 100, "indoubt-timeout", 100)
        client = retrying_client.RetryingClient(self.addresses[:1], give_up_after_s=0)
        self.addCleanup(client.close)
        for _ in range(2):  # a leader's first write may be in doubt
            with self.assertRaises(redis.ResponseError) as raised:
                client("SET", "key", 1)
            self.assertTrue(retrying_client.is_transient(raised.exception), raised.exception)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
