# SPDX-License-Identifier: Apache-2.0
"""Reads cache traces: files with the key of each request, in order."""
import itertools
import lzma
import struct
from collections.abc import Hashable, Iterator
from pathlib import Path

SOURCE = """\
This benchmark needs a folder of traces: benchmark/run cache --traces FOLDER --valkey PROGRAM

A trace has one key on each line, and may be compressed (.xz). The binary traces of cache2k work too.
Download web07, web12, orm-busy and orm-night (*.trace.xz) from https://github.com/ben-manes/caffeine, folder
simulator/src/main/resources/com/github/benmanes/caffeine/cache/simulator/parser/cache2k/ at commit ccef9554.

Copyright headissue GmbH, Jens Wilke; published with https://github.com/cache2k/cache2k-benchmark.
Licence: CC BY 4.0 (https://creativecommons.org/licenses/by/4.0/), without warranty."""
NOT_TRACES = (".", "README", "LICENSE", "LICENCE", "NOTICE")
BINARY_KEY = struct.Struct(">i")


def name_of(path: Path) -> str:
    return path.name.removesuffix(".xz").removesuffix(".txt").removesuffix(".trace")


def find(folder: Path) -> list[Path]:
    return sorted(path for path in folder.glob("*") if path.is_file() and not path.name.upper().startswith(NOT_TRACES))


def keys_in(path: Path) -> Iterator[Hashable]:
    with lzma.open(path) if path.suffix == ".xz" else path.open("rb") as file:
        # Text traces are often named .trace too, so the content decides.
        is_binary = b"\0" in file.read(4096)
        file.seek(0)
        if is_binary:
            while block := file.read(4096 * BINARY_KEY.size):
                yield from BINARY_KEY.iter_unpack(block)
        else:
            yield from filter(None, map(bytes.strip, file))


def read(path: Path, most_requests: int | None) -> list[int]:
    """Replaces each key with a number, so that all traces can be replayed with keys of the same length."""
    numbers: dict[Hashable, int] = {}
    try:
        return [numbers.setdefault(key, len(numbers)) for key in itertools.islice(keys_in(path), most_requests)]
    except (OSError, EOFError, lzma.LZMAError, struct.error) as error:
        raise SystemExit(f"Cannot read the trace {path}: {error}") from error
