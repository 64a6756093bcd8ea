#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/install-packages with a mock apt that has no packages."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts/install-packages"


def updates(error, failures):
    """How often the script runs `apt-get update` if that fails so many times with this error."""
    with tempfile.TemporaryDirectory() as folder:
        calls = Path(folder, "calls")
        mocks = {"dpkg-query": "", "apt-cache": "", "sleep": "", "sudo": '"$@"',
                 "apt-get": f'echo "$1" >>{calls}; [ $(wc -l <{calls}) -gt {failures} ] || ! echo {error}'}
        for name, body in mocks.items():
            Path(folder, name).write_text(f"#!/bin/sh\n{body}\n")
            Path(folder, name).chmod(0o700)
        subprocess.run([SCRIPT, "cli"], env={"PATH": f"{folder}:{os.environ['PATH']}"}, check=False,
                       capture_output=True)
        return calls.read_text().split().count("update")


class InstallPackages(unittest.TestCase):
    def test_waits_while_another_apt_holds_the_lock(self):
        self.assertEqual(updates("E: Could not get lock /var/lib/apt/lists/lock", 3), 4)

    def test_does_not_wait_after_other_errors(self):
        self.assertEqual(updates("E: Failed to fetch", 3), 1)

    def test_other_systems_are_pointed_to_the_image(self):
        for system, code in (("Linux", 0), ("Darwin", 1)):
            with self.subTest(system), tempfile.TemporaryDirectory() as folder:
                for name in ("bash", "cat"):
                    Path(folder, name).symlink_to(shutil.which(name))
                Path(folder, "uname").write_text(f"#!/bin/sh\necho {system}\n")
                Path(folder, "uname").chmod(0o700)
                done = subprocess.run([SCRIPT, "cli"], env={"PATH": folder}, check=False, capture_output=True,
                                      text=True)
                self.assertEqual(done.returncode, code)
                self.assertIn("docker build", done.stderr)

    def test_make_cluster_stops_at_an_old_tool_before_it_installs_anything(self):
        for tool, name in (("c++", "g++ 16"), ("cmake", "CMake 4.4")):
            with self.subTest(tool), tempfile.TemporaryDirectory() as folder:
                # A copy, because the scripts prefer the clone's build/toolchain.
                scripts = shutil.copytree(SCRIPT.parent, Path(folder, "scripts"))
                shutil.copy(SCRIPT.parents[1] / "Makefile", folder)
                mocks = {"c++": "", "cmake": "", "dpkg-query": "", "apt-get": "touch called", "sudo": '"$@"'}
                for program, body in (mocks | {tool: "exit 1"}).items():
                    Path(scripts, program).write_text(f"#!/bin/sh\n{body}\n")
                    Path(scripts, program).chmod(0o700)
                done = subprocess.run(["make", "cluster"], cwd=folder, check=False, capture_output=True, text=True,
                                      env={"PATH": f"{scripts}:{os.environ['PATH']}"})
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(f"the build needs {name} or newer", done.stderr)
                self.assertIn("\n    make toolchain\n", done.stderr)
                self.assertFalse(Path(folder, "called").exists())


if __name__ == "__main__":
    unittest.main()
