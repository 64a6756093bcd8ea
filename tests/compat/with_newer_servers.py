#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Imports, exports, replicas and the refusals of users, beside the newest Redis and Valkey.

Usage: with_newer_servers.py <kvorum-server> [another redis-server ...]"""
import os
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "benchmark"))
import newer_servers  # noqa: E402

TESTS = (["e2e/import_test.py"], ["e2e/backup_test.py", "-k", "export"], ["judge/rights_test.py"])


def main():
    servers = sys.argv[2:]
    if not servers:
        found, missing = newer_servers.prepare(ROOT / "build" / "bench" / newer_servers.SUITE)
        print(missing)
        servers = [shlex.join(command) for command in found.values()]
    failed = 0
    for server in servers:
        for test, *options in TESTS:
            run = subprocess.run([sys.executable, ROOT / "tests" / test, sys.argv[1], *options], text=True,
                                 env={**os.environ, "REDIS_SERVER": server}, capture_output=True, check=False)
            print(f"{'FAILED' if run.returncode else 'ok':7} {Path(server).name:16} {test}", flush=True)
            if run.returncode:
                print(run.stderr)
                failed = 1
    # The distribution's Redis and these servers follow one cluster together.
    replicas = subprocess.run(
        [sys.executable, ROOT / "tests/e2e/replicas_test.py", sys.argv[1]], check=False,
        env={**os.environ, "MORE_SERVERS": "\n".join(servers), "FAULTS": "24"})
    return failed or replicas.returncode


if __name__ == "__main__":
    sys.exit(main())
