#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Data of a real Redis move in: from files, and live.

Usage: import_test.py <kvorum-server> [unittest arguments]"""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, Client, Cluster, ReplyError, free_port, wait_until
from redis_server import Redis, content, differences, fill, info

SERVER = sys.argv.pop(1)
ROOT = Path(__file__).resolve().parents[2]
OTHERS = os.environ.get("RDB_SAMPLES")
# Some releases of Redis refuse these.
FLAWED = ("zipmap_big_len.rdb", "stream_listpacks_1.rdb")
KEYS = 2000
EMPTY_RDB = b"REDIS0009\xff" + bytes(8)


def resp(*lines):
    return b"".join(Client.encode(line.split()) for line in lines)


class Journey(unittest.TestCase):
    def connect(self, cluster, number=1):
        client = self.enterContext(wait_until(lambda: cluster.client(number, proxy=True, timeout=60), "the port"))
        wait_until(lambda: client("PING"), "the start")
        return client

    def loaded(self, cluster, number=1):
        client = self.connect(cluster, number)
        wait_until(lambda: client("DBSIZE") >= 0, "the end of the import")

        def has_level():
            fields = client("RAFT", "INFO")
            return fields[fields.index(b"feature_level") + 1] == LEVEL
        # A new cluster does not know REPLICAOF before that.
        wait_until(has_level, "the newest feature level")
        return client

    def error_of(self, client):
        return wait_until(lambda: info(client).get("import_error"), "an error")


class Files(Journey):
    def importing(self, name, data):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), name)
        path.write_bytes(data)
        return self.enterContext(Cluster(SERVER, nodes=1, options=("--import", str(path))))

    def test_a_new_node_takes_the_rdb_file_in_its_folder_once(self):
        with Redis() as redis, Cluster(SERVER, nodes=1, start=False) as cluster:
            fill(redis.client, KEYS)
            redis("SAVE")
            shutil.copytree(redis.folder, cluster.nodes[1].dir)
            cluster.start(1)
            client = self.loaded(cluster)
            self.assertEqual(differences(redis.client, client), [])
            client.pipeline([("FLUSHALL",), ("FUNCTION", "FLUSH")])
            cluster.kill(1)
            cluster.start(1)
            self.assertEqual(self.loaded(cluster)("DBSIZE"), 0)

    def test_a_follower_brings_an_aof_into_its_cluster(self):
        with Redis("--appendonly", "yes", "--aof-timestamp-enabled", "yes") as redis, Cluster(SERVER) as cluster:
            fill(redis.client, KEYS // 2)
            redis("BGREWRITEAOF")
            fill(redis.client, KEYS // 2, "later")
            wait_until(lambda: info(redis, "persistence")["aof_rewrite_in_progress"] == "0", "the new base")
            redis("CONFIG", "SET", "appendonly", "no")
            number = cluster.wait_for_follower()
            cluster.kill(number)
            cluster.start(number, "--import", redis.folder + "/appendonlydir")
            self.assertEqual(differences(redis.client, self.loaded(cluster, number)), [])

    def test_a_renewal_finds_its_session_and_half_a_transaction_is_left_out(self):
        commands = resp("SET session x PXAT 1000", "SET over x PXAT 1000", "HSET h f x", "HPEXPIREAT h 5 FIELDS 1 f",
                        "SET filler " + "x" * 300_000, "EXPIRE session 1000", "HPERSIST h FIELDS 1 f",
                        "MULTI", "SET half x", "EXEC")
        cluster = self.importing("old.aof", commands[:-3])
        self.assertEqual(sorted(self.loaded(cluster)("KEYS", "*")), [b"filler", b"h", b"session"])

    def test_rdb_15_without_compact_hashes(self):
        cluster = self.importing("a.rdb", b"REDIS0015\x04\x01h\x01\x01f\x01v\xff" + bytes(8))
        self.assertEqual(self.loaded(cluster)("HGETALL", "h"), [b"f", b"v"])

    def test_definitions_of_search_indexes_are_skipped(self):
        cluster = self.importing("a.aof", resp("FT._CREATEIFNX i SCHEMA f TEXT", "SET a b", "FT.DROPINDEX i"))
        self.assertEqual(self.loaded(cluster)("GET", "a"), b"b")
        cluster.wait_for_log(1, "search indexes are not imported")

    def test_what_cannot_be_read_is_named_and_nothing_is_served(self):
        key = b"\x00\x01a\x01b"
        for name, data, why in (
                ("a.aof", resp("SET a b", "TS.ADD heat 1 1"), "a.aof, byte 27: TS.ADD 'heat': unknown command"),
                ("a.aof", resp("SET a b", "REPLICAOF NO ONE"), "unknown command"),
                ("a.aof", resp("SET a b", "FT.DROPINDEX i DD"), "unknown command"),
                ("a.aof", resp("SET a b", "SELECT 16"), "database 16"),
                ("a.rdb", b"REDIS0014" + key + b"\x1c\x03arr", "byte 14: the key 'arr' is an array"),
                ("a.rdb", b"REDIS0015" + key + b"\xf2\x01", "byte 14: the data has hash templates"),
                ("a.rdb", b"REDIS0015" + key + b"\x1d\x01h", "the key 'h' is a compact hash"),
                ("a.rdb", b"REDIS0009" + key + b"\x07\x01j\x81\x4d\x20\xc1\xf9\x36\x0f\x10\x06", "type TSDB-TYPE"),
                ("a.rdb", b"REDIS0009" + key + b"\xff12345678", "checksum"),
                ("a.rdb", b"REDIS0009" + key + b"\x10\x01h\x03bad\xff" + bytes(8), "'h': ERR Bad data format"),
                ("a.rdb", b"REDIS0009" + key + b"\x00\x81" + b"\xff" * 8, "more than 512 MiB"),
                ("a.rdb", b"REDIS0009" + key, "end too early")):
            with self.subTest(why):
                client = self.connect(self.importing(name, data))
                self.assertIn(why, self.error_of(client))
                self.assertRaisesRegex(ReplyError, "MASTERDOWN", client, "GET", "a")
                self.assertRaisesRegex(ReplyError, "only a part", client, "REPLICAOF", "NO", "ONE")
                self.assertEqual(client.pipeline([("REPLICAOF", "ABORT"), ("INCR", "a")]), ["OK", 1])

    @unittest.skipUnless(OTHERS, "RDB_SAMPLES names no folder with RDB and AOF files")
    def test_files_of_other_people(self):
        paths = sorted([*Path(OTHERS).rglob("*.rdb"), *Path(OTHERS).rglob("*.aof")])
        self.assertTrue(paths, f"{OTHERS} has no RDB or AOF files")
        for path in paths:
            with self.subTest(path.name), Cluster(SERVER, nodes=1, options=("--import", str(path))) as cluster:
                client = self.loaded(cluster)
                redis_reads = path.read_bytes()[:9] <= b"REDIS0010" and path.name not in FLAWED
                if redis_reads and path.suffix == ".rdb":
                    with Redis("--dir", path.parent, "--dbfilename", path.name) as redis:
                        self.assertEqual(differences(redis.client, client), [])
                elif path.with_suffix(".json").exists():
                    listed = json.loads(path.with_suffix(".json").read_text())
                    keys = {(one["db"], one["key"].encode()): one for one in listed
                            if one["type"] not in ("aux", "functions", "dbsize")}
                    found = content(client)
                    self.assertEqual(found.keys() - {"functions"}, keys.keys())
                    for key, one in keys.items():
                        for field, at in one.get("expire", {}).items():
                            if at > time.time() * 1000:
                                self.assertEqual(found[key][1][1][field.encode()], at)
                else:
                    self.assertGreater(len(content(client)), 1)


class Live(Journey):
    def catch_up(self, redis, client):
        source = info(redis)
        offset = int(source["master_repl_offset"])
        wait_until(lambda: (here := info(client))["master_link_status"] == "up"
                   and int(here["slave_repl_offset"]) >= offset, "the source's offset")

    def leader_of(self, cluster):
        """Also during a copy, when no node is ready."""
        return next((n for n in cluster.running() if "\nkvorum_raft_is_leader 1" in cluster.page(n)[1]), None)

    def count_up(self, port, ending):
        with Client(port, timeout=60) as client:
            while not ending.wait(0.002):
                client.pipeline([("SELECT", 5), ("MULTI",), ("INCR", "n"), ("RPUSH", "log", "x"), ("EXEC",)])

    def test_under_load_through_the_death_of_leaders(self):
        with Redis("--repl-backlog-size", "64mb") as redis, Cluster(SERVER) as cluster:
            fill(redis.client, KEYS // 2)
            ending = threading.Event()
            self.addCleanup(ending.set)
            writer = threading.Thread(target=self.count_up, args=(redis.port, ending))
            writer.start()
            self.loaded(cluster)("REPLICAOF", "127.0.0.1", redis.port)
            for turn in range(4):
                leader = wait_until(lambda: self.leader_of(cluster), "a leader")
                cluster.kill(leader)
                fill(redis.client, KEYS // 8, f"turn{turn}")
                cluster.start(leader)
                self.catch_up(redis, self.loaded(cluster, leader))
            ending.set()
            writer.join()
            self.assertGreaterEqual(int(info(redis, "stats")["sync_partial_ok"]), 1)
            leader = wait_until(lambda: self.leader_of(cluster), "a leader")
            client = self.loaded(cluster, leader)
            self.assertRaisesRegex(ReplyError, "READONLY", client, "SET", "mine", 1)
            self.assertRaisesRegex(ReplyError, "READONLY", client, "EVAL", "redis.call('set', 'mine', 1)", 0)
            moved = subprocess.run([ROOT / "scripts" / "move-from-redis", f"127.0.0.1:{redis.port}",
                                    f"127.0.0.1:{cluster.nodes[leader % 3 + 1].port}"], input="yes\n", text=True,
                                   capture_output=True, timeout=120, check=False,
                                   env={**os.environ, "MIGRATE_TOOL": str(Path(SERVER).with_name("kvorum-tool"))})
            self.assertEqual(moved.returncode, 0, moved.stdout + moved.stderr)
            self.assertEqual(differences(redis.client, client), [])
            self.assertEqual(client("INCR", "mine"), 1)
            self.assertRaisesRegex(ReplyError, "has keys", client, "REPLICAOF", "127.0.0.1", redis.port)

    def test_a_source_with_a_user_tls_and_too_small_a_backlog(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        pem, port = folder + "/both.pem", free_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=source", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem], check=True, capture_output=True)
        with (Redis("--repl-backlog-size", "16kb", "--repl-diskless-sync", "no", "--tls-port", port, "--tls-cert-file",
                    pem, "--tls-key-file", pem, "--tls-ca-cert-file", pem) as redis,
              Cluster(SERVER, nodes=1, options=("--masteruser", "mover", "--masterauth", "wrong", "--tls-replication",
                                                "yes", "--tls-client-cert-file", pem, "--tls-client-key-file", pem,
                                                "--tls-ca-cert-file", pem, "--maxmemory", "10kb",
                                                "--maxmemory-policy", "allkeys-lru")) as cluster):
            redis("ACL", "SETUSER", "mover", "on", ">right", "+psync", "+replconf")
            redis("SET", "goes", 1)
            client = self.loaded(cluster)
            client("REPLICAOF", "127.0.0.1", port)
            self.assertIn("masterauth was answered with -WRONGPASS", self.error_of(client))
            client("CONFIG", "SET", "masterauth", "right")
            self.catch_up(redis, client)
            client("SAVE")
            cluster.kill(1)
            redis("DEL", "goes")
            fill(redis.client, 200)
            cluster.start(1, "--masterauth", "right")
            client = self.loaded(cluster)
            self.catch_up(redis, client)
            redis("SET", "last", 1)
            self.assertEqual(redis("WAIT", 1, 30_000), 1)
            self.assertEqual(info(redis, "stats")["sync_full"], "2")
            self.assertEqual(differences(redis.client, client), [])

    def test_a_link_that_ends_within_a_transaction(self):
        with socket.create_server(("127.0.0.1", 0)) as door, Cluster(SERVER, nodes=1) as cluster:
            door.settimeout(30)
            client = self.loaded(cluster)
            client("REPLICAOF", *door.getsockname())
            first, whole = resp("SELECT 2", "INCR n"), resp("MULTI", "INCR n", "INCR n", "EXEC")
            copy = b"\n+FULLRESYNC id 100\r\n\n$%d\r\n" % len(EMPTY_RDB) + EMPTY_RDB
            for asked, answer in (("? -1", copy + first + whole[:-2]),
                                  (f"id {101 + len(first)}", b"+CONTINUE\r\n" + whole)):
                link = self.enterContext(door.accept()[0])
                while b"PSYNC" not in (request := link.recv(1000)):
                    link.sendall(b"-ERR too old for that\r\n")
                self.assertEqual(request, resp("PSYNC " + asked))
                link.sendall(answer)
                link.shutdown(socket.SHUT_WR)
            wait_until(lambda: int(info(client)["slave_repl_offset"]) == 100 + len(first + whole), "all of the stream")
            self.assertEqual(client.pipeline([("SELECT", 2), ("GET", "n")]), ["OK", b"3"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
