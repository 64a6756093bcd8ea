#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks every option that another server's COMMAND DOCS lists for a command that Kvorum has.

Usage: options.py <kvorum-server>, with the other server in REDIS_SERVER

Kvorum must list the option, too. If the command is about data, the differential test must also send
it. An option that the command's note in docs/reference/commands-notes.txt names is exempt."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "tests/judge")]
from compared import compared_words  # noqa: E402
from kvorum_cluster import Cluster  # noqa: E402
from redis_server import Redis  # noqa: E402


def pairs(words):
    return dict(zip(words[::2], words[1::2], strict=True))


def tokens(arguments):
    for argument in map(pairs, arguments):
        if token := argument.get(b"token"):
            yield token.decode().upper()
        yield from tokens(argument.get(b"arguments", []))


def options_by_command(docs):
    found = {}
    for name, fields in pairs(docs).items():
        found[name.decode()] = set(tokens(pairs(fields).get(b"arguments", [])))
        found |= options_by_command(pairs(fields).get(b"subcommands", []))
    return found


def main():
    with Redis() as other, Cluster(sys.argv[1], nodes=1) as cluster:
        theirs = options_by_command(other("COMMAND", "DOCS"))
        with cluster.client(cluster.wait_for_leader()) as client:
            ours = options_by_command(client("COMMAND", "DOCS"))
    notes = dict(re.findall(r"^(\S+): (.*)", (ROOT / "docs/reference/commands-notes.txt").read_text(), re.MULTILINE))
    compared = compared_words()
    faults = []
    for name in sorted(theirs.keys() & ours.keys()):
        wanted = theirs[name] - set(re.findall(r"[A-Z][A-Z-]+|~", notes.get(name, "")))
        if missing := wanted - ours[name]:
            faults.append(f"{name} lacks {' '.join(sorted(missing))}")
        elif missing := wanted - compared.get(name, wanted):
            faults.append(f"{name} is never compared with {' '.join(sorted(missing))}")
    return "\n".join(faults) or 0


if __name__ == "__main__":
    sys.exit(main())
