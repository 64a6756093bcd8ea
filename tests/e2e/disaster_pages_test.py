# SPDX-License-Identifier: Apache-2.0
"""disaster_pages_test.py <kvorum-server>

Follows the manual's pages on two clusters, lost writes, a crash loop and a lost shard, on the cluster of
kvorum-tool init --tls. Where a page offers a choice of data to keep, both choices run.
"""
import os
import re
import shutil
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, wait_until
from kvorum_manual import code_block, key_restores, recipe
from kvorum_site import Site

SERVER = Path(sys.argv.pop(1)).resolve()
INIT, _ = recipe("operate/install.md", "Install a cluster")
SERVICE_USER = os.geteuid() or 999  # only root can give files to another user


class Disaster(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(Site(SERVER))
        self.site.run(INIT)
        self.site.start(1, 2, 3)
        self.site.shards("id")

    def data(self, machine: int) -> Path:
        return self.site.configs[machine].with_name("data")

    def run_on(self, machine: int, line: str) -> str:
        if line == "sudo systemctl start kvorum":
            self.site.start(machine)
            return ""
        if line == "sudo systemctl stop kvorum":
            self.site.kill(*self.site.running.keys() & {machine})
            return ""
        line = line.replace("sudo ", "").replace("-g kvorum", "-g $(id -g)")
        line = line.replace("/etc/kvorum", str(self.site.configs[machine].parent))
        return self.site.run(line.replace("/var/lib/kvorum", str(self.data(machine))))

    def restore_for_the_service(self, machine: int, line: str) -> str:
        os.chown(self.data(machine), SERVICE_USER, -1)
        output = self.run_on(machine, line)
        self.assertEqual({file.stat().st_uid for file in self.data(machine).rglob("*")}, {SERVICE_USER})
        return output

    def start_a_majority(self, *machines: int) -> None:
        self.site.start(*machines)
        wait_until(lambda: all(self.site.info(machine).get("ready") for machine in machines), "a leader")

    def wait_for_message(self, machine: int, message: str) -> None:
        wait_until(lambda: message in self.site.configs[machine].with_name("log").read_text(), message)

    def remove_other_nodes(self, survivor: int) -> None:
        config = self.site.configs[survivor]
        config.write_text(re.sub(rf'(?m)^cluster-nodes .*({survivor}=[^\s"]+).*', r"cluster-nodes \1",
                                 config.read_text()))

    def make_a_new_cluster(self, survivor: int) -> None:
        self.run_on(survivor, recipe("recover/quorum-loss.md", "Quorum loss")[1])
        self.remove_other_nodes(survivor)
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
        restore, _ = key_restores()
        self.site.run(restore.replace("/backup/kvorum.snap", "copy").replace("cart:", "miss"))
        self.assert_three_nodes_have(b"instead", b"missing")


class CrashLoop(Disaster):
    def setUp(self) -> None:
        self.site = self.enterContext(Site(SERVER))
        self.site.data_limit = 450 << 20
        self.site.extra += "maxmemory-hard 64gb\n"  # the default would refuse the command
        self.site.run(INIT)
        self.start_a_majority(1, 2, 3)

    def crash(self) -> str:
        """Restarts the nodes, as systemd would, until one reports the crash loop. Returns the position."""
        site = self.site
        client = self.enterContext(site.connect(site.ports[1] + 1))
        client("SET", "before", 1)
        client.send(["SETBIT", "huge", 4_000_000_000, 1])

        def report() -> list[str]:
            site.start(*(machine for machine, node in site.running.items() if node.poll() == 4))
            logs = "".join(config.with_name("log").read_text() for config in site.configs.values())
            return re.findall(r"crash loop at (\S+)", logs)
        return str(wait_until(report, "a crash loop", 4 * PATIENCE_S)[0])

    def test_skip_the_command(self) -> None:
        position = self.crash()
        stop, verify, show, restore, start, move_aside = (
            line.replace("12.3", position) for line in recipe("recover/crash-loop.md", "A command crashes every node"))
        for machine in 1, 2, 3:
            self.run_on(machine, stop)

        def end_of_log(machine: int) -> tuple[int, int]:
            ((index, term),) = re.findall(r"last index (\d+) term (\d+)", self.run_on(machine, verify))
            return int(term), int(index)
        *others, chosen = sorted((1, 2, 3), key=end_of_log)
        self.assertIn("setbit huge", self.run_on(chosen, show))
        self.assertIn(f"skipped {position} (setbit)", self.restore_for_the_service(chosen, restore))
        self.assertIn("setbit huge", self.run_on(chosen, show.replace(" --index", "/replaced-* --index")))
        self.remove_other_nodes(chosen)
        self.run_on(chosen, start)
        self.site.shards("id")
        for machine in others:
            self.run_on(machine, move_aside)
            self.assertEqual(list(self.data(machine).iterdir()), [])
        self.add(*others)
        self.assert_three_nodes_have(b"before")


class LostShard(Disaster):
    """The second shard has the key `a`. Machines 4 to 6 become nodes 7 to 9."""

    STOP, MOVE_ASIDE, INFO, SHARDS, INSTALL, RESTORE, START = recipe("recover/lost-shard.md", "Replace a lost shard")

    def setUp(self) -> None:
        self.site = self.enterContext(Site(SERVER))

    def bootstrap(self, more: str = "") -> None:
        self.site.run(INIT + more)
        self.site.start(*self.site.configs)
        self.site.shards("id")
        for key in "ab":
            self.site.send("SET", key, "saved")

    def install(self, machine: int) -> None:
        site, config, etc = self.site, self.site.configs[machine], self.site.folder / f"etc{machine}"
        lines = code_block("recover/lost-shard.md", "text").replace("node-id 7", f"node-id {machine + 3}")
        for number, port in site.ports.items():
            lines = lines.replace(f"kv{number}.example:6379@16379", f"127.0.0.1:{port}@{port + 2}")
        rest = re.sub(r"(?m)^(node-id|cluster-nodes|cluster-shard|join|learner) .*\n", "", config.read_text())
        config.write_text(lines + rest.replace(str(config.parent), str(etc)))
        etc.mkdir()
        for name in "data", "data.old":
            config.with_name(name).rename(etc / name)
        site.configs[machine] = etc / config.name
        self.run_on(machine, f"cd {config.parent} && {self.INSTALL}")

    def prepare(self) -> str:
        """Follows the page up to the restore, and returns that command with this cluster's values."""
        for machine in 4, 5, 6:
            self.run_on(machine, self.STOP)
            self.run_on(machine, self.MOVE_ASIDE)
            self.install(machine)
        self.site.send("SET", "b", "meanwhile")
        (cluster,) = re.findall(r"(?m)^cluster_id\n(\d+)", self.site.run(self.INFO))
        ((group, slots),) = re.findall(r"group\n(\w+)\nslots\n(\S+)\nown\n0", self.site.run(self.SHARDS))
        line = self.RESTORE.replace("6412908335", cluster).replace("5e1f0c2a9b7d3e41", group)
        return str(line.replace("8192-16383", slots))

    def assert_rejoined(self) -> None:
        wait_until(lambda: self.site.shards("failures_tolerated") == [1, 1], "three voters in each shard")
        self.assertEqual([node["id"] for node in self.site.shards("nodes")[1]], [7, 8, 9])
        self.assertEqual([self.site.send("GETSET", key, 1) for key in "ab"], [b"saved", b"meanwhile"])

    def test_from_a_backup(self) -> None:
        self.bootstrap(" kv4.example kv5.example kv6.example --shards 2")
        self.site.run(recipe("operate/back-up.md", "Sharded clusters")[0])
        self.site.send("SET", "a", "lost")
        restore = self.prepare()
        for machine in 4, 5, 6:
            self.restore_for_the_service(machine, restore.replace(" 7 ", f" {machine + 3} "))
            self.run_on(machine, self.START)
        self.assert_rejoined()

    def test_from_a_survivor_after_a_split_and_without_one_command(self) -> None:
        site = self.site
        self.bootstrap()
        site.run(*recipe("operate/shards.md", "Split a shard"))
        site.shards("id")
        site.send("SET", "a", "unwanted")
        committed = max(site.info(machine)["commit_index"] for machine in (4, 5, 6))
        wait_until(lambda: site.info(4)["durable_index"] >= committed, "all writes on the survivor")
        restore = self.prepare().replace("/backup/kvorum", "/var/lib/kvorum.old").replace("7,8,9", "7")
        (position,) = re.findall(r"(?m)^(\S+) .* unwanted", self.run_on(4, "kvorum-tool log /var/lib/kvorum.old"))
        self.restore_for_the_service(4, re.sub(r"--slots \S+", f"--skip {position}", restore))
        self.start_a_majority(4)
        site.start(5, 6)
        self.assert_rejoined()


if __name__ == "__main__":
    unittest.main(verbosity=2)
