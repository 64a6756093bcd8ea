# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy over the product's sources, in parallel, and skips files that have passed before.

With --since COMMIT, it looks at all C++ files that changed since then, tests too, and reports only
what is in changed lines. Older lines stay as they are.

A file's stamp is a hash of everything that the result depends on: the rules, the compile command,
the lines to report, and the content of the file and of all our headers that it includes, directly
or not. The clone's path is not part of it, so all clones share their stamps.
"""
import argparse
import concurrent.futures
import hashlib
import json
import pathlib
import re
import subprocess
import sys
import time

from changed_lines import Lines, changed_lines

FOLDERS = ("base", "resp", "raft", "disk", "store", "replica", "metrics", "server")
# clang cannot use g++'s precompiled headers. They would also hide a missing include.
PRECOMPILED = re.compile(r" -Winvalid-pch| -include \S*cmake_pch\S*")
INCLUDE = re.compile(rb'^\s*#\s*include\s*"([^"]+)"', re.M)
# Beyond this many sources of one unit (cmake/units.cmake), checking the whole unit is faster.
MAX_SINGLE_SOURCES = 5


class Stamps:
    def __init__(self, root):
        self.root = root
        self.contents = {}
        self.rules = (root / ".clang-tidy").read_bytes()
        version = subprocess.run(["clang-tidy-22", "--version"], capture_output=True, check=True)
        self.version = version.stdout

    def content(self, path):
        if path not in self.contents:
            file = self.root / path
            self.contents[path] = file.read_bytes() if file.is_file() else b""
        return self.contents[path]

    def files_of(self, source: str) -> set[str]:
        seen, queue = {source}, [source]
        while queue:
            for found in INCLUDE.findall(self.content(queue.pop())):
                name = found.decode()
                if name not in seen:
                    seen.add(name)
                    queue.append(name)
        return seen

    def of(self, source, command):
        digest = hashlib.sha256(self.version + self.rules + command.replace(str(self.root), "").encode())
        for name in sorted(self.files_of(source)):
            digest.update(name.encode() + b"\0" + self.content(name) + b"\0")
        return digest.hexdigest()


def includers_of_headers(changed: set[str], sources: list[str], stamps: Stamps) -> set[str]:
    """One source for each changed header that no changed source includes."""
    chosen: set[str] = set()
    headers = {name for name in changed if name.endswith(".h")}
    for source in sorted(sources, key=lambda name: (name not in changed, name)):
        if headers and (included := headers & stamps.files_of(source)):
            chosen.add(source)
            headers -= included
    return chosen


def sources_in(path: pathlib.Path, root: pathlib.Path) -> list[str]:
    """The source itself, or those of a unit (cmake/units.cmake)."""
    if path.parent.name != "units":
        return [str(path.relative_to(root))]
    return [name.decode() for name in INCLUDE.findall(path.read_bytes())]


def filter_options(lines: Lines, files: set[str]) -> list[str]:
    """Names only these files, because Linux limits an argument to 128 KiB."""
    ranges = [{"name": name, "lines": lines[name]} for name in sorted(files & lines.keys())]
    return ["--line-filter=" + json.dumps(ranges), "--header-filter=.*"] if lines else []


def commands_for(entry: dict[str, str], sources: list[str], root: pathlib.Path) -> list[dict[str, str]]:
    """The compile commands that cover these sources of an entry: its own, or one for each source."""
    command = PRECOMPILED.sub("", entry["command"]).replace(" -munroll-only-small-loops", "")
    files = [entry["file"]] if len(sources) > MAX_SINGLE_SOURCES else [str(root / name) for name in sources]
    return [entry | {"file": file, "command": command.replace(entry["file"], file)} for file in files]


def check(source, build, line_filter):
    begun = time.monotonic()
    # The stable_sort of libstdc++ 12 uses functions that it calls deprecated itself.
    run = subprocess.run(
        ["clang-tidy-22", "-p", build, "--quiet", "--extra-arg=-Wno-unknown-warning-option",
         "--extra-arg=-Wno-unused-command-line-argument",
         "--extra-arg=-Wno-deprecated-declarations", "--warnings-as-errors=*", *line_filter, source],
        capture_output=True, text=True)
    return source, run.returncode, run.stdout + (run.stderr if run.returncode else ""), \
        time.monotonic() - begun


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", required=True)
    parser.add_argument("--stamps", required=True, help="the folder that remembers what has passed")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--timing", action="store_true", help="print what each file took")
    parser.add_argument("--since", metavar="COMMIT", help="only lines that changed since then")
    parser.add_argument("files", nargs="*")
    options = parser.parse_args()
    lines = changed_lines(options.since) if options.since else {}

    root = pathlib.Path.cwd()
    cache = pathlib.Path(options.stamps)
    cache.mkdir(parents=True, exist_ok=True)
    stamps = Stamps(root)
    commands = json.loads((root / options.build / "compile_commands.json").read_text())
    compiled = [(entry, sources_in(path, root)) for entry in commands
                if (path := pathlib.Path(entry["file"])).is_file() and root in path.parents]
    sources = [name for _, names in compiled for name in names]
    # A source of another build configuration, such as a sanitizer's, borrows the command of a neighbour.
    for name in sorted(name for name in lines if name.endswith(".cc") and name not in sources):
        neighbours = [entry for entry, names in compiled if any(pathlib.Path(name).parent == pathlib.Path(other).parent
                                                                for other in names)]
        if not neighbours:
            sys.exit(f"{name}: no target compiles a source of this folder, so clang-tidy cannot read it")
        compiled.append((neighbours[0], [name]))
    if options.since:
        selected = set(lines) | includers_of_headers(set(lines), sources, stamps)
    else:
        selected = {name for name in sources if name.split("/")[0] in FOLDERS}
    if options.files:
        selected &= set(options.files)
    commands = [command for entry, names in compiled
                for command in commands_for(entry, [name for name in names if name in selected], root)]
    database = root / options.build / "tidy"
    database.mkdir(exist_ok=True)
    (database / "compile_commands.json").write_text(json.dumps(commands))
    wanted, skipped = {}, 0
    for entry in commands:
        source = str(pathlib.Path(entry["file"]).relative_to(root))
        stamp = cache / stamps.of(source, entry["command"] + "".join(filter_options(lines, stamps.files_of(source))))
        if stamp.exists():
            skipped += 1
        else:
            wanted[source] = stamp
    print(f"{len(wanted)} files to check, {skipped} unchanged since they passed", flush=True)

    failed = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for done in concurrent.futures.as_completed(
                [pool.submit(check, source, database, filter_options(lines, stamps.files_of(source)))
                 for source in wanted]):
            source, code, output, seconds = done.result()
            if options.timing:
                print(f"{seconds:6.1f} s {source}")
            if code == 0:
                wanted[source].touch()
                continue
            failed += 1
            print(output.strip() or f"{source}: clang-tidy ended with {code}", flush=True)
    if failed:
        print(f"clang-tidy: {failed} files have findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
