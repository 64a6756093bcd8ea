#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs each command of README.md that is followed by its output, and replaces that output.

The page is written after each command, so an interrupted run can go on with --resume."""
import argparse
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import newer_servers
from side_by_side import ROOT, commit

PAGE = Path(ROOT, "benchmark/README.md")
MEASUREMENT = re.compile(r"```\nbenchmark/run (?P<command>[^`]+?)\n```\n"
                         r"Output at commit (?P<commit>[\w, ]+):\n(?P<output>.*?)<!-- end -->", re.DOTALL)
# Some programs begin with a paragraph that the page has in its own words.
PREAMBLE = re.compile(r"\A(Kvorum at commit|\d+ trials each).*?\n\n", re.DOTALL)


def run(command: str) -> str:
    program, *arguments = shlex.split(command.replace("\\\n", " "))
    if not Path(ROOT, "benchmark", program, "__main__.py").exists():
        program += ".py"
    output = subprocess.check_output([sys.executable, f"benchmark/{program}", *arguments], cwd=ROOT, text=True)
    output = PREAMBLE.sub("", output).strip()
    return f"\n{output}\n\n" if output.startswith("|") else f"```\n{output}\n```\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--resume", action="store_true", help="keep the outputs of this commit")
    parser.add_argument("--only", default="", help="run only the commands that match this regular expression")
    options = parser.parse_args()
    newer_servers.valkey_or_exit(Path(ROOT, "build/bench"))  # in_turn.py does not fetch them
    now = commit() + (", optimized build" if os.environ.get("OPTIMIZED") == "yes" else "")
    for number in range(len(MEASUREMENT.findall(PAGE.read_text("utf-8")))):
        found = list(MEASUREMENT.finditer(PAGE.read_text("utf-8")))[number]
        if (options.resume and found["commit"] == now) or not re.search(options.only, found["command"]):
            continue
        print(f"== {found['command']}", flush=True)
        output = run(found["command"])
        text = found.string
        PAGE.write_text(f"{text[:found.start('commit')]}{now}:\n{output}{text[found.end('output'):]}", "utf-8")


if __name__ == "__main__":
    main()
