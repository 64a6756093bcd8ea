# SPDX-License-Identifier: Apache-2.0
"""Finds the C++ lines of the working tree that are newer than a commit."""
import re
import subprocess
from pathlib import Path

CPP_FILES = ("--", "*.cc", "*.h")
Lines = dict[str, list[list[int]]]  # for each file, ranges with their first and last line


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], stdout=subprocess.PIPE, errors="replace", check=True).stdout


def added_lines(*arguments: str) -> Lines:
    lines: Lines = {}
    name = ""
    for line in git("diff", "-U0", "-M", "--no-color", "--no-ext-diff", "--dst-prefix=b/", *arguments).splitlines():
        if line.startswith("+++ b/"):
            name = line[6:]
        found = re.match(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@", line)
        if found and found[2] != "0":
            first = int(found[1])
            lines.setdefault(name, []).append([first, first + int(found[2] or 1) - 1])
    return lines


def former_paths(commit: str) -> dict[str, str]:
    """Maps files to their paths at the commit. It follows each commit's moves, because a single diff does not
    recognize a file that was moved and then heavily edited."""
    former = {name: name for name in git("ls-tree", "-r", "--name-only", commit).splitlines()}
    renames = ("-M", "--name-status", "--diff-filter=R")
    committed = git("log", "--reverse", "--topo-order", "--full-history", "--format=", *renames, f"{commit}..HEAD",
                    *CPP_FILES)
    for old, new in re.findall(r"^R\d+\t(.+)\t(.+)$", committed + git("diff", *renames, "HEAD", *CPP_FILES), re.M):
        if old in former:
            former[new] = former.pop(old)
    return former


def changed_lines(commit: str) -> Lines:
    lines = added_lines(commit, *CPP_FILES)
    for name, former in former_paths(commit).items():
        if name != former and name in lines:
            del lines[name]
            lines |= added_lines(f"{commit}:{former}", "--", name)
    for name in git("ls-files", "--others", "--exclude-standard", *CPP_FILES).splitlines():
        lines[name] = [[1, len(Path(name).read_bytes().splitlines()) or 1]]
    return lines
