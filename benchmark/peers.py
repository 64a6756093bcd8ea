# SPDX-License-Identifier: Apache-2.0
"""The measured systems: how each is started, asked and ended.

A row of PEERS has a system's name, what an answered write means there, and how to start it. Each
process has its own folder on the measured disk and ends with this process.
"""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from command_lines import ALWAYS, kvorum_command, redis_command

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
from kvorum_cluster import Client, ReplyError, die_with_parent, free_port, wait_until  # noqa: E402, F401
from kvorum_slow import SlowDisk, throttled  # noqa: E402, F401
from kvorum_tls import Authority  # noqa: E402

PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
TICKS_PER_S = os.sysconf("SC_CLK_TCK")
SERVE_S = 600.0  # a start that loads much data
LOG_TAIL_CHARS = 2000


def ask(port, *argv):
    """The reply, or None if there is none."""
    try:
        with Client(port, timeout=2.0) as client:
            return client(*argv)
    except (OSError, ReplyError):
        return None


def used(port):
    fields = ask(port, "INFO", "memory").decode().split("\r\n")
    return int(next(field for field in fields if field.startswith("used_memory:")).split(":")[1])


def resident_mib(pid):
    with open(f"/proc/{pid}/statm") as statm:
        return int(statm.read().split()[1]) * PAGE_BYTES / 2**20


class System:
    """Processes in a folder, and the port for clients. `serving`: returns that port, or None while
    no node serves. `after`: a command that must follow a write before the write counts as
    answered. `knows_all`: more commands than SET and GET."""

    def __init__(self, parent_folder):
        self.folder = tempfile.mkdtemp(prefix="kvorum-bench-", dir=parent_folder)
        self.commands = []
        self.processes = []
        self.port = None
        self.serving = None
        self.after = None
        self.knows_all = True
        self.authority = None
        self.tls_ports = {}  # by the plain port of the same process

    def tls_options(self, port):
        """For the process with that plain port: a second port, with TLS."""
        self.authority = self.authority or Authority(self.folder)
        self.tls_ports[port] = free_port()
        return ["--tls-port", self.tls_ports[port], "--tls-auth-clients", "no",
                *self.authority.options(self.authority.issue("server"))]

    def start(self, argv):
        self.commands.append([str(word) for word in argv])
        self.processes.append(self.spawn(len(self.processes)))

    def spawn(self, number):
        folder = os.path.join(self.folder, str(number))
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(self.folder, f"{number}.log"), "ab") as log:
            return subprocess.Popen(self.commands[number], stdout=log, stderr=log, cwd=folder,
                                    preexec_fn=die_with_parent)

    def serve(self, serving, pause=0.02):
        self.serving = serving
        self.port = wait_until(lambda: serving() or self.check_running(), "a server that serves", SERVE_S, pause)

    def check_running(self) -> None:
        for number, process in enumerate(self.processes):
            if process.poll() is not None:
                log = Path(self.folder, f"{number}.log").read_text(errors="replace")
                raise RuntimeError(f"a server has exited with code {process.returncode}:\n{log[-LOG_TAIL_CHARS:]}")

    def pids(self):
        """The started processes and their children."""
        found = []
        for process in self.processes:
            found.append(process.pid)
            with open(f"/proc/{process.pid}/task/{process.pid}/children") as children:
                found += map(int, children.read().split())
        return found

    def cpu_seconds(self):
        return sum(self.cpu_seconds_each())

    def cpu_seconds_each(self) -> list[float]:
        each = []
        for pid in self.pids():
            with open(f"/proc/{pid}/stat") as stat:
                fields = stat.read().rsplit(")", 1)[1].split()
            each.append((int(fields[11]) + int(fields[12])) / TICKS_PER_S)
        return each

    def rss_mib(self):
        """The memory of each process."""
        return [resident_mib(pid) for pid in self.pids()]

    def missing(self, keys, sizes):
        """How many keys are missing, or have a length that was never written."""
        with Client(self.port, timeout=30.0) as client:
            values = client.pipeline([("GET", key) for key in keys])
        return sum(1 for value in values if not isinstance(value, bytes) or len(value) not in sizes)

    def kill(self):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()

    def close(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


def started(make):
    """make(system), and the system. If make fails, no process is left."""
    def start(parent_folder):
        system = System(parent_folder)
        try:
            make(system)
            return system
        except BaseException:
            system.close()
            raise
    return start


def local_members(count):
    return {number: ("127.0.0.1", free_port(), free_port()) for number in range(1, count + 1)}


def kvorum(binary, nodes, *extra, tls=False, at_follower=False):
    def make(system):
        members = local_members(nodes)
        ports = [port for _, port, _ in members.values()]
        proxies = {port: free_port() for port in ports if at_follower}
        for number, port in zip(members, ports):
            system.start(kvorum_command(binary, number, members, *extra, *(system.tls_options(port) if tls else ()),
                                        *(("--proxy-port", proxies[port]) if at_follower else ())))

        def leader():
            for port in ports:
                role = ask(port, "ROLE")
                # A leader that serves: it has followers and a term of its own.
                if role and role[0] == b"master" and ask(port, "EXISTS", "kvorum-bench") is not None:
                    return next((proxy for other, proxy in proxies.items() if other != port), port)
            return None
        system.serve(leader)
    return started(make)


def raft_nodes(port):
    """The reply of RAFT NODES on that port: fields by id. The leader's is the most complete."""
    nodes = [dict(zip(node[::2], node[1::2])) for node in ask(port, "RAFT", "NODES") or []]
    return {node[b"id"]: node for node in nodes}


def roofline(binary):
    def make(system):
        port = free_port(3)  # the followers listen on the next two
        system.knows_all = False
        system.start([binary, "--port", port, "--dir", "."])
        system.serve(lambda: port if ask(port, "PING") == "PONG" else None)
    return started(make)


def read_limit(bin_folder: str) -> "Peer":
    """For in_turn.py: a server without data that answers each batch after one echo."""
    def make(system: System) -> None:
        port = free_port(2)  # the echo listens on the next one
        system.knows_all = False
        system.start([os.path.join(os.path.abspath(bin_folder), "kvorum-roofline"), "--role", "reads", "--port", port])
        system.serve(lambda: port if ask(port, "PING") == "OK" else None)
    return Peer("read-limit", "The limit: one echo", "nowhere", started(make))


def redis(command, *extra, replicas=0, after=None, tls=False):
    """redis-server or valkey-server, alone or with synchronized replicas."""
    def make(system):
        port = free_port()
        system.after = after
        common = ["--repl-diskless-sync-delay", "0", *extra]
        system.start(redis_command(command, port, *common, *(system.tls_options(port) if tls else ())))
        system.serve(lambda: port if ask(port, "PING") == "PONG" else None)
        for _ in range(replicas):
            system.start(redis_command(command, free_port(), "--replicaof", f"127.0.0.1 {port}", *common))

        def in_step():
            info = ask(port, "INFO", "replication") or b""
            return info.count(b"state=online") == replicas
        if replicas:
            wait_until(in_step, "replicas")
            # WAITAOF waits for a replica that is still rewriting its first file.
            if after:
                wait_until(lambda: ask(port, "SET", "kvorum-bench", "1") and
                           ask(port, *after.split()) is not None, after)
    return started(make)


class Peer:
    """`promise`: what an answered write means. `quick`: part of --quick."""

    def __init__(self, name, title, promise, start, quick=True):
        self.name = name
        self.title = title
        self.promise = promise
        self.start = start
        self.quick = quick


EVERYSEC = ("--appendonly", "yes", "--appendfsync", "everysec")


def tls_peers(bin_folder, newer):
    """For in_turn.py: systems that get the loads of redis-benchmark over TLS."""
    server = os.path.join(os.path.abspath(bin_folder), "kvorum-server")
    rows = [Peer("kvorum-1-tls", "Kvorum, 1 node, TLS", "on the disk", kvorum(server, 1, tls=True)),
            Peer("kvorum-3-tls", "Kvorum, 3 nodes, TLS", "on 2 of 3 disks", kvorum(server, 3, tls=True))]
    return rows + [Peer(f"{name}-always-tls", f"{name}, always, TLS", "on the disk", redis(command, *ALWAYS, tls=True))
                   for name, command in {"redis7": ["redis-server"], **newer}.items()]


def audit_peers(bin_folder: str) -> list[Peer]:
    """For in_turn.py: three nodes, each with an audit log beside its data."""
    server = os.path.join(os.path.abspath(bin_folder), "kvorum-server")
    return [Peer(f"kvorum-3-audit-{level}", f"`audit-level {level}`", "on 2 of 3 disks",
                 kvorum(server, 3, "--audit-file", "audit.jsonl", "--audit-level", level))
            for level in ("admin", "all")]


def peers(bin_folder, newer):
    """All systems. `newer`: commands of newer servers by name, see newer_servers.py."""
    server = os.path.join(os.path.abspath(bin_folder), "kvorum-server")
    redis7 = ["redis-server"]
    rows = [
        Peer("kvorum-3", "Kvorum, 3 nodes", "on 2 of 3 disks", kvorum(server, 3)),
        Peer("kvorum-3-lease", "Kvorum, 3 nodes, lease reads", "on 2 of 3 disks",
             kvorum(server, 3, "--read-mode", "lease"), quick=False),
        Peer("kvorum-3-follower", "Kvorum, 3 nodes, at a follower", "on 2 of 3 disks",
             kvorum(server, 3, at_follower=True), quick=False),
        Peer("kvorum-1", "Kvorum, 1 node", "on the disk", kvorum(server, 1)),
        Peer("roofline", "Roofline, 3 nodes", "on 2 of 3 disks",
             roofline(os.path.join(os.path.abspath(bin_folder), "kvorum-roofline"))),
        Peer("redis7-none", "Redis 7, no persistence", "in memory", redis(redis7)),
        Peer("redis7-everysec", "Redis 7, everysec", "on the disk within a second or two",
             redis(redis7, *EVERYSEC)),
        Peer("redis7-always", "Redis 7, always", "on the disk", redis(redis7, *ALWAYS)),
        Peer("redis7-wait", "Redis 7, 3 nodes, WAIT 1", "in the memory of 2",
             redis(redis7, replicas=2, after="WAIT 1 0")),
    ]
    for name, title in (("redis8", "Redis 8"), ("valkey", "Valkey 9")):
        if name not in newer:
            continue
        command = newer[name]
        rows += [
            Peer(f"{name}-none", f"{title}, no persistence", "in memory", redis(command), quick=False),
            Peer(f"{name}-always", f"{title}, always", "on the disk", redis(command, *ALWAYS)),
            Peer(f"{name}-waitaof", f"{title}, 3 nodes, WAITAOF 1 1", "on the disks of 2",
                 redis(command, *ALWAYS, replicas=2, after="WAITAOF 1 1 0"), quick=name == "valkey"),
        ]
    return rows
