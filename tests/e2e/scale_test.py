# SPDX-License-Identifier: Apache-2.0
"""scale_test.py <kvorum-server> <kvorum-tool>

Shards with `node-id auto`, and kvorum-tool scale. tests/pods has the faults, and tests/compat/helm_test.py the chart.
"""
import itertools
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import SECRET, Cluster, ReplyError, Writer, die_with_parent, wait_until

SERVER, TOOL = (sys.argv.pop(1) for _ in range(2))
KEYS = [f"data:{number}" for number in range(300)]


def seeds_of(shard):
    return range(3 * shard - 2, 3 * shard + 1)


class Shards(Cluster):
    """Three nodes for each shard number."""

    def __init__(self, *options):
        # A silent member is replaced after a multiple of the election timeout.
        super().__init__(SERVER, nodes=9, start=False, options=options, patient=False)
        self.extras = ()  # of the first shard, which cannot bootstrap while one of them is down

    def address(self, number):
        return f"127.0.0.1:{self.nodes[number].port}@{self.nodes[number].peer_port}"

    def arguments(self, number):
        node, shard = self.nodes[number], (number + 2) // 3
        seeds = " ".join(f"{at}={self.address(seed)}" for at, seed in enumerate(seeds_of(shard), 1))
        words = ["--node-id", "auto", "--node-address", self.address(number), "--dir", node.dir,
                 "--cluster-nodes", seeds,
                 "--proxy-port", node.proxy_port, "--metrics-port", node.metrics_port, "--cluster-secret", SECRET]
        if shard > 1:
            words += ["--shard-number", shard, "--shard-parent", *map(self.address, seeds_of(shard - 1))]
        elif self.extras:
            words += ["--cluster-extra-nodes", " ".join(map(self.address, self.extras))]
        return [self.server, *map(str, words + self.options)]

    def run(self, *shards):
        for shard in shards:
            for number in seeds_of(shard):
                if not self.nodes[number].running:
                    self.start(number)

    def wipe(self, *numbers):
        for number in numbers:
            self.kill(number)
        for number in numbers:
            shutil.rmtree(self.nodes[number].dir)

    def ask(self, number, *command):
        with self.client(number, proxy=command[0] != "CLUSTER") as client:
            return client(*command)

    def info(self, number):
        reply = self.ask(number, "RAFT", "INFO")
        return {name.decode(): value for name, value in zip(reply[::2], reply[1::2], strict=True)}

    def leader_of(self, shard):
        return wait_until(lambda: next((n for n in seeds_of(shard) if self.info(n)["serves"]), None), "a leader")

    def expect_ready(self, *shards):
        for number in (number for shard in shards for number in seeds_of(shard)):
            wait_until(lambda n=number: self.page(n, "/readyz")[0] == 200, f"node {number} is ready")

    def expect_waiting(self, number, text):
        wait_until(lambda: text in self.page(number, "/readyz")[1], f"node {number} says '{text}'")

    def tool_words(self, *words):
        cluster = ",".join(f"127.0.0.1:{self.nodes[number].port}" for number in seeds_of(1))
        return [TOOL, *map(str, words), "--cluster", cluster]

    def tool(self, *words):
        """(the exit code, both outputs)"""
        done = subprocess.run(self.tool_words(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=120, check=False)
        return done.returncode, done.stdout

    def scale(self, shards, *options):
        code, output = self.tool("scale", shards, "--timeout", 90, *options)
        assert code == 0, output
        return output

    def fill(self, value="value"):
        with self.client(1, proxy=True) as client:
            assert client.pipeline([("SET", key, value) for key in KEYS]) == ["OK"] * len(KEYS)

    def values(self, number):
        with self.client(number, proxy=True) as client:
            return set(client.pipeline([("GET", key) for key in KEYS]))

    def slot_counts(self):
        counts = {}
        for first, last, (_, port, *_), *_ in self.ask(1, "CLUSTER", "SLOTS"):
            counts[port] = counts.get(port, 0) + last - first + 1
        return list(counts.values())


class Scale(unittest.TestCase):
    def start(self, *shards, options=()):
        cluster = self.enterContext(Shards(*options))
        cluster.run(*shards)
        cluster.expect_ready(1)
        return cluster

    def assert_even(self, cluster, shards):
        def is_even():
            counts = cluster.slot_counts()
            return len(counts) == shards and all(abs(count * shards / 16384 - 1) <= 0.05 for count in counts)
        wait_until(is_even, f"{shards} even shards")

    def assert_refused(self, cluster, text, *words):
        code, output = cluster.tool(*words)
        self.assertEqual(code, 1, output)
        self.assertIn(text, output)

    def assert_stays_waiting(self, cluster, text, *words):
        """A short run may time out at an earlier wait, such as for a seed that was busy for a moment."""
        def has_come_to_it():
            code, output = cluster.tool(*words, "--timeout", 1)
            self.assertEqual(code, 1, output)
            self.assertIn("timed out while waiting for", output)
            return text in output
        wait_until(has_come_to_it, f"the tool says '{text}'")

    def test_it_grows_heals_shrinks_and_grows_again_after_the_cleanup(self):
        cluster = self.start(1, 2, 3)
        cluster.ask(1, "ACL", "SETUSER", "somebody")
        cluster.expect_ready(2)
        cluster.expect_waiting(7, "shard 2 has not been split off yet")
        self.assertEqual([cluster.info(n)["membership"] for n in seeds_of(2)], [b"learner"] * 3)
        writer = Writer(cluster, forgives=(OSError, ReplyError))
        cluster.scale(3, "--force")
        self.assert_even(cluster, 3)
        self.assertIn("nothing to move", cluster.scale(3))

        cluster.wipe(2, 5)
        cluster.run(1, 2)
        cluster.expect_ready(1, 2)
        self.assertEqual([cluster.info(n)["node_id"] % 100 for n in (2, 5)], [1, 2])
        self.assertIn(b"somebody", cluster.ask(5, "ACL", "USERS"))

        self.assertIn("Delete their data", cluster.scale(2))
        self.assert_even(cluster, 2)
        retired = f"127.0.0.1:{cluster.nodes[7].port}"
        code, output = cluster.tool("status")
        self.assertEqual(code, 0, output)
        self.assertNotIn("settings differ", output)
        self.assertRegex(output, f"a retired shard still run:.* {retired}.*\n.*delete their data")
        old_ids = [cluster.info(n)["node_id"] for n in seeds_of(3)]
        self.assert_stays_waiting(cluster, "of which 0 have joined. Delete the data of these retired nodes", "scale", 3)
        cluster.wipe(*seeds_of(3))
        cluster.run(3)
        cluster.scale(3)
        self.assertGreater(min(cluster.info(n)["node_id"] for n in seeds_of(3)), max(old_ids))
        cluster.scale(1)
        self.assert_even(cluster, 1)
        cluster.wipe(*seeds_of(2), *seeds_of(3))
        writer.stop(at_least=50)

    def test_the_first_split_waits_for_a_record_of_the_requests(self):
        cluster = self.start(1, 2)
        cluster.fill()
        cluster.expect_ready(2)
        self.assert_stays_waiting(cluster, "to watch its clients' requests for 10 more min", "scale", 2)
        cluster.ask(cluster.leader_of(1), "MGET", "a", "b")
        self.assert_refused(cluster, "needs proxy-split-commands: mget", "scale", 2)
        self.assertEqual(cluster.info(1)["groups"], 1)

    def test_a_drain_stops_before_it_would_evict(self):
        cluster = self.start(1, 2, 3, options=("--maxmemory-policy", "allkeys-lru", "--snapshot-rate", "1mb"))
        cluster.scale(3)
        cluster.fill("x" * 20_000)
        drain = subprocess.Popen(cluster.tool_words("scale", 2), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                 text=True, preexec_fn=die_with_parent)
        self.addCleanup(drain.kill)
        wait_until(lambda: cluster.info(cluster.leader_of(3))["slot_migration_jobs"], "the first migration")
        drain.send_signal(signal.SIGSTOP)
        # The plan has passed its check. Now clients fill the target of the second migration.
        plan = iter(drain.stdout.readline, "")
        second = [re.search(r"to (\w+)$", line)[1] for line in itertools.islice(
            (line for line in plan if line.startswith("  move")), 2)][1]
        target = next(n for n in (3, 6) if cluster.info(n)["group"].decode() == second)
        tag = next(n for n in itertools.count()
                   if self.owns(cluster.info(target), cluster.ask(1, "CLUSTER", "KEYSLOT", n)))
        cluster.ask(target, "SET", tag, "x" * 10_000_000)
        used = int(re.search(rb"used_memory:(\d+)", cluster.ask(target, "INFO", "memory"))[1])
        cluster.ask(1, "CONFIG", "SET", "maxmemory", used + 500_000)
        drain.send_signal(signal.SIGCONT)
        self.assertIn("would need", drain.stdout.read())
        self.assertEqual(drain.wait(), 1)
        self.assertEqual(cluster.values(1), {b"x" * 20_000})

    def freeze_scale(self, cluster, shards, at):
        """Starts a run, and stops it when it has printed `at`. The result resumes it, and gives what `tool` does."""
        run = self.enterContext(subprocess.Popen(
            cluster.tool_words("scale", shards, "--force", "--timeout", 90), stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, preexec_fn=die_with_parent))
        self.addCleanup(run.kill)
        self.assertTrue(any(at in line for line in iter(run.stdout.readline, "")), at)
        run.send_signal(signal.SIGSTOP)

        def resume():
            run.send_signal(signal.SIGCONT)
            output = run.stdout.read()
            return run.wait(), output
        return resume

    def assert_ends(self, resume, code, text):
        result, output = resume()
        self.assertEqual(result, code, output)
        self.assertIn(text, output)

    def test_a_frozen_run_does_not_undo_a_later_one(self):
        cluster = self.start(1, options=("--snapshot-rate", "1mb"))
        resume = self.freeze_scale(cluster, 2, "the three seeds")
        cluster.run(2, 3)
        cluster.scale(3)
        self.assert_ends(resume, 1, "another run has changed the number of shards from 1 to 3")
        self.assert_even(cluster, 3)

        cluster.fill("x" * 10_000)
        resume = self.freeze_scale(cluster, 2, "waiting for the migration")
        cluster.scale(3)
        self.assert_ends(resume, 1, "another run has moved slots")
        self.assert_even(cluster, 3)

        resume = self.freeze_scale(cluster, 2, "waiting for the migration")
        cluster.scale(2)
        self.assert_ends(resume, 0, "Another run has retired")

        cluster.wipe(*seeds_of(3))
        cluster.run(3)
        resume = self.freeze_scale(cluster, 3, "waiting for the migration")
        cluster.scale(2)
        self.assert_ends(resume, 1, "has been retired meanwhile")
        self.assert_even(cluster, 2)
        self.assertEqual(cluster.values(1), {b"x" * 10_000})

    def test_it_names_a_seed_that_does_not_answer(self):
        cluster = self.start(1, 2)
        cluster.expect_ready(2)
        cluster.kill(5)
        self.assert_stays_waiting(cluster, f"These learners do not answer: 127.0.0.1:{cluster.nodes[5].port}",
                                  "scale", 2, "--force")

    def test_a_lost_shard_stays_down_until_it_is_restored(self):
        cluster = self.start(1, 2)
        cluster.scale(2)
        cluster.extras = seeds_of(2)
        cluster.fill()
        backup = Path(cluster.folder, "backup")
        self.assertEqual(cluster.tool("backup", backup, "--all-shards")[0], 0)
        cluster_id = cluster.info(1)["cluster_id"].decode()
        places = {shard: cluster.info(3 * shard) for shard in (1, 2)}

        def restore(shard, node_id, *options):
            cluster.wipe(*seeds_of(shard))
            subprocess.run([TOOL, "restore", backup, cluster.nodes[seeds_of(shard)[0]].dir, str(node_id),
                            "--members", str(node_id), "--cluster-id", cluster_id, "--shard", places[shard]["group"],
                            *options], check=True, capture_output=True)

        for shard, other, text in (2, 1, "shard 2 exists already"), (1, 2, "waiting to join the cluster"):
            cluster.wipe(*seeds_of(shard))
            cluster.run(shard)
            cluster.expect_waiting(3 * shard, text)
            key = next(key for key in KEYS
                       if self.owns(places[shard], cluster.ask(3 * other, "CLUSTER", "KEYSLOT", key)))
            self.assertRaisesRegex(ReplyError, "CLUSTERDOWN", cluster.ask, 3 * other, "GET", key)
            restore(shard, 10_000 * (3 - shard) + shard, "--slots", places[shard]["slots"].replace(b" ", b","))
            cluster.run(shard)
            cluster.expect_ready(1, 2)
            self.assertEqual(cluster.values(3 * shard), {b"value"})

        for shard in 1, 2:
            restore(shard, 10_000_000 * shard + shard)
        cluster.run(1, 2)
        cluster.expect_ready(1, 2)
        self.assertEqual(cluster.values(6), {b"value"})

    @staticmethod
    def owns(info, slot):
        return any(int(first) <= slot <= int(last) for first, last in re.findall(rb"(\d+)-(\d+)", info["slots"]))

    def test_commands_by_hand_keep_the_numbers_in_order(self):
        cluster = self.start(1, 2)
        cluster.expect_ready(2)
        ids = [cluster.info(n)["node_id"] for n in seeds_of(2)]
        with cluster.client(cluster.leader_of(1)) as leader:
            for words, text in (((*ids, "EMPTY"), "needs EMPTY SHARD"),
                                ((*ids, "KEYS", "50%", "SHARD", 2), "needs EMPTY SHARD"),
                                ((*ids, "EMPTY", "SHARD", 3), "the new one gets the next"),
                                ((*ids[:2], "EMPTY", "SHARD", 2, "FORCE"), "its three seeds")):
                self.assertRaisesRegex(ReplyError, text, leader, "RAFT", "SPLIT", *words)
        cluster.scale(2)
        self.assert_refused(cluster, "only the shard with the highest number can retire",
                            "rebalance", "--drain", "0" * 16, "--retire")
        join = ("RAFT", "JOIN", "127.0.0.1:1@2", "INCARNATION", "1" * 16, "SHARD")
        self.assertRaisesRegex(ReplyError, "this node belongs to shard 2", cluster.ask, 4, *join, 1)
        cluster.scale(1)
        self.assert_even(cluster, 1)
        wait_until(lambda: "retired" in cluster.page(4, "/readyz")[1], "node 4 knows that it is retired")
        self.assertRaisesRegex(ReplyError, "shard is retired", cluster.ask, 4, *join, 2)

    def test_the_data_of_a_later_shard_needs_its_number(self):
        cluster = self.start(1, 2)
        cluster.scale(2)
        cluster.kill(4)
        words = cluster.arguments(4)
        done = subprocess.run(words[:words.index("--shard-number")], capture_output=True, text=True, timeout=60,
                              check=False)
        self.assertIn("check shard-number and the mount", done.stdout + done.stderr)

    def test_it_waits_for_the_cluster_until_sigterm(self):
        cluster = self.enterContext(Shards())
        with subprocess.Popen(cluster.tool_words("scale", 2), stderr=subprocess.PIPE, text=True,
                              preexec_fn=die_with_parent) as job:
            self.assertIn("waiting for any node", job.stderr.readline())
            job.terminate()
            self.assertEqual(job.wait(), 128 + signal.SIGTERM)

    def test_it_refuses_fixed_ids_a_wrong_password_and_bad_numbers(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        node = f"127.0.0.1:{cluster.nodes[cluster.wait_for_leader()].port}"
        for words, text in ((("2",), "needs node-id auto"), (("0",), "from 1 to 32"), (("33",), "from 1 to 32"),
                            (("2", "--user", "nobody"), "WRONGPASS")):
            done = subprocess.run([TOOL, "scale", *words, "--cluster", node], capture_output=True, text=True,
                                  timeout=60, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(text, done.stderr)

    def test_wrong_directives_are_refused(self):
        auto = "--node-id auto --node-address a:1@2 --cluster-secret 0123456789abcdef --cluster-nodes 1=a:1@2"
        for words, text in (("--shard-number 2", "shard-number needs node-id auto"),
                            ("--shard-parent p:1@2", "shard-parent needs node-id auto"),
                            (f"{auto} --shard-number 33", "between 1 and 32"),
                            (f"{auto} --shard-parent p:1@2", "needs a shard-number above 1"),
                            (f"{auto} --shard-number 2", "needs shard-parent"),
                            (f"{auto} --shard-number 2 --shard-parent p:1@2", "three addresses"),
                            (f"{auto} 2=b:1@2 3=c:1@2 --shard-number 2 --shard-parent b:1@2", "of this shard")):
            done = subprocess.run([SERVER, "--check-config", *words.split()], capture_output=True, text=True,
                                  timeout=60, check=False)
            self.assertNotEqual(done.returncode, 0, words)
            self.assertIn(text, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
