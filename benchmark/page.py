#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs each command of README.md that is followed by its output, and replaces that output.

The page is written after each command, so an interrupted run can go on with --resume. A command that fails
keeps its old output, and does not stop the others."""
import argparse
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from side_by_side import ROOT, commit

PAGE = Path(ROOT, "benchmark/README.md")
MEASUREMENT = re.compile(r"(?:<!-- measures: (?P<code>[^>]*) -->\n)?```\nbenchmark/run (?P<command>[^`]+?)\n```\n"
                         r"Output at commit (?P<commit>[\w, ]+):\n(?P<output>.*?)<!-- end -->", re.DOTALL)
# Some programs begin with a paragraph that the page has in its own words.
PREAMBLE = re.compile(r"\A(Kvorum at commit|\d+ trials each).*?\n\n", re.DOTALL)


def run(command: str) -> str:
    print(f"== {command}", flush=True)
    program, *arguments = map(os.path.expandvars, shlex.split(command.replace("\\\n", " ")))
    if not Path(ROOT, "benchmark", program, "__main__.py").exists():
        program += ".py"
    return subprocess.check_output([sys.executable, f"benchmark/{program}", *arguments], cwd=ROOT, text=True)


def is_due(measurement: re.Match[str], root: Path) -> bool:
    """Whether a release measures it again. The code of a table is its program, and the paths that it names."""
    if measurement["code"] == "headline":
        return True
    program = measurement["command"].split()[0]
    paths = [f"benchmark/{program}.py", f"benchmark/{program}", *measurement["code"].split(), ":!*.md"]
    since = measurement["commit"].partition(",")[0]
    # The comparison also fails for a commit that this clone lacks.
    return subprocess.run(["git", "diff", "--quiet", since, "--", *paths], cwd=root, check=False).returncode != 0


def as_markdown(output: str) -> str:
    output = PREAMBLE.sub("", output).strip()
    return f"\n{output}\n\n" if "\n|---" in output else f"```\n{output}\n```\n"


def renew(page: Path, commands: list[str], label: str, output_of: Callable[[str], str]) -> list[str]:
    """Returns the commands that have failed. The page may be edited while a command runs."""
    failed = []
    for command in commands:
        try:
            output = as_markdown(output_of(command))
        except subprocess.CalledProcessError as error:
            print(error.output, flush=True)
            failed.append(command)
            continue
        text = page.read_text("utf-8")
        found = next(found for found in MEASUREMENT.finditer(text) if found["command"] == command)
        page.write_text(f"{text[:found.start('commit')]}{label}:\n{output}{text[found.end('output'):]}", "utf-8")
    return failed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--resume", action="store_true", help="keep the outputs of these programs")
    parser.add_argument("--only", default="", help="run only the commands that match this regular expression")
    parser.add_argument("--release", action="store_true",
                        help="run only the commands of the headline, and those whose code has changed")
    parser.add_argument("--list", action="store_true", help="print the commands instead of running them")
    options = parser.parse_args()
    label = commit() + (", optimized build" if os.environ.get("OPTIMIZED") == "yes" else "")
    commands = [found["command"] for found in MEASUREMENT.finditer(PAGE.read_text("utf-8"))
                if re.search(options.only, found["command"]) and not (options.resume and found["commit"] == label)
                and (not options.release or is_due(found, Path(ROOT)))]
    if options.list:
        print(*commands, sep="\n")
        return
    if failed := renew(PAGE, commands, label, run):
        sys.exit("\n  ".join(["These commands have failed:", *failed]))


if __name__ == "__main__":
    main()
