# SPDX-License-Identifier: Apache-2.0
"""mixed_startup_test.py <kvorum-server>

Bootstrap and join between the newest release and this build, in both directions, with fixed node ids and with
`node-id auto`.
"""
import os
import shutil
import sys
import tempfile
import unittest

from kvorum_cluster import SECRET, Cluster, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program

NEW = None
SEEDS = (1, 2, 3)


class Nodes(Cluster):
    """The feature level is held, so that the release can still join."""

    def __init__(self, auto):
        super().__init__(NEW, nodes=5, start=False)
        self.auto = auto

    def address(self, number):
        return f"127.0.0.1:{self.nodes[number].port}@{self.nodes[number].peer_port}"

    def arguments(self, number):
        node = self.nodes[number]
        words = ["--dir", node.dir, "--proxy-port", node.proxy_port, "--metrics-port", node.metrics_port,
                 "--cluster-secret", SECRET, "--feature-level-max", COMMITS[NEWEST]]
        if self.auto:
            words += ["--node-id", "auto", "--node-address", self.address(number)]
        else:
            words += ["--node-id", number, "--port", node.port, "--raft-port", node.peer_port]
        if self.auto or number in SEEDS:
            words += ["--cluster-nodes", *(f"{seed}={self.address(seed)}" for seed in SEEDS)]
        return [self.server, *map(str, words)]

    def run(self, number, program, *options):
        self.server = program
        self.start(number, *options)

    def ask(self, number, *command):
        with self.client(number, proxy=True) as client:
            return client(*command)

    def wait_for_voters(self, ids):
        def agrees(number):
            members = {row["id"]: row["membership"] for row in map(fields_of, self.ask(number, "RAFT", "NODES"))}
            return members == dict.fromkeys(ids, "voter")
        for number in self.running():
            wait_until(lambda n=number: self.page(n, "/readyz")[0] == 200 and agrees(n), f"the voters {ids}")


class MixedStartup:
    """A subclass chooses the program of most nodes, and that of the others."""

    def setUp(self):
        old = released_program(NEWEST, "kvorum-server", self.enterContext(tempfile.TemporaryDirectory()))
        self.most, self.other = (old, NEW) if self.mostly_old else (NEW, old)

    def bootstrap(self, nodes, other=None):
        for number in SEEDS:
            nodes.run(number, self.other if number == other else self.most)
        nodes.wait_for_voters(SEEDS)
        wait_until(lambda: self.writes(nodes), "a write")

    def writes(self, nodes):
        with nodes.client(1, proxy=True) as client:
            return client.pipeline([("SET", "balance", 100)]) == ["OK"]

    def expect_one_cluster(self, nodes, ids):
        nodes.wait_for_voters(ids)
        self.assertEqual([nodes.ask(n, "GET", "balance") for n in nodes.running()], [b"100"] * len(ids))
        self.assertEqual(len({fields_of(nodes.ask(n, "RAFT", "INFO"))["cluster_id"] for n in nodes.running()}), 1)

    def test_bootstrap(self):
        for auto in (False, True):
            for other in (1, 3):
                with self.subTest(auto=auto, other=other), Nodes(auto) as nodes:
                    self.bootstrap(nodes, other)
                    self.expect_one_cluster(nodes, SEEDS)

    def test_join_with_fixed_ids_through_both_ports_of_a_follower(self):
        with Nodes(auto=False) as nodes:
            self.bootstrap(nodes)
            follower = nodes.nodes[nodes.wait_for_follower()]
            for number, port in ((4, follower.peer_port), (5, follower.port)):
                nodes.run(number, self.other, "--join", f"127.0.0.1:{port}")
                self.expect_one_cluster(nodes, range(1, number + 1))

    def test_join_and_replace_a_lost_directory_with_automatic_ids(self):
        with Nodes(auto=True) as nodes:
            self.bootstrap(nodes)
            nodes.run(4, self.other)
            self.expect_one_cluster(nodes, (1, 2, 3, 4))
            nodes.kill(2)
            shutil.rmtree(nodes.nodes[2].dir)
            nodes.run(2, self.other)
            self.expect_one_cluster(nodes, (1, 3, 4, 5))

    def test_the_other_program_restarts_all_nodes_with_automatic_ids(self):
        with Nodes(auto=True) as nodes:
            self.bootstrap(nodes)
            nodes.run(4, self.most)
            self.expect_one_cluster(nodes, (1, 2, 3, 4))
            nodes.kill_all()
            for number in (1, 2, 3, 4):
                nodes.run(number, self.other)
            self.expect_one_cluster(nodes, (1, 2, 3, 4))


class NewAmongOld(MixedStartup, unittest.TestCase):
    mostly_old = True


class OldAmongNew(MixedStartup, unittest.TestCase):
    mostly_old = False


if __name__ == "__main__":
    NEW = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
