#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How long clients wait when the leader dies, compared with etcd, Sentinel and Cluster.

Three nodes run on this machine (Cluster: three masters with a replica each). A few clients write
new keys, one after another, as fast as the answers come. Then the leader is killed, stopped or
asked to end. The result is the time until a write that was sent later is acknowledged. A client
that gets an error, or no answer within CLIENT_TIMEOUT_S, asks another node at once. So no system is
charged for the habits of its client library. In the end all keys are read: an acknowledged key that
is missing is a lost write.

Prints a Markdown table. `--trials 20` takes about half an hour.
"""
import argparse
import base64
import http.client
import json
import multiprocessing
import os
import shutil
import signal
import statistics
import sys
import tempfile
import time
from contextlib import closing, suppress

import newer_servers
import picture
from command_lines import etcd_command
from etcd_client import EtcdClient, coded
from peers import Client, ReplyError, wait_until
from side_by_side import ROOT, commit
sys.path.append(os.path.join(ROOT, "tests", "compat"))
from failover_systems import TAG, System, ValkeyCluster, ValkeySentinel  # noqa: E402
from redis_server import pairs  # noqa: E402

CLIENTS = 4
CLIENT_TIMEOUT_S = 0.1
PAUSE_S = 0.001  # after an error, before the client asks another node
PATIENCE_S = 180.0  # after a trial: Sentinel waits long before it tries again
MOST_S = 30.0    # a trial without an acknowledged write ends after so long


# ---- clients -------------------------------------------------------------------------------------

class RespWriter:
    """Follows MOVED. After any other failure it goes to the next node."""

    def __init__(self, system, leader, number):
        self.addresses = self.addresses_in(system, leader)
        self.at = self.addresses[number % len(self.addresses)]
        self.connection = None

    @staticmethod
    def addresses_in(system, _leader):
        return [(node.host, node.port) for number, node in system.nodes.items() if number not in system.SENTINELS]

    @staticmethod
    def stored(system, leader, _prefix, keys):
        return {key for key, value in zip(keys, system.ask(leader, "MGET", *keys)) if value is not None}

    def set(self, key, value):
        """None if the write was acknowledged, else the error."""
        try:
            if self.connection is None:
                self.connection = Client(self.at[1], self.at[0], timeout=CLIENT_TIMEOUT_S)
            self.connection("SET", key, value)
            return None
        except ReplyError as error:
            if error.word == "MOVED":
                host, port = str(error).split()[2].rsplit(":", 1)
                self.go_to((host, int(port)))
                return "MOVED"
            if len(self.addresses) > 1:
                self.go_to(self.other())
            return error.word
        except OSError as error:
            self.go_to(self.other())
            return type(error).__name__

    def other(self):
        at = self.addresses.index(self.at) if self.at in self.addresses else 0
        return self.addresses[(at + 1) % len(self.addresses)]

    def go_to(self, address):
        self.close()
        self.at = address

    def close(self):
        if self.connection is not None:
            self.connection.close()
            self.connection = None


class ProxyWriter(RespWriter):
    @staticmethod
    def addresses_in(system, leader):
        return [(node.host, node.proxy_port) for number, node in system.nodes.items() if number != leader]


class EtcdWriter(RespWriter):
    """Uses the JSON gateway that every etcd node has."""

    @staticmethod
    def stored(system, leader, prefix, _keys):
        with system.client(leader) as client:
            reply = client.post("kv/range", key=coded(prefix + ":"), range_end=coded(prefix + ";"), keys_only=True)
        return {base64.b64decode(entry["key"]).decode() for entry in reply.get("kvs", [])}

    def set(self, key, value):
        try:
            if self.connection is None:
                self.connection = http.client.HTTPConnection(*self.at, timeout=CLIENT_TIMEOUT_S)
            body = json.dumps({"key": coded(key), "value": coded(value)})
            self.connection.request("POST", "/v3/kv/put", body)
            reply = self.connection.getresponse()
            reply.read()
            if reply.status == 200:
                return None
            what = f"status {reply.status}"
        except (OSError, http.client.HTTPException) as error:
            what = type(error).__name__
        self.go_to(self.other())
        return what


def write(writer, prefix, stop, newest, queue):
    """A client process. `newest`: when the newest acknowledged write was sent."""
    acknowledged = []  # (sent, answered, key)
    failures = []      # (answered, what)
    count = 0
    while not stop.is_set():
        count += 1
        key = f"{prefix}:{count}"
        sent = time.monotonic_ns()
        failure = writer.set(key, count)
        answered = time.monotonic_ns()
        if failure is None:
            acknowledged.append((sent, answered, key))
            newest.value = max(newest.value, sent)
        else:
            failures.append((answered, failure))
            if failure != "MOVED":
                time.sleep(PAUSE_S)
    writer.close()
    queue.put((acknowledged, failures))


# ---- systems -------------------------------------------------------------------------------------

class Kvorum(System):
    title = "Kvorum"

    def __init__(self, folder):
        super().__init__(os.path.join(ARGUMENTS.bin, "kvorum-server"), options=["--metrics-port", 0], folder=folder,
                         patient=False)

    def is_followed(self, _):
        applied = [pairs(self.ask(number, "RAFT", "INFO"))[b"applied_index"] for number in self.nodes]
        return max(applied) - min(applied) < 100


class Etcd(System):
    title = "etcd"

    def __init__(self, folder, *extra):
        super().__init__(shutil.which("etcd"), options=["--log-level", "error", *extra], folder=folder)

    def arguments(self, number):
        members = {n: (node.host, node.port, node.peer_port) for n, node in self.nodes.items()}
        return etcd_command(number, members, *self.options, folder=self.nodes[number].dir)

    def client(self, number):
        return closing(EtcdClient(self.nodes[number].host, self.nodes[number].port, timeout=1.0))

    def leads(self, number):
        with self.client(number) as client:
            return client.leads()

    def is_followed(self, _):
        def knows_leader(number):
            with self.client(number) as client:
                return client.post("maintenance/status").get("leader")
        return all(map(knows_leader, self.nodes))


ETCD_TUNED = ("--heartbeat-interval", "20", "--election-timeout", "200")
KILL, STOP, TERM = signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM


def rows():
    """(name, how to start the system, its clients, the signal to its leader). Sentinel and Cluster are
    Valkey's if Valkey is there, see newer_servers.py."""
    newer, _ = newer_servers.prepare(os.path.join("build", "bench", newer_servers.SUITE))
    title, server = ("Valkey", newer["valkey"]) if "valkey" in newer else ("Redis", [shutil.which("redis-server")])
    title += f" {newer_servers.version(server)}"
    kvorum = ("Kvorum, `port`", Kvorum, RespWriter)
    proxy = ("Kvorum, `proxy-port` of followers", Kvorum, ProxyWriter)
    etcd = ("etcd", Etcd, EtcdWriter)
    tuned = ("etcd, heartbeat 20 ms, election 200 ms", lambda folder: Etcd(folder, *ETCD_TUNED), EtcdWriter)
    sentinel = (f"{title} Sentinel, down after 500 ms", lambda folder: ValkeySentinel(server, folder, 500), RespWriter)
    cluster = (f"{title} Cluster, node timeout 500 ms", lambda folder: ValkeyCluster(server, folder, 500), RespWriter)
    by_signal = {KILL: (kvorum, proxy, etcd, tuned, sentinel, cluster),
                 STOP: (kvorum, proxy, etcd, tuned, sentinel, cluster),
                 TERM: (kvorum, proxy, etcd)}
    return [(*row, number) for number, chosen in by_signal.items() for row in chosen]


# ---- trials --------------------------------------------------------------------------------------

def missing(system, writer, prefix, keys):
    """How many of the keys are missing."""
    def count():
        with suppress(OSError, ReplyError):
            return (len(set(keys) - writer.stored(system, system.wait_until_healthy(PATIENCE_S), prefix, keys)),)
    return wait_until(count, "a reply")[0]


def trial(system, writer, number):
    """(ms until a later write is acknowledged, failures, lost writes)"""
    leader = system.wait_until_healthy(PATIENCE_S)
    prefixes = [f"{TAG}:{time.time_ns()}:{i}" for i in range(CLIENTS)]
    stop, newest, queue = multiprocessing.Event(), multiprocessing.Value("Q", 0, lock=False), multiprocessing.Queue()
    clients = [multiprocessing.Process(target=write, args=(writer(system, leader, i), prefix, stop, newest, queue),
                                       daemon=True)
               for i, prefix in enumerate(prefixes)]
    for client in clients:
        client.start()
    wait_until(lambda: newest.value, "the first write")
    time.sleep(0.5)
    begun = time.monotonic_ns()
    system.signal(leader, number)
    deadline = time.monotonic() + MOST_S
    while newest.value < begun and time.monotonic() < deadline:
        time.sleep(0.002)
    time.sleep(0.5)
    if number == STOP:
        system.signal(leader, signal.SIGCONT)
    stop.set()
    results = [queue.get(timeout=30) for _ in clients]
    for client in clients:
        client.join()
    if number != STOP:
        system.nodes[leader].process.wait()
        system.start(leader)
    system.wait_until_healthy(PATIENCE_S)
    acknowledged = [one for list_, _ in results for one in list_]
    answered = [done for sent, done, _ in acknowledged if sent >= begun]
    failures = [what for _, failed in results for at, what in failed if at >= begun and what != "MOVED"]
    lost = sum(missing(system, writer, prefix, [key for _, _, key in acknowledged if key.startswith(prefix + ":")])
               for prefix in prefixes)
    return (min(answered) - begun) / 1e6 if answered else float("inf"), failures, lost


def measure(start, writer, number):
    with tempfile.TemporaryDirectory(prefix="kvorum-failover-", dir=ARGUMENTS.folder) as folder, \
            start(os.path.abspath(folder)) as system:
        return [trial(system, writer, number) for _ in range(ARGUMENTS.trials)]


def main():
    print(f"{ARGUMENTS.trials} trials each, {CLIENTS} clients, {os.cpu_count()} cores. Milliseconds from the signal to the "
          "acknowledgement of a write that was sent after it.\n")
    print("| leader gets | | median | worst | errors that clients saw, per trial | acknowledged writes lost, all trials |")
    print("|---|---|---|---|---|---|", flush=True)
    pictured = {}
    for name, start, writer, number in rows():
        if ARGUMENTS.only and ARGUMENTS.only not in f"{number.name} {name}":
            continue
        trials = measure(start, writer, number)
        times = [ms for ms, _, _ in trials]
        errors = sum(len(failures) for _, failures, _ in trials) / len(trials)
        lost = sum(count for _, _, count in trials)
        print(f"| {number.name} | {name} | {statistics.median(times):.1f} | {max(times):.1f} | {errors:.1f} | {lost} |",
              flush=True)
        if number == KILL:
            pictured[name.replace("`", "")] = round(statistics.median(times), 1)  # as in the table
    if pictured and not ARGUMENTS.only:
        picture.remember("failover", pictured, commit())


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/release/bin", help="the folder with kvorum-server")
    parser.add_argument("--folder", default=None, help="where the systems keep their data")
    parser.add_argument("--trials", type=int, default=20)
    parser.add_argument("--only", default="", help="rows whose signal and name contain this: 'SIGKILL Kvorum'")
    ARGUMENTS = parser.parse_args()
    main()
