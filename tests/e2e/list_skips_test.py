# SPDX-License-Identifier: Apache-2.0
"""list_skips_test.py

scripts/list-skips names each kind of skip in the report of a real ctest run.
"""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

LIST_SKIPS = Path(__file__).resolve().parents[2] / "scripts/list-skips"
GOOGLETEST = """\
[ RUN      ] Heap.Runs
[       OK ] Heap.Runs (0 ms)
[ RUN      ] Heap.HugePages
heap_test.cc:158: Skipped
no huge pages
[  SKIPPED ] Heap.HugePages (1 ms)
[  SKIPPED ] 1 test, listed below:
[  SKIPPED ] Heap.HugePages
"""
UNITTEST = """\
import unittest
class Cases(unittest.TestCase):
    def test_documented(self):
        "A docstring."
        self.skipTest("it's documented")
    def test_parts(self):
        with self.subTest(part=1):
            self.skipTest("one part")
    def test_runs(self):
        pass
class Whole(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        raise unittest.SkipTest("the class")
    def test_never(self):
        pass
unittest.main()
"""
TESTS = f"""\
add_test(gtest cat gtest.txt)
add_test(verbose "{sys.executable}" cases.py -v)
add_test(quiet "{sys.executable}" cases.py)
add_test(code sh -c "echo no server; exit 77")
set_tests_properties(code PROPERTIES SKIP_RETURN_CODE 77)
add_test(off true)
set_tests_properties(off PROPERTIES DISABLED ON)
add_test(passes true)
"""


class ListSkips(unittest.TestCase):
    def listed(self, *selection):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in (("gtest.txt", GOOGLETEST), ("cases.py", UNITTEST), ("CTestTestfile.cmake", TESTS)):
            (folder / name).write_text(text)
        subprocess.run(["ctest", "--output-junit", "report.xml", *selection], cwd=folder, check=True,
                       capture_output=True, timeout=120)
        return subprocess.check_output([LIST_SKIPS, folder / "report.xml"], text=True, timeout=60).splitlines()

    def test_every_kind_of_skip(self):
        self.assertEqual(self.listed(), [
            "== skipped: 7",
            "  code: all: no server",
            "  gtest: Heap.HugePages: no huge pages",
            "  off: all: disabled in CMake",
            "  quiet: 3 unnamed: unittest prints reasons only with verbosity=2",
            "  verbose: Cases.test_documented: it's documented",
            "  verbose: Cases.test_parts (part=1): one part",
            "  verbose: Whole: the class"])

    def test_no_skip(self):
        self.assertEqual(self.listed("-R", "passes"), ["== skipped: nothing"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
