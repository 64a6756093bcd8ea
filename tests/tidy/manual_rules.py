# SPDX-License-Identifier: Apache-2.0
"""The rules for the users' pages (docs/internals/testing.md, "Rules of the manual"). tidy.py applies them."""
import re
from collections.abc import Iterator
from pathlib import Path

INTERNALS = ("docs/internals/", "docs/decisions/", "docs/formats/")
MAX_CELL_SENTENCES = 3
RELEASE = re.compile(r"(?<![\d.])0\.\d+\.\d+(?!\.?\d)")
# Level 1 is where every new cluster begins.
LEVEL = re.compile(r"\blevel(?:\]\([^)]*\))?\s+(?!1\b)\d+")
MEASURED = re.compile(r"\bcommit\s+[0-9a-f]{7,}\b|\b\d+\.\d+ x \||\b\d[\d,]*/s\b|"
                      r"\b(?:medians?|p99|peaked)\s+(?:of|at|was)\b[a-z\s]*\d")
COPIED_FIGURES = re.compile(r"<!-- figures: .*?<!-- end -->", re.S)
SENTENCE_BREAK = re.compile(r"[.?!]\** +(?=[A-Z*\[])")

# The pages that the alerts, messages and configuration files of the previous release name, with the titles that
# they name there. "#" marks the target of a URL, which must stay a heading; other titles may be links.
RELEASED = {
    "audit.md": (), "configuration.md": (), "limits.md": (), "monitoring.md": (), "replicas.md": (),
    "security.md": (), "sharding.md": (), "upgrading.md": (), "users.md": (),
    "develop/several-shards.md": (), "operate/kubernetes.md": ("Clean up after a shrink",), "operate/members.md": (),
    "recover/lost-shard.md": (), "reference/capture.md": (), "reference/disk-and-memory.md": (),
    "reference/packages.md": (),
    "backup-and-recovery.md": ("Replace a lost shard",),
    "deployment.md": ("Automatic node ids",),
    "migration.md": ("Manual steps",),
    "troubleshooting.md": ("#Availability alerts", "#Capacity alerts", "#Data safety alerts", "#Maintenance alerts",
                           "#Node alerts", "#Performance alerts", "A command crashes every node",
                           "Acknowledged writes are lost", "Quorum loss", "Two clusters"),
}


def version_of(root: Path) -> str:
    """Empty in a tree that is not Kvorum's."""
    build = root / "CMakeLists.txt"
    found = build.is_file() and re.search(r"project\(\s*kvorum\s+VERSION\s+([\d.]+)", build.read_text("utf-8"), re.I)
    return found[1] if found else ""


def page_faults(path: str, text: str, version: str) -> Iterator[tuple[int, str]]:
    """The offset and the description of each fault."""
    if not path.startswith(("docs/", "README.md")) or path.startswith(INTERNALS):
        return
    text = COPIED_FIGURES.sub(lambda found: " " * len(found[0]), text)
    if path != "docs/upgrading.md":
        for found in (*RELEASE.finditer(text), *LEVEL.finditer(text)):
            if found[0] != version:
                yield found.start(), f"{found[0]!r}: older releases belong in the changelog"
    for found in MEASURED.finditer(text):
        yield found.start(), f"{found[0]!r}: link to a measured figure, or let scripts/copy-figures copy it"
    for row in re.finditer(r"^ *\|.*", text, re.M):
        cells = re.sub(r"`[^`]*`", "Code", row[0]).split("|")
        if any(len(SENTENCE_BREAK.split(cell)) > MAX_CELL_SENTENCES for cell in cells):
            yield row.start(), f"a cell of more than {MAX_CELL_SENTENCES} sentences: make it a section"


def lost_answers(root: Path) -> Iterator[tuple[str, str]]:
    """Each page that no longer has what a release says is there, with a description."""
    for name, titles in RELEASED.items():
        page = root / "docs" / name
        if not page.is_file():
            yield f"docs/{name}", "a release names this page"
            continue
        text = page.read_text("utf-8")
        for title in titles:
            if f"# {title.lstrip('#')}\n" not in text and f"[{title}](" not in text:
                yield f"docs/{name}", f"a release names {title!r} on this page"
