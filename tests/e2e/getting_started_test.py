# SPDX-License-Identifier: Apache-2.0
"""getting_started_test.py <kvorum-server>

Follows docs/getting-started.md with a copy of scripts/cluster that has free ports, and builds nothing.
"""
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import die_with_parent, free_port, wait_until
from kvorum_manual import DOCS, code_block, recipe

SERVER = Path(sys.argv.pop(1)).resolve()
PAGE = "getting-started.md"
PORT_BASES = (6378, 6478, 9100, 16378)  # a node adds its id


class GettingStarted(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        free = {base: free_port(4) for base in PORT_BASES}
        self.ports = {str(base + node): str(free[base] + node) for base in PORT_BASES for node in range(4)}
        shutil.copy(DOCS.parent / "Makefile", self.root)
        scripts = shutil.copytree(DOCS.parent / "scripts", self.root / "scripts")
        (scripts / "cluster").write_text(self.with_free_ports((scripts / "cluster").read_text()))
        (scripts / "build").write_text("#!/bin/sh\n")
        (self.root / "build/release").mkdir(parents=True)
        (self.root / "build/release/bin").symlink_to(SERVER.parent)
        self.addCleanup(self.shell, "make cluster-stop")

    def with_free_ports(self, text: str) -> str:
        return re.sub(r"\d+", lambda found: self.ports.get(found[0], found[0]), text)

    def shell(self, line: str) -> str:
        return subprocess.check_output(["bash", "-c", self.with_free_ports(line)], cwd=self.root, text=True, timeout=90)

    def test_a_counter_goes_on_through_a_failover(self) -> None:
        started, written, read, status = map(self.shell, recipe(PAGE, "Run a local cluster"))
        self.assertIn("\nhello from three nodes\n", started)
        self.assertEqual((written, read, status.count("  pid ")), ("OK\n", "hello\n", 3))
        loop, *steps = recipe(PAGE, "Watch a failover")
        counts = self.root / "counts"
        counts.touch()
        counter = self.enterContext(subprocess.Popen(["bash", "-c", f"{self.with_free_ports(loop)} >>counts 2>&1"],
                                                     cwd=self.root, preexec_fn=die_with_parent))
        self.addCleanup(counter.kill)
        for step in steps:
            self.shell(step)
            goal = len(counts.read_text().split()) + 3
            wait_until(lambda goal=goal: len(counts.read_text().split()) >= goal, "further increments")
        numbers = counts.read_text().split()
        self.assertEqual(numbers, [str(number + 1) for number in range(len(numbers))])

    def test_the_task_pages_work_on_this_cluster(self) -> None:
        self.shell("make cluster")
        configure, _, status = recipe("develop/cache.md", "Run a cache")
        self.assertIn("leader", self.shell(f"{code_block(PAGE, 'sh')}{configure} && {status}"))
        for page in "develop/json.md", "develop/search.md":
            dialogue = re.findall(r"^> (.*)\n((?:[^>`].*\n)+)", (DOCS / page).read_text("utf-8"), re.M)
            self.assertGreater(len(dialogue), 5)
            for command, reply in dialogue:
                self.assertEqual(self.shell(f"redis-cli -p 6480 --no-raw <<'END'\n{command}\nEND"), reply, command)


if __name__ == "__main__":
    unittest.main(verbosity=2)
