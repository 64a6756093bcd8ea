# SPDX-License-Identifier: Apache-2.0
"""disaster_pages_test.py <kvorum-server>

Follows the manual's pages on two clusters and on lost writes, on the cluster of kvorum-tool init --tls. Each
page offers a choice of data to keep, and both choices run.
"""
import re
import shutil
import sys
import unittest
from pathlib import Path

from kvorum_cluster import wait_until
from kvorum_manual import recipe
from kvorum_site import Site

SERVER = Path(sys.argv.pop(1)).resolve()
INIT, _ = recipe("operate/install.md", "Install a cluster")


class Disaster(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(Site(SERVER))
        self.site.run(INIT)
        self.site.start(1, 2, 3)
        self.site.shards("id")

    def data(self, machine: int) -> Path:
        return self.site.configs[machine].with_name("data")

    def run_on(self, machine: int, line: str) -> str:
        line = line.replace("/etc/kvorum", str(self.site.configs[machine].parent))
        return self.site.run(line.replace("/var/lib/kvorum", str(self.data(machine))))

    def start_a_majority(self, *machines: int) -> None:
        self.site.start(*machines)
        wait_until(lambda: all(self.site.info(machine).get("ready") for machine in machines), "a leader")

    def wait_for_message(self, machine: int, message: str) -> None:
        wait_until(lambda: message in self.site.configs[machine].with_name("log").read_text(), message)

    def make_a_new_cluster(self, survivor: int) -> None:
        self.run_on(survivor, recipe("recover/quorum-loss.md", "Quorum loss")[1])
        config = self.site.configs[survivor]
        config.write_text(re.sub(rf'(?m)^cluster-nodes .*({survivor}=[^\s"]+).*', r"cluster-nodes \1",
                                 config.read_text()))
        self.site.start(survivor)
        self.site.shards("id")

    def add(self, *machines: int) -> None:
        (add,) = recipe("operate/members.md", "Add a node")
        for machine in machines:
            self.site.run(add.replace("kv4", f"kv{machine}"))

    def assert_three_nodes_have(self, *keys: bytes) -> None:
        self.assertEqual(self.site.shards("failures_tolerated"), [1])
        for machine in 1, 2, 3:
            with self.site.connect(self.site.ports[machine] + 1) as client:
                self.assertCountEqual(client("KEYS", "*"), keys)


class TwoClusters(Disaster):
    INFO, EXPORT, BEGIN, REPLACE = recipe("recover/two-clusters.md", "Two clusters")

    def setUp(self) -> None:
        """Machine 3 recovers from a quorum loss, and then the others return with their old data."""
        super().setUp()
        self.site.kill(1, 2, 3)
        self.make_a_new_cluster(3)
        self.site.send("SET", "newer", 1)
        self.start_a_majority(1, 2)
        self.wait_for_message(3, "TWO CLUSTERS")
        wait_until(lambda: self.yields(3), "the problem of machine 3", pause=0.2)
        self.assertFalse(self.yields(1))

    def yields(self, machine: int) -> bool:
        return bool(re.search(r"problems\s.*retired", self.site.run(self.INFO.replace("kv3", f"kv{machine}"))))

    def test_keep_the_cluster_that_serves(self) -> None:
        self.site.stop(3)
        self.run_on(3, self.EXPORT)
        self.assertIn(b"newer", (self.site.folder / "saved.rdb").read_bytes())
        shutil.rmtree(self.data(3))
        self.site.send("SET", "kept", 1)
        self.site.run(self.REPLACE)
        self.assert_three_nodes_have(b"kept")

    def test_keep_the_cluster_that_yields(self) -> None:
        self.site.kill(1, 2)
        self.assertTrue(self.yields(3))
        wait_until(lambda: self.site.run(self.BEGIN + " || true") == "OK\n", "enough silence", pause=0.2)
        wait_until(lambda: not self.yields(3), "the end of the yielding", pause=0.2)
        self.add(1, 2)
        self.assert_three_nodes_have(b"newer")


class LostWrites(Disaster):
    LOG, REPLACE = recipe("recover/lost-writes.md", "Acknowledged writes are lost")

    def setUp(self) -> None:
        """Machine 2 is rolled back, and forms a majority with machine 3, which was down."""
        super().setUp()
        site = self.site
        site.kill(2, 3)
        old = shutil.copytree(self.data(2), site.folder / "old")
        self.start_a_majority(2)
        for value in range(5):  # each write stores the commit index of an earlier one
            site.send("SET", "missing", value)
        term = site.info(1)["term"]
        site.kill(1, 2)
        shutil.rmtree(self.data(2))
        old.rename(self.data(2))
        # Node 1 notices the loss when a leader of a later term contradicts its log.
        while not site.running or site.info(2)["term"] <= term:
            site.kill(*site.running)
            self.start_a_majority(2, 3)
            site.send("SET", "instead", 1)
        site.start(1)
        self.wait_for_message(1, "ACKNOWLEDGED WRITES ARE LOST")
        site.kill(1, 2, 3)
        for machine, key in (1, "missing"), (2, "instead"):
            self.assertEqual(set(re.findall("missing|instead", self.run_on(machine, self.LOG))), {key})

    def test_keep_the_data_of_the_reporting_node(self) -> None:
        self.make_a_new_cluster(1)
        self.add(2, 3)
        self.assert_three_nodes_have(b"missing")

    def test_keep_the_data_of_the_others(self) -> None:
        self.start_a_majority(2, 3)
        self.data(1).rename(self.site.folder / "copy")
        self.site.run(self.REPLACE)
        self.assert_three_nodes_have(b"instead")
        (restore,) = recipe("recover/keys.md", "Restore keys into a running cluster")
        self.site.run(restore.replace("/backup/kvorum.snap", "copy").replace("cart:", "miss"))
        self.assert_three_nodes_have(b"instead", b"missing")


if __name__ == "__main__":
    unittest.main(verbosity=2)
