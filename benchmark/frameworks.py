#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs a second of job queues, and requests a second of Django's cache, with their default settings.

The programs in frameworks/ take a port. For each number on their standard input, they run so many
empty jobs from four producers through four workers, and print the seconds that this took. The
systems get the load in turn, and each round gives a ratio to the first system.

  benchmark/run frameworks --only rq sidekiq
"""
import argparse
import contextlib
import os
import shutil
import signal
import statistics
import subprocess
import sys
from collections.abc import Callable, Iterator

import newer_servers
from peers import peers
from side_by_side import ROOT

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "frameworks")
PYTHON = ["venv/bin/python", "-W", "ignore", "python_jobs.py"]
# The program, and the jobs of one round.
FRAMEWORKS = {
    "celery": ([*PYTHON, "celery"], 300),
    "rq": ([*PYTHON, "rq"], 300),
    "django": ([*PYTHON, "django"], 1000),
    "sidekiq": (["/usr/bin/ruby", "sidekiq_jobs.rb"], 2000),
    "bullmq": (["node", "bullmq_jobs.js"], 2000),
}


def install(folder: str, names: list[str]) -> None:
    shutil.copytree(HERE, folder, dirs_exist_ok=True)
    steps = []
    if {"celery", "rq", "django"} & set(names):
        steps += [[sys.executable, "-m", "venv", "venv"],
                  ["venv/bin/pip", "install", "--quiet", "--requirement", "requirements.txt"]]
    if "bullmq" in names:
        steps += [["npm", "install", "--no-audit", "--no-fund", "--silent"]]
    for step in steps:
        subprocess.run(step, cwd=folder, check=True)


@contextlib.contextmanager
def started(command: list[str], folder: str, port: int) -> Iterator[Callable[[int], float]]:
    """Yields a function that runs so many jobs, and returns their rate."""
    with subprocess.Popen([*command, str(port)], cwd=folder, text=True, start_new_session=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        def run(jobs: int) -> float:
            assert process.stdin and process.stdout
            print(jobs, file=process.stdin, flush=True)
            return jobs / float(process.stdout.readline())
        try:
            yield run
        finally:
            os.killpg(process.pid, signal.SIGKILL)  # its workers, too


def compare(name: str, folder: str, ports: dict[str, int], rounds: int) -> None:
    command, jobs = FRAMEWORKS[name]
    rates: dict[str, list[float]] = {title: [] for title in ports}
    with contextlib.ExitStack() as stack:
        runs = {title: stack.enter_context(started(command, folder, port)) for title, port in ports.items()}
        for run in runs.values():
            run(jobs // 4)  # the workers start
        for number in range(rounds):
            for title in list(runs)[::-1 if number % 2 else 1]:
                rates[title].append(runs[title](jobs))
    print(f"{name}:")
    first = next(iter(rates.values()))
    for title, own in rates.items():
        ratio = statistics.median(ours / theirs for ours, theirs in zip(own, first, strict=True))
        print(f"  {title:32} {ratio:5.2f} x  {statistics.median(own):,.0f}/s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", default=["valkey-always", "kvorum-3", "kvorum-3-follower"],
                        help="names of side_by_side.py --list")
    parser.add_argument("--only", nargs="+", choices=list(FRAMEWORKS), default=list(FRAMEWORKS))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    arguments = parser.parse_args()
    newer = newer_servers.find(os.path.join(arguments.folder, newer_servers.SUITE))
    known = {peer.name: peer for peer in peers(arguments.bin, newer)}
    if missing := [name for name in arguments.systems if name not in known]:
        sys.exit(f"frameworks: no such system: {', '.join(missing)}. For Valkey, put valkey-server in PATH.")
    folder = os.path.join(arguments.folder, "frameworks")
    install(folder, arguments.only)
    for name in arguments.only:
        with contextlib.ExitStack() as stack:
            systems = {known[system].title: stack.enter_context(
                contextlib.closing(known[system].start(arguments.folder))) for system in arguments.systems}
            compare(name, folder, {title: system.port for title, system in systems.items()}, arguments.rounds)


if __name__ == "__main__":
    main()
