#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""All features at once, under kills, pauses and network partitions. See ../README.md."""
import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "e2e"))
from deployment import Deployment  # noqa: E402
from run import Run  # noqa: E402

MOST_PRINTED = 20


def run_once(options, seed):
    """Exits after a failure, and keeps the logs, data and histories."""
    with Deployment(options.server) as cluster:
        run = Run(cluster, options.checker, seed)
        run.log(f"seed {seed}, in {cluster.folder}")
        try:
            run.execute(options.seconds)
        except Exception:
            print(*run.report.findings[:MOST_PRINTED], sep="\n", flush=True)
            raise
        failures = run.report.failures()
        print(run.report.summary(), *failures[:MOST_PRINTED], sep="\n", flush=True)
        if failures:
            sys.exit(f"seed {seed}: {len(failures)} failures; the evidence is in {cluster.folder}")
    print(f"seed {seed}: passed", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="kvorum-server, with kvorum-tool beside it")
    parser.add_argument("checker", help="kvorum-chaos")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=60, help="duration of the faults in each run")
    parser.add_argument("--runs", type=int, default=1, help="each has a new cluster and the next seed")
    options = parser.parse_args()
    for seed in range(options.seed, options.seed + options.runs):
        run_once(options, seed)


if __name__ == "__main__":
    main()
