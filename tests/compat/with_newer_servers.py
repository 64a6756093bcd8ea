#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Imports, exports, replicas and the refusals of users, beside the newest Redis and Valkey.

Usage: with_newer_servers.py <kvorum-server> [another redis-server ...]

It ends by listing the servers that it had to skip, with the reason."""
import os
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "benchmark"))
import newer_servers  # noqa: E402

TESTS = (["e2e/import_test.py"], ["e2e/backup_test.py", "-k", "export"], ["judge/rights_test.py"])


def find_newer_servers():
    """(commands by name, the reason why any are missing)"""
    found, reason = newer_servers.prepare(ROOT / "build" / "bench" / newer_servers.SUITE)
    return found, reason or f"Debian {newer_servers.SUITE} did not provide it."


def print_skips(skips):
    """In the form of scripts/list-skips, with which `make test` ends."""
    print(f"== skipped: {len(skips) or 'nothing'}", *(f"  {skip}" for skip in skips), sep="\n")


def main():
    servers, skips = sys.argv[2:], []
    if not servers:
        found, reason = find_newer_servers()
        servers = [shlex.join(command) for command in found.values()]
        skips = [f"all tests with the newest {program}: {reason}"
                 for name, program in newer_servers.PROGRAMS.items() if name not in found]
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
    print_skips(skips)
    return failed or replicas.returncode


if __name__ == "__main__":
    sys.exit(main())
