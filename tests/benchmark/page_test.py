# SPDX-License-Identifier: Apache-2.0
"""How benchmark/page.py puts outputs into the page of results."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "benchmark"))
import page  # noqa: E402

TABLE = "| a |\n|---|\n| 1 |\n"


def block(command, label="old", output="\nstale\n\n"):
    return f"Text.\n\n```\nbenchmark/run {command}\n```\nOutput at commit {label}:\n{output}<!-- end -->\n"


class Renewal(unittest.TestCase):
    def setUp(self):
        self.page = Path(self.enterContext(tempfile.TemporaryDirectory()), "page.md")
        self.page.write_text(block("first") + block("second"))

    def test_only_output_without_a_table_is_fenced(self):
        outputs = {"first": f"Kvorum at commit abc.\n\nCaption:\n\n{TABLE}", "second": "12 s\n"}
        self.assertEqual(page.renew(self.page, list(outputs), "new", outputs.get), [])
        self.assertEqual(self.page.read_text(), block("first", "new", f"\nCaption:\n\n{TABLE}\n")
                         + block("second", "new", "```\n12 s\n```\n"))

    def test_a_failed_command_keeps_its_output_and_its_commit(self):
        def output_of(command):
            if command == "first":
                raise subprocess.CalledProcessError(1, command, "half a table")
            return TABLE

        self.assertEqual(page.renew(self.page, ["first", "second"], "new", output_of), ["first"])
        self.assertEqual(self.page.read_text(), block("first") + block("second", "new", f"\n{TABLE}\n"))

    def test_an_edit_during_a_command_is_kept(self):
        def output_of(command):
            self.page.write_text(block("added") + block(command))
            return TABLE

        page.renew(self.page, ["first"], "new", output_of)
        self.assertEqual(self.page.read_text(), block("added") + block("first", "new", f"\n{TABLE}\n"))


if __name__ == "__main__":
    unittest.main()
