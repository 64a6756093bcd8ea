# SPDX-License-Identifier: Apache-2.0
"""production_test.py <folder of the programs>: a small run of benchmark/production. Its speed does not matter."""
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from contextlib import ExitStack
from pathlib import Path

BENCHMARK = Path(__file__).resolve().parents[2] / "benchmark"
sys.path.insert(0, str(BENCHMARK))
from peers import System, die_with_parent  # noqa: E402
from production.dataset import KEY, Dataset  # noqa: E402
from production.kvorum import Kvorum  # noqa: E402
from production.phases import FILL, PHASES, VERIFY  # noqa: E402
from production.results import measure  # noqa: E402
from production.run import Run, Settings  # noqa: E402
from production.verification import check_node  # noqa: E402

SERVER = Path(sys.argv.pop(1), "kvorum-server").absolute()


class ProductionTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def start(self, *options: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, BENCHMARK / "production", "--server", SERVER, "--folder", self.folder, "--only", "kvorum",
             "--steady", "1", "--patience", "60", *options],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=die_with_parent))
        self.addCleanup(process.terminate)
        return process

    def test_all_phases_keep_acknowledged_writes(self) -> None:
        process = self.start("--gigabytes", "0.01", "--write-rate", "0.5", "--downtime", "0.5", "--cycles", "1",
                             "--server-options", "--snapshot-log-size 16777216")
        tables, progress = process.communicate()
        self.assertEqual(process.returncode, 0, progress)
        for phase in (*PHASES, VERIFY):
            self.assertIn(f"| Kvorum | {phase.name} |", tables)
        self.assertEqual(os.listdir(self.folder), [])

    def test_an_interrupted_run_removes_its_data(self) -> None:
        process = self.start("--small-keys", "5000")
        assert process.stderr
        self.assertEqual(process.stderr.readline(), "Kvorum, fill\n")
        process.send_signal(signal.SIGTERM)
        process.communicate()
        self.assertEqual((process.returncode, os.listdir(self.folder)), (130, []))

    def test_lost_writes_are_found(self) -> None:
        cleanup = self.enterContext(ExitStack())
        system = System(self.folder)
        cleanup.callback(system.close)
        settings = Settings(Dataset(1000, small=False), bytes_per_s=1e5, steady_s=0, downtime_s=0, cycles=1,
                            tool=SERVER.with_name("kvorum-tool"),
                            paced=False, checked_keys=1000, patience_s=60)
        run = Run(system, Kvorum(system, SERVER, []), settings, cleanup)
        measure(run, FILL)
        samples = {writer: list(writer.keys) for writer in run.clients.writers}
        check_node(run, run.leader(), samples)
        # Each loss is one that the check meets before the earlier ones.
        for loss, message in [(("SPOP", KEY % 5), "write of key:0+5"), (("PERSIST", KEY % 3), "write of key:0+3"),
                              (("SETBIT", "ledger:0", 0, 0), "1 acknowledged batches"), (("DEL", KEY % 9), "keys")]:
            run.leader().call(*loss)
            with self.assertRaisesRegex(RuntimeError, message):
                check_node(run, run.leader(), samples)


if __name__ == "__main__":
    unittest.main()
