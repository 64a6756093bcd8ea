#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commands, options, imports, exports, replicas and ACLs, beside the newest Redis and Valkey.

Usage: with_newer_servers.py <kvorum-server> [another redis-server ...]

It ends by listing the servers that it had to skip, with the reason."""
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "benchmark"))
import newer_servers  # noqa: E402

TESTS = (["compat/options.py"], ["e2e/import_test.py"], ["e2e/backup_test.py", "-k", "export"],
         ["judge/rights_test.py"], ["judge/spread_test.py"])
JUDGE_OPTIONS = (["--scripts"], ["--seeds", "2000"], ["--effects", "--seeds", "500"])


def from_conda_forge(program):
    """The command that starts conda-forge's build, which is often newer than Debian's, or None."""
    prefix = ROOT / "build/bench/conda-forge" / program
    binary = prefix / "bin" / program
    if not binary.exists() and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", program],
                       check=False)
    return [str(binary)] if binary.exists() else None


def find_newer_servers():
    """(commands by name, the reason why any are missing)"""
    found = {name: from_conda_forge(program) for name, program in newer_servers.PROGRAMS.items()}
    if all(found.values()):
        return found, ""
    found, reason = newer_servers.prepare(ROOT / "build" / "bench" / newer_servers.SUITE)
    return found, reason or f"Debian {newer_servers.SUITE} did not provide it."


def passes(server, title, command):
    run = subprocess.run(command, text=True, env={**os.environ, "REDIS_SERVER": server},
                         capture_output=True, check=False)
    print(f"{'FAILED' if run.returncode else 'ok':7} {Path(server).name:16} {title}", flush=True)
    if run.returncode:
        print(run.stdout, run.stderr)
    return run.returncode == 0


def all_pass(kvorum, server):
    results = [passes(server, test, [sys.executable, ROOT / "tests" / test, kvorum, *options])
               for test, *options in TESTS]
    with tempfile.TemporaryDirectory() as folder:
        # kvorum-judge takes one program, and Debian's builds start through their own loader.
        program = Path(folder, "server")
        program.write_text(f'#!/bin/sh\nexec {server} "$@"\n')
        program.chmod(0o700)
        judge = [Path(kvorum).with_name("kvorum-judge"), "--server", program]
        results += [passes(server, " ".join(["kvorum-judge", *options]), judge + options)
                    for options in JUDGE_OPTIONS]
    return all(results)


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
    failed = [server for server in servers if not all_pass(sys.argv[1], server)]
    # The distribution's Redis and these servers follow one cluster together.
    replicas = subprocess.run(
        [sys.executable, ROOT / "tests/e2e/replicas_test.py", sys.argv[1]], check=False,
        env={**os.environ, "MORE_SERVERS": "\n".join(servers), "FAULTS": "24"})
    print_skips(skips)
    return len(failed) or replicas.returncode


if __name__ == "__main__":
    sys.exit(main())
