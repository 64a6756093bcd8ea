# SPDX-License-Identifier: Apache-2.0
"""One Kvorum node, and optionally a Redis with some of its modules, for modules.py and search.py."""
import argparse
import contextlib
import os
from collections.abc import Iterator, Sequence

from peers import Client, System, kvorum, redis
from side_by_side import ROOT

TITLES = {b"ReJSON": "RedisJSON", b"bf": "RedisBloom", b"search": "RediSearch"}


def add_options(parser: argparse.ArgumentParser, *files: str) -> None:
    """`files`: the names of the modules' files in the folder $REDIS_MODULES."""
    folder = os.environ.get("REDIS_MODULES")
    parser.add_argument("--redis", default=os.environ.get("REDIS") or "redis-server",
                        help="the server for the modules; by default $REDIS, or redis-server")
    parser.add_argument("--modules", nargs=len(files), metavar=files,
                        default=[os.path.join(folder, file) for file in files] if folder else None,
                        help="the files of Redis's modules; by default those in the folder $REDIS_MODULES, or none")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")


@contextlib.contextmanager
def servers(options: argparse.Namespace, with_reference: bool = True) -> Iterator[list[System]]:
    """Empty servers, with Kvorum as the last. It takes no snapshots by itself."""
    os.makedirs(options.folder, exist_ok=True)
    starts = [kvorum(os.path.join(os.path.abspath(options.bin), "kvorum-server"), 1, "--snapshot-log-size", "100gb",
                     "--snapshot-log-entries", str(10**9))]
    if options.modules and with_reference:
        loads = [word for file in options.modules for word in ("--loadmodule", os.path.abspath(file))]
        starts.insert(0, redis([options.redis], *loads))
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(start(options.folder))) for start in starts]


def info_field(client: Client, section: str, name: str) -> str:
    lines: list[str] = client("INFO", section).decode().split("\r\n")
    return next(line.partition(":")[2] for line in lines if line.startswith(f"{name}:"))


def heading(systems: Sequence[System]) -> str:
    """The beginning of a table of row(). It names the versions that the reference reports."""
    if len(systems) == 1:
        return "| | Kvorum, 1 node |\n|---|---|"
    with Client(systems[0].port) as client:
        modules = sorted(f"{TITLES[name]} {number // 10_000}.{number // 100 % 100}.{number % 100}"
                         for _, name, _, number, *_ in client("MODULE", "LIST") if name in TITLES)
        version = info_field(client, "server", "redis_version")
    return (f"The reference is Redis {version} with {' and '.join(modules)}.\n\n"
            "| | reference | Kvorum, 1 node | relative |\n|---|---|---|---|")


def cell(figure: float, unit: str) -> str:
    return f"{figure:,.{2 if figure < 100 else 0}f} {unit}"


def row(title: str, figures: Sequence[float], unit: str) -> str:
    *peer, own = figures
    ratios = [f"**{own / other:.2f}**" if other > 0 else "" for other in peer]
    return f"| {title} | {' | '.join([cell(figure, unit) for figure in figures] + ratios)} |"
