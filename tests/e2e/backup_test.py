#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups over the network, keys that come back, and files for Redis.

Usage: backup_test.py <kvorum-server> [unittest arguments]"""
import fcntl
import os
import random
import signal
import subprocess
import sys
import time
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, free_port, limited_to, wait_until
from kvorum_groups import Groups
from redis_server import Redis, content, differences, fill, info, pairs

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")


def fill_stream(client, key):
    """About 2 MiB, with pending entries that were trimmed, deleted, claimed and released."""
    chance = random.Random(1)
    ids = [f"{n // 3 + 1}-{n % 3}" for n in range(4000)]
    client.pipeline([("XADD", key, one, *("rare", n) * (n % 7 == 0), "text", chance.randbytes(500))
                     for n, one in enumerate(ids)])
    commands = [("XGROUP", "CREATE", key, "late", "$"), ("XGROUP", "CREATECONSUMER", key, "late", "idle")]
    for group, consumers in (("all", ("a", "b")), ("nameless", ("", "c"))):
        commands.append(("XGROUP", "CREATE", key, group, 0))
        commands += [("XREADGROUP", "GROUP", group, chance.choice(consumers), "COUNT", 200, "STREAMS", key, ">")
                     for _ in range(20 if group == "all" else 12)]
        commands.append(("XACK", key, group, *chance.sample(ids, 300)))
        commands += [("XCLAIM", key, group, "claimer", 0, one, "TIME", chance.randrange(10**12),
                      "RETRYCOUNT", chance.randrange(9)) for one in chance.sample(ids, 100)]
        commands.append(("XNACK", key, group, "FAIL", "IDS", 600, *chance.sample(ids, 600)))
    commands += [("XTRIM", key, "MINID", ids[300]), ("XDEL", key, ids[-1], *chance.sample(ids, 200)),
                 ("XSETID", key, "5000-5", "ENTRIESADDED", 9000, "MAXDELETEDID", "1000-0"), ("EXPIRE", key, 1000)]
    for command in commands:
        client(*command)


def stream_state(client, key):
    """What Redis 7.0 knows of a stream, except when its consumers were seen."""
    full = pairs(client("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    names = b"entries", b"last-generated-id", b"entries-added", b"max-deleted-entry-id"
    return [full[name] for name in names], [
        (group[b"name"], group[b"last-delivered-id"], group[b"entries-read"], group[b"pending"],
         [(one[b"name"], one[b"pending"]) for one in map(pairs, group[b"consumers"])])
        for group in map(pairs, full[b"groups"])]


class Backups(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(SERVER))
        self.follower = self.cluster.wait_for_follower()
        self.address = f"127.0.0.1:{self.cluster.nodes[self.follower].port}"
        self.client = self.enterContext(self.cluster.client(self.follower, proxy=True, timeout=60))
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "backup"

    def tool(self, *arguments, code=0):
        run = subprocess.run([TOOL, *arguments], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stdout + run.stderr

    def test_a_backup_needs_less_memory_than_the_data(self):
        limit = limited_to(TOOL, 128 << 20)  # Lua reserves half of that at every start
        self.client.pipeline([("SETRANGE", "string", 1 << 20, "x"), ("RPUSH", "list", *["x" * 1000] * 1000)])
        self.client.pipeline([("COPY", key, f"{key}{n}") for key in ("string", "list") for n in range(69)])

        def run(*arguments):
            return subprocess.run([TOOL, *arguments], capture_output=True, text=True, timeout=120, check=False,
                                  preexec_fn=limit)
        self.assertIn("140 keys", run("backup", self.address, self.file).stdout)
        self.assertIn("140 keys", run("backup", self.address, self.folder / "all", "--all-shards").stdout)
        self.assertEqual(run("verify", self.file).returncode, 4)

    def test_keys_come_back_beside_newer_writes_with_their_deadlines(self):
        self.client.pipeline([("MSET", "cart:1", "old", "cart:2", "old", "other", 1), ("EXPIRE", "cart:2", 1000),
                              ("HSETEX", "cart:h", "EX", 1000, "FIELDS", 1, "f", 1)])
        deadlines = [("PEXPIRETIME", "cart:2"), ("HPEXPIRETIME", "cart:h", "FIELDS", 1, "f")]
        before = self.client.pipeline(deadlines)
        self.assertIn("4 keys", self.tool("backup", self.address, self.file))
        self.client.pipeline([("FLUSHALL",), ("SET", "cart:1", "new")])
        restore = "restore", self.file, "--to", self.address, "--match", "cart:*"
        self.assertEqual(sorted(self.tool(*restore, "--dry-run").splitlines()[:-1]),
                         ["restore db0 cart:2", "restore db0 cart:h", "skip db0 cart:1"])
        self.assertIn("0 keys restored, 0 exist", self.tool(*restore, "--db", "1"))
        self.assertRegex(self.tool(*restore, "--db", "0"), "2 keys restored, 1 exist.*\nskipped.* db0 cart:1\n")
        self.assertEqual(self.client("MGET", "cart:1", "cart:2", "other"), [b"new", b"old", None])
        self.assertEqual(self.client.pipeline(deadlines), before)
        self.tool(*restore, "--replace", "--restart-ttls")
        for later, earlier in zip(self.client.pipeline(deadlines), before, strict=True):
            self.assertGreater(later, earlier)
        self.assertEqual(self.client("GET", "cart:1"), b"old")
        self.file.write_bytes(self.file.read_bytes()[:-1])
        self.tool(*restore, code=1)

    def test_expired_keys_and_fields_return_only_on_request(self) -> None:
        fields = [word for n in range(2000) for word in (n, "x" * 1000)]  # these travel in parts
        self.client.pipeline([
            ("SET", "kept", 1), ("HSET", "large:some", "kept", 1), ("HSET", "small:some", "kept", 1),
            ("SET", "token", "old", "EX", 15), ("SET", "lock", "old", "EX", 15),
            *(("HSETEX", f"{size}:{which}", "EX", 15, "FIELDS", count, *fields[:2 * count])
              for size, count in (("large", 2000), ("small", 1)) for which in ("all", "some"))])
        end = self.client("HPEXPIRETIME", "small:some", "FIELDS", 1, 0)[0]
        self.assertIn("7 keys", self.tool("backup", self.address, self.file))
        self.client.pipeline([("FLUSHALL",), ("SET", "lock", "new")])
        wait_until(lambda: time.time() * 1000 > end, "the end of all TTLs")
        restore = "restore", self.file, "--to", self.address, "--replace"
        self.assertIn("expired db0 token\n", self.tool(*restore, "--dry-run"))
        for words in ("undo-flush", self.address, "--yes"), restore:
            self.client("DEL", "kept", "large:some", "small:some")
            self.assertRegex(self.tool(*words), "4 keys have expired.*\n3 keys restored")
            self.assertEqual(self.client("MGET", "kept", "token", "lock"), [b"1", None, b"new"])
            self.assertEqual(self.client("EXISTS", "large:all", "small:all"), 0)
            self.assertEqual([self.client("HKEYS", f"{size}:some") for size in ("large", "small")], [[b"kept"]] * 2)
        self.assertIn("7 keys restored", self.tool(*restore, "--restart-ttls"))

    def test_a_hash_that_expires_on_its_way_stops_no_restore(self) -> None:
        fields = [word for n in range(2000) for word in (n, "x" * 1000)]
        self.client.pipeline([("SET", "kept", 1), ("HSETEX", "large", "EX", 15, "FIELDS", 2000, *fields)])
        end = self.client("HPEXPIRETIME", "large", "FIELDS", 1, 0)[0]
        self.assertIn("2 keys", self.tool("backup", self.address, self.file))
        self.client("FLUSHALL")
        wait_until(lambda: time.time() * 1000 > end - 3_000, "the hash's last seconds")
        with self.cluster.client(self.cluster.wait_for_leader()) as leader:
            leader("CLIENT", "PAUSE", 4_000, "WRITE")
        said = self.tool("restore", self.file, "--to", self.address)
        self.assertRegex(said, "1 keys have expired.*\n1 keys restored")
        self.assertEqual(self.client("KEYS", "*"), [b"kept"])

    def test_large_collections_reach_redis_in_a_file_and_in_a_full_sync(self):
        self.client("EVAL", """for i = 1, 30000 do
            local text = string.rep('x', 10) .. i
            redis.call('RPUSH', 'list', text); redis.call('SADD', 'set', text)
            redis.call('HSET', 'hash', text, i); redis.call('ZADD', 'zset', i % 7, text); redis.call('SET', i % 50, i)
        end""", 0)
        self.tool("backup", self.address, self.file)
        self.tool("export", self.file, self.folder / "dump.rdb")
        with Redis("--dir", self.folder) as loaded, Redis() as replica:
            replica("REPLICAOF", "127.0.0.1", self.cluster.nodes[self.follower].proxy_port)
            wait_until(lambda: info(replica)["master_link_status"] == "up", "the full sync")
            for redis in (loaded, replica):
                self.assertEqual(differences(redis.client, self.client), [])

    def test_a_large_stream_reaches_redis_in_a_file_and_in_a_full_sync(self):
        fill_stream(self.client, "x")
        self.tool("backup", self.address, self.file)
        self.tool("export", self.file, self.folder / "dump.rdb")
        with Redis("--dir", self.folder) as loaded, Redis() as replica, Redis() as whole:
            whole("RESTORE", "x", 0, self.client("DUMP", "x"))
            replica("REPLICAOF", "127.0.0.1", self.cluster.nodes[self.follower].proxy_port)
            wait_until(lambda: info(replica)["master_link_status"] == "up", "the full sync")
            for redis in (loaded, replica):
                self.assertTrue(stream_state(redis, "x") == stream_state(whole, "x"))
                self.assertEqual(redis("PEXPIRETIME", "x"), self.client("PEXPIRETIME", "x"))

    def test_a_large_stream_is_restored_in_parts(self):
        fill_stream(self.client, "x")
        # Nothing but pending entries, and a last id below theirs.
        self.client.pipeline([("COPY", "x", "empty"), ("XTRIM", "empty", "MAXLEN", 0), ("XSETID", "empty", "1000-0")])
        self.client.pipeline([("XGROUP", "CREATECONSUMER", "empty", "late", f"{n:1000}") for n in range(500)])
        self.tool("backup", self.address, self.file)
        with Cluster(SERVER, nodes=1, options=("--proto-max-bulk-len", "1mb")) as other, Redis() as replica:
            target = self.enterContext(other.client(other.wait_for_leader(), timeout=60))
            replica("REPLICAOF", "127.0.0.1", other.nodes[1].port)
            wait_until(lambda: info(replica)["master_link_status"] == "up", "the full sync")
            output = self.tool("restore", self.file, "--to", f"127.0.0.1:{other.nodes[1].port}")
            self.assertIn("2 keys restored", output)
            self.assertEqual(sorted(target("KEYS", "*")), [b"empty", b"x"])
            self.assertNotIn("cmdstat_restore", info(target, "commandstats"))
            wait_until(lambda: replica("EXISTS", "empty", "x") == 2, "the replica")
            for key in ("x", "empty"):
                self.client("RESTORE", "whole", 0, self.client("DUMP", key), "REPLACE")
                for copy in (target, replica):
                    self.assertTrue(stream_state(copy, key) == stream_state(self.client, "whole"), key)
                self.assertGreater(target("TTL", key), 700)

    def test_a_backup_survives_the_death_of_any_node(self):
        self.client.pipeline([("SET", i, os.urandom(100_000)) for i in range(30)])
        draft = self.folder / "backup.partial"
        for number, node in self.cluster.nodes.items():
            wait_until(lambda: all(self.cluster.page(n, "/readyz")[0] == 200 for n in self.cluster.nodes), "all nodes")
            other = self.cluster.nodes[node.number % 3 + 1]
            with subprocess.Popen([TOOL, "backup", f"127.0.0.1:{other.port}", self.file, "--rate", "4mb"],
                                  stdout=subprocess.PIPE, text=True) as tool:
                wait_until(lambda: draft.exists() or tool.poll() is not None, "the beginning")
                self.cluster.kill(number)
                self.assertIn("30 keys", tool.communicate()[0])
            self.cluster.start(number)
        self.tool("restore", self.file, self.folder / "new", "1")

    def test_a_frozen_follower_and_a_dead_address_are_passed_over(self):
        leader = self.cluster.wait_for_leader()
        first, second = (number for number in self.cluster.nodes if number != leader)
        self.cluster.nodes[first].process.send_signal(signal.SIGSTOP)
        addresses = f"127.0.0.1:{free_port()},127.0.0.1:{self.cluster.nodes[leader].port}"
        self.assertIn(f"from 127.0.0.1:{self.cluster.nodes[second].port}", self.tool("backup", addresses, self.file))
        wait_until(lambda: "kvorum_backup_last_timestamp_seconds 0\n" not in self.cluster.page(second, "/metrics")[1],
                   "the time of the backup")
        self.assertIn("kvorum_backup_last_timestamp_seconds 0\n", self.cluster.page(leader, "/metrics")[1])

    def test_a_snapshot_stays_while_it_is_read(self):
        self.client("SET", "a", 1)
        with self.cluster.client(self.follower) as reader:
            snapshot = reader("RAFT", "BACKUP")
            whole = reader("RAFT", "BACKUP", *snapshot, 0)
            for _ in range(4):
                self.client.pipeline([("INCR", "a"), ("GET", "a")])
                wait_until(lambda: info(reader, "persistence")["rdb_bgsave_in_progress"] == "0", "the last snapshot")
                reader("SAVE")
            self.assertEqual(reader("RAFT", "BACKUP", *snapshot, 0), whole)

    def test_a_backup_travels_through_pipes(self):
        def pipe(*arguments, data=None):
            return subprocess.run([TOOL, *arguments], input=data, capture_output=True, timeout=120, check=True).stdout
        self.client("SET", "a", 1)
        backup = pipe("backup", self.address, "-")
        self.assertIn(b"1 keys", pipe("verify", "-", data=backup))
        self.assertRaises(subprocess.CalledProcessError, pipe, "verify", "-", data=backup[:-1])
        pipe("restore", "-", self.folder / "new", "1", data=backup)
        self.assertIn("1 keys", self.tool("verify", self.folder / "new"))
        self.client("FLUSHALL")
        pipe("restore", "-", "--to", self.address, data=pipe("export", "-", "-", data=backup))
        self.assertEqual(self.client("GET", "a"), b"1")

    def test_large_collections_travel_in_parts(self):
        for start in range(0, 3000, 500):
            words = [b"%d-%s" % (n, os.urandom(400)) for n in range(start, start + 500)]
            self.client.pipeline([("RPUSH", "l}{", *words), ("SADD", "{s}1", *words),
                                  ("ZADD", "z", *(x for n, word in enumerate(words) for x in (n / 3, word))),
                                  ("HSET", "h", *(x for word in words for x in (word, start))),
                                  ("APPEND", "x", b"".join(words))])
        self.client.pipeline([("EXPIRE", "z", 1000), ("HEXPIRE", "h", 1000, "FIELDS", 1, words[0]), ("SET", "t", 1)])
        self.tool("backup", self.address, self.file)
        with Groups(SERVER, first=2, size=1, options=("--proto-max-bulk-len", "1mb")) as other:
            other.settle(2)
            restore = "restore", self.file, "--to", f"127.0.0.1:{other.nodes[1].port}"
            self.assertRegex(self.tool(*restore, code=1), "5 keys restored.*\ntoo large.* db0 x\n")
            other.ask(1, "LPOP", "l}{", proxy=True)
            self.assertIn("0 keys restored, 5 exist", self.tool(*restore, code=1))
            self.tool(*restore, "--replace", "--match", "l*")
            for read in (("LRANGE", "l}{", 0, -1), ("ZRANGE", "z", 0, -1, "WITHSCORES"), ("TTL", "l}{")):
                self.assertEqual(other.ask(1, *read, proxy=True), self.client(*read))
            for read in (("SMEMBERS", "{s}1"), ("HGETALL", "h")):
                self.assertEqual(sorted(other.ask(1, *read, proxy=True)), sorted(self.client(*read)))
            self.assertGreater(other.ask(1, "TTL", "z", proxy=True), 700)
            self.assertGreater(other.ask(1, "HTTL", "h", "FIELDS", 1, words[0], proxy=True)[0], 700)
            self.assertEqual(other.ask(1, "DBSIZE") + other.ask(2, "DBSIZE"), 5)

    def test_a_copy_of_one_shard_is_written_but_fails_unless_that_was_meant(self) -> None:
        with Groups(SERVER, first=2, size=1) as cluster:
            cluster.settle(2)
            address, dump = f"127.0.0.1:{cluster.nodes[1].port}", self.folder / "dump.rdb"
            for words in ("backup", address, self.file), ("export", self.file, dump):
                self.assertRegex(self.tool(*words, code=1), "(?s)slots 8192-16383 are not included.*--one-shard")
                words[-1].unlink()
                self.tool(*words, "--one-shard")
            self.tool("backup", address, self.folder / "all", "--all-shards")
            self.tool("export", self.folder / "all", dump)

    def test_one_run_at_a_time_writes_a_file(self):
        self.client.pipeline([("SET", i, os.urandom(100_000)) for i in range(30)])
        self.tool("backup", self.address, self.file)
        older = self.file.read_bytes()
        source = self.folder / "source"
        source.write_bytes(older)
        draft = self.folder / "backup.partial"
        with subprocess.Popen([TOOL, "backup", self.address, self.file, "--rate", "1kb"]) as slow:
            try:
                wait_until(lambda: draft.exists() and draft.stat().st_size, "the first part")
                begun = draft.read_bytes()
                for second in (("backup", self.address), ("export", source)):
                    self.assertIn("another kvorum-tool is writing", self.tool(*second, self.file, code=1))
                self.assertTrue(draft.read_bytes().startswith(begun))
            finally:
                slow.kill()
        self.assertEqual(self.file.read_bytes(), older)
        self.client("SET", "newer", 1)
        self.assertIn("31 keys", self.tool("backup", self.address, self.file))
        self.assertEqual(sorted(self.folder.iterdir()), [self.file, source])

    def test_one_restore_at_a_time_writes_a_directory(self):
        self.tool("backup", self.address, self.file)
        target = self.folder / "new"
        target.mkdir()
        with open(target / "lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("another process", self.tool("restore", self.file, target, "1", code=1))
            self.assertEqual(os.listdir(target), ["lock"])
        self.tool("restore", self.file, target, "1")
        self.assertIn("not empty", self.tool("restore", self.file, target, "1", code=1))

    def test_a_user_who_may_not_read_all_keys_gets_none(self):
        self.client("ACL", "SETUSER", "some", "on", "nopass", "+raft|backup", "+raft|nodes", "~app:*")
        self.assertIn("NOPERM", self.tool("backup", self.address, self.file, "--user", "some", code=1))
        self.assertEqual(list(self.folder.iterdir()), [])
        self.client("ACL", "SETUSER", "some", "%R~*")
        self.tool("backup", self.address, self.file, "--user", "some")

    def test_a_flushall_in_the_middle_of_an_entry_is_undone(self):
        self.client.pipeline([("SET", "a", 1), ("GET", "a"), ("SAVE",)])
        self.client.pipeline([("EVAL", "redis.call('incr', 'a')", 0), ("SET", "b", 1), ("FLUSHALL",), ("SET", "c", 1),
                              ("SET", "d", 1), ("DEL", "d"), ("WAIT", 2, 0)])
        data = self.cluster.nodes[self.follower].dir
        self.assertIn("stop it first", self.tool("log", data, code=1))
        self.cluster.kill(self.follower)
        place, _, *command = self.tool("log", data, "--match", "FLUSHALL").split()
        self.assertEqual(command, ["db0", "flushall"])
        leader = self.cluster.wait_for_leader()
        self.tool("restore", data, "--index", place, "--to", f"127.0.0.1:{self.cluster.nodes[leader].port}")
        with self.cluster.client(leader, proxy=True) as client:
            self.assertEqual(client("MGET", "a", "b", "c", "d"), [b"2", b"1", b"1", None])
        self.assertIn("the log ends", self.tool("export", data, self.file, "--index", "99999", code=1))

    def test_redis_loads_an_export(self):
        fill(self.client, 200)
        export = "export", self.file, self.folder / "dump.rdb"
        self.tool("backup", self.address, self.file)
        self.assertIn("--for redis", self.tool(*export, code=1))
        for reader in ("redis", "valkey"):
            self.tool(*export, "--for", reader)
            with Cluster(SERVER, nodes=1, options=("--import", str(export[-1]))) as other:
                wait_until(lambda: "import: ended" in other.log_tail(1), "the import")
                with other.client(1) as client:
                    self.assertEqual(differences(client, self.client), [])
        with Redis() as redis:
            options = ("--for", info(redis, "server").get("server_name", "redis"))
            if redis("COMMAND", "INFO", "hpexpire") == [None]:
                options = ()
                for database, key in content(self.client).keys() - {"functions"}:
                    if key.startswith(b"h:") and int(key[2:]) % 5 == 0:
                        self.client.pipeline([("SELECT", database), ("DEL", key)])
                self.tool("backup", self.address, self.file)
        self.assertIn("would replace its source", self.tool("export", self.file, self.file, code=1))
        self.tool(*export, *options)
        with Redis("--dir", self.folder, "--sanitize-dump-payload", "yes") as redis:
            self.assertEqual(differences(redis.client, self.client), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
