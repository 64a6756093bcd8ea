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


class Release(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "benchmark/first.py", "raft/core.cc", "raft/README.md", "store/keys.cc":
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).touch()
        subprocess.run("git init -q && git add . && git -c user.name=Test -c user.email=test@example.org commit -qm a",
                       shell=True, cwd=self.root, check=True)

    def is_due(self, code, label="HEAD, optimized build"):
        text = block("first --rounds 3", label).replace("```", f"<!-- measures: {code} -->\n```", 1)
        return page.is_due(page.MEASUREMENT.search(text), self.root)

    def test_a_table_is_due_if_its_code_or_its_program_has_changed(self):
        changes = {"store/keys.cc": False, "raft/README.md": False, "raft/core.cc": True, "benchmark/first.py": True}
        for name, due in changes.items():
            (self.root / name).write_text("changed")
            self.assertEqual(self.is_due("disk raft"), due, name)
            (self.root / name).write_text("")

    def test_the_headline_and_a_table_of_an_unknown_commit_are_always_due(self):
        self.assertTrue(self.is_due("headline"))
        self.assertTrue(self.is_due("raft", "unknown"))

    def test_each_table_of_the_page_names_code_that_exists(self):
        measurements = list(page.MEASUREMENT.finditer(page.PAGE.read_text()))
        self.assertEqual(len(measurements), page.PAGE.read_text().count("Output at commit"))
        for found in measurements:
            self.assertTrue(found["code"], found["command"])
            for name in set(found["code"].split()) - {"headline"}:
                self.assertTrue(Path(page.ROOT, name).exists(), name)


if __name__ == "__main__":
    unittest.main()
