# SPDX-License-Identifier: Apache-2.0
"""recipes_test.py <folder of binaries> <source>

Runs the recipes of the manual on real processes. The test reads the commands from the pages, and replaces
only hosts, ports, paths and example values. cluster_jobs_test.py has the recipes that begin with kvorum-tool init.
"""
import glob
import os
import re
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import kvorum_manual
from kvorum_cluster import LEVEL, Client, ClusterClient, ReplyError, die_with_parent, free_port, wait_until
from kvorum_groups import fields_of
from kvorum_manual import RELEASED, key_restores, recipe
from kvorum_tls import Authority
from redis_server import Redis, differences, fill, info

BINARIES = None
CARTS = {f"cart:{n}": b"%d" % n for n in range(40)}


class Machine:
    """Stands for a host of the document: ports and a folder."""

    def __init__(self, folder, name):
        self.folder = os.path.join(folder, name)
        self.port, self.peer_port = free_port(), free_port()
        os.makedirs(self.folder)


class Recipes(unittest.TestCase):
    """Runs lines of the manual."""

    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.machines = {}  # by host; a new node gets a new one
        self.servers = {}   # by node id
        self.port_of = {}
        # What stands for the paths and example values of the pages.
        self.examples = {"/archive": self.path("archive"), "/backup/kvorum.snap": self.path("kvorum.snap"),
                         "/backup/kvorum": self.path("backup"), "/etc/kvorum/kvorum.conf": self.path("kvorum.conf")}
        self.connection_options = []
        self.environment = dict(os.environ)

    def path(self, name):
        return os.path.join(self.folder.name, name)

    def tearDown(self):
        for server in self.servers.values():
            server.kill()
            server.wait()
        self.folder.cleanup()

    def machine(self, host):
        if host not in self.machines:
            self.machines[host] = Machine(self.folder.name, f"{host}-{len(self.port_of)}")
        return self.machines[host]

    def here(self, word):
        """Translates host:6379@16379, host:6379 or host:16379 of the document to this machine."""
        def place(match):
            machine = self.machine(match[1])
            return f"127.0.0.1:{machine.port}" + (f"@{machine.peer_port}" if match[2] else "")
        word = re.sub(r"(kv\d)\.example:16379", lambda match: f"127.0.0.1:{self.machine(match[1]).peer_port}", word)
        return re.sub(r"(kv\d)\.example:6379(@16379)?", place, word)

    def run_line(self, line):
        words = [self.examples.get(word, word) for word in shlex.split(line, comments=True)]
        if words[0] == "kvorum-server":
            return self.start(words)
        if words[0] == "kvorum-tool":
            return self.tool(words[1:])
        if words[0] == "redis-cli":
            host = words[words.index("-h") + 1].split(".")[0]
            at = words.index("-h")
            words[at:at + 2] = ["-h", "127.0.0.1", "-p", str(self.machine(host).port), *self.connection_options]
            done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False, env=self.environment)
            if words[-1] == "SHUTDOWN":
                (number,) = [n for n, port in self.port_of.items() if port == self.machine(host).port]
                self.assertEqual(self.servers[number].wait(30), 0)
            return done.stdout.strip()
        self.fail(f"what is this: {line}")

    def local(self, words):
        """Translates addresses, and refuses a line that would reach outside the test."""
        words = [self.here(word) for word in words]
        for word in words:
            self.assertNotRegex(word, rf"\.example|:1?6379\b|^(?!{re.escape(self.folder.name)})/")
        return words

    def tool(self, words):
        if "NEW-DIR" in words:
            at = words.index("NEW-DIR")
            words[at] = self.path(f"NEW-DIR-{words[at + 1]}")
        if words[0] in ("backup", "migrate") or "--to" in words:
            words += self.connection_options
        elif words[0] == "call":
            words[1:1] = self.connection_options
        done = subprocess.run([os.path.join(BINARIES, "kvorum-tool"), *self.local(words)], cwd=self.folder.name,
                              env=self.environment,
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stderr}")
        return done.stdout.strip() if words[0] == "call" else done.stdout

    def start(self, words):
        number = int(words[words.index("--node-id") + 1])
        named = re.search(rf"{number}=(kv\d)\.example", " ".join(words))
        host = named[1] if named else f"kv{number}"
        if number not in self.servers and host in self.machines and self.machines[host].port in self.port_of.values():
            del self.machines[host]  # the old host, with an empty directory
        machine = self.machine(host)
        words = [machine.folder if word == "/var/lib/kvorum" else word for word in words]
        words = [self.path(f"{word}-{number}") if word in ("NEW-DIR", "EMPTY-DIR") else word for word in words]
        if not words[1].endswith(".conf"):
            # On loopback and in a temporary folder, a node also works without these.
            for needed in ("--bind 0.0.0.0", "--protected-mode no", f"--dir {machine.folder}"):
                self.assertIn(needed, " ".join(words))
        words = self.local(["127.0.0.1" if word == "0.0.0.0" else word for word in words])
        if "--dir" not in words:
            words += ["--dir", machine.folder]  # each machine's own configuration file would name it
        words[0] = os.path.join(BINARIES, "kvorum-server")
        with open(os.path.join(machine.folder, "log"), "ab") as log:
            self.servers[number] = subprocess.Popen(
                [*words, *self.port_options(machine)], stdout=log, stderr=log, preexec_fn=die_with_parent,
                cwd=self.folder.name,
                env=dict(os.environ, KVORUM_CLUSTER_SECRET="what-the-document-has-drawn"))
        self.port_of[number] = machine.port
        return number

    def port_options(self, machine):
        return ["--port", str(machine.port)]

    def connect(self, port):
        return Client(port, timeout=5.0)

    def ask(self, number, *argv):
        try:
            with self.connect(self.port_of[number]) as client:
                return client(*argv)
        except (OSError, ReplyError):
            return None

    def wait_for_voters(self, *numbers):
        def voters():
            for number, server in self.servers.items():
                if server.poll() is not None or (self.ask(number, "ROLE") or [b""])[0] != b"master":
                    continue
                rows = [fields_of(row) for row in self.ask(number, "RAFT", "NODES") or []]
                if {row["id"] for row in rows if row["membership"] == "voter"} == set(numbers) and \
                        len(rows) == len(numbers):
                    return number
            return None
        return wait_until(voters, f"the voters {numbers}")


class Operations(Recipes):
    def grow(self):
        first, *others = recipe(RELEASED, "Grow from one node to three")
        self.run_line(first)
        leader = self.wait_for_voters(1)
        self.assertEqual(self.ask(leader, "SET", "kept", "yes"), "OK")
        voters = [1]
        for line in others:
            voters.append(self.run_line(line))
            self.wait_for_voters(*voters)
        self.assertEqual(voters, [1, 2, 3])

    def kept(self):
        leader = self.wait_for_voters(*sorted(n for n, s in self.servers.items() if s.poll() is None))
        self.assertEqual(self.ask(leader, "GET", "kept"), b"yes")

    def test_grow_from_one_to_three(self):
        self.grow()
        self.kept()

    def test_replace_a_dead_node(self):
        self.grow()
        self.servers[2].send_signal(signal.SIGKILL)
        self.servers[2].wait()
        remove, start = recipe(RELEASED, "Replace a failed node")
        # The dead node may have led. Then the others must elect a leader first.
        self.assertEqual(wait_until(lambda: self.run_line(remove) == "OK" and "OK", "RAFT REMOVE"), "OK")
        self.assertEqual(self.run_line(start), 4)
        self.wait_for_voters(1, 3, 4)
        self.kept()

    def test_what_happened(self):
        self.grow()
        (line,) = recipe("reference/events.md", "Event log")
        for number in self.servers:
            host = next(h for h, m in self.machines.items() if m.port == self.port_of[number])
            os.symlink(self.machines[host].folder, os.path.join(self.folder.name, f"node-{number}"))

        def told():
            done = subprocess.run(["bash", "-c", line], cwd=self.folder.name, capture_output=True,
                                  text=True, check=True)
            return all(f'"event":"{name}"' in done.stdout for name in ("starts", "elected", "follows", "members"))
        wait_until(told, "the events are in the files")


class ThreeNodes(Recipes):
    """The cluster that the pages assume: kv1 to kv3 with one kvorum.conf, and some keys."""

    directives = ()

    def setUp(self):
        super().setUp()
        self.configure(f"cluster-nodes {self.members(1, 2, 3)}")
        for number in (1, 2, 3):
            self.run_line(f"kvorum-server kvorum.conf --node-id {number}")
        self.wait_for_voters(1, 2, 3)
        wait_until(lambda: all(self.info(n).get("feature_level") == LEVEL for n in (1, 2, 3)), "the newest level")
        for key, value in CARTS.items():
            self.send("SET", key, value)

    def members(self, *numbers):
        return self.here(" ".join(f"{n}=kv{n}.example:6379@16379" for n in numbers))

    def configure(self, *lines):
        with open(self.path("kvorum.conf"), "w", encoding="utf-8") as file:
            print(*lines, "bind 127.0.0.1", "wal-segment-size 1mb", *self.directives, sep="\n", file=file)

    def info(self, number):
        return fields_of(self.ask(number, "RAFT", "INFO") or [])

    def send(self, *argv):
        ports = (self.port_of[n] for n, server in self.servers.items() if server.poll() is None)
        with ClusterClient(ports, open_client=self.connect) as client:
            return client(*argv)

    def assert_has_carts(self):
        self.assertEqual({key: self.send("GET", key) for key in CARTS}, CARTS)

    def kill(self, *numbers):
        for number in numbers:
            self.servers[number].kill()
            self.servers[number].wait()

    def wait_for_replication(self, number):
        index = max(self.info(n)["commit_index"] for n in ((1, 2, 3) if number <= 3 else (4, 5, 6)))
        wait_until(lambda: min(self.info(number)[name] for name in ("applied_index", "durable_index")) >= index,
                   f"node {number} has all writes")

    def undo_without_archive(self, host="kv1"):
        save, find, undo = (line.replace("kv1", host)
                            for line in recipe(RELEASED, "Without an archive"))
        wait_until(lambda: self.run_line(save) == "OK", "a snapshot")
        (self.examples["/var/lib/kvorum/undo/5140-80000"],) = glob.glob(f"{self.machine(host).folder}/undo/*-*")
        self.examples["5112.3"] = self.run_line(find).split()[0]
        self.run_line(undo)
        self.assert_has_carts()

    def start_new_cluster(self):
        """Starts node 1 in NEW-DIR, and lets the others join."""
        for line in recipe(RELEASED, "Restore to a new cluster"):
            if line.startswith("kvorum-server"):
                self.run_line(line)
        self.wait_for_voters(1, 2, 3)


class Secured(ThreeNodes):
    """Clients need TLS, a certificate and an ACL user."""

    def configure(self, *lines):
        if not self.connection_options:
            self.authority = Authority(self.folder.name)
            self.pair = self.authority.issue("node")
            self.connection_options = ["--tls", "--cacert", self.authority.cert, "--cert", self.pair.cert,
                                       "--key", self.pair.key, "--user", "admin"]
            self.environment["REDISCLI_AUTH"] = "secret"
        super().configure(*lines, "user default off", "user admin on >secret ~* &* +@all")

    def port_options(self, machine):
        return ["--port", "0", "--tls-port", str(machine.port), *self.authority.options(self.pair)]

    def connect(self, port):
        client = Client(port, timeout=5.0, tls=self.authority.context(self.pair))
        client("AUTH", "admin", "secret")
        return client


class Backups(Secured):
    def back_up(self):
        (line,) = recipe("operate/back-up.md", "Take a backup")
        self.assertRegex(self.run_line(line), rf"{len(CARTS) + 1} keys .* verified")

    def setUp(self):
        super().setUp()
        self.send("SET", "other", "old")
        self.back_up()

    def test_lost_keys_come_back(self):
        self.send("FLUSHALL")
        self.send("SET", "cart:0", "newer")
        line, _ = key_restores()
        self.run_line(line)
        self.assertEqual({key: self.send("GET", key) for key in [*CARTS, "other"]},
                         CARTS | {"cart:0": b"newer", "other": None})
        (line,) = recipe("operate/migrate-to-redis.md", "Export an RDB file")
        self.assertIn(f"{len(CARTS) + 1} keys", self.run_line(line))
        subprocess.run(["redis-check-rdb", self.path("dump.rdb")], check=True, capture_output=True, timeout=60)

    def test_a_new_cluster(self):
        self.send("SET", "other", "new")
        self.kill(1, 2, 3)
        self.run_line(recipe(RELEASED, "Restore to a new cluster")[0])
        self.start_new_cluster()
        self.assert_has_carts()
        self.assertEqual(self.send("GET", "other"), b"old")

    def test_the_same_backup_on_every_node(self):
        self.kill(1, 2, 3)
        said = [self.run_line(line) for line in recipe(RELEASED, "Restore on every node")]
        indexes = [re.search(r"index (\d+)", text)[1] for text in said if isinstance(text, str)]
        self.assertEqual(indexes, indexes[:1] * 3)
        self.wait_for_voters(1, 2, 3)
        self.assert_has_carts()


class PointInTimeRecovery(Secured):
    directives = ("archive-dir archive", "archive-interval 50")

    def setUp(self):
        super().setUp()
        self.send("SET", "session", 1, "EX", 100_000)
        written = time.time()
        wait_until(lambda: time.time() > written + 0.05 and glob.glob(self.path("archive/*.snap")),
                   "the archive's snapshot, and a later time than that of the last write")
        self.send("FLUSHALL")
        self.send("SET", "since", 1)
        self.find, self.dry_run, self.undo = recipe("recover/undo-command.md", "Undo any command")

    def find_flushall(self):
        found = wait_until(lambda: self.run_line(self.find), "the FLUSHALL in the log")
        position, moment = re.fullmatch(r"(\d+\.\d+) (\S+) db0 flushall\n", found).groups()
        self.examples |= {"5112.3": position, "2026-12-23 10:41:07Z": moment.replace("T", " ")}

    def undo_flushall(self):
        self.find_flushall()
        self.assertIn("restore db0 session", self.run_line(self.dry_run))
        self.run_line(self.undo)
        self.assert_has_carts()
        self.assertEqual(self.send("GET", "since"), b"1")

    def test_undo_a_flushall(self):
        self.undo_flushall()

    def test_undo_a_flushall_without_the_archive(self):
        self.wait_for_replication(1)
        self.undo_without_archive()
        self.assertEqual(self.send("GET", "since"), b"1")

    def test_a_new_cluster_at_a_time(self):
        self.find_flushall()
        self.kill(1, 2, 3)
        restore, resume = recipe(RELEASED, "Point-in-time recovery")
        self.run_line(restore)
        self.start_new_cluster()
        self.assert_has_carts()
        self.assertIsNone(self.send("GET", "since"))
        self.assertIn(b"expiry_held:1", self.ask(1, "INFO", "persistence"))
        self.assertEqual(self.run_line(resume), "OK")
        wait_until(lambda: b"expiry_held:1" not in self.ask(1, "INFO", "persistence"), "keys expire again")
        self.assertGreater(self.send("TTL", "session"), 0)


class Trouble(Secured):
    def test_quorum_loss(self):
        self.wait_for_replication(3)
        self.kill(1, 2)
        info, nodes, events = (self.run_line(line.replace("kv1", "kv3"))
                               for line in recipe("troubleshooting.md", "First steps"))
        self.assertIn("serves", info)
        self.assertEqual(nodes.split().count("voter"), 3)
        self.assertIn("starts", events)
        self.kill(3)
        old = self.examples["OLD-DIR"] = self.machine("kv3").folder
        verify, restore = recipe(RELEASED, "Quorum loss")
        self.assertRegex(self.run_line(verify.replace("OLD-DIR", old)), r"last index \d+ term \d+")
        self.run_line(restore)
        self.start_new_cluster()
        self.assert_has_carts()
        self.assertEqual(self.send("SET", "again", 1), "OK")

    def test_inspect_a_data_directory(self):
        self.wait_for_replication(1)
        self.assertEqual(self.ask(1, "SAVE"), "OK")
        self.kill(1)
        self.examples["1000"] = "1"
        verify, dump, snapshot = (self.run_line(line.replace("DIR", self.machine("kv1").folder))
                                  for line in recipe("reference/files.md", "The data directory"))
        self.assertRegex(verify, r"last index \d+ term \d+")
        self.assertGreaterEqual(len(dump.splitlines()), 20)
        self.assertIn(".snap", snapshot)


class Sharding(Secured):
    directives = ("division-timeout 30000", "archive-dir archive", "archive-interval 50")

    def setUp(self):
        super().setUp()
        learner, dry_run, split, show = recipe(RELEASED, "Split a shard")
        for number in "456":
            self.run_line(learner.replace("4", number))
            wait_until(lambda n=int(number): self.info(n).get("membership") == "learner", f"learner {number}")
        wait_until(lambda: "verdict\nready" in self.run_line(dry_run), "the verdict `ready`")
        self.assertEqual(len(self.ask(1, "RAFT", "GROUPS")), 1)
        self.assertEqual(self.run_line(split), "OK")
        wait_until(lambda: self.run_line(show).split().count("slots") == 2, "both shards in RAFT GROUPS")
        self.assert_has_carts()
        backup, verify = recipe("operate/back-up.md", "Sharded clusters")
        self.assertIn("all slots at one moment", self.run_line(backup))
        self.assertEqual(self.run_line(verify).count("verified"), 2)
        self.shards = [fields_of(shard) for shard in self.ask(1, "RAFT", "GROUPS")]

    def flush_new_shard(self):
        self.assertEqual(self.ask(self.wait_for_voters(4, 5, 6), "FLUSHALL"), "OK")

    def test_keys_come_back_from_a_backup_from_the_archive_and_without_one(self):
        restore, _ = key_restores()
        (export,) = recipe("operate/migrate-to-redis.md", "Export an RDB file")
        self.flush_new_shard()
        self.wait_for_replication(4)
        self.undo_without_archive("kv4")
        self.flush_new_shard()
        self.run_line(restore.replace("kvorum.snap", "kvorum"))
        self.assert_has_carts()
        self.assertIn(f"{len(CARTS)} keys", self.run_line(export.replace("kvorum.snap", "kvorum")))
        self.flush_new_shard()
        self.run_line(restore.replace("/backup/kvorum.snap", "dump.rdb"))
        self.assert_has_carts()
        history = f"{int(self.info(1)['cluster_id']):016x}-{self.shards[1]['group']}"
        wait_until(lambda: glob.glob(self.path(f"archive/{history}*.snap")), "the new shard's archive")
        self.flush_new_shard()
        find, _, undo = (f"{line} --history {history}"
                         for line in recipe("recover/undo-command.md", "Undo any command"))
        wait_until(lambda: self.run_line(find).count("\n") == 4, "the last FLUSHALL in the archive")
        self.examples["5112.3"] = self.run_line(find).splitlines()[-1].split()[0]
        self.run_line(undo)
        self.assert_has_carts()

    def test_restore_all_shards(self):
        self.kill(*self.servers)
        self.machines.clear()
        self.configure(*(f"cluster-group {shard['slots']} {self.members(*numbers)}"
                         for shard, numbers in zip(self.shards, ((1, 2, 3), (4, 5, 6)), strict=True)))
        for line in recipe(RELEASED, "Restore all shards"):
            for more in range(3):
                self.run_line(re.sub(r"(?<=DIR |-id )[14]\b", lambda m, more=more: str(int(m[0]) + more), line))
        wait_until(lambda: all(self.info(n).get("ready") for n in self.servers), "all nodes")
        self.assert_has_carts()

    def test_replace_a_lost_shard(self):
        self.examples |= {"6412908335": self.info(1)["cluster_id"], "5e1f0c2a9b7d3e41": self.shards[1]["group"]}
        self.kill(4, 5, 6)
        self.configure(f"cluster-nodes {self.members(7, 8, 9)}")
        for line in recipe(RELEASED, "Replace a lost shard"):
            for number in "789":
                self.run_line(re.sub(r"(?<=DIR |-id )7\b", number, line))
        wait_until(lambda: all(self.info(n).get("ready") for n in (7, 8, 9)), "the new nodes")
        self.assert_has_carts()
        self.assertEqual(self.send("SET", "again", 1), "OK")

    def test_back_up_one_shard(self):
        # Each key is in the backup of exactly one shard.
        (backup,) = recipe("operate/back-up.md", "Take a backup")
        wait_until(lambda: not any(self.info(n)["removes_moved_keys"] for n in self.servers), "moved keys are removed")
        counts = [int(re.search(r"(\d+) keys", self.run_line(backup.replace("kv1", host) + " --one-shard"))[1])
                  for host in ("kv1", "kv4")]
        self.assertEqual(sum(counts), len(CARTS))
        self.assertNotIn(0, counts)


class Migration(Secured):
    directives = ("tls-replication yes", "masteruser admin", "masterauth secret")

    def setUp(self):
        super().setUp()
        port = self.machine("redis").port
        self.redis = self.enterContext(Redis(
            "--tls-port", port, *self.authority.options(self.pair), "--tls-replication", "yes", "--masteruser", "admin",
            "--masterauth", "secret", "--user", "admin", "on", ">secret", "~*", "&*", "+@all"))
        self.examples |= {"redis.example:6379": f"127.0.0.1:{port}"}
        self.environment["FROM_PASSWORD"] = "secret"

    def run_line(self, line):
        return super().run_line(re.sub(r"REPLICAOF (\w+)\.example 6379",
                                       lambda m: f"REPLICAOF 127.0.0.1 {self.machine(m[1]).port}", line))

    def field(self, line, name):
        found = re.search(rf"^{name}:(\S+)", self.run_line(line), re.M)
        return found and found[1]

    def assert_same_data(self):
        with self.connect(self.port_of[self.wait_for_voters(1, 2, 3)]) as leader:
            self.assertEqual(differences(self.redis.client, leader), [])

    def assert_holds_writes(self, port):
        """A write that the old side acknowledged after the cutover would be lost. Reads must work."""
        with self.connect(port) as writer, self.connect(port) as reader:
            writer.send(["SET", "late", "write"])

            def answered():
                return bool(select.select([writer.socket], [], [], 0)[0])
            wait_until(lambda: answered() or info(reader, "clients")["blocked_clients"] == "1", "the write arrives")
            if answered():
                self.fail(f"the write was not held: {writer.read()}")
            if port in self.port_of.values():
                reader("READONLY")  # a follower would redirect the read
            self.assertIsNone(reader("GET", "late"))

    def prepare_import(self):
        self.send("FLUSHALL")
        fill(self.redis.client, 20)

    def test_from_redis_step_by_step(self):
        self.prepare_import()
        backlog, follow, at_kvorum, pause, at_redis, cut_over = recipe("migration.md", "Manual steps")
        self.assertEqual([self.run_line(backlog), self.run_line(follow)], ["OK", "OK"])
        wait_until(lambda: self.field(at_kvorum, "master_link_status") == "up", "the full sync")
        self.redis("SET", "last", "write")
        self.assertEqual(self.run_line(pause), "OK")
        offset = int(self.field(at_redis, "master_repl_offset"))
        wait_until(lambda: int(self.field(at_kvorum, "slave_repl_offset")) >= offset, "the offset of Redis")
        self.assertEqual(self.run_line(cut_over), "OK")
        self.assert_holds_writes(self.machine("redis").port)
        self.assert_same_data()
        self.assertEqual(self.send("SET", "after", 1), "OK")

    def test_from_redis_with_the_tool(self):
        self.prepare_import()
        (line,) = recipe("operate/migrate-from-redis.md", "Migrate from Redis")
        self.run_line(shlex.join([*line.split(), "--yes", *(re.sub("^--", "--from-", word)
                                                              for word in self.connection_options)]))
        self.assert_holds_writes(self.machine("redis").port)
        self.assert_same_data()
        self.assertEqual(self.send("SET", "after", 1), "OK")

    def test_to_redis(self):
        follow, pause, cut_over = recipe("operate/migrate-to-redis.md", "Migrate to Redis")
        self.assertEqual(self.run_line(follow), "OK")
        wait_until(lambda: info(self.redis)["master_link_status"] == "up", "the full sync")
        self.send("SET", "last", "write")
        self.assertEqual([line.split()[-1] for line in self.run_line(pause).splitlines()], ["OK"] * 3)
        with self.connect(self.port_of[self.wait_for_voters(1, 2, 3)]) as leader:
            offset = int(info(leader)["stream_offset"])
        wait_until(lambda: int(info(self.redis)["slave_repl_offset"]) >= offset, "the offset of Kvorum")
        self.assertEqual(self.run_line(cut_over), "OK")
        for port in self.port_of.values():
            self.assert_holds_writes(port)
        self.assertEqual({key: self.redis("GET", key) for key in [*CARTS, "last"]},
                         CARTS | {"last": b"write"})
        self.assertEqual(self.redis("SET", "after", 1), "OK")


class Tls(Recipes):
    """The certificates name the hosts, so every host becomes localhost and only the file names stay."""

    def shell(self, lines):
        done = subprocess.run(["bash", "-e", "-c", "\n".join(lines)], cwd=self.folder.name, text=True,
                              env=dict(os.environ, PATH=BINARIES + os.pathsep + os.environ["PATH"]),
                              capture_output=True, timeout=120, check=False)
        return done.stdout if done.returncode == 0 else f"exit code {done.returncode}: {done.stderr}"

    def on_localhost(self, text):
        text = re.sub(r"-h (kv\d)\.example", lambda m: f"-h localhost -p {self.machine(m[1]).port}", text)
        return self.here(text).replace("127.0.0.1:", "localhost:")

    def start_node(self, number):
        machine = self.machine(f"kv{number}")
        text = self.on_localhost("\n".join(recipe(RELEASED, "Configure the nodes")))
        for example, value in (("node-id 1", f"node-id {number}"), ("kv1.", f"kv{number}."),
                               ("-port 6379", f"-port {machine.port}"), ("0.0.0.0", "127.0.0.1"),
                               ("-port 6479", f"-port {free_port()}"), ("/etc/kvorum", self.folder.name),
                               ("/var/lib/kvorum", machine.folder)):
            self.assertIn(example, text)
            text = text.replace(example, value)
        with open(self.path(f"{number}.conf"), "w", encoding="utf-8") as file:
            print(text, file=file)
        self.assertIn("The server starts", self.shell([f"kvorum-server --check-config {number}.conf"]))
        with open(self.path(f"{number}.log"), "wb") as log:
            self.servers[number] = subprocess.Popen(
                [os.path.join(BINARIES, "kvorum-server"), self.path(f"{number}.conf")],
                stdout=log, stderr=log, preexec_fn=die_with_parent)

    def test_mutual_tls(self):
        create = recipe(RELEASED, "Create secrets and certificates")
        self.assertEqual(self.shell(line.replace("DNS:$name", "DNS:localhost") for line in create), "")
        for number in (1, 2, 3):
            self.start_node(number)
        login, ping, call = map(self.on_localhost, recipe(RELEASED, "Connect with TLS"))
        wait_until(lambda: self.shell([login, ping.replace("ping", "set key value")]) == "OK\n", "a write")
        self.assertEqual(self.shell([login, ping]), "PONG\n")
        self.assertIn("commit_index", self.shell([login, call]))
        self.assertIn("NOAUTH", self.shell([ping]))
        self.assertNotIn("PONG", self.shell([login, ping.replace("--cert app.crt --key app.key", "")]))


if __name__ == "__main__":
    BINARIES = os.path.abspath(sys.argv.pop(1))
    kvorum_manual.DOCS = os.path.abspath(os.path.join(sys.argv.pop(1), "docs"))
    unittest.main(verbosity=2, warnings="ignore")
