# SPDX-License-Identifier: Apache-2.0
"""auto_id_test.py <kvorum-server>

Nodes with `node-id auto`: lost data directories, scaling, and directories that must not be deleted.
"""
import os
import shutil
import sys
import unittest
from pathlib import Path

from kvorum_cluster import SECRET, Cluster, ReplyError, Writer, wait_until

SERVER = None
SEEDS = (1, 2, 3)


class Pods(Cluster):
    """Nodes 1 to 3 are the seeds."""

    def __init__(self):
        # A silent member is replaced after a multiple of the election timeout.
        super().__init__(SERVER, nodes=5, start=False, patient=False)

    def address(self, number):
        return f"127.0.0.1:{self.nodes[number].port}@{self.nodes[number].peer_port}"

    def arguments(self, number):
        node = self.nodes[number]
        words = ["--node-id", "auto", "--node-address", self.address(number), "--dir", node.dir,
                 "--cluster-nodes", " ".join(f"{seed}={self.address(seed)}" for seed in SEEDS),
                 "--proxy-port", node.proxy_port, "--metrics-port", node.metrics_port, "--cluster-secret", SECRET]
        return [self.server, *map(str, words + self.options)]

    def run(self, *numbers):
        for number in numbers:
            self.start(number)

    def wipe(self, number):
        self.kill(number)
        shutil.rmtree(self.nodes[number].dir)

    def members(self):
        """Memberships by id, as the leader knows them."""
        with self.client(wait_until(self.leader, "a leader")) as client:
            rows = [dict(zip(row[::2], row[1::2], strict=True)) for row in client("RAFT", "NODES")]
        return {row[b"id"]: row[b"membership"].decode() for row in rows}

    def expect(self, voters, learners=()):
        wanted = dict.fromkeys(voters, "voter") | dict.fromkeys(learners, "learner")
        wait_until(lambda: self.members() == wanted, f"the members {wanted}")
        wait_until(lambda: all(self.page(number, "/readyz")[0] == 200 for number in self.running()), "all are ready")

    def forget_stopped_extra(self):
        """The short timeout applies only now, because it would also remove a node that starts slowly."""
        self.set_forget_after(1)
        self.expect(SEEDS)
        self.set_forget_after(0)

    def set_forget_after(self, seconds):
        for number in self.running():
            with self.client(number) as client:
                client("CONFIG", "SET", "cluster-forget-after", seconds)

    def expect_waiting(self, number, text):
        wait_until(lambda: text in self.page(number, "/readyz")[1], f"pod {number} says '{text}'")
        assert self.page(number, "/livez")[0] == 200


class AutoId(unittest.TestCase):
    def three(self):
        pods = self.enterContext(Pods())
        pods.run(*SEEDS)
        pods.expect(SEEDS)
        return pods

    def test_each_lost_directory_is_replaced_and_a_forgotten_extra_returns(self):
        pods = self.three()
        writer = Writer(pods, forgives=(OSError, ReplyError))
        pods.run(4)
        pods.expect((1, 2, 3, 4))
        self.assertEqual(pods.terminate(4), 0)
        pods.forget_stopped_extra()
        for number, voters in ((1, (2, 3, 5)), (2, (3, 5, 6))):
            pods.wipe(number)
            pods.run(number)
            pods.expect(voters)
        pods.run(4)
        pods.expect((3, 5, 6, 7))
        writer.stop(at_least=50)

    def test_five_leave_three_voters_and_return_under_their_ids(self):
        pods = self.three()
        pods.run(4, 5)
        pods.expect(range(1, 6))
        with pods.client(4) as client:
            self.assertEqual(client("CLUSTER", "FAILOVER"), "OK")
        for number in (4, 5):
            self.assertEqual(pods.terminate(number), 0)
        self.assertEqual(pods.members(), {1: "voter", 2: "voter", 3: "voter", 4: "learner", 5: "learner"})
        pods.run(4, 5)
        pods.expect(range(1, 6))

    def test_a_lost_majority_waits_until_a_directory_is_found(self):
        pods = self.three()
        with pods.client(1, proxy=True) as client:
            client("SET", "balance", 100)
        pods.kill(2)
        found = shutil.move(pods.nodes[2].dir, Path(pods.folder, "found"))
        pods.wipe(3)
        pods.run(2, 3)
        for number in (2, 3):
            pods.expect_waiting(number, "Quorum loss")
        with pods.client(2) as client, self.assertRaisesRegex(ReplyError, "not possible"):
            client("RAFT", "BEGIN")
        pods.wipe(2)
        shutil.move(found, pods.nodes[2].dir)
        pods.run(2)
        pods.expect((1, 2, 4))
        with pods.client(3, proxy=True) as client:
            self.assertEqual(client("GET", "balance"), b"100")

    def test_wiped_seeds_do_not_bootstrap_beside_an_extra(self):
        pods = self.three()
        pods.run(4)
        pods.expect((1, 2, 3, 4))
        pods.pause(4)
        for number in SEEDS:
            pods.wipe(number)
        pods.options = ["--cluster-extra-nodes", pods.address(4)]
        pods.run(*SEEDS)
        pods.expect_waiting(1, f"known to be empty; {pods.address(4)}")
        pods.resume(4)
        for number in SEEDS:
            pods.expect_waiting(number, "Quorum loss")

    def test_a_directory_at_the_wrong_address_is_refused(self):
        pods = self.three()
        pods.kill_all()
        pods.nodes[1].dir = pods.nodes[2].dir
        pods.run(1)
        self.assertEqual(pods.nodes[1].process.wait(30), 1)
        self.assertIn("belongs to node 2", pods.log_tail(1))

    def test_the_directory_of_a_later_member_is_refused_at_a_seed(self):
        pods = self.three()
        pods.run(4)
        pods.expect((1, 2, 3, 4))
        pods.kill_all()
        pods.nodes[1].dir = pods.nodes[4].dir
        pods.run(1)
        self.assertEqual(pods.nodes[1].process.wait(30), 1)
        self.assertIn("belongs to node 4", pods.log_tail(1))

    def test_a_removed_node_keeps_data_that_no_member_vouches_for(self):
        pods = self.three()
        pods.run(4)
        pods.expect((1, 2, 3, 4))
        pods.kill(4)
        pods.forget_stopped_extra()
        for number, voters in ((1, (2, 3, 5)), (2, (3, 5, 6)), (3, (5, 6, 7))):
            pods.wipe(number)
            pods.run(number)
            pods.expect(voters)
        pods.run(4)
        pods.expect_waiting(4, "never met")
        self.assertTrue(os.listdir(Path(pods.nodes[4].dir, "wal")))
        self.assertEqual(len(pods.members()), 3)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
