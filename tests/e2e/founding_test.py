# SPDX-License-Identifier: Apache-2.0
"""founding_test.py <kvorum-server> <kvorum-tool>

First starts with several names in cluster-nodes: empty nodes, backups, and a node that was alone.
Whatever is started, never do two clusters take writes.
"""
import os
import resource
import shutil
import subprocess
import sys
import time
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, wait_until

SERVER = TOOL = None


def alone(folder, words):
    """A node that is alone writes the words. Returns its data directory and a snapshot."""
    with Cluster(SERVER, nodes=1, folder=folder) as cluster:
        cluster.wait_for_leader()
        with cluster.client(1) as client:
            for word in words:
                client("RPUSH", "words", word)
            client("SAVE")
            client("RPUSH", "words", "newest")
        cluster.terminate(1)
        snapshots = os.path.join(cluster.nodes[1].dir, "snapshots")
        return cluster.nodes[1].dir, os.path.join(snapshots, max(os.listdir(snapshots)))


class Founding(unittest.TestCase):
    def words(self, cluster, number):
        """What a node serves, or the error."""
        try:
            with cluster.client(number, proxy=True) as client:
                return client("LRANGE", "words", 0, -1)
        except (OSError, ReplyError) as error:
            return str(error)

    def backup(self):
        self.old = Cluster(SERVER, nodes=0, start=False)
        self.addCleanup(shutil.rmtree, self.old.folder, True)
        return alone(self.old.folder, ["old"])

    def three(self):
        cluster = Cluster(SERVER, start=False)
        cluster.__enter__()
        self.addCleanup(cluster.__exit__, None, None, None)
        return cluster

    def restore(self, snapshot, cluster, number, *more):
        subprocess.run([TOOL, "restore", snapshot, cluster.nodes[number].dir, str(number), *more],
                       check=True, stdout=subprocess.DEVNULL)

    def voters(self, cluster):
        leader = cluster.leader()
        if not leader:
            return 0
        with cluster.client(leader) as client:
            rows = [dict(zip(row[::2], row[1::2], strict=True)) for row in client("RAFT", "NODES")]
        return sum(row[b"membership"] == b"voter" for row in rows)

    def test_empty_nodes_join_a_restored_one(self):
        _, snapshot = self.backup()
        cluster = self.three()
        self.restore(snapshot, cluster, 2)
        for number in (1, 3, 2):
            cluster.start(number)
        wait_until(lambda: self.voters(cluster) == 3, "three voters")
        for number in cluster.nodes:
            self.assertEqual(self.words(cluster, number), [b"old"])

    def test_one_backup_under_three_ids(self):
        _, snapshot = self.backup()
        cluster = self.three()
        for number in cluster.nodes:
            self.restore(snapshot, cluster, number, "--members", "1,2,3", "--cluster-id", "77")
        cluster.start_all()
        wait_until(lambda: self.voters(cluster) == 3, "three voters")
        for number in cluster.nodes:
            self.assertEqual(self.words(cluster, number), [b"old"])

    def test_backups_that_know_nothing_of_each_other_do_not_serve(self):
        _, snapshot = self.backup()
        cluster = self.three()
        for number in cluster.nodes:
            self.restore(snapshot, cluster, number)
        cluster.start_all()
        wait_until(lambda: len(cluster.running()) <= 1, "at most one goes on")
        for number in cluster.nodes:
            self.assertNotEqual(self.words(cluster, number), [b"old"])
        said = "".join(cluster.log_tail(number) for number in cluster.nodes)
        self.assertIn("has data of its own", said)

    def test_a_single_node_grows_by_naming_three(self):
        for empty_first in (False, True):
            directory, _ = self.backup()
            cluster = self.three()
            shutil.copytree(directory, cluster.nodes[1].dir)
            for number in (2, 3, 1) if empty_first else (1, 2, 3):
                cluster.start(number)
                time.sleep(0.3)
            wait_until(lambda cluster=cluster: self.voters(cluster) == 3, "three voters")
            for number in cluster.nodes:
                self.assertEqual(self.words(cluster, number), [b"old", b"newest"])

    def test_more_clients_than_the_waiting_node_answers_do_not_stop_its_start(self):
        cluster = self.three()
        cluster.start(1)
        cluster.start(2)
        wait_until(lambda: "waiting to hear from node 3" in cluster.log_tail(1), "it waits")
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        clients = [cluster.client(1) for _ in range(1100)]
        for client in clients:
            self.addCleanup(client.close)
        cluster.start(3)
        cluster.wait_for_leader()
        wait_until(lambda: clients[-1]("PING") == "PONG", "the newest client kept its connection")

    def test_a_node_with_another_secret_is_named(self):
        cluster = self.three()
        cluster.start(2, "--cluster-secret", "not-what-the-others-know")
        cluster.start(1)
        wait_until(lambda: "node 2: it has another cluster-secret" in cluster.log_tail(1), "it says why")

    def test_a_missing_machine_is_waited_for_until_somebody_says_that_it_will_not_come(self):
        cluster = self.three()
        cluster.start(1)
        cluster.start(2)
        wait_until(lambda: "waiting to hear from node 3" in cluster.log_tail(1), "it says so")
        self.assertIsNone(cluster.leader())
        with cluster.client(1) as client, self.assertRaisesRegex(ReplyError, "LOADING"):
            client("RAFT", "INFO")
        with cluster.client(1) as client:  # node 2 begins when it sees that node 1 has
            self.assertEqual(client("RAFT", "BEGIN"), "OK")
        cluster.wait_for_leader()
        cluster.start(3)
        wait_until(lambda: self.words(cluster, 3) == [], "the late node serves")

    def test_a_waiting_node_answers_ping_and_keeps_other_commands_for_later(self):
        cluster = self.three()
        cluster.options = ["--requirepass", "secret", "--election-park-timeout", 60000]
        cluster.start(1)
        client, impatient = (wait_until(lambda: cluster.client(1, proxy=True, timeout=60), "a port") for _ in range(2))
        wait_until(lambda: "NOAUTH" in str(client.pipeline([("PING",)])), "it waits for the others")
        for each, key in ((client, "kept"), (impatient, "abandoned")):
            self.assertEqual(each.pipeline([("AUTH", "secret"), ("SELECT", 2), ("PING",)]), ["OK", "OK", "PONG"])
            each.send(("SET", key, "x" * 20000))
        impatient.close()
        # These need a feature level that the new cluster does not have in its first moments.
        later = [("REPLICAOF", "NO", "ONE"), ("EVAL", "return redis.call('DELEX', 'none')", 0), ("KEYS", "*")]
        for command in later:
            client.send(command)
        cluster.start(2)
        cluster.start(3)
        with client:
            self.assertEqual([client.read() for _ in range(4)], ["OK", "OK", 0, [b"kept"]])
            self.assertIn(b"db2:keys=1", client("INFO", "keyspace"))

    def test_wiped_nodes_do_not_bootstrap_while_the_survivor_is_away(self):
        cluster = self.three()
        cluster.start_all()
        wait_until(lambda: all(cluster.page(number, "/readyz")[0] == 200 for number in cluster.nodes), "all serve")
        for number in (2, 3):
            cluster.kill(number)
            shutil.rmtree(cluster.nodes[number].dir)
        for number in (2, 3):
            cluster.start(number)
            self.assertEqual(cluster.nodes[number].process.wait(30), 1)
            self.assertIn("with another data directory", cluster.log_tail(number))
        cluster.kill(1)
        cluster.start(2)
        cluster.start(3)
        wait_until(lambda: "waiting to hear from node 1" in cluster.log_tail(2), "they wait")
        self.assertIsNone(cluster.leader())

    def test_a_node_of_a_former_cluster_does_not_stop_the_new_one(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=4, options=("--cluster-id", 7)))
        wait_until(lambda: all(cluster.page(number, "/readyz")[0] == 200 for number in cluster.nodes), "all serve")
        cluster.kill_all()
        former_arguments, former = cluster.arguments(4), cluster.nodes.pop(4)
        for node in cluster.nodes.values():
            shutil.rmtree(node.dir)
        cluster.start_all()
        wait_until(lambda: all(cluster.page(number, "/readyz")[0] == 200 for number in cluster.nodes), "all serve")
        cluster.nodes[4] = former
        cluster.arguments = lambda _: former_arguments
        cluster.start(4)
        for number in (1, 2, 3):
            wait_until(lambda number=number: "node 4, which is no member" in cluster.log_tail(number), "a refusal")
            self.assertEqual(self.words(cluster, number), [])

    def test_peers_and_probes_follow_both_families_of_bind(self):
        if not Path("/proc/net/if_inet6").exists() or not Path("/proc/net/if_inet6").read_text():
            self.skipTest("this machine has no IPv6")
        cluster = self.three()
        cluster.options = ["--bind", "0.0.0.0", "-::", "--metrics-bind", "127.0.0.1", "-::1"]
        plain = cluster.arguments
        cluster.arguments = lambda number: [word.replace("=127.0.0.1", "=[::1]") for word in plain(number)]
        cluster.start_all()
        wait_until(lambda: self.voters(cluster) == 3, "three voters")
        for host in ("127.0.0.1", "[::1]"):
            cluster.nodes[1].host = host
            wait_until(lambda: cluster.page(1, "/readyz")[0] == 200, f"the probe at {host}")
        status = [TOOL, "status", f"[::1]:{cluster.nodes[1].port}"]
        wait_until(lambda: subprocess.run(status, capture_output=True, check=False).returncode == 0, "the status")


if __name__ == "__main__":
    SERVER, TOOL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
