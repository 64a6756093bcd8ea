# SPDX-License-Identifier: Apache-2.0
"""Measures what greedy clients do to other clients, beside Valkey, and prints Markdown tables.

The parts are a light client's wait (waits), each greedy load's rate without other clients (alone), the same
between distant nodes (distant, which needs root), and an open loop above the capacity (overload)."""
import argparse
import math
import shutil
import sys
from pathlib import Path

from newer_servers import valkey_or_exit
from peers import ReplyError
from side_by_side import ROOT

from neighbours import overload, rates, waits
from neighbours.loads import LOADS, Kind, search_speed
from neighbours.targets import TARGETS, local

# The distant part comes last, because it moves this process into another network namespace.
PARTS = {"waits": waits.report, "alone": rates.report, "overload": overload.report,
         "distant": rates.report_distant}
ROWS = ["none", *LOADS]
SLOW_KINDS: tuple[Kind, ...] = ("read", "write")


def program(text: str) -> Path:
    if not (found := shutil.which(text)):
        raise argparse.ArgumentTypeError(f"{text} is not an executable file")
    return Path(found).absolute()


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"{text} is not a positive number")
    return float(text)


def count(text: str) -> int:
    positive(text)
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="benchmark/neighbours", description=__doc__)
    add = parser.add_argument
    add("--server", type=program, default=f"{ROOT}/build/release/bin/kvorum-server")
    add("--baseline", type=program, help="another kvorum-server, for the parts alone and distant")
    add("--valkey", type=program, help="a valkey-server; without it, Debian's newest is fetched")
    add("--parts", nargs="+", choices=PARTS, default=["waits", "alone", "overload"],
        help="default: all except distant")
    add("--rows", nargs="+", choices=ROWS, default=ROWS, help="the greedy loads; default: all")
    add("--targets", nargs="+", choices=TARGETS, default=list(TARGETS), help="default: all")
    add("--seconds", type=positive, default=3, help="the measured time of each cell; default: 3")
    add("--pairs", type=count, default=3, help="starts of the server and the baseline; default: 3")
    add("--round-trip", type=positive, default=40, help="milliseconds between distant nodes; default: 40")
    add("--factors", type=positive, nargs="+", default=[0.5, 1, 2, 5],
        help="the open loop's rates, as multiples of the capacity; default: 0.5 1 2 5")
    add("--clients", type=count, default=50, help="the open loop's connections; default: 50")
    add("--retries", type=int, default=1, help="for each request of the open loop; default: 1")
    add("--elements-per-ms", type=count, nargs=2, metavar=("READ", "WRITE"),
        help="the list lengths for commands of 1 ms; default: measured on the baseline, or else the server")
    add("--folder", type=Path, default=Path(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    options.targets = [target for target in TARGETS if target in options.targets]
    return options


def measure_speeds(target: str, options: argparse.Namespace) -> dict[Kind, int]:
    with local(target, options.baseline or options.server, options) as address:
        return {kind: search_speed(address, kind) for kind in SLOW_KINDS}


def run(options: argparse.Namespace) -> None:
    options.folder.mkdir(parents=True, exist_ok=True)
    if options.elements_per_ms:
        options.speeds = dict(zip(SLOW_KINDS, options.elements_per_ms, strict=True))
    else:
        options.speeds = measure_speeds("single", options)
    read, write = options.speeds["read"], options.speeds["write"]
    print(f"The slow commands have the sizes `--elements-per-ms {read} {write}`.")
    if "valkey" in options.targets and {"waits", "overload"} & set(options.parts):
        options.valkey_command = [options.valkey] if options.valkey else valkey_or_exit(options.folder)
        valkey = measure_speeds("valkey", options)
        print(f"For the same commands, Valkey needs {read / valkey['read']:.1f} (read) "
              f"and {write / valkey['write']:.1f} (write) times as long as Kvorum.")
    for name, report in PARTS.items():
        if name in options.parts:
            report(options)


def main() -> int:
    try:
        run(parse())
    except (OSError, ReplyError, RuntimeError) as error:
        print(f"The benchmark has failed: {error}", file=sys.stderr)
        return 1
    return 0
