# SPDX-License-Identifier: Apache-2.0
"""scripts/changed_lines.py in a temporary repository."""
import contextlib
import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts"))
from changed_lines import changed_lines, git  # noqa: E402


def append(name, word, count):
    with open(name, "a", encoding="utf-8") as file:
        file.writelines(f"int {word}_{n};\n" for n in range(count))


def commit():
    git("add", ".")
    git("-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-qm", "change")
    return git("rev-parse", "HEAD").strip()


class ChangedLines(unittest.TestCase):
    def setUp(self):
        # Neither the user's configuration nor a hook's GIT_DIR may apply.
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        git("init", "-qb", "main")
        append("a.cc", "old", 10)
        self.base = commit()

    def test_a_move_changes_no_line(self):
        git("mv", "a.cc", "b.cc")
        commit()
        self.assertEqual(changed_lines(self.base), {})

    def test_old_lines_stay_old_through_moves_and_large_edits(self):
        git("mv", "a.cc", "b.cc")
        commit()
        append("b.cc", "new", 50)
        commit()
        self.assertEqual(changed_lines(self.base), {"b.cc": [[11, 60]]})
        git("mv", "b.cc", "c.cc")
        append("c.cc", "uncommitted", 1)
        self.assertEqual(changed_lines(self.base), {"c.cc": [[11, 61]]})

    def test_new_files_are_new_also_when_moved_or_untracked(self):
        append("b.cc", "new", 5)
        commit()
        git("mv", "b.cc", "c.cc")
        git("rm", "-q", "a.cc")
        commit()
        append("d.h", "untracked", 3)
        self.assertEqual(changed_lines(self.base), {"c.cc": [[1, 5]], "d.h": [[1, 3]]})


if __name__ == "__main__":
    unittest.main()
