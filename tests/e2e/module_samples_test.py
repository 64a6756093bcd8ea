#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""JSON and Bloom filters beside other people's data: the compliance suite of RFC 9535, the valid texts of
JSONTestSuite, and replies and a file that Redis's modules have given. $MODULE_SAMPLES names their folder.

Usage: module_samples_test.py <kvorum-server> [unittest arguments]"""
import json
import os
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, RawClient, ReplyError, wait_until

SERVER = sys.argv.pop(1)
SAMPLES = Path(os.environ.get("MODULE_SAMPLES", "/nonexistent"))
WRONGTYPE = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
# The invalid paths of the suite that Redis takes, and so does Kvorum.
LENIENT = {"$.1"}

# Where Kvorum differs on purpose (docs/reference/json.md): the start of its reply in RESP2, and whether the
# document stays as it was.
DIFFERENCES = {
    ("JSON.SET", "$", "1e999"): ("-ERR invalid JSON", True),
    ("JSON.SET", "$", '"\\ud800"'): ("-ERR invalid JSON", True),
    ("JSON.SET", "$", "[1]x"): ("-ERR invalid JSON", True),
    ("JSON.SET", "$", "{a}"): ("-ERR invalid JSON", True),
    ("JSON.GET", "$["): ("-ERR invalid JSONPath", True),
    ("JSON.GET", "$.l[::-1]"): ("$9\r\n[4,3,2,1]", True),
    ("JSON.GET", "$.l[-9]"): ("$2\r\n[]", True),
    ("JSON.GET", "$.l[0,1:3]"): ("$7\r\n[1,2,3]", True),
    ("JSON.GET", "$.b[?(!@.p)].c"): ('$7\r\n["baz"]', True),
    ("JSON.GET", ".a", "$.f"): ('$22\r\n{".a":[1],"$.f":[1.5]}', True),
    ("JSON.GET", ".a", ".f", ".t", ".n", ".s"): ('$51\r\n{".a":1,".f":1.5,".t":true,".n":null,".s":"héllo"}', True),
    ("JSON.DEL", "$.l[0,0,1]"): (":2\r\n", False),
    ("JSON.NUMINCRBY", "$.l[0,0]", "1"): ("$3\r\n[2]", False),
    ("JSON.NUMINCRBY", "$.a", "9223372036854775807"): ("-ERR numeric overflow", True),
    ("JSON.NUMMULTBY", '$["a","f"]', "1.7e308"): ("-ERR result is not a number", True),
    ("JSON.ARRINSERT", "$..l", "3", "0"): ("-ERR index out of bounds", True),
}


def records(name):
    return [json.loads(line) for line in (SAMPLES / name).read_text().splitlines()]


@unittest.skipUnless((SAMPLES / "cts.json").exists(), "MODULE_SAMPLES names no folder with cts.json")
class Samples(unittest.TestCase):
    def start(self, *options):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=options))
        self.client = self.enterContext(RawClient(cluster.nodes[cluster.wait_for_leader()].proxy_port))
        wait_until(lambda: self.client("DBSIZE") >= 0, "the start")

    def raw(self, command):
        self.client.send(command)
        return self.client.read_raw()[1].decode()

    def test_paths_follow_rfc_9535(self):
        self.start()
        valid = 0
        for case in json.loads((SAMPLES / "cts.json").read_text())["tests"]:
            path = case["selector"]
            reply = self.client.pipeline([("JSON.SET", "k", "$", json.dumps(case.get("document"))),
                                          ("JSON.GET", "k", path)])[1]
            with self.subTest(case["name"], path=path):
                if case.get("invalid_selector") or "\\p" in path.lower():
                    self.assertEqual(str(reply).startswith("ERR invalid JSONPath"), path not in LENIENT, reply)
                else:
                    self.assertNotIsInstance(reply, ReplyError)
                    self.assertIn(json.loads(reply), case.get("results") or [case["result"]])
                    valid += 1
        self.assertGreaterEqual(valid, 452)

    def test_valid_texts_keep_their_values(self):
        self.start()
        for name, text in json.loads((SAMPLES / "valid-texts.json").read_text()).items():
            with self.subTest(name):
                self.client("JSON.SET", "k", "$", text)
                self.assertEqual(json.loads(self.client("JSON.GET", "k")), json.loads(text))

    def test_json_replies_are_those_of_redis(self):
        self.start()
        setup, *cases = records("replies.jsonl")
        for protocol in (2, 3):
            self.client("HELLO", protocol)
            for case in cases:
                self.client.pipeline(setup["before"])
                with self.subTest(command=case["command"], protocol=protocol):
                    self.check(case, protocol, before=setup["before"][-1][-1])

    def check(self, case, protocol, before):
        name, _, *arguments = case["command"]
        reply = self.raw(case["command"])
        after = self.client("JSON.GET", "k")
        if difference := DIFFERENCES.get((name, *arguments)):
            start, is_unchanged = difference
            self.assertTrue(protocol == 3 or reply.startswith(start), reply)
            self.assertEqual(after.decode() == before, is_unchanged)
            return
        self.assertEqual(reply, case[f"resp{protocol}"].replace("-Existing key has wrong Redis type\r\n", WRONGTYPE))
        expected = case.get("k", before)
        # RedisJSON moves the last member into the place of a removed one.
        if name in ("JSON.DEL", "JSON.FORGET", "JSON.MERGE") and expected:
            self.assertEqual(json.loads(after), json.loads(expected))
        else:
            self.assertEqual(after and after.decode(), expected)

    def test_bloom_replies_are_those_of_redis(self):
        self.start()
        for protocol in (2, 3):
            self.client.pipeline([("HELLO", protocol), ("FLUSHALL",), ("SET", "str", "x")])
            for case in records("bloom-replies.jsonl"):
                with self.subTest(command=case["command"], protocol=protocol):
                    self.assertEqual(self.raw(case["command"]), case[f"resp{protocol}"])

    def test_a_file_of_redis_keeps_its_documents_and_its_false_positives(self):
        self.start("--import", str(SAMPLES / "modules.rdb"))
        wait_until(lambda: self.client("DBSIZE") == 8, "the import")
        expected = json.loads((SAMPLES / "modules.json").read_text())
        for key, text in expected["json"].items():
            self.assertEqual(self.client("JSON.GET", key).decode(), text)
        for key, facts in expected["bloom"].items():
            self.assertEqual(self.client("BF.INFO", key), facts["info"])
            self.assertTrue(all(self.client("BF.MEXISTS", key, *(f"item{n}" for n in range(450)))))
            found = self.client("BF.MEXISTS", key, *(f"other{n}" for n in range(2000)))
            self.assertEqual([n for n, is_found in enumerate(found) if is_found], facts["false_positives"])
        self.client("BF.MADD", "own", *(f"item{n}" for n in range(450)))
        self.assertEqual(self.client("BF.SCANDUMP", "own", 1), self.client("BF.SCANDUMP", "default", 1))
        self.assertEqual(self.client("BF.INFO", "own"), expected["bloom"]["default"]["info"])


if __name__ == "__main__":
    unittest.main()
