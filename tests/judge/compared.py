# SPDX-License-Identifier: Apache-2.0
"""Which commands and options kvorum-judge sends to Redis or Valkey."""
import re
from pathlib import Path

HERE = Path(__file__).resolve().parent
CONTAINERS = {"function", "object", "script", "xgroup", "xinfo"}


def lines():
    for table in sorted((HERE / "commands").glob("*.txt")):
        yield from (line.removeprefix("finally ") for line in table.read_text().splitlines())
    differences = (HERE / "differences.txt").read_text()
    never = differences[:differences.index("\nbeside ")]
    for script in sorted((HERE.parent / "scripts/store").glob("*.txt")):
        if f"\n{script.name} ;" not in never:
            yield from (line[2:] for line in script.read_text().splitlines() if line.startswith("> "))


def compared_words():
    """{command, such as "xgroup|create": the words behind it, in upper case}"""
    found = {}
    for line in lines():
        words = re.findall(r"[^][<|\s]+", re.sub(r"(?<=\S)>", "", line.upper()))
        if not words or line.startswith("#"):
            continue
        name = "|".join(words[:2] if words[0].lower() in CONTAINERS else words[:1]).lower()
        found.setdefault(name, set()).update(words[1:])
    return found
