#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Queries beside the recorded answers of Redis 8. $SEARCH_SAMPLES names the folder that has redis8/.

The contributors of valkey-search wrote the queries and recorded the answers.

Usage: search_oracle_test.py <kvorum-server> [unittest arguments]"""
import json
import lzma
import os
import re
import sys
import unittest
from collections import defaultdict
from pathlib import Path

from kvorum_cluster import Client, Cluster, ReplyError
from kvorum_oracle import Comparison

SERVER = sys.argv.pop(1)
FOLDER = Path(os.environ.get("SEARCH_SAMPLES", "/nonexistent"), "redis8")
# The binding cases in which we hold Redis to be wrong, by a pattern for the command.
FAULTS_OF_REDIS = {
    r"timefmt\([^,]*,@": "It refuses a format that comes from a document, although that is a text.",
    r"exists\(lower\(@n1": "It says that the nil which lower gives for a number exists.",
    r"abs\(@items\) as a apply strlen": "It takes the NaN that abs gives for a list as a number, and not as nil.",
    r"YIELD_SCORE_AS hybrid_score LOAD 1 @__score": "It drops a column that LOAD names.",
}


def lines_of(name):
    with lzma.open(FOLDER / name, "rt") as file:
        return [json.loads(line) for line in file]


def encoded(commands):
    return [[word.encode("latin-1") for word in command] for command in commands]


def decoded(reply):
    if isinstance(reply, list):
        return [decoded(element) for element in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def agrees(case, reply):
    if isinstance(reply, ReplyError) or case.get("error"):
        return isinstance(reply, ReplyError) and case.get("error")
    return Comparison(case).agrees(decoded(reply))


@unittest.skipUnless(FOLDER.exists(), "SEARCH_SAMPLES names no folder with redis8")
class Oracle(unittest.TestCase):
    def test_each_binding_answer_is_that_of_redis(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1))
        client = self.enterContext(Client(cluster.nodes[cluster.wait_for_leader()].port, timeout=60))
        cases = defaultdict(list)
        for case in lines_of("cases.jsonl.xz"):
            cases[case["data"]].append(case)
        compared, excused, wrong = 0, 0, []
        for data in lines_of("data.jsonl.xz"):
            client.pipeline([["FLUSHALL"], *encoded(data["commands"])])
            asked = cases[data["data"]]
            for case, reply in zip(asked, client.pipeline(encoded(case["command"] for case in asked)), strict=True):
                if case.get("not_binding", "scores") != "scores":
                    continue
                compared += 1
                if agrees(case, reply):
                    continue
                if any(re.search(pattern, " ".join(case["command"])) for pattern in FAULTS_OF_REDIS):
                    excused += 1
                else:
                    wrong.append((case["family"], case["data"], case["command"], reply))
        self.assertGreater(compared, 20_000)
        self.assertLessEqual(excused, 22)
        self.assertFalse(wrong[:5], f"{len(wrong)} of {compared} answers differ")


if __name__ == "__main__":
    unittest.main()
