# SPDX-License-Identifier: Apache-2.0
"""Three nodes behind HAProxy, with gigabytes of data and a fixed load, through restarts, outages and a backup.

Prints each phase to standard error when it ends, and Markdown tables to standard output at the end. Exit code
1 means a lost write, different digests, a crash or a step that never ended. Speed does not affect it."""
import argparse
import math
import os
import shlex
import shutil
import signal
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from haproxy import HAPROXY
from newer_servers import valkey_or_exit
from peers import System
from side_by_side import ROOT, commit

from production.contestant import Contestant
from production.dataset import KEY_BYTES, VALUE_BYTES, Dataset
from production.kvorum import Kvorum
from production.phases import FILL, PHASES, VERIFY
from production.results import Result, measure, tables
from production.run import Run, Settings
from production.thin_link import enter_private_network
from production.valkey import Valkey

WRITTEN_SHARE_PER_S = 0.0025
MAX_SMALL_WRITES_PER_S = 20_000
MIN_KEYS = 1000
LOG_TAIL_LINES = 15


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError(text)
    return float(text)


def count(text: str) -> int:
    positive(text)
    return int(text)


def names(known: list[str], text: str) -> list[str]:
    if unknown := [name for name in text.split(",") if name not in known]:
        raise argparse.ArgumentTypeError(f"'{unknown[0]}' is not one of {', '.join(known)}")
    return text.split(",")


def path(text: str) -> Path:
    return Path(text).absolute()


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="benchmark/run production", description=__doc__)
    add = parser.add_argument
    phases, systems = [phase.name for phase in PHASES], ["kvorum", "valkey"]
    add("--phases", type=partial(names, phases), default=phases, help=f"comma-separated, of: {', '.join(phases)}")
    add("--only", type=partial(names, systems), default=systems, help="kvorum or valkey (default: both)")
    add("--server", type=path, default=os.path.join(ROOT, "build/release/bin/kvorum-server"),
        help="path of kvorum-server; kvorum-tool must be in the same folder")
    add("--server-options", type=shlex.split, default=[], help='such as "--snapshot-rate 0"')
    add("--valkey", type=path, help="path of a valkey-server; without it Debian's newest is fetched")
    size = parser.add_mutually_exclusive_group().add_argument
    size("--gigabytes", type=positive, default=4.0, help="size of all keys and values (default: 4)")
    size("--small-keys", type=count, nargs="?", const=30_000_000, metavar="KEYS",
         help="strings of 64 bytes instead (default: 30 million)")
    add("--write-rate", type=positive, metavar="MB/S",
        help=f"default: 2.5 for each gigabyte, but at most {MAX_SMALL_WRITES_PER_S:,} small keys a second")
    add("--steady", type=positive, default=30.0, metavar="SECONDS", help="length of the steady phase (default: 30)")
    add("--downtime", type=positive, default=20.0, metavar="SECONDS", help="of a restarted node (default: 20)")
    add("--cycles", type=count, default=2, help="whole snapshot cycles for the disk bytes (default: 2)")
    add("--brief", action="store_true", help="print only the main columns, and no row for the fill or the check")
    add("--paced", action="store_true", help="keep the fixed rate in the phases that fill the log at full speed")
    add("--checked-keys", type=count, default=120_000, help="keys read from each node at the end (default: 120000)")
    add("--patience", type=positive, default=1800.0, metavar="SECONDS", help="timeout of one step (default: 1800)")
    add("--folder", type=path, default=os.path.join(ROOT, "build/bench"), help="where temporary data goes")
    add("--logs", type=path, metavar="FOLDER", help="keep the server logs in this folder")
    options = parser.parse_args()
    options.keys = options.small_keys or int(options.gigabytes * 1e9 / (KEY_BYTES + VALUE_BYTES))
    if options.keys < MIN_KEYS:
        parser.error(f"the data must have at least {MIN_KEYS} keys")
    if not HAPROXY:
        parser.error("haproxy is missing: scripts/install-packages bench")
    programs = [options.server.with_name("kvorum-tool"), options.server if "kvorum" in options.only else None]
    for program in (*programs, options.valkey):
        if program and not shutil.which(program):
            parser.error(f"{program} is not a program")
    return options


def settings_of(options: argparse.Namespace) -> Settings:
    data = Dataset(options.keys, small=bool(options.small_keys))
    rate = data.total_bytes * WRITTEN_SHARE_PER_S
    if options.small_keys:
        rate = min(rate, MAX_SMALL_WRITES_PER_S * data.write_bytes)
    return Settings(data=data, bytes_per_s=options.write_rate * 1e6 if options.write_rate else rate,
                    steady_s=options.steady, downtime_s=options.downtime, cycles=options.cycles, paced=options.paced,
                    checked_keys=options.checked_keys, patience_s=options.patience,
                    tool=options.server.with_name("kvorum-tool"))


def starter(name: str, options: argparse.Namespace) -> Callable[[System], Contestant]:
    if name == "kvorum":
        return partial(Kvorum, server=options.server, options=options.server_options)
    return partial(Valkey, command=[str(options.valkey)] if options.valkey else valkey_or_exit(options.folder))


def run_phases(start: Callable[[System], Contestant], options: argparse.Namespace, settings: Settings) -> list[Result]:
    results = []
    with ExitStack() as cleanup:
        system = System(options.folder)
        cleanup.callback(system.close)
        contestant = start(system)
        for node in contestant.nodes:
            if options.logs:
                cleanup.callback(shutil.copy, node.log, options.logs / f"{contestant.title}-{node.index + 1}.log")
            cleanup.callback(node.kill)
        chosen = [p for p in PHASES if p.name in options.phases and (contestant.raft or not p.needs_raft)]
        try:
            run = Run(system, contestant, settings, cleanup)
            for phase in (FILL, *chosen, VERIFY):
                results.append(measure(run, phase))
                print(results[-1].text(), file=sys.stderr, flush=True)
        except Exception:
            for log in sorted(Path(system.folder).glob("*.log")):
                tail = log.read_text(errors="replace").splitlines()[-LOG_TAIL_LINES:]
                print(f"---- end of {log.name}", *tail, sep="\n", file=sys.stderr)
            raise
    return results


def main() -> int:
    options = parse()
    settings = settings_of(options)
    for folder in filter(None, (options.folder, options.logs)):
        folder.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # Python's default would let a polling thread delay the clients by 5 ms.
    sys.setswitchinterval(0.0005)
    results: list[Result] = []
    try:
        starters = [starter(name, options) for name in options.only]
        enter_private_network()
        for start in starters:
            results += run_phases(start, options, settings)
    except KeyboardInterrupt:
        return 130
    finally:
        if results:
            print(f"Kvorum at commit {commit()}; {settings.data.keys:,} keys, "
                  f"{settings.data.total_bytes / 1e9:.2f} GB, {settings.bytes_per_s / 1e6:.2f} MB/s of writes, "
                  f"{os.cpu_count()} processors.\n\n{tables(results, options.brief)}")
    return 0
