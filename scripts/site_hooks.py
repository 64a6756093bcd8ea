# SPDX-License-Identifier: Apache-2.0
"""MkDocs hooks that make a site of pages which are written for a forge.

The navigation comes from the index. Linked files outside docs/ are copied below repository/, so that the site
needs no other host. Lists and tables are translated into the dialect of Python-Markdown.
"""
import html
import json
import os
import re
from pathlib import Path
from typing import Any

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
OUTSIDE = "repository/"
# Matches code too, so that what looks like a link in it is passed over.
LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?P<path>[\w./-]+)(?=[#)])", re.S)
ITEM = re.compile(r"(?:-|\d+\.) ")
DIRECTIVES = "configuration.md"
DIRECTIVE_ROW = re.compile(r"^\| (?P<names>`(?P<name>[\w-]+)`[^|]*) \| (?P<default>[^|]*) "
                           r"\| (?P<runtime>(?:yes|no)[^|]*) \| (?P<text>.*) \|$", re.M)
RENDERED = (".md", ".svg", ".png")
DOWNLOADS = (".json", ".yml")  # such as the dashboard and the alert rules


def uri_of(path: Path) -> str:
    """Source files become pages, because a browser would only download them."""
    uri = str(path.relative_to(DOCS)) if path.is_relative_to(DOCS) else OUTSIDE + str(path.relative_to(ROOT))
    return uri if path.suffix in RENDERED else f"{OUTSIDE}{path.relative_to(ROOT)}.md"


def pages_in(folder: Path) -> list[Path]:
    return sorted(folder.glob("*.md"))


def target_of(page: Path, link: str) -> Path:
    """A link to a folder leads to its first page."""
    target = (page.parent / link).resolve()
    if target.is_dir():
        target = next(iter(pages_in(target)), target)
    if not target.is_file() or not target.is_relative_to(ROOT):
        raise PluginError(f"{page.relative_to(ROOT)}: the link {link} leads to no file")
    return target


def on_config(config: MkDocsConfig) -> None:
    navigation: list[Any] = [{"Home": "README.md"}]
    sections = [navigation]
    for line in (DOCS / "README.md").read_text("utf-8").splitlines():
        if heading := re.match(r"#(#+) (.*)", line):
            sections[len(heading[1]):] = [[]]
            sections[-2].append({heading[2]: sections[-1]})
        elif item := re.match(r"- \[(.*?)\]\((.*?)\)", line):
            path = (DOCS / item[2]).resolve()
            sections[-1].append({item[1]: list(map(uri_of, pages_in(path))) if path.is_dir() else uri_of(path)})
    config.nav = navigation


def on_files(files: Files, config: MkDocsConfig) -> None:
    pending = [*DOCS.rglob("*.md")]
    while pending:
        page = pending.pop()
        for link in filter(None, LINK.findall(page.read_text("utf-8"))):
            for target in (target_of(page, link), *pages_in((page.parent / link).resolve())):
                if files.get_file_from_path(uri_of(target)):
                    continue
                if target.suffix in RENDERED:
                    files.append(File.generated(config, uri_of(target), abs_src_path=str(target)))
                else:
                    add_source(files, config, target)
                if target.suffix == ".md":
                    pending.append(target)


def add_source(files: Files, config: MkDocsConfig, path: Path) -> None:
    download = ""
    if path.suffix in DOWNLOADS:
        files.append(File.generated(config, f"{OUTSIDE}{path.relative_to(ROOT)}.txt", abs_src_path=str(path)))
        download = f'[Download]({path.name}.txt){{ download="{path.name}" }}\n\n'
    listing = f"# {path.relative_to(ROOT)}\n\n{download}````{path.suffix[1:]}\n{path.read_text('utf-8')}\n````\n"
    files.append(File.generated(config, uri_of(path), content=listing))


def in_python_markdown(text: str) -> str:
    """It needs four spaces for each level of a list and an empty line before an item, and keeps \\| in code."""
    lines: list[str] = []
    margins = [0]  # the columns at which the text of the open items begins
    in_code = False
    for line in text.splitlines():
        content = line.lstrip()
        indent = len(line) - len(content)
        while content and not in_code and indent < margins[-1]:
            margins.pop()
        converted = "    " * (len(margins) - 1) + line[margins[-1]:]
        if content.startswith("```"):
            in_code = not in_code
        elif not in_code and (item := ITEM.match(content)):
            if lines and not ITEM.match(lines[-1]):
                lines.append("")
            margins.append(indent + item.end())
        elif not in_code and content.startswith("|"):
            converted = re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), converted)
        lines.append(converted)
    return "\n".join(lines)


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    uri, source = page.file.src_uri, page.file.abs_src_path
    if page.parent is None:
        page.meta["search"] = {"exclude": True}
    elif uri.startswith(("develop/", "operate/", "recover/")):
        page.meta["search"] = {"boost": 2}
    elif uri.startswith((OUTSIDE, "decisions/", "formats/", "internals/")):
        page.meta["search"] = {"boost": 0.3}
    if source is None:
        return markdown

    def relinked(found: re.Match[str]) -> str:
        if not found["path"]:
            return found[0]
        return "](" + os.path.relpath(uri_of(target_of(Path(source), found["path"])), Path(uri).parent)

    if uri == DIRECTIVES:
        markdown = DIRECTIVE_ROW.sub(lambda row: f'| <span id="directive-{row["name"]}"></span>{row[0][2:]}', markdown)
    return in_python_markdown(LINK.sub(relinked, markdown))


def on_post_build(config: MkDocsConfig) -> None:
    """The theme indexes only whole sections, so each directive gets an entry of its own.

    Its search ignores the length of a title. The boost ranks a name above the longer names that contain it.
    """
    path = Path(config.site_dir, "search/search_index.json")
    index = json.loads(path.read_text("utf-8"))
    for row in DIRECTIVE_ROW.finditer((DOCS / DIRECTIVES).read_text("utf-8")):
        text = f"Default: {row['default']}. Changes at runtime: {row['runtime']}. {row['text']}".replace("`", "")
        index["docs"].append({"location": f"configuration.html#directive-{row['name']}",
                              "boost": round(1.2 + 4 / len(row["name"]), 3),
                              "title": row["names"].replace("`", ""), "text": f"<p>{html.escape(text)}</p>"})
    path.write_text(json.dumps(index), "utf-8")
