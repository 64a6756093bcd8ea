# SPDX-License-Identifier: Apache-2.0
"""ccache_test.py <C++ compiler>

cmake/ccache.cmake in a small project with a precompiled header, at several paths and with one cache. The compiler
stands behind a wrapper script named c++, whose type ccache cannot guess.
"""
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

COMPILER = sys.argv.pop(1)
ROOT = Path(__file__).resolve().parents[2]
FILES = {
    "CMakeLists.txt": """
        cmake_minimum_required(VERSION 3.25)
        project(small CXX)
        include(ccache.cmake)
        add_library(small STATIC one.cc two.cc)
        target_include_directories(small PRIVATE ${PROJECT_SOURCE_DIR})
        target_precompile_headers(small PRIVATE <common.h>)""",
    "common.h": "#pragma once\ninline int Zero() { return 0; }",
    "one.cc": "int One() { return Zero() + 1; }",
    "two.cc": "int Two() { return Zero() + 2; }",
}
UNITS = 3  # with the header


@unittest.skipUnless(shutil.which("ccache"), "ccache is not installed")
class Clones(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.version = self.folder / "version"
        self.version.write_text("1")
        self.wrapper = self.folder / "c++"
        self.wrap("")
        self.wrapper.chmod(0o755)
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "CXX": str(self.wrapper),
                            "CCACHE_DIR": str(self.folder / "cache")}

    def wrap(self, options):
        self.wrapper.write_text(f'#!/bin/sh\n[ "$1" != --version ] || cat {shlex.quote(str(self.version))}\n'
                                f'exec {shlex.quote(COMPILER)} {options} "$@"\n')

    def run_(self, *command):
        return subprocess.check_output(command, env=self.environment, text=True, timeout=100)

    def hits_in(self, name):
        """Builds a new clone, whose files have other times than those of every earlier one."""
        clone = self.folder / name
        clone.mkdir()
        shutil.copy(ROOT / "cmake/ccache.cmake", clone)
        for file, text in FILES.items():
            (clone / file).write_text(text + "\n")
        self.run_("cmake", "-S", clone, "-B", clone / "build", "-G", "Ninja")
        # ccache also stores nothing whose inputs are as new as the compilation.
        moment = 1_000_000 * len(list(self.folder.iterdir()))
        for file in clone.rglob("*"):
            os.utime(file, (moment, moment))
        self.run_("ccache", "--zero-stats")
        self.run_("cmake", "--build", clone / "build")
        counters = dict(line.split("\t") for line in self.run_("ccache", "--print-stats").splitlines())
        return int(counters["direct_cache_hit"])

    def test_a_second_clone_compiles_nothing_until_the_compiler_changes(self):
        self.assertEqual(self.hits_in("first"), 0)
        self.assertEqual(self.hits_in("at-another-path"), UNITS)
        self.version.write_text("2")
        self.assertEqual(self.hits_in("upgraded"), 0)
        self.wrap("-DOTHER")
        self.assertEqual(self.hits_in("edited-wrapper"), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
