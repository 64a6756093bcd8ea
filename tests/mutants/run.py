#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""run.py SIMULATOR MUTANTS [--seeds N] [--jobs N] [--report FILE] [--only ID[,ID...]]

Runs the simulator of a tree with mutants: once without a mutant, which must pass, and once with
each, which must fail. A mutant with a scenario is tested by that scenario alone, with
SCENARIO_SEEDS seeds, and a mutant with a test by that test alone. kvorum-twins, kvorum-pods and the
programs of those tests must be in the simulator's folder. Prints a table.
Exit code 1: a mutant was not found, or the run without a mutant failed.
"""
import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
import time

import plant

SCENARIO_SEEDS = 50
TWINS_SEEDS = 200
FIRST_SEEDS = 3
GROUPS_SEEDS = 900
PODS_SEEDS = 200


class Finding:
    def __init__(self, seed, how):
        self.seed = seed
        self.how = how


def judge(code, stderr, stdout=""):
    """The Finding in a run of the simulator or of a GoogleTest program, or None."""
    if code == 0:
        return None
    test = re.search(r"^\[  FAILED  \] (\S+\.\S+)", stdout, re.MULTILINE)
    if test:
        return Finding("-", test.group(1))
    scripted = re.search(r"^  seed (\d+): (.*)$", stdout, re.MULTILINE)
    if scripted:
        stderr += f"seed {scripted.group(1)} failed: {scripted.group(2)}\n"
    pods = re.search(r"^kvorum-pods \w+ (\d+) 1 fails: (.*)$", stdout, re.MULTILINE)
    if pods:
        return Finding(pods.group(1), pods.group(2))
    failed = re.search(r"^seed (\d+) failed:? ?(.*)$", stderr, re.MULTILINE)
    checks = re.findall(r"^.*(check failed.*)$", stderr, re.MULTILINE)
    if failed:
        how = failed.group(2).strip() or "failed"
        return Finding(failed.group(1), checks[-1] if checks and "broken invariant" in how else how)
    # The run ended within a seed.
    seeds = re.findall(r"\bseed (\d+)\b", stderr)
    lines = [line for line in stderr.splitlines() if line.strip() and not re.match(r"seed \d+$", line)]
    how = checks[0] if checks else lines[0] if lines else f"exit {code}"
    return Finding(seeds[-1] if seeds else "-", how.strip())


def simulate(simulator, mutant, seeds, scenario=None, few=False):
    command = [simulator, "--seeds", str(seeds), "--first-seed", "1"]
    if scenario is not None:
        command = [simulator, "--seeds", str(FIRST_SEEDS if few else SCENARIO_SEEDS),
                   "--scenario", scenario]
    if scenario in ("groups", "migrations"):
        command = [simulator, f"--{scenario}", "--seeds", str(FIRST_SEEDS if few else GROUPS_SEEDS)]
    if scenario == "twins":
        command = [os.path.join(os.path.dirname(simulator), "kvorum-twins"), "--seeds",
                   str(FIRST_SEEDS if few else TWINS_SEEDS)]
    if scenario == "pods":
        command = [os.path.join(os.path.dirname(simulator), "kvorum-pods"), "shards", "1",
                   str(FIRST_SEEDS if few else PODS_SEEDS)]
    return execute(command, mutant)


def run_test(simulator, mutant, test):
    """Like simulate, for a GoogleTest program and its filter."""
    program, pattern = test.split()
    return execute([os.path.join(os.path.dirname(simulator), program), f"--gtest_filter={pattern}"], mutant)


def execute(command, mutant):
    """Returns the Finding or None, the exit code and the seconds."""
    environment = dict(os.environ, KVORUM_MUTANT=mutant)
    started = time.monotonic()
    try:
        done = subprocess.run(command, env=environment, capture_output=True, text=True, errors="replace",
                              timeout=3600)
        return judge(done.returncode, done.stderr, done.stdout), done.returncode, time.monotonic() - started
    except subprocess.TimeoutExpired as late:
        text = (late.stderr or b"").decode(errors="replace")
        seeds_seen = re.findall(r"\bseed (\d+)\b", text)
        return Finding(seeds_seen[-1] if seeds_seen else "-", "did not end within an hour"), -1, 3600.0


def search(simulator: str, mutant: plant.Mutant, seeds: int) -> tuple:
    """Like simulate. Few seeds come first, because all scenarios of one number run in turn."""
    if mutant.test is not None:
        return run_test(simulator, mutant.id, mutant.test)
    first = simulate(simulator, mutant.id, seeds, mutant.scenario, few=True)
    return first if first[0] or mutant.scenario is None else simulate(simulator, mutant.id, seeds, mutant.scenario)


def passes_without_mutant(arguments: argparse.Namespace, mutants: list[plant.Mutant]) -> bool:
    """Runs whatever is to find these mutants. The scenario None stands for the random runs."""
    scenarios = dict.fromkeys(mutant.scenario for mutant in mutants if mutant.test is None)
    tests = sorted({mutant.test for mutant in mutants} - {None})
    passes = True
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        runs = {f"scenario {scenario}" if scenario else "random runs":
                pool.submit(simulate, arguments.simulator, "", arguments.seeds, scenario) for scenario in scenarios}
        runs |= {test: pool.submit(run_test, arguments.simulator, "", test) for test in tests}
        for name, run in runs.items():
            finding, _, seconds = run.result()
            verdict = f"FAILED at seed {finding.seed}: {finding.how}" if finding else f"passed in {seconds:.0f} s"
            print(f"== without a mutant: {name}: {verdict}", file=sys.stderr, flush=True)
            passes &= finding is None
    return passes


def row(mutant, finding, seconds):
    seed = finding.seed if finding else "**not found**"
    how = finding.how if finding else ""
    if mutant.scenario is not None:
        seed += f" of scenario {mutant.scenario}"
    if mutant.test is not None:
        seed += f" in {mutant.test.split()[0]}"
    cells = [f"`{mutant.id}`", mutant.bug, seed, how[:160], f"{seconds:.0f}"]
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("simulator")
    parser.add_argument("mutants")
    parser.add_argument("--seeds", type=int, default=4000)
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--report")
    parser.add_argument("--only", default="")
    arguments = parser.parse_args()
    mutants = plant.parse(plant.read(arguments.mutants))
    only = set(filter(None, arguments.only.split(",")))
    unknown = only - {mutant.id for mutant in mutants}
    if unknown:
        sys.exit(f"run.py: no mutant {', '.join(sorted(unknown))}")
    mutants = [mutant for mutant in mutants if not only or mutant.id in only]

    if not passes_without_mutant(arguments, mutants):
        return 1

    rows = {}
    missed = []
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        runs = {pool.submit(search, arguments.simulator, mutant, arguments.seeds): mutant for mutant in mutants}
        for done in concurrent.futures.as_completed(runs):
            mutant = runs[done]
            finding, code, seconds = done.result()
            if code == 2 and "no mutant" in (finding.how if finding else ""):
                print(f"{mutant.id}: {finding.how}", file=sys.stderr)
                return 1
            rows[mutant.id] = row(mutant, finding, seconds)
            if finding is None:
                missed.append(mutant.id)
            print(f"== {mutant.id}: " + (f"seed {finding.seed}: {finding.how[:120]}" if finding
                                         else "NOT FOUND"), file=sys.stderr, flush=True)
    table = ["| mutant | what it breaks | found at seed | how | seconds |", "|---|---|---|---|---|"]
    table += [rows[mutant.id] for mutant in mutants]
    text = "\n".join(table) + f"\n\n{len(mutants) - len(missed)} of {len(mutants)} found, by the swarm within " \
        f"{arguments.seeds} seeds, by a scenario within {SCENARIO_SEEDS}.\n"
    print(text)
    if arguments.report:
        with open(arguments.report, "w", encoding="utf-8") as file:
            file.write(text)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
