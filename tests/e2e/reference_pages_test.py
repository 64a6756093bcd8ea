# SPDX-License-Identifier: Apache-2.0
"""reference_pages_test.py <kvorum-server> <kvorum-tool>

docs/reference/kvorum-tool.md and docs/reference/raft-commands.md are not generated. They must name the commands
and fields that the programs have.
"""
import json
import re
import subprocess
import sys
import unittest
from typing import Any

from kvorum_cluster import Cluster
from kvorum_manual import DOCS

SERVER, TOOL = sys.argv.pop(1), sys.argv.pop(1)
TOOL_PAGE, RAFT_PAGE = "reference/kvorum-tool.md", "reference/raft-commands.md"


def tool(*words: str) -> str:
    return subprocess.run([TOOL, *words], capture_output=True, text=True, timeout=60, check=False).stdout


def section(page: str, heading: str) -> str:
    """The text between this heading and the next one."""
    text = (DOCS / page).read_text(encoding="utf-8")
    found = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)", text, re.M | re.S)
    assert found, f'docs/{page} has no heading "{heading}"'
    return found[1]


def rows(text: str, first_column: str) -> list[list[str]]:
    """The cells of all tables whose first column has this title."""
    bodies = re.findall(rf"^\| {first_column} \|.*\n\|-.*\n((?:\|.*\n)+)", text, re.M)
    assert bodies, f'no table begins with "{first_column}"'
    return [line.strip("| ").split(" | ") for line in "".join(bodies).splitlines()]


def code_in(text: str) -> list[str]:
    return re.findall(r"`([^`]+)`", text)


def names_in(reply: list[Any]) -> set[str]:
    """Of a map in RESP2."""
    return {name.decode() for name in reply[::2]}


class WithANode(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(Cluster(SERVER, nodes=1))
        leader = cluster.wait_for_leader()
        cls.address = f"127.0.0.1:{cluster.nodes[leader].port}"
        cls.client = cls.enterClassContext(cluster.client(leader))

    def subcommands_in(self, category: str) -> set[str]:
        names = [name.decode().upper() for name in self.client("ACL", "CAT", category)]
        names = [name.replace("|GROUPS", "|SHARDS").replace("|DIVIDE", "|SPLIT") for name in names]
        return {name.removeprefix("RAFT|") for name in names if name.startswith("RAFT|")}

    def test_the_columns_and_json_fields_of_status(self) -> None:
        text = section(TOOL_PAGE, "Cluster status")
        self.assertIn(tool("status", self.address).splitlines()[0].split(), map(str.split, text.splitlines()))
        cluster = json.loads(tool("status", self.address, "--json"))
        shard = cluster["shards"][0]
        self.assertEqual({name: set(code_in(fields)) for name, fields in rows(text, "object")},
                         {"top level": set(cluster), "shard": set(shard), "node": set(shard["nodes"][0])})

    def test_the_raft_subcommands_and_their_keywords(self) -> None:
        def keywords(usages: list[str]) -> dict[str, list[str]]:
            words = [re.findall(r"\b[A-Z][A-Z-]+\b", usage) for usage in usages]
            return {name: options for name, *options in words}

        page = (DOCS / RAFT_PAGE).read_text(encoding="utf-8")
        documented = keywords([usage.removeprefix("`RAFT ") for usage, _ in rows(page, "command")])
        served = keywords([line for line in self.client("RAFT", "HELP")[1:] if not line.startswith(" ")])
        self.assertEqual(documented, served)

    def test_the_acl_categories_of_raft(self) -> None:
        documented: dict[str, set[str]] = {}
        for categories, subcommands in rows(section(RAFT_PAGE, "RAFT commands"), "ACL category"):
            for name in re.findall(r"@(\w+)", categories):
                documented.setdefault(name, set()).update(code_in(subcommands))
        self.assertEqual(documented, {name: self.subcommands_in(name) for name in ("admin", "dangerous")})

    def test_the_fields_of_raft_replies(self) -> None:
        def documented(heading: str) -> set[str]:
            return {name for row in rows(section(RAFT_PAGE, heading), "field") for name in code_in(row[0])}

        self.assertEqual(documented("RAFT INFO") - names_in(self.client("RAFT", "INFO")), set())
        self.assertEqual(documented("RAFT NODES"), names_in(self.client("RAFT", "NODES")[0]))
        self.assertEqual(documented("RAFT SHARDS"), names_in(self.client("RAFT", "SHARDS")[0]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
