#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs released client libraries, and libraries with Lua scripts, against three real nodes.

    run.py --server build/release/bin/kvorum-server [client or library ...]

Without names, it runs all of them. Builds happen in copies of the folders, so the tree stays clean.
README.md in this folder says more.
"""
import argparse
import contextlib
import itertools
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
from balanced_systems import BalancedKvorum, BalancedSystem, BalancedValkey  # noqa: E402
from kvorum_cluster import Cluster, free_port  # noqa: E402
from kvorum_groups import SLOTS, Groups  # noqa: E402
from kvorum_tls import TlsCluster  # noqa: E402

DEADLINE_S = 60
BALANCED_DEADLINE_S = 120
LARGE_QUEUE_DEADLINE_S = 600


def build(command, folder):
    subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)


def node(folder, program="client.js"):
    def prepare(folder):
        build(["npm", "install", "--no-audit", "--no-fund", "--silent"], folder)
        return ["node", os.path.join(folder, program)]
    return folder, prepare


def python(program, requirements="requirements.txt", interpreter=sys.executable):
    """Each file of requirements has its own environment."""
    def prepare(folder):
        venv = os.path.join(folder, "venv-" + requirements.removesuffix(".txt"))
        build([interpreter, "-m", "venv", venv], folder)
        build([f"{venv}/bin/pip", "install", "--quiet", "--requirement", requirements], folder)
        return [f"{venv}/bin/python", os.path.join(folder, program)]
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

# These run behind HAProxy only. They work until the end of their standard input, which follows the fault.
BALANCED_ONLY = {
    "bullmq-drain": node("libraries/node", "bullmq_drain.js"),
    "nchan": debian("libraries/python", "/usr/bin/python3", "nchan.py", "nginx", "libnginx-mod-nchan"),
    "patterns-go-redis": ("go-patterns", go_redis),
    "patterns-ioredis": node("ioredis", "patterns.js"),
    "patterns-redis-py": python("patterns.py"),
    "portalocker": python("portalocker_lock.py"),
    "redisson": ("libraries/redisson", jedis),
    "socket.io": node("libraries/node", "socket_io.js"),
}

# These use FT.* through a proxy port. They too work until the end of their standard input.
SEARCHING = {
    "langgraph": python("search_langgraph.py", "requirements-search.txt"),
    "redis-om-node": node("libraries/node", "redis_om.js"),
    "redis-om-python": python("search_redis_om.py", "requirements-search.txt"),
    "redisvl": python("search_redisvl.py", "requirements-search.txt"),
    # These have no release for Python 3.14.
    "langchain-redis": python("search_langchain.py", "requirements-langchain.txt", "/usr/bin/python3"),
    "llamaindex": python("search_llamaindex.py", "requirements-llamaindex.txt", "/usr/bin/python3"),
}
# The settings that a program needs with several shards.
SPLIT_COMMANDS = ("--proxy-split-commands", "yes")
FOR_SHARDS = {"langchain-redis": SPLIT_COMMANDS, "redis-om-python": SPLIT_COMMANDS,
              "langgraph": (*SPLIT_COMMANDS, "--proxy-split-transactions", "yes")}
PROGRAMS = CLIENTS | LIBRARIES | BALANCED_ONLY | SEARCHING

# These check that each command takes effect exactly once. No server can provide that on a connection that breaks
# with a command in flight, so HAProxy sends them no connection to the leader that will be killed.
NEED_EVERY_REPLY = LIBRARIES.keys() - {"ioredis-users"}

# In one mode, these programs ask a node for the leader, as they would ask Redis Sentinel.
BY_SENTINEL = ["redis-py", "ioredis", "go-redis", "jedis"]
# These refuse a port whose ROLE is not that of a Sentinel. Their third argument is then a node's sentinel-port.
BY_SENTINEL_PORT = ["redis-rs"]
# These also run against nodes that speak TLS alone. Their third argument is then the authority's file.
WITH_TLS = ["redis-cli", "redis-py", "ioredis", "go-redis", "jedis"]


def prepare(name, scratch):
    return prepare_program(PROGRAMS[name], scratch)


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


def run_program(command: list[str], fault: Callable[[], None], deadline_s: float = DEADLINE_S,
                **options: Any) -> tuple[int, list[str]]:
    """Returns the exit code and the output. Calls `fault` a second after READY. `options` are for Popen."""
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True, **options)
    watchdog = threading.Timer(deadline_s, end_all, [process])
    watchdog.start()
    lines = []
    try:
        for line in filter(None, map(str.strip, process.stdout)):
            lines.append(line)
            if line == "READY":
                time.sleep(1)
                fault()
                if process.stdin:
                    process.stdin.close()
        return process.wait(), lines
    finally:
        watchdog.cancel()
        end_all(process)


class SentinelPorts(Cluster):
    """The nodes share an address, so each has another sentinel-port."""

    def __init__(self, server):
        super().__init__(server)
        self.sentinel_ports = {number: free_port() for number in self.nodes}

    def arguments(self, number):
        return [*super().arguments(number), "--sentinel-port", str(self.sentinel_ports[number])]


def run_client(command, mode, server):
    """Runs one client against a new cluster. The leader is killed a second after READY."""
    mode, _, tls = mode.partition("+")
    kind = SentinelPorts if mode == "sentinel-port" else Cluster
    with (TlsCluster(server, options=["--tls-auth-clients", "no"], patient=False) if tls
          else kind(server, patient=False)) as cluster:
        more = [cluster.authority.cert] if tls else []
        leader = cluster.wait_for_leader()
        follower = next(n for n in cluster.nodes if n != leader)
        node = cluster.nodes[follower]
        port = node.proxy_port if mode == "plain" else node.port
        if kind is SentinelPorts:
            more = [str(cluster.sentinel_ports[follower])]
        code, lines = run_program(command + [mode, str(port), *more], lambda: cluster.kill(leader),
                                  stdin=subprocess.PIPE)
        return verdict(code, lines)


def run_on_shards(name: str, command: list[str], server: str) -> tuple[bool, str]:
    """Runs one program on three shards. After READY, some slots go round all of them twice."""
    with Groups(server, first=3, options=FOR_SHARDS.get(name, ()), patient=False) as cluster:
        leaders = cluster.settle(3)

        def migrate() -> None:
            for source, target in itertools.pairwise([*leaders, *leaders, leaders[0]]):
                cluster.begin_migration(source, target, 0, SLOTS // 4)
                if (job := cluster.await_job(source))["state"] != "success":
                    raise RuntimeError(f"a migration has failed: {job}")
                time.sleep(0.5)

        follower = next(node for number, node in cluster.nodes.items() if number not in leaders)
        good, what = verdict(*run_program([*command, "plain", str(follower.proxy_port)], migrate, BALANCED_DEADLINE_S,
                                          stdin=subprocess.PIPE))
        return good and what.endswith(" errors=0"), what


def verdict(code: int, lines: list[str]) -> tuple[bool, str]:
    last = lines[-1] if lines else ""
    work = re.match(r"DONE \w+=(\d+)", last)
    return code == 0 and work is not None and int(work[1]) > 100, last or f"exit code {code}"


def run_balanced(name: str, command: list[str], mode: str, system: BalancedSystem) -> tuple[bool, str]:
    """Runs one program behind HAProxy. Prints its errors only if it fails, because each fault causes some."""
    fault = {"haproxy": lambda: None, "haproxy+kill": system.kill_leader, "haproxy+restart": system.restart_all}[mode]
    deadline_s = LARGE_QUEUE_DEADLINE_S if name == "bullmq-drain" else BALANCED_DEADLINE_S
    with system.running() as balancer, tempfile.TemporaryFile("w+") as stderr:
        if name == "redis-benchmark":
            return run_redis_benchmark(balancer.port)
        if mode == "haproxy+kill" and name in NEED_EVERY_REPLY:
            balancer.disable(system.leader)
        good, what = verdict(*run_program([*command, "plain", str(balancer.port)], fault, deadline_s,
                                          stdin=subprocess.PIPE, stderr=stderr))
        connections = balancer.connections()
        if good and sum(map(bool, connections)) < 2:
            good, what = False, "all connections went to one node:"
        if good and mode == "haproxy" and not what.endswith(" errors=0"):
            good, what = False, f"errors without a fault: {what}"
        if not good:
            stderr.seek(0)
            print(stderr.read()[-2000:], file=sys.stderr)
        return good, f"{what} connections={'/'.join(map(str, connections))}"


def run_redis_benchmark(port):
    """Through a proxy port only, because its --cluster mode refuses a cluster with one master."""
    command = ["redis-benchmark", "-p", str(port), "-t", "set,get,incr", "-n", "20000",
               "-P", "4", "-q"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S)
    text = (result.stdout + result.stderr).replace("\r", "\n")
    good = result.returncode == 0 and "rror" not in text
    return good, "set, get, incr" if good else text[-300:]


def direct_modes(name: str) -> list[str]:
    if name not in CLIENTS:
        return ["plain"] * (name in LIBRARIES or name in SEARCHING) + ["shards"] * (name in SEARCHING)
    modes = ["cluster", "plain"] + ["sentinel"] * (name in BY_SENTINEL) + ["sentinel-port"] * (name in BY_SENTINEL_PORT)
    return modes + [mode + "+tls" for mode in modes if name in WITH_TLS]


def balanced_modes(name: str) -> list[str]:
    if name == "redis-benchmark":
        return ["haproxy"]
    if name in SEARCHING:
        return ["haproxy+restart"]  # which makes each node build its indexes again
    # The other programs also work before and after the fault. This one drains its queue only once.
    return ["haproxy"] * (name == "bullmq-drain") + ["haproxy+kill", "haproxy+restart"]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    servers = parser.add_mutually_exclusive_group(required=True)
    servers.add_argument("--server")
    servers.add_argument("--valkey", help="a control run: this valkey-server is behind HAProxy instead")
    parser.add_argument("--mode", default="", help="only the modes that contain this text, such as haproxy")
    parser.add_argument("clients", nargs="*", default=[])
    arguments = parser.parse_args()
    names = arguments.clients or list(PROGRAMS) + ["redis-benchmark"]
    failed = 0
    with tempfile.TemporaryDirectory(prefix="kvorum-compat-") as scratch:
        for name in names:
            if arguments.valkey and name in SEARCHING:
                continue  # Valkey has no FT.* without a module.
            benchmark = name == "redis-benchmark"
            command = None if benchmark else prepare(name, scratch)
            direct = direct_modes(name) if arguments.server else []
            for mode in (mode for mode in direct + balanced_modes(name) if arguments.mode in mode):
                system = BalancedKvorum(arguments.server) if arguments.server else BalancedValkey(arguments.valkey)
                good, what = (run_on_shards(name, command, arguments.server) if mode == "shards"
                              else run_client(command, mode, arguments.server) if mode in direct
                              else run_balanced(name, command, mode, system))
                failed += not good
                print(f"{'ok' if good else 'FAILED':7} {name:16} {mode:16} {what}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
