#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tests that Redis 7.0 ships with, and some of the newest Valkey's, against Kvorum.

    redis_suite.py --server build/release/bin/kvorum-server [unit ...]

The units "follower/..." are Valkey's tests of commands, at a follower's proxy port of three nodes. Such a
test counts as failed only if it passes at the leader's proxy port.

The tests come from the distribution's source package. Each unit gets a new node. Tests in
redis_suite_differences.txt are left out; the file has the reasons. So are tests that need DEBUG or a
replica of Redis's own kind, most slow ones, and those of Redis that start a server. Exit code 1: a test
failed, or a unit passed no test or did not come to its end. The units' outputs stay in build/redis-suite.
"""
import argparse
import functools
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
from kvorum_cluster import PORTS_PER_BLOCK, Cluster, free_port  # noqa: E402

ROOT = os.path.join(HERE, "..", "..")
UNITS = ("type/string", "type/incr", "type/list", "type/list-2", "type/list-3", "type/hash", "type/set", "type/zset",
         "type/stream", "type/stream-cgroups", "bitops", "bitfield", "hyperloglog", "geo", "sort", "scan", "expire",
         "keyspace", "dump", "multi", "pubsub", "scripting", "functions", "slowlog", "introspection-2", "other",
         "pause", "tracking")
SOURCES = ("deb-src http://deb.debian.org/debian bookworm main\n"
           "deb-src http://deb.debian.org/debian-security bookworm-security main\n")
# Units of Valkey that start their servers themselves, and their options.
VALKEY_UNITS = {"tls": ["--tls"], "acl": ["--tags", "-repl"], "acl-v2": []}
FOLLOWER = "follower/"
# "pubsubshard" is missing, because Valkey skips all of it with an external server.
FOLLOWER_UNITS = tuple(FOLLOWER + unit for unit in (*UNITS, "hashexpire", "commandlog", "info-command", "introspection",
                                                    "protocol"))
VALKEY_SOURCES = ("deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] "
                  "http://deb.debian.org/debian sid main\n")
# Tests with the tag "ipv6" change "bind", which Kvorum sets at the start.
LEFT_OUT = "-needs:debug -needs:repl -ipv6"
# Tests with the tag "slow" run only in these units, which have no others.
SLOW_UNITS = ("type/list-2",)
# The suite's coordinator listens on one of this many ports below --baseport.
COORDINATOR_PORTS = 32
DEADLINE_S = 300


def fetch(folder, package, source_lines):
    """The folder with the package's source. Its list of packages is not the machine's."""
    folder = os.path.abspath(os.path.join(folder, package))
    found = glob.glob(os.path.join(folder, f"{package}-*/"))
    if found:
        return found[0]
    lists = os.path.join(folder, "lists")
    os.makedirs(os.path.join(lists, "partial"), exist_ok=True)
    sources = os.path.join(folder, "sources.list")
    with open(sources, "w") as file:
        file.write(source_lines)
    apt = ["apt-get", "-q", "-o", f"Dir::Etc::sourcelist={sources}", "-o", "Dir::Etc::sourceparts=-", "-o",
           f"Dir::State::lists={lists}"]
    subprocess.run([*apt, "update"], check=True, stdout=subprocess.DEVNULL)
    subprocess.run([*apt, "source", "--download-only", package], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["tar", "xf", *glob.glob(os.path.join(folder, "*.orig.tar.gz"))], cwd=folder, check=True)
    suite = glob.glob(os.path.join(folder, f"{package}-*/"))[0]
    for program in ("cli", "benchmark"):
        os.symlink(shutil.which(f"redis-{program}") or "/bin/false", os.path.join(suite, "src", f"{package}-{program}"))
    os.symlink(os.path.join(HERE, "as_valkey.sh"), os.path.join(suite, "src", f"{package}-server"))
    return suite


def differences():
    """{unit: [test]}"""
    meant = {}
    with open(os.path.join(HERE, "redis_suite_differences.txt")) as file:
        for line in file:
            if line.strip() and not line.startswith("#"):
                unit, test, _ = line.split(" | ")
                meant.setdefault(unit, []).append(test)
    return meant


def run_of_redis(folder, server, unit, left_out):
    suite = fetch(folder, "redis", SOURCES)
    # In memory: the tests make ten thousands of writes, one after the other.
    memory = "/dev/shm" if os.path.isdir("/dev/shm") else None
    with tempfile.TemporaryDirectory(dir=memory) as data, Cluster(server, nodes=1, folder=data) as cluster:
        cluster.wait_for_leader()
        return run(suite, server, unit, left_out, ["--host", "127.0.0.1", "--port", str(cluster.nodes[1].port)])


def run_of_valkey(folder, server, unit, left_out):
    suite = fetch(folder, "valkey", VALKEY_SOURCES)
    if not os.path.exists(os.path.join(suite, "tests/tls/valkey.dh")):
        # The script would search a prime for minutes. A published one does as well.
        os.makedirs(os.path.join(suite, "tests/tls"), exist_ok=True)
        subprocess.run("openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out tests/tls/valkey.dh"
                       " && utils/gen-test-certs.sh", shell=True, cwd=suite, check=True, capture_output=True)
    return run(suite, server, unit, left_out, ["--clients", "1", *VALKEY_UNITS[unit]])


def run_at_proxy_port(folder, server, unit, left_out, of_leader):
    suite = fetch(folder, "valkey", VALKEY_SOURCES)
    memory = "/dev/shm" if os.path.isdir("/dev/shm") else None
    with (tempfile.TemporaryDirectory(dir=memory) as data,
          Cluster(server, nodes=3, folder=data, options=["--proxy-role", "standalone"]) as cluster):
        leader = cluster.wait_for_leader()
        cluster.wait_for_health()
        node = cluster.nodes[leader if of_leader else leader % 3 + 1]
        return run(suite, server, unit, left_out, ["--host", "127.0.0.1", "--port", str(node.proxy_port)],
                   log_name=("leader/" if of_leader else FOLLOWER) + unit)


def run_at_follower(folder, server, unit, left_out):
    unit = unit.removeprefix(FOLLOWER)
    passed, failed, ended = run_at_proxy_port(folder, server, unit, left_out, of_leader=False)
    if not failed or not ended:
        return passed, failed, ended
    _, failed_at_leader, ended = run_at_proxy_port(folder, server, unit, left_out, of_leader=True)
    # Counted, because tests in a loop may share a name.
    return passed, list((Counter(failed) - Counter(failed_at_leader)).elements()), ended


@functools.cache
def port_options():
    """Keeps the suite's coordinator and servers within one reserved block, which all units share."""
    base = free_port(PORTS_PER_BLOCK) + COORDINATOR_PORTS
    return "--baseport", str(base), "--portcount", str(PORTS_PER_BLOCK - COORDINATOR_PORTS)


def run(suite, server, unit, left_out, options, log_name=None):
    """The number of passed tests, the names of the failed ones, and whether the unit came to its end."""
    log_name = (log_name or unit).replace("/", "-") + ".log"
    tags = LEFT_OUT if unit in SLOW_UNITS else f"{LEFT_OUT} -slow"
    command = ["./runtest", *options, *port_options(), "--singledb", "--ignore-encoding", "--ignore-digest",
               "--no-latency", "--durable", "--tags", tags, "--single", f"unit/{unit}"]
    for test in left_out:
        command += ["--skiptest", test]
    with subprocess.Popen(command, cwd=suite, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, start_new_session=True,
                          env={**os.environ, "SUITE_SERVER": os.path.abspath(server)}) as tests:
        try:
            output = tests.communicate(timeout=DEADLINE_S)[0]
        except subprocess.TimeoutExpired:
            os.killpg(tests.pid, 9)
            output = tests.communicate()[0]
    with open(os.path.join(suite, "..", log_name), "wb") as log:
        log.write(output)
    text = re.sub(r"\x1b\[[0-9;]*m", "", output.decode(errors="replace"))
    errors = re.findall(r"^\[err\]: (.*?)( in tests/.*)?$", text, re.M)
    # An error without a test's file is an exception between tests. It skips the rest of its server's tests.
    ended = "done]" in text and "[exception]" not in text and all(file for _, file in errors)
    return len(re.findall(r"^\[ok\]", text, re.M)), [test for test, _ in errors], ended


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True)
    parser.add_argument("units", nargs="*", help="; ".join([*UNITS, *VALKEY_UNITS, *FOLLOWER_UNITS]))
    arguments = parser.parse_args()
    folder = os.path.join(ROOT, "build", "redis-suite")
    os.makedirs(folder, exist_ok=True)
    meant = differences()
    wrong = 0
    for unit in arguments.units or [*UNITS, *VALKEY_UNITS, *FOLLOWER_UNITS]:
        left_out = meant.get(unit, [])
        run_unit = (run_at_follower if unit in FOLLOWER_UNITS else run_of_valkey if unit in VALKEY_UNITS
                    else run_of_redis)
        passed, failed, ended = run_unit(folder, arguments.server, unit, left_out)
        failed = [test for test in failed if test not in left_out]
        wrong += len(failed) + (not ended) + (not passed)
        print(f"{unit}: {passed} passed, {len(failed)} failed, {len(left_out)} left out"
              f"{'' if ended else ', and it did not end'}", flush=True)
        for test in failed:
            print(f"    {test}", flush=True)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
