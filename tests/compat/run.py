#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs released client libraries, and libraries with Lua scripts, against three real nodes.

    run.py --server build/release/bin/kvorum-server [client or library ...]

Without names, it runs all of them. Builds happen in copies of the folders, so the tree stays clean.
README.md in this folder says more.
"""
import argparse
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
from kvorum_cluster import Cluster  # noqa: E402
from kvorum_tls import TlsCluster  # noqa: E402

DEADLINE_S = 60


def build(command, folder):
    subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)


def node(folder, program="client.js"):
    def prepare(folder):
        build(["npm", "install", "--no-audit", "--no-fund", "--silent"], folder)
        return ["node", os.path.join(folder, program)]
    return folder, prepare


def python(program):
    def prepare(folder):
        build(["/usr/bin/python3", "-m", "venv", "venv"], folder)
        build(["venv/bin/pip", "install", "--quiet", "--requirement", "requirements.txt"], folder)
        return [os.path.join(folder, "venv/bin/python"), os.path.join(folder, program)]
    return "libraries/python", prepare


def debian(folder, language, program, *packages):
    def prepare(folder):
        if subprocess.run(["dpkg-query", "--show", *packages], capture_output=True).returncode:
            sys.exit("Please install these packages: " + " ".join(packages))
        return [language, os.path.join(folder, program)]
    return folder, prepare


def go_redis(folder):
    build(["go", "mod", "tidy"], folder)
    build(["go", "build", "-o", "client", "."], folder)
    return [os.path.join(folder, "client")]


def jedis(folder):
    build(["mvn", "-q", "compile", "dependency:copy-dependencies"], folder)
    return ["java", "-cp", f"{folder}/target/classes:{folder}/target/dependency/*", "Client"]


def redis_rs(folder):
    build(["cargo", "build", "--release", "--quiet"], folder)
    return [os.path.join(folder, "target/release/kvorum-compat-redis-rs")]


CLIENTS = {
    "redis-py": ("", lambda _: ["/usr/bin/python3", os.path.join(HERE, "redis_py.py")]),
    "redis-cli": ("", lambda _: ["bash", os.path.join(HERE, "redis_cli.sh")]),
    "ioredis": node("ioredis"),
    "node-redis": node("node-redis"),
    "go-redis": ("go-redis", go_redis),
    "jedis": ("jedis", jedis),
    "redis-rs": ("redis-rs", redis_rs),
}

# These use a proxy port only.
LIBRARIES = {
    "bullmq": node("libraries/node", "bullmq.js"),
    "celery": python("celery_tasks.py"),
    "django-redis": python("django_cache.py"),
    "ioredis-users": node("ioredis", "users.js"),
    "laravel": debian("libraries/laravel", "/usr/bin/php", "client.php",
                      "php-cli", "php-redis", "php-illuminate-cache", "php-illuminate-events",
                      "php-illuminate-queue", "php-illuminate-redis"),
    "rate-limiter": node("libraries/node", "rate_limiter.js"),
    "redis-py-lock": python("redis_lock.py"),
    "redlock": node("libraries/node", "redlock.js"),
    "sidekiq": debian("libraries/sidekiq", "/usr/bin/ruby", "client.rb", "ruby-sidekiq"),
}

# In one mode, these programs ask a node for the leader, as they would ask Redis Sentinel.
BY_SENTINEL = ["redis-py", "ioredis", "go-redis", "jedis", "redis-rs"]
# These also run against nodes that speak TLS alone. Their third argument is then the authority's file.
WITH_TLS = ["redis-cli", "redis-py", "ioredis", "go-redis", "jedis"]


def prepare(name, scratch):
    return prepare_program((CLIENTS | LIBRARIES)[name], scratch)


def prepare_program(program: tuple[str, Callable[..., list[str]]], scratch: str) -> list[str]:
    """Builds a copy of the program's folder. Returns its command."""
    source, make = program
    if not source:
        return make(None)
    folder = os.path.join(scratch, source)
    shutil.copytree(os.path.join(HERE, source), folder, dirs_exist_ok=True)
    return make(folder)


def end_all(process):
    """Kills the process and all that it has started."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


def run_program(command: list[str], fault: Callable[[], None], **options: Any) -> tuple[int, list[str]]:
    """Returns the exit code and the output. Calls `fault` a second after READY. `options` are for Popen."""
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True, **options)
    watchdog = threading.Timer(DEADLINE_S, end_all, [process])
    watchdog.start()
    lines = []
    try:
        for line in filter(None, map(str.strip, process.stdout)):
            lines.append(line)
            if line == "READY":
                time.sleep(1)
                fault()
        return process.wait(), lines
    finally:
        watchdog.cancel()
        end_all(process)


def run_client(command, mode, server):
    """Runs one client against a new cluster. The leader is killed a second after READY."""
    mode, _, tls = mode.partition("+")
    with TlsCluster(server, options=["--tls-auth-clients", "no"]) if tls else Cluster(server) as cluster:
        authority = [cluster.authority.cert] if tls else []
        leader = cluster.wait_for_leader()
        follower = next(n for n in cluster.nodes if n != leader)
        node = cluster.nodes[follower]
        port = node.proxy_port if mode == "plain" else node.port
        code, lines = run_program(command + [mode, str(port), *authority], lambda: cluster.kill(leader))
        last = lines[-1] if lines else ""
        work = re.match(r"DONE \w+=(\d+)", last)
        return code == 0 and work is not None and int(work[1]) > 100, last or f"exit code {code}"


def run_redis_benchmark(server):
    """Through a proxy port only, because its --cluster mode refuses a cluster with one master."""
    with Cluster(server, nodes=3) as cluster:
        port = cluster.nodes[cluster.wait_for_follower()].proxy_port
        command = ["redis-benchmark", "-p", str(port), "-t", "set,get,incr", "-n", "20000",
                   "-P", "4", "-q"]
        result = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S)
        text = (result.stdout + result.stderr).replace("\r", "\n")
        good = result.returncode == 0 and "rror" not in text
        return good, "set, get, incr" if good else text[-300:]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True)
    parser.add_argument("clients", nargs="*", default=[])
    arguments = parser.parse_args()
    names = arguments.clients or list(CLIENTS | LIBRARIES) + ["redis-benchmark"]
    failed = 0
    with tempfile.TemporaryDirectory(prefix="kvorum-compat-") as scratch:
        for name in names:
            benchmark = name == "redis-benchmark"
            command = None if benchmark else prepare(name, scratch)
            modes = ["cluster", "plain"] + ["sentinel"] * (name in BY_SENTINEL)
            modes += [mode + "+tls" for mode in modes if name in WITH_TLS]
            for mode in modes if name in CLIENTS else ["plain"]:
                good, what = (run_redis_benchmark(arguments.server) if benchmark
                              else run_client(command, mode, arguments.server))
                failed += not good
                print(f"{'ok' if good else 'FAILED':7} {name:16} {mode:12} {what}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
