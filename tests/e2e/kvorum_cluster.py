# SPDX-License-Identifier: Apache-2.0
"""Real kvorum-server processes for tests, and a small RESP client. Standard library only.

    with Cluster("build/release/bin/kvorum-server", nodes=3) as cluster:
        leader = cluster.wait_for_leader()
        with cluster.client(leader) as client:
            client("SET", "key", "value")
        cluster.kill(leader)                      # kill -9
        cluster.start(leader)

Nodes use free ports of 127.0.0.1 and a temporary folder. They end with the block, or with the
process that started them. After an exception or a failed test, the folder stays, and the ends of the
logs are printed.
"""
import ctypes
import functools
import os
import pathlib
import random
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request
import weakref

PATIENCE_S = 30.0  # for work of about a second, on a busy machine
# A busy machine stalls a node for longer than the shipped election timeout, and its leader then hands over.
PATIENT_ELECTION_MS = 2000
SECRET = "what-all-nodes-of-a-test-know"
_root = pathlib.Path(__file__).resolve().parents[2]
VERSION = re.search(r"project\(kvorum VERSION (\S+)", _root.joinpath("CMakeLists.txt").read_text("utf-8"))[1]
_features = _root.joinpath("store/keyspace/feature.h").read_text("utf-8")
# The newest feature level, and the release that brings it.
LEVEL, RELEASE = max((int(level), name) for level, name in re.findall(r'^ +\{(\d+),\s+"([\d.]+)",', _features, re.M))
MINIMUM_LEVEL = int(re.search(r"kMinimumLevel = (\d+)", _features)[1])
PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None, use_errno=True)
PORTS = range(20000, 32000)  # below the ports of outgoing connections
PORTS_PER_BLOCK = 50
_port_claims = []
_spare_ports = []
_ports_lock = threading.Lock()


def _claim_ports():
    """A stopped node's port looks free. So tests that run at the same time own whole blocks of ports, each
    by a name in the abstract socket namespace, which the kernel releases when the process ends."""
    firsts = list(PORTS[::PORTS_PER_BLOCK])
    for first in random.SystemRandom().sample(firsts, len(firsts)):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0kvorum-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        _port_claims.append(claim)
        return list(range(first, first + PORTS_PER_BLOCK))
    raise OSError("all blocks of ports are taken")


def _is_unused(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_port(count=1):
    """The first of `count` consecutive unused ports that no other test, and no other call, gets."""
    with _ports_lock:
        while True:
            if len(_spare_ports) < count:
                _spare_ports[:] = _claim_ports()
            ports = [_spare_ports.pop(0) for _ in range(count)]
            if all(map(_is_unused, ports)):
                return ports[0]


def wait_until(condition, what, patience=PATIENCE_S, pause=0.02):
    """Polls until condition() is true and returns its value. Raises if that takes too long. A node
    that is still starting refuses the connection or says LOADING. Both mean "not yet"."""
    deadline = time.monotonic() + patience
    while True:
        try:
            value = condition()
        except ReplyError as error:
            if error.word != "LOADING":
                raise
            value = None
        except (ConnectionRefusedError, ConnectionResetError, urllib.error.URLError):
            value = None
        if value:
            return value
        if time.monotonic() > deadline:
            raise TimeoutError(f"after {patience:.0f} s still not: {what}")
        time.sleep(pause)


def die_with_parent():
    """For Popen's preexec_fn: the child gets SIGKILL when this process ends for any reason.

    The kernel watches the thread that started the child. So only the main thread may use this.
    """
    if threading.current_thread() is threading.main_thread():
        _libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


@functools.cache
def is_sanitized(program):
    with open(program, "rb") as file:
        return re.search(rb"__[at]san_init", file.read()) is not None


def limited_to(program, data_bytes):
    """For Popen's preexec_fn: like die_with_parent, and sets RLIMIT_DATA unless `data_bytes` is None.
    Skips the test if `program` has a sanitizer, which cannot start under such a limit."""
    if data_bytes is None:
        return die_with_parent
    if is_sanitized(program):
        raise unittest.SkipTest("a sanitizer needs unlimited address space")

    def prepare():
        die_with_parent()
        resource.setrlimit(resource.RLIMIT_DATA, (data_bytes, data_bytes))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    return prepare


class ReplyError(Exception):
    """An error reply. `word` is its first word: MOVED, CLUSTERDOWN, INDOUBT, ERR..."""

    @property
    def word(self):
        return str(self).split(" ", 1)[0]


class ReplyMismatch(Exception):
    """Replies are corrupt, or cannot be matched with requests. Unlike an OSError, no fault explains this."""


class Client:
    """One connection. Replies: bytes, str for simple strings, int, float, bool, None, list, dict.

    Raises ReplyError for an error reply, and OSError (ConnectionError, TimeoutError) for a lost
    connection. After an OSError, it is unknown whether the command was executed.
    """

    def __init__(self, port, host="127.0.0.1", timeout=10.0, tls=None, session=None):
        """`tls`: an ssl.SSLContext. `session`: one of its sessions, to be resumed."""
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host, session=session)
        self.stream = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.stream.close()
        self.socket.close()

    def __call__(self, *argv):
        self.send(argv)
        reply = self.read()
        if isinstance(reply, ReplyError):
            raise reply
        return reply

    def pipeline(self, commands):
        """Sends all commands at once. Returns error replies in the list instead of raising them."""
        self.socket.sendall(b"".join(self.encode(argv) for argv in commands))
        return [self.read() for _ in commands]

    def send(self, argv):
        self.socket.sendall(self.encode(argv))

    @staticmethod
    def encode(argv):
        words = [w if isinstance(w, bytes) else str(w).encode() for w in argv]
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)

    def line(self):
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server has closed the connection")
        return line[:-2]

    def exactly(self, count):
        data = self.stream.read(count + 2)
        if len(data) != count + 2:
            raise ConnectionError("the server has closed the connection")
        return data[:-2]

    def read(self):
        line = self.line()
        kind, rest = line[:1], line[1:]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            return ReplyError(rest.decode(errors="replace"))
        if kind in b":(":
            return int(rest)
        if kind == b"$":
            return None if rest == b"-1" else self.exactly(int(rest))
        if kind == b"=":
            return self.exactly(int(rest))[4:]
        if kind == b"!":
            return ReplyError(self.exactly(int(rest)).decode(errors="replace"))
        if kind in b"*~>":
            return None if rest == b"-1" else [self.read() for _ in range(int(rest))]
        if kind == b"%":
            return {self.read(): self.read() for _ in range(int(rest))}
        if kind == b"_":
            return None
        if kind == b",":
            return float(rest)
        if kind == b"#":
            return rest == b"t"
        raise ReplyMismatch(f"no RESP: {line!r}")


class RawClient(Client):
    """A Client that can also return a reply byte for byte."""

    parts = None  # during read_raw

    def line(self):
        return self.keep(super().line())

    def exactly(self, count):
        return self.keep(super().exactly(count))

    def keep(self, data):
        if self.parts is not None:
            self.parts += data, b"\r\n"
        return data

    def read_raw(self):
        """(the reply, its bytes)"""
        self.parts = []
        try:
            return self.read(), b"".join(self.parts)
        finally:
            self.parts = None


class ClusterClient:
    """Follows MOVED from any node. Repeats a command that certainly had no effect, for up to
    `patience` seconds. Raises a lost connection, because the command may have been executed."""

    def __init__(self, ports, patience=PATIENCE_S, open_client=Client):
        self.open_client = open_client
        self.ports = list(ports)
        self.patience = patience
        self.client = None
        self.moved = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.client:
            self.client.close()
            self.client = None

    def connect(self, port=None):
        self.close()
        deadline = time.monotonic() + self.patience
        while True:
            try:
                self.client = self.open_client(port or random.choice(self.ports))
                return
            except OSError:
                port = None
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.01)

    def __call__(self, *argv):
        deadline = time.monotonic() + self.patience
        while True:
            if not self.client:
                self.connect()
            try:
                return self.client(*argv)
            except ReplyError as error:
                if time.monotonic() > deadline:
                    raise
                if error.word == "MOVED":
                    self.moved += 1
                    self.connect(int(str(error).rsplit(":", 1)[1]))
                elif error.word in ("CLUSTERDOWN", "TRYAGAIN", "LOADING"):
                    time.sleep(0.01)
                else:
                    raise
            except OSError:
                self.close()
                raise


class Node:
    def __init__(self, number, folder):
        self.number = number
        self.host = "127.0.0.1"  # where Cluster.client and Cluster.page connect
        self.port = free_port()
        self.proxy_port = free_port()
        self.peer_port = free_port()
        self.metrics_port = free_port()
        self.dir = os.path.join(folder, f"node-{number}")
        self.log = os.path.join(folder, f"node-{number}.log")
        self.process = None
        self.starts_at = None  # where its log says whether it has finished its start

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None


class ResultWithLogs(unittest.TextTestResult):
    """A cluster that `enterContext` has opened does not see the test's exception. So this result tells it."""

    def _report(self):
        for cluster in Cluster.entered:
            cluster.report_failure()

    def addError(self, test, err):
        self._report()
        super().addError(test, err)

    def addFailure(self, test, err):
        self._report()
        super().addFailure(test, err)

    def addSubTest(self, test, subtest, err):
        if err is not None:
            self._report()
        super().addSubTest(test, subtest, err)


unittest.TextTestRunner.resultclass = ResultWithLogs


class Cluster:
    """Nodes have the numbers 1 to n. `data_limit`: RLIMIT_DATA of each node, in bytes.

    Their election timeout is PATIENT_ELECTION_MS, unless `options` has another. `patient=False` keeps the
    shipped one, for tests of elections, pauses and defaults, and for benchmarks.
    """

    entered = weakref.WeakSet()

    def __init__(self, server, nodes=3, options=(), start=True, folder=None, data_limit=None, patient=True):
        self.data_limit = data_limit
        # A variable also reaches the nodes of subclasses that have their own arguments.
        self.variables = {"KVORUM_ELECTION_TIMEOUT": str(PATIENT_ELECTION_MS)} if patient else {}
        self.server = os.path.abspath(server)
        self.options = list(options)
        self.own_folder = folder is None
        self.folder = folder or tempfile.mkdtemp(prefix="kvorum-test-")
        self.nodes = {n: Node(n, self.folder) for n in range(1, nodes + 1)}
        self.start_at_once = start
        self.has_failed = False

    def __enter__(self):
        Cluster.entered.add(self)
        try:
            if self.start_at_once:
                self.start_all()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, *_):
        Cluster.entered.discard(self)
        try:
            # Only a normal exit makes a sanitizer check for leaks.
            if kind is None and self.running() and is_sanitized(self.server):
                self.terminate_all()
        finally:
            self.kill_all()
        if kind is not None:
            self.report_failure()
        elif self.own_folder and not self.has_failed:
            shutil.rmtree(self.folder, ignore_errors=True)

    def report_failure(self):
        self.has_failed = True
        for node in self.nodes.values():
            print(f"---- end of {node.log}", file=sys.stderr)
            print(self.log_tail(node.number), file=sys.stderr)

    # ---- processes ------------------------------------------------------------------------------

    def arguments(self, number):
        node = self.nodes[number]
        members = " ".join(f"{n.number}=127.0.0.1:{n.port}@{n.peer_port}"
                           for n in self.nodes.values())
        if len(self.nodes) == 1:
            members = ""
        arguments = [self.server, "--node-id", str(number), "--dir", node.dir,
                     "--port", str(node.port), "--proxy-port", str(node.proxy_port),
                     "--metrics-port", str(node.metrics_port), "--cluster-secret", SECRET]
        if members:
            arguments += ["--cluster-nodes", members]
        return arguments + [str(option) for option in self.options]

    def start(self, number, *more):
        """Starts a stopped node. `more`: options for this start only."""
        node = self.nodes[number]
        assert not node.running, f"node {number} runs already"
        os.makedirs(node.dir, exist_ok=True)
        with open(node.log, "ab") as log:
            node.starts_at = os.path.getsize(node.log)
            node.process = subprocess.Popen(
                self.arguments(number) + list(more), stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, start_new_session=True, env=os.environ | self.variables,
                preexec_fn=limited_to(self.server, self.data_limit))

    def start_all(self):
        for number, node in self.nodes.items():
            if not node.running:
                self.start(number)

    def kill(self, number):
        """Sends SIGKILL and waits for the end."""
        self.signal(number, signal.SIGKILL)
        self.nodes[number].process.wait()

    def kill_all(self):
        """Kills all nodes, as nearly at the same time as possible."""
        running = [n for n in self.nodes.values() if n.running]
        for node in running:
            node.process.kill()
        for node in running:
            node.process.wait()

    def terminate(self, number, patience=PATIENCE_S):
        """Sends SIGTERM. Returns the exit code."""
        self.signal(number, signal.SIGTERM)
        return self.nodes[number].process.wait(patience)

    def terminate_all(self):
        """Sends SIGTERM to all nodes, paused ones too. Raises unless each exits cleanly."""
        running = [node for node in self.nodes.values() if node.running]
        for node in running:
            node.process.send_signal(signal.SIGCONT)
            node.process.terminate()
        for node in running:
            code = node.process.wait(PATIENCE_S)
            # A process that has just started does not handle the signal yet.
            assert code in (0, -signal.SIGTERM), f"exit code {code}:\n{self.log_tail(node.number)}"

    def pause(self, number):
        self.signal(number, signal.SIGSTOP)

    def resume(self, number):
        self.signal(number, signal.SIGCONT)

    def signal(self, number, what):
        assert self.nodes[number].running, f"node {number} does not run"
        self.nodes[number].process.send_signal(what)

    def running(self):
        return [number for number, node in list(self.nodes.items()) if node.running]

    def log_tail(self, number, lines=20):
        try:
            with open(self.nodes[number].log, errors="replace") as log:
                return "".join(log.readlines()[-lines:])
        except FileNotFoundError:
            return "(none)"

    def wait_for_log(self, number, text):
        """Returns the end of the log once it contains the text. The node writes its log in a separate
        thread, so a line can appear after the reply or the metric that follows the same event."""
        return wait_until(lambda: text in (tail := self.log_tail(number, 1000)) and tail,
                          f"'{text}' in the log of node {number}")

    # ---- clients --------------------------------------------------------------------------------

    def client(self, number, proxy=False, timeout=10.0):
        node = self.nodes[number]
        return Client(node.proxy_port if proxy else node.port, node.host, timeout)

    def cluster_client(self, patience=PATIENCE_S):
        return ClusterClient([n.port for n in self.nodes.values()], patience)

    def page(self, number, path="/metrics", method="GET"):
        """(status, body, content type) of a page on the node's metrics port."""
        node = self.nodes[number]
        request = urllib.request.Request(f"http://{node.host}:{node.metrics_port}{path}", method=method)
        try:
            with urllib.request.urlopen(request, timeout=10) as reply:
                return reply.status, reply.read().decode(), reply.headers["Content-Type"]
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode(), error.headers["Content-Type"]

    # ---- who leads ------------------------------------------------------------------------------

    def leader(self):
        """The number of the node that says it leads and can serve, or None."""
        for number in self.running():
            try:
                with self.client(number, timeout=1.0) as client:
                    if client("ROLE")[0] == b"master":
                        client("EXISTS", "kvorum-test-probe")
                        return number
            except (OSError, ReplyError):
                continue
        return None

    def wait_for_leader(self, patience=PATIENCE_S):
        wait_until(self.leader, "a leader that serves", patience)
        self.finish_starts()
        return wait_until(self.leader, "a leader that serves", patience)

    def wait_for_health(self):
        """A new follower reports a problem until it has caught up, although it knows the leader."""
        def is_healthy(number):
            with self.client(number) as client:
                reply = client("RAFT", "INFO")
            return reply[reply.index(b"problems") + 1] == b"none"
        wait_until(lambda: all(map(is_healthy, self.running())), "health")

    def finish_starts(self):
        """Two nodes can elect a leader while the third still starts. Gives each new process some time to hear
        of the leader. In some tests a node never does."""
        deadline = time.monotonic() + 5
        for number, node in list(self.nodes.items()):
            is_new, node.starts_at = node.starts_at is not None, None
            while is_new and node.running and time.monotonic() < deadline and not self.has_started(number):
                time.sleep(0.01)

    def has_started(self, number):
        """Whether the node knows a leader and has applied what it knows to be committed. A new shard begins
        at feature level 1, and serves only after its first raise."""
        try:
            with self.client(number, timeout=1.0) as client:
                reply = client("RAFT", "INFO")
        except OSError:
            return False
        except ReplyError as error:
            return error.word != "LOADING"  # the node serves, but tells nothing without a password
        info = dict(zip(reply[::2], reply[1::2], strict=True))
        level_will_rise = info[b"feature_level"] == 1 and not 0 < info[b"feature_level_max"] < MINIMUM_LEVEL
        return bool(info[b"leader"]) and info[b"applied_index"] >= info[b"commit_index"] and not level_will_rise

    def wait_for_follower(self, patience=PATIENCE_S):
        """A running node that is connected to the leader."""
        def follower():
            leader = self.leader()
            for number in self.running():
                if not leader or number == leader:
                    continue
                try:
                    with self.client(number, timeout=1.0) as client:
                        role = client("ROLE")
                        if role[0] == b"slave" and int(role[2]) == self.nodes[leader].port:
                            return number
                except (OSError, ReplyError):
                    continue
            return None
        self.finish_starts()
        return wait_until(follower, "a follower of the leader", patience)


class Writer(threading.Thread):
    """Writes ascending numbers under its own keys until stopped. Remembers what was acknowledged,
    and the longest pause. After an error in `forgives`, the outcome is unknown, so it repeats the
    same write."""

    def __init__(self, cluster, forgives=(OSError,)):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.forgives = forgives
        self.ending = threading.Event()
        self.acknowledged = 0
        self.unknown = 0
        self.pause = 0.0
        self.failure = None
        self.start()

    def run(self):
        last = time.monotonic()
        client = self.cluster.cluster_client()
        while not self.ending.is_set():
            number = self.acknowledged + 1
            try:
                client.ports = [self.cluster.nodes[n].port for n in self.cluster.running()]
                if client("SET", f"key:{number}", number) != "OK":
                    raise AssertionError("SET says something else than OK")
            except self.forgives:
                self.unknown += 1
                continue
            except Exception as failure:  # the caller of stop() shows it
                self.failure = failure
                return
            now = time.monotonic()
            self.pause = max(self.pause, now - last)
            last = now
            self.acknowledged = number
            time.sleep(0.001)
        client.close()

    def stop(self, at_least=1):
        """Stops writing. Checks that every acknowledged write is there, and that there were
        enough."""
        self.ending.set()
        self.join()
        if self.failure:
            raise self.failure
        assert self.acknowledged >= at_least, f"only {self.acknowledged} writes were acknowledged"
        with self.cluster.client(self.cluster.wait_for_leader()) as client:
            for first in range(1, self.acknowledged + 1, 500):
                numbers = range(first, min(first + 500, self.acknowledged + 1))
                replies = client.pipeline([("GET", f"key:{n}") for n in numbers])
                assert replies == [str(n).encode() for n in numbers], f"a write behind key:{first} is lost"
        print(f"  {self.acknowledged} writes acknowledged, {self.unknown} unknown")
