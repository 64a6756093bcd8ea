# SPDX-License-Identifier: Apache-2.0
"""audit_test.py <kvorum-server>

The audit log names the user of a flush on every route, shows no secrets, loses nothing in a flood, and stops
nothing when its output breaks. The queries are those of docs/operate/audit.md.
"""
import concurrent.futures
import contextlib
import gzip
import json
import os
import resource
import shutil
import socket
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path

from kvorum_cluster import SECRET, Client, Cluster, ReplyError, die_with_parent, free_port, wait_until
from kvorum_groups import Groups, fields_of, key_in
from kvorum_manual import recipe
from kvorum_tls import TlsCluster

SERVER = sys.argv.pop(1)
MARKER = "hunter2"
BINARY = b'"}\n{\\\x00\xff'
# Each byte of these keys takes six in the log, so one pipeline causes about 3 MB of lines.
FLOOD = [("EXISTS", b"\1" * 250, b"\2" * 250)] * 1000


def file_of(cluster, number=1):
    return Path(cluster.folder, f"audit-{number}.jsonl")


def start(cluster, *options):
    for number in cluster.nodes:
        cluster.start(number, "--audit-file", file_of(cluster, number), *options)


def parse(data):
    """The last line is left out while it is incomplete."""
    return [json.loads(line) for line in data.split(b"\n")[:-1]]


def select(events, **fields):
    return [event for event in events if all(event.get(name) == value for name, value in fields.items())]


def stop_and_read(cluster):
    cluster.terminate_all()
    return parse(file_of(cluster).read_bytes())


def query(cluster, heading):
    """Copies the files as if each had been rotated, and every other one compressed."""
    for number in cluster.nodes:
        folder, lines = Path(cluster.folder, f"kv{number}"), file_of(cluster, number).read_bytes()
        folder.mkdir(exist_ok=True)
        name, content = ("audit.jsonl.2.gz", gzip.compress(lines)) if number % 2 else ("audit.jsonl.1", lines)
        (folder / name).write_bytes(content)
    return subprocess.check_output(recipe("operate/audit.md", heading)[0], shell=True, cwd=cluster.folder, text=True)


def address_of(client):
    return f"127.0.0.1:{client.socket.getsockname()[1]}"


def dropped(cluster):
    return float(cluster.page(1)[1].split("\nkvorum_audit_dropped_total ")[1].split()[0])


class Content(unittest.TestCase):
    def test_one_query_names_the_user_of_every_flush_on_two_shards(self):
        cluster = self.enterContext(Groups(SERVER, first=2, size=2, start=False))
        start(cluster, "--proxy-split-commands", "yes")
        leader = cluster.settle(2)[0]
        cluster.finish_starts()
        cluster.tell_leader(leader, "ACL", "SETUSER", "ops", "on", ">pw", "~*", "+@all")
        flush = "redis.call('flushall')"
        cluster.ask(leader, "FUNCTION", "LOAD", f"#!lua name=l\nredis.register_function('f', function() {flush} end)",
                    proxy=True)
        forms = [[("FLUSHALL",)], [("CLIENT", "REPLY", "OFF"), ("FLUSHALL",)], None]
        cases = [(number, True, commands) for number in (1, 2) for commands in forms]
        # With several shards, only the cluster port takes a flush in a script or a transaction.
        for number, key in (leader, key_in(0, 8191)), (cluster.leader_of(max(cluster.nodes)), key_in(8192, 16383)):
            cases += [(number, False, commands) for commands in (
                [("EVAL", flush, 1, key)], [("FCALL", "f", 1, key)],
                [("MULTI",), ("SCRIPT", "FLUSH"), ("EVAL", flush, 1, key), ("EXEC",)])]
        with cluster.client(leader) as client:
            self.assertEqual(client.pipeline([("AUTH", "ops", "pw"), ("MULTI",), ("FLUSHDB",), ("EXEC",)])[-1], ["OK"])
            expected = [["ops", address_of(client)]]
        for number, proxy, commands in cases:
            with cluster.client(number, proxy=proxy) as client:
                client("AUTH", "ops", "pw")
                expected.append(["ops", address_of(client)])
                if commands is None:  # This client closes at once.
                    client.send(("FLUSHALL",))
                    continue
                for command in *commands, ("CLIENT", "REPLY", "ON"), ("PING",):
                    client.send(command)
                while (reply := client.read()) != "PONG":
                    self.assertNotIsInstance(reply, ReplyError, commands)

        def flushes():
            return [line.split("\t")[1:] for line in query(cluster, "Who flushed the data?").splitlines()]
        wait_until(lambda: len(flushes()) >= len(expected), "a line for each flush")
        self.assertCountEqual(flushes(), expected)

    def test_no_command_shows_a_secret_or_forges_a_line(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        start(cluster, "--audit-level", "all")
        with cluster.client(cluster.wait_for_leader()) as client:
            rows = [row for top in client("COMMAND") for row in top[9] or [top]]
            requests = [self.marked_request(client, row) for row in rows if row[0] not in (b"quit", b"reset")]
            secrets = ("requirepass", "requirepas", "masterauth", "cluster-secret", "user", "tls-key-file-pass",
                       "tls-client-key-file-pass", "rename-command")
            requests += [("CONFIG", "SET", name, MARKER) for name in secrets]
            requests += [("ACL", "SETUSER", "u", sign + MARKER) for sign in ("", *"><#!")]
            requests += [("HELLO", 2, "AUTH", MARKER, MARKER), ("MSET", *[BINARY * 50, MARKER] * 1030)]
            # A command is recorded before it is denied, so none of them has to run.
            client.pipeline([("ACL", "SETUSER", "nobody", "on", f">{MARKER}"), ("AUTH", "nobody", MARKER)])
            client.pipeline(requests)
        commands = select(stop_and_read(cluster), event="command", user="nobody")
        self.assertEqual(len(select(commands, part=None)), len(requests))
        self.assertEqual(select(commands, command="get")[0]["keys"][0].encode("latin-1"), BINARY)
        self.assertEqual(sum(len(event["keys"]) for event in select(commands, omitted=6)), 1024)
        for line in file_of(cluster).read_text("ascii").splitlines():
            self.assertNotRegex(line, f"{MARKER}|{SECRET}")
            self.assertLess(len(line), 4096)

    @staticmethod
    def marked_request(client, row):
        """Keys and the arguments of administration are binary. All other arguments have the marker."""
        name, arity, flags = row[0].split(b"|"), row[1], row[2]
        count = (arity if arity > 0 else 2 - arity) - len(name)
        if "admin" in flags or name == [b"swapdb"] or (name[0].startswith(b"ft.") and "write" in flags):
            return name + [BINARY] * count
        values = [f"{MARKER} {i}".encode() for i in range(count)]
        keys = values[row[3] - len(name):(row[4] % (count + len(name))) - len(name) + 1:row[5]] if row[3] else []
        with contextlib.suppress(ReplyError):
            keys += client("COMMAND", "GETKEYS", *name, *values)
        return name + [BINARY if value in keys else value for value in values]

    def test_a_restart_repairs_the_last_line_and_records_edits_but_no_replay(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        start(cluster, "--audit-level", "write", "--user", "app on >pw")
        with cluster.client(cluster.wait_for_leader()) as client:
            client.pipeline([("DEL", "orders"), ("EVAL", "redis.call('flushall')", 0), ("SWAPDB", 0, 1),
                             ("ACL", "DELUSER", "gone"), ("AUTH", "app", "wrong")])
        before = stop_and_read(cluster)
        position = select(before, event="result", request=3)[0]["position"]
        log = [SERVER.removesuffix("server") + "tool", "log", cluster.nodes[1].dir, "--index", position]
        self.assertIn(b"swapdb", subprocess.check_output(log).lower())
        self.assertEqual(select(before, event="file-edit")[0]["users"], ["app"])
        self.assertEqual(file_of(cluster).stat().st_mode & 0o777, 0o640)
        with file_of(cluster).open("a") as file:
            file.write('{"torn')
        start(cluster, "--user", "app on >new", "--maxmemory", "1gb")
        wait_until(lambda: file_of(cluster).read_text().count("file-edit") > 1, "the edit")
        cluster.terminate_all()
        after = parse(file_of(cluster).read_bytes().split(b'{"torn\n')[1])
        self.assertEqual([event["event"] for event in after], ["start", "file-edit", "stop"])
        self.assertEqual((after[1]["users"], after[1]["settings"]), (["app"], ["maxmemory"]))
        for heading, lines in (("Who changed a user or a setting, and did it work?", 1), ("Who touched a key?", 1),
                               ("Who was refused?", 1), ("Is anything missing?", 4)):
            self.assertEqual(query(cluster, heading).count("\n"), lines, heading)

    def test_certificates_unix_sockets_replicas_and_killed_scripts(self):
        cluster = self.enterContext(TlsCluster(SERVER, nodes=1, start=False))
        path = os.path.join(cluster.folder, "socket")
        start(cluster, "--tls-auth-clients-user", "CN", "--user", "ops on +@all", "--unixsocket", path,
              "--audit-level", "all", "--busy-reply-threshold", "10")
        port = cluster.nodes[cluster.wait_for_leader()].port
        context = cluster.authority.context(cluster.authority.issue("ops"))
        with Client(port, tls=context) as client, socket.socket(socket.AF_UNIX) as local:
            address = address_of(client)
            client("PING")
            local.settimeout(30)
            local.connect(path)
            local.sendall(b'EVAL_RO "while true do end" 0\n')
            wait_until(lambda: client.pipeline([("SCRIPT", "KILL")]) == ["OK"], "the kill", pause=0)
            local.recv(1000)
            local.sendall(b"PSYNC ? -1\n")
            local.recv(1)
        events = stop_and_read(cluster)
        for fields in ({"event": "connect", "tls": True, "port": port}, {"method": "certificate", "user": "ops"},
                       {"command": "script|kill", "user": "ops"}):
            self.assertTrue(select(events, addr=address, **fields), fields)
        self.assertTrue(select(events, event="connect", addr=f"{path}:0", port=0, tls=False))
        self.assertEqual(len(select(events, command="psync")), 1)
        self.assertTrue(select(events, event="disconnect"))


class Setup(unittest.TestCase):
    def test_bad_settings_are_refused(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        os.mkfifo(Path(cluster.folder, "pipe"))
        for options, error in (("--audit-file no/file", "No such file"), ("--audit-file pipe", "regular file"),
                               ("--audit-file log --logfile ./log", "also the logfile"),
                               ("--audit-file stdout", "the word stderr"),
                               ("--audit-level read", "admin, write, all")):
            done = subprocess.run(cluster.arguments(1) + options.split(), cwd=cluster.folder, text=True,
                                  capture_output=True, timeout=30, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(error, done.stderr)
            done = subprocess.run([SERVER, "--check-config", *options.split()], cwd=cluster.folder, text=True,
                                  capture_output=True, timeout=30, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(error, done.stdout)

    def test_init_turns_it_on(self):
        folder = Path(self.enterContext(Cluster(SERVER, nodes=0)).folder)
        port = free_port(4)
        for name, host, level, code in (("a", "kv1", "write", 0), ("b", f"localhost:{port}", "all", 0),
                                        ("c", "kv1", "yes", 1)):
            init = [SERVER.removesuffix("server") + "tool", "init", folder / name, host, "--audit", level]
            self.assertEqual(subprocess.run(init, capture_output=True, check=False).returncode, code)
        self.assertIn("audit-file /var/log/kvorum/audit.jsonl\naudit-level write\n",
                      (folder / "a/kv1/kvorum.conf").read_text())
        file = folder / f"b/localhost_{port}/audit.jsonl"
        process = self.enterContext(subprocess.Popen([SERVER, file.with_name("kvorum.conf")],
                                                     stdout=subprocess.DEVNULL, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)
        wait_until(lambda: file.exists() and select(parse(file.read_bytes()), event="start", level="all"), "a line")


class Output(unittest.TestCase):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())

    def cluster(self, nodes):
        options = ["--audit-level", "all", "--election-timeout", 800]
        return self.enterContext(Cluster(SERVER, nodes=nodes, options=options, start=False))

    def start_with_pipe(self, cluster):
        process = cluster.nodes[1].process = subprocess.Popen(
            [*cluster.arguments(1), "--audit-file", "stderr", "--logfile", cluster.nodes[1].log],
            stderr=subprocess.PIPE, preexec_fn=die_with_parent)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.kill)
        return process.stderr

    def assert_gaps_are_counted(self, events, total):
        seq = 0
        for event in events:
            seq += 1 + event.get("count", 0)
            self.assertEqual(event["seq"], seq)
        self.assertEqual(sum(event["count"] for event in select(events, event="dropped")), total)

    def flood_until_lines_are_dropped(self, cluster):
        """Node 1 leads. It must stay the leader, and answer in time."""
        cluster.start_all()
        if (leader := cluster.wait_for_leader()) != 1:
            with cluster.client(leader) as client:
                client("RAFT", "TRANSFER", 1)
        with cluster.client(1, proxy=True) as client:
            client("SET", "k", "v")
            term = fields_of(client("RAFT", "INFO"))["term"]
            for _ in range(100):
                began = time.monotonic()
                self.assertEqual(client.pipeline(FLOOD[:50]), [0] * 50)
                self.assertLess(time.monotonic() - began, 1.5)
            client("SET", "k", "v")
            self.assertEqual(fields_of(client("RAFT", "INFO"))["term"], term)
        wait_until(lambda: dropped(cluster) and "cannot write its lines" in cluster.log_tail(1), "the warning")
        self.assertIn("audit_fails", self.problems(cluster))

    def problems(self, cluster):
        with cluster.client(1) as client:
            return fields_of(client("RAFT", "INFO"))["problems"]

    def test_a_flood_and_ten_rotations_lose_nothing(self):
        cluster = self.cluster(1)
        start(cluster)
        cluster.wait_for_leader()
        done = threading.Event()
        self.addCleanup(done.set)

        def flood():
            with cluster.client(1) as client:
                while not done.is_set():
                    client.pipeline([("GET", "k")] * 1000)
        flooding = self.pool.submit(flood)
        files = []
        with cluster.client(1) as client:
            for rotation in range(10):
                for _ in range(10):
                    client("CONFIG", "SET", "slowlog-max-len", rotation)
                wait_until(file_of(cluster).exists, "a new file")
                files.append(file_of(cluster).rename(f"{file_of(cluster)}.{rotation}"))
        done.set()
        flooding.result()
        newest = stop_and_read(cluster)
        events = parse(b"".join(map(Path.read_bytes, files))) + newest
        self.assertEqual(len(select(events, command="config|set")), 100)
        self.assert_gaps_are_counted(events, 0)

    def test_a_failed_rotation_is_reported_and_loses_nothing(self):
        cluster = self.cluster(1)
        start(cluster)
        with cluster.client(cluster.wait_for_leader()) as client:
            cluster.pause(1)
            old = file_of(cluster).rename(f"{file_of(cluster)}.1")
            file_of(cluster).mkdir()
            cluster.resume(1)
            wait_until(lambda: client("PING") and "in its renamed file" in cluster.log_tail(1), "the warning")
            file_of(cluster).rmdir()
            client("PING")
        newest = stop_and_read(cluster)
        self.assert_gaps_are_counted(parse(old.read_bytes()) + newest, 0)

    def test_a_slow_reader_slows_a_flood_down(self):
        cluster = self.cluster(1)
        pipe = self.start_with_pipe(cluster)

        def read_slowly():
            while data := pipe.read(2**20):
                time.sleep(0.02)
                yield data
        output = self.pool.submit(b"".join, read_slowly())
        with cluster.client(cluster.wait_for_leader()) as client:
            client.pipeline(FLOOD * 10)
        cluster.terminate_all()
        self.assert_gaps_are_counted(parse(output.result()), 0)

    def test_a_blocked_pipe_stops_nothing(self):
        cluster = self.cluster(3)
        pipe = self.start_with_pipe(cluster)
        self.flood_until_lines_are_dropped(cluster)
        output = self.pool.submit(pipe.read)
        wait_until(lambda: "works again" in cluster.log_tail(1), "the recovery")
        self.assertNotIn("audit_fails", self.problems(cluster))
        total = dropped(cluster)
        cluster.terminate(1)
        self.assert_gaps_are_counted(parse(output.result()), total)

    def test_a_blocked_pipe_is_reported_before_the_queue_is_full_and_at_a_stop(self):
        cluster = self.cluster(1)
        self.start_with_pipe(cluster)
        with cluster.client(cluster.wait_for_leader()) as client:
            client.pipeline([("GET", "k")] * 2000)
        wait_until(lambda: "blocked or too slow" in cluster.log_tail(1), "the warning")
        cluster.terminate(1)
        self.assertRegex(cluster.log_tail(1), r"up to \d{4} queued lines are lost")

    def test_a_full_disk_stops_nothing(self):
        """A file size limit stands in for the disk. Only the sparse audit file is large enough to reach it."""
        cluster = self.cluster(3)
        file = self.enterContext(file_of(cluster).open("w+b"))
        size = file.seek(file.truncate(2**30))
        cluster.start(1, "--audit-file", file.name)
        pid = cluster.nodes[1].process.pid
        limits = resource.prlimit(pid, resource.RLIMIT_FSIZE)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (size + 100_000, limits[1]))
        self.flood_until_lines_are_dropped(cluster)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, limits)
        wait_until(lambda: "works again" in cluster.log_tail(1), "the recovery")
        total = dropped(cluster)
        cluster.terminate(1)
        lines = file.read().split()
        events = [json.loads(line) for line in lines if line.endswith(b"}")]
        self.assertLessEqual(len(lines) - len(events), 1)
        self.assert_gaps_are_counted(events, total)


class SharedDisk(unittest.TestCase):
    def test_the_log_stops_before_writes_do(self) -> None:
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            free = shutil.disk_usage(cluster.folder).free
            start(cluster, "--audit-level", "all", "--min-free-disk", str(free * 2 // 3))
            with cluster.client(cluster.wait_for_leader(), proxy=True) as client:
                wait_until(lambda: client.pipeline(FLOOD) and "the rest of this disk" in cluster.log_tail(1),
                           "the reserve", pause=0.2)
                size = file_of(cluster).stat().st_size
                client.pipeline(FLOOD)
                self.assertEqual(client("SET", "k", "v"), "OK")
                self.assertEqual(file_of(cluster).stat().st_size, size)
                client("CONFIG", "SET", "min-free-disk", "64mb")
                wait_until(lambda: b'"event":"dropped"' in file_of(cluster).read_bytes()[size:], "the gap's line")


if __name__ == "__main__":
    unittest.main(verbosity=2)
