# SPDX-License-Identifier: Apache-2.0
"""interface_test.py <kvorum-server>

Nothing in interface.golden may disappear: commands and their arity, directives and CONFIG SET, INFO
fields, metrics and their labels, and the command lines of the server and of the tool beside it.
With KVORUM_REWRITE=1 the test first adds what is new to the file. It never removes a line: that needs
an upgrade step in the changelog.
"""
import contextlib
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, wait_until
from kvorum_groups import fields_of

SERVER = None
GOLDEN = Path(__file__).resolve().with_name("interface.golden")
GAP = "  # known gap: "
HOW_TO_ADD = "To add new items: KVORUM_REWRITE=1 python3 tests/e2e/interface_test.py build/release/bin/kvorum-server"
OPTION = r"(?<![\w-])--[a-z][a-z-]*"


def run(*argv):
    return subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=60, check=False)


def server_flags(usage):
    for flag in re.findall(OPTION, usage.split("\n\n")[0]):
        if flag != "--directive":
            yield f"server-flag {flag}"
    for flag in ("-h", "-v"):
        if run(SERVER, flag).returncode == 0:
            yield f"server-flag {flag}"
    yield from (f"directive {name}" for name in re.findall(r"^  --(\S+)", usage, re.M))


def tool_options(tool):
    """What --help lists, corrected by what the parser says about each option. No probe is a complete command."""
    text = run(tool, "--help", "all").stdout
    moment = " ".join(re.findall(r"^MOMENT is .*", text, re.M))
    for usage in re.findall(r"^(?:usage:)? +kvorum-tool (.*(?:\n {10,}.*)*)", text, re.M):
        words = re.match(r"--\w+|[\w-]+( [a-z]+)?", usage)[0].split()
        name = " ".join(words)
        if " --to " in usage:
            name, words = f"{name} --to", [*words, "--to", "unused"]
        yield f"tool {name}"
        listed = set(re.findall(OPTION, usage.replace("MOMENT", moment))) - set(words)
        for option in set(re.findall(OPTION, text)) - {"--to"} if listed else ():
            said = run(tool, *words, option).stdout
            parsed = re.search("needs a value|wrong number of arguments", said)
            if parsed or (option in listed and "there is no option" not in said):
                yield f"tool {name} {option}"


def commands(rows):
    for row in rows:
        yield f"command {row[0].decode()} {row[1]}"
        yield from commands(row[9])


def directives(client):
    for name, value in fields_of(client("CONFIG", "GET", "*")).items():
        yield f"directive {name}"
        if client.pipeline([("CONFIG", "SET", name, value)]) == ["OK"]:
            yield f"config-set {name}"


def info_fields(client):
    section = None
    for line in client("INFO", "everything").decode().splitlines():
        if line.startswith("# "):
            section = line[2:].lower()
        elif line:
            name, value = line.split(":", 1)
            name = re.sub(r"^(cmdstat_|errorstat_|latency_percentiles_usec_).*|^([a-z_]+)\d+$",
                          lambda match: (match[1] or match[2]) + "*", name) if "=" in value else name
            yield f"info {section} {name}"
            yield from (f"info {section} {name} {part}" for part in re.findall(r"(?:^|,)([\w.]+)=", value))
    yield from (f"cluster-info {line.split(':')[0]}" for line in client("CLUSTER", "INFO").decode().split())
    yield from (f"raft-info {name}" for name in fields_of(client("RAFT", "INFO")))


def metrics(page):
    yield from (f"metric {name} {kind}" for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", page, re.M))
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", page, re.M):
        yield from (f"label {name} {label}" for label in re.findall(r'(\w+)="[^"]*"', labels))


def reported_by(cluster):
    """A leader and its followers report different things."""
    for number in cluster.nodes:
        with cluster.client(number) as client:
            yield from info_fields(client)
        yield from metrics(cluster.page(number)[1])


def provided(item, found):
    """A command may come to accept more arguments than before, but never fewer."""
    if item in found or not item.startswith("command "):
        return item in found
    name, arity = item.rsplit(" ", 1)
    return any(f"{name} -{least}" in found for least in range(1, abs(int(arity)) + 1))


def interface(required):
    usage = run(SERVER, "--help", "all").stdout
    found = set(server_flags(usage))
    tool = SERVER.with_name("kvorum-tool")
    if tool.exists():
        found.update(tool_options(tool))
    with Cluster(SERVER, start=False) as cluster:
        if "directive archive-dir" in found:
            cluster.options = ["--archive-dir", Path(cluster.folder, "archive")]
        cluster.start_all()
        cluster.wait_for_follower()
        with cluster.client(1, proxy=True) as client:
            client("SET", "key", "value", "EX", 100_000)
            found.update(commands(client("COMMAND")), directives(client))

        # Some fields and labels appear only when a node has heard from its peers.
        reports = [item for item in required if item.startswith(("info", "raft-info", "metric", "label"))]

        def complete():
            found.update(reported_by(cluster))
            return found.issuperset(reports)
        with contextlib.suppress(TimeoutError):  # the caller names what is missing
            wait_until(complete, "all fields and metrics", pause=0.2)
    return found


class Interface(unittest.TestCase):
    def test_nothing_has_disappeared(self):
        lines = GOLDEN.read_text(encoding="utf-8").splitlines()
        header = [line for line in lines if line.startswith("#")]
        entries = [line for line in lines if not line.startswith("#")]
        gaps = [line.split(GAP)[0] for line in entries if GAP in line]
        required = [line for line in entries if GAP not in line]
        found = interface(required)
        new = sorted(found.difference(required, gaps))
        if os.environ.get("KVORUM_REWRITE") == "1":
            GOLDEN.write_text("\n".join(header + sorted(entries + new)) + "\n", encoding="utf-8")
        elif new:
            print("", *(f"not in {GOLDEN.name} yet: {item}" for item in new), HOW_TO_ADD, sep="\n")
        faults = [f"has disappeared: {item}" for item in required if not provided(item, found)]
        faults += [f"is back, so remove its mark as a known gap: {item}" for item in gaps if provided(item, found)]
        if faults:
            self.fail("\n".join([f"users rely on every line of {GOLDEN.name}", *faults, HOW_TO_ADD]))

    def test_an_arity_may_only_widen(self):
        for old, new, compatible in ((2, 2, True), (2, -2, True), (-3, -2, True), (2, 3, False), (-2, 2, False),
                                     (2, -3, False), (-2, -3, False)):
            with self.subTest(old=old, new=new):
                self.assertEqual(provided(f"command get {old}", {f"command get {new}"}), compatible)


if __name__ == "__main__":
    SERVER = Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
