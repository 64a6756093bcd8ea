# SPDX-License-Identifier: Apache-2.0
"""Reads the commands of a recipe from a page of docs/, so that tests run what operators type."""
import re
import textwrap
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
RELEASED = Path(__file__).resolve().parent / "released/procedures.md"


def code_block(page: str, language: str) -> str:
    """The page's only block in this language."""
    (block,) = re.findall(rf"```{language}\n(.*?)^ *```", Path(DOCS, page).read_text("utf-8"), re.M | re.S)
    return textwrap.dedent(block)


def recipe(page, heading):
    """The commands in the code blocks between this heading and the next one, each as one line.

    A block with a language, such as ```text, holds no commands. In a block that starts with the
    prompt "$ ", the lines without a prompt are output.
    """
    text = Path(DOCS, page).read_text(encoding="utf-8")
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##+ |\Z)", text, re.M | re.S)
    assert section, f'docs/{page} has no heading "{heading}"'
    commands = []
    for language, block in re.findall(r"^ *```(\w*)\n(.*?)^ *```", section[1], re.M | re.S):
        lines = [line.strip() for line in re.sub(r"\\\n *", "", block).splitlines() if line.strip()]
        if lines[0].startswith("$ "):
            lines = [line[2:] for line in lines if line.startswith("$ ")]
        if not language:
            commands += lines
    assert commands, f'"{heading}" in docs/{page} has no commands'
    return commands


def key_restores() -> list[str]:
    """The commands for missing and for damaged keys, as the page's last step runs them."""
    trials = recipe("recover/keys.md", "Restore keys into a running cluster")
    return [trial.removesuffix(" --dry-run") for trial in trials]
