# SPDX-License-Identifier: Apache-2.0
"""valkey_cli_test.py <kvorum-server> [unittest options]

Moves slots and debugs a script with the newest valkey-cli, which comes from conda-forge unless VALKEY_CLI names one.
"""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from with_newer_servers import from_conda_forge

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from kvorum_cluster import LEVEL, wait_until
from kvorum_groups import Groups

SERVER = sys.argv.pop(1)
KEYS = 1000


class ValkeyCli(unittest.TestCase):
    def setUp(self):
        self.program = os.environ.get("VALKEY_CLI")
        if not self.program:
            server = from_conda_forge("valkey-server") or self.skipTest("micromamba did not provide Valkey")
            self.program = Path(server[0]).with_name("valkey-cli")
        cluster = self.cluster = self.enterContext(Groups(SERVER, first=2, size=1))
        for leader in cluster.settle(2):
            wait_until(lambda leader=leader: cluster.info(leader)["feature_level"] == LEVEL, "the feature level")
        self.client = self.enterContext(cluster.client(1, proxy=True))
        self.client.pipeline([("SET", n, n) for n in range(KEYS)])

    def run_cli(self, command, *options):
        run = subprocess.run([self.program, "--cluster", command, f"127.0.0.1:{self.cluster.nodes[1].port}", *options],
                             capture_output=True, text=True, timeout=120, check=False)
        return run.returncode, run.stdout + run.stderr

    def reshard(self, *options):
        source, target = (self.cluster.ask(number, "CLUSTER", "MYID") for number in (1, 2))
        return self.run_cli("reshard", "--cluster-from", source, "--cluster-to", target, "--cluster-slots", "4000",
                            "--cluster-yes", *options)

    def slots_of_first_shard(self):
        return sum(last - first + 1 for first, last, master, *_ in self.cluster.ask(1, "CLUSTER", "SLOTS")
                   if master[1] == self.cluster.nodes[1].port)

    def test_reshard_and_rebalance_move_slots_atomically(self):
        code, output = self.reshard("--cluster-use-atomic-slot-migration")
        self.assertEqual((code, self.slots_of_first_shard()), (0, 4192), output[-2000:])
        wait_until(lambda: self.run_cli("check")[0] == 0, "all nodes agree")
        code, output = self.run_cli("rebalance", "--cluster-use-atomic-slot-migration")
        self.assertEqual(code, 0, output[-2000:])
        wait_until(lambda: self.slots_of_first_shard() == 8192, "the slots are back")
        self.assertEqual(self.client.pipeline([("GET", n) for n in range(KEYS)]), [b"%d" % n for n in range(KEYS)])

    def test_the_debugger_commits_no_dry_run(self):
        script = Path(self.enterContext(tempfile.TemporaryDirectory()), "script.lua")
        script.write_text("return redis.call('SET', KEYS[1], 'written')")
        port = str(self.cluster.nodes[1].proxy_port)
        for mode in ("--ldb", "--ldb-sync-mode"):
            run = subprocess.run([self.program, "-p", port, mode, "--eval", script, "dry"], input="continue\n",
                                 capture_output=True, text=True, timeout=60, check=False)
            self.assertIsNone(self.client("GET", "dry"))
            self.assertIn("the script was not run", run.stdout + run.stderr)

    def test_a_reshard_key_by_key_names_the_way_that_works(self):
        output = self.reshard()[1]
        self.assertIn("kvorum-tool rebalance", output)
        self.assertEqual(self.slots_of_first_shard(), 8192)


if __name__ == "__main__":
    unittest.main()
