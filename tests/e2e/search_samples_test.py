#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""FT.* commands beside the recorded replies of RediSearch. $SEARCH_SAMPLES names the folder of replies.jsonl.

Usage: search_samples_test.py <kvorum-server> [unittest arguments]"""
import io
import json
import os
import re
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, RawClient

SERVER = sys.argv.pop(1)
SAMPLES = Path(os.environ.get("SEARCH_SAMPLES", "/nonexistent"))
ERROR = ("-", "any")
COMPARED_ERRORS = ("no such index", "Unknown index name", "Unknown Index name", "already exists", "does not exist",
                   "Cursor not found")


def keys(*names):
    return [len(names), *names]


# The replies in RESP2 where Kvorum differs on purpose, by the explanation in the file.
DIFFERENCES = {
    "An error": ERROR,
    "FT.CREATE is refused": ERROR,
    "Both indexes stay": ["h", "j"],
    "No match": keys(),
    "h:1 is gone": keys("h:2", "h:3", "h:4", "h:5"),
    "h:1 and h:2 match": keys("h:1", "h:2"),
    "h:1, h:2 and h:4 match": keys("h:1", "h:2", "h:4"),
    **{f"h:{n} matches": keys(f"h:{n}") for n in (1, 3, 4, 5, 9)},
    "The nearest comes first": [3, "h:3", ["d", "1"], "h:2", ["d", "10"], "h:1", ["d", "13"]],
    "Each distance is 1": [3, "j:1", ["d", "1"], "j:2", ["d", "1"], "j:3", ["d", "1"]],
    "In h:3, `runs` is marked too": [3, "h:1", ["t", "Red apples are <b>running</b> fast"],
                                     "h:2", ["t", "green apple, Green APPLE!"],
                                     "h:3", ["t", "The <b>runner</b> <b>runs</b> to a red car"]],
    "`blue` is marked": [1, "h:4", ["title", "a <b>blue</b> automobile"]],
    "The first group has 3 values": [2, ["k", "a", "r", "3"], ["k", "b", "r", "1"]],
    "h:1 is not indexed": [3, "h:2", ["d", "2"], "h:4", ["d", "8"], "h:3", ["d", "13"]],
}
# Recorded replies that are not marked, although RediSearch misses a stem under a negation, or folds only ASCII.
CORRECTIONS = {
    ("FT.SEARCH", "h", "@t:(red -apple)", "NOCONTENT", "DIALECT", "2"): keys("h:3"),
    ("FT.SEARCH", "h", "-red apple", "NOCONTENT"): keys("h:2", "h:3", "h:5"),
    ("FT.TAGVALS", "h", "c"): ["a-b@c.de", "big car", "fruit", "red", "ärger".encode().decode("latin-1")],
    # It also reverses a clause at a hyphen, misses an escaped word, and drops a clause of stop words.
    ("FT.SEARCH", "h", "@t:red-car", "NOCONTENT", "DIALECT", "2"): keys("h:3"),
    ("FT.SEARCH", "h", "@t:red\\-car", "NOCONTENT", "DIALECT", "2"): keys("h:3"),
    ("FT.SEARCH", "h", "@t:the @c:{fruit}", "NOCONTENT", "DIALECT", "2"): keys(),
    ("FT.SEARCH", "h", "@u:user\\.7", "NOCONTENT", "DIALECT", "2"): keys("h:5"),
    # Redis 8 refuses these too.
    **{("FT.SEARCH", "h", query, "NOCONTENT", "DIALECT", "2"): ERROR
       for query in ("@none:{a}", "@n:{1}", "@c:[1 2]", "@c:red")},
    # A query that uses a parameter needs no DIALECT.
    ("FT.SEARCH", "h", "*=>[KNN 1 @v $q AS d]", "PARAMS", "2", "q", "\0\0\x80?\0\0\0@"): [
        1, "h:2", ["d", "1", "t", "green apple", "u", "running water", "c", "fruit", "k", "a", "n", "2.5", "o", "",
                   "g", "2.35,48.85", "v", "\0\0\0\0\0\0\0@"]],
    # In dialect 1, our patterns share a field as words do.
    ("FT.EXPLAIN", "h", '@t:"red car" gre* %blue%'):
        "INTERSECT {\n  @t:EXACT {\n    @t:red\n    @t:car\n  }\n  @t:PREFIX{gre*}\n  @t:FUZZY{blue}\n}\n",
}
# Kvorum lacks the first three. The others change nothing here, where an index is a function of the keys.
LEFT_OUT = ("FT.SUG", "FT.DICT", "TERMS", "NOHL", "SKIPINITIALSCAN")


def parse(stream):
    """A reply as (type, content), with strings in Latin-1."""
    line = stream.readline()[:-2].decode("latin-1")
    kind, rest = line[0], line[1:]
    if kind == "$" and rest != "-1":
        return kind, stream.read(int(rest) + 2)[:-2].decode("latin-1")
    if kind in "*~%":
        return kind, [parse(stream) for _ in range(int(rest) * (2 if kind == "%" else 1))]
    return (kind, rest) if kind != "-" or rest.endswith(COMPARED_ERRORS) else ERROR


def untyped(reply):
    kind, content = reply
    if isinstance(content, list):
        return [untyped(element) for element in content]
    return reply if kind == "-" else int(content) if kind == ":" else content


def pairs(reply):
    return {name[1]: value for name, value in zip(reply[1][::2], reply[1][1::2], strict=True)}


def fields(reply):
    """Without their order, with six digits of distances, and without scores."""
    result = {}
    for name, (kind, value) in pairs(reply).items():
        if name in ("d", "__v_score") and not re.fullmatch(r"\d+-\d+-\d+", value):
            value = f"{float(value):.6g}"
        result[name] = (kind, None if name in ("__score", "s") else sorted(value) if kind == "*" else value)
    return reply[0], result


def results_of(reply, command):
    """The count, and the key, the kind of score and the fields of each result."""
    if reply[0] == "%":
        frame = pairs(reply)
        results = [[(name, fields(value) if name == "extra_attributes" else value[0] if name == "score" else value)
                    for name, value in pairs(result).items()] for result in frame.pop("results")[1]]
        return frame.pop("total_results"), results, frame
    count, *rest = reply[1]
    if command[0] != "FT.SEARCH":
        return count, [fields(result) for result in rest], None
    size = 1 + ("WITHSCORES" in command) + any(part[0] == "*" for part in rest)
    return count, [[rest[at], *(fields(part) if part[0] == "*" else part[0] for part in rest[at + 1:at + size])]
                   for at in range(0, len(rest), size)], None


def shape(reply):
    return reply[0], [shape(element) for element in reply[1]] if isinstance(reply[1], list) else None


def outline(reply):
    """Without the bounds of a summary's fragments: of each text, only its marks and separators."""
    kind, content = reply
    if isinstance(content, list):
        return kind, [outline(element) for element in content]
    return kind, " ".join(re.findall(r"<b>.*?</b>|\*\w+\*|\.\.\.|\|", content)) if " " in content else content


def comparable(reply, command):
    name = command[0]
    if reply[0] in "-+:" or name in ("FT.SPELLCHECK", "FT.EXPLAINCLI"):
        return reply
    if name == "FT.EXPLAIN":
        return [line for line in reply[1].splitlines() if "(expanded)" not in line]
    if name == "FT.SYNDUMP":
        return reply[0], pairs(reply)
    if "SUMMARIZE" in command:
        reply = outline(reply)
    if name == "EXEC":
        return reply[1][0], comparable(reply[1][1], ["FT.SEARCH"])
    if name in ("FT._LIST", "FT.TAGVALS"):
        return reply[0], sorted(reply[1])
    if name == "FT.INFO":
        exact = ("index_name", "index_options", "index_definition", "attributes", "num_docs", "hash_indexing_failures",
                 "stopwords_list")
        return [(entry, value if entry in exact else shape(value)) for entry, value in pairs(reply).items()]
    if name == "FT.CURSOR" or "WITHCURSOR" in command:
        return comparable(reply[1][0], ["FT.AGGREGATE"]), reply[1][1] == (":", "0")
    count, results, frame = results_of(reply, command)
    is_ordered = "SORTBY" in command
    return count if name == "FT.SEARCH" else None, results if is_ordered else sorted(results, key=str), frame


@unittest.skipUnless(SAMPLES.exists(), "SEARCH_SAMPLES names no folder with recorded replies")
class Samples(unittest.TestCase):
    def ask(self, command):
        self.client.send([word.encode("latin-1") for word in command])
        return parse(io.BytesIO(self.client.read_raw()[1]))

    def check_difference(self, case, reply, earlier):
        if "kvorum" not in case:
            self.assertCountEqual(untyped(reply), CORRECTIONS[tuple(case["command"])])
        elif case["command"][0] == "MODULE":
            self.assertIn(["name", "search", "ver", 21000, "path", "", "args", []], untyped(reply))
        elif case["kvorum"].startswith("The value is returned as it is stored"):
            self.assertEqual(untyped(reply), [1, "h:1", ["n", case["first"][0][-1]]])
        else:
            expected, = (value for text, value in DIFFERENCES.items() if case["kvorum"].startswith(text))
            got = untyped(earlier[0] if case["kvorum"].startswith("FT.CREATE") else reply)
            is_unordered = "NOCONTENT" in case["command"] and got != ERROR
            self.assertEqual([got[0], *sorted(got[1:])] if is_unordered else got, expected)

    def test_replies_are_those_of_redis_at_a_follower(self):
        self.compare("replies.jsonl")

    def test_later_features_too(self):
        self.compare("replies-more.jsonl")

    def compare(self, name):
        cluster = self.enterContext(Cluster(SERVER))
        self.client = self.enterContext(RawClient(cluster.nodes[cluster.wait_for_follower()].proxy_port))
        setup, *cases = (json.loads(line) for line in (SAMPLES / name).read_text().splitlines())
        cases = [case for case in cases if case["topic"] != "suggestions" and not any(
            word.startswith(LEFT_OUT) for words in [*case.get("first", ()), case["command"]] for word in words)]
        before = [[word.encode("latin-1") for word in command] for command in [["SELECT", "0"], *setup["before"]]]
        for protocol in (2, 3):
            self.client("HELLO", protocol)
            for case in cases:
                self.client.pipeline(before)
                earlier = [self.ask(command) for command in case.get("first", ())]
                reply = self.ask([earlier[-1][1][1][1] if word == "CURSOR" else word for word in case["command"]])
                recorded = parse(io.BytesIO(case[f"resp{protocol}"].encode("latin-1")))
                with self.subTest(command=case["command"], protocol=protocol):
                    # One recording has caught RediSearch in its backfill.
                    if case["command"][0] == "FT.INFO" and reply[0] != "-":
                        progress = [pairs(reply)[name][1] for name in ("indexing", "percent_indexed")]
                        self.assertEqual(progress, ["0", "1"])
                    if "kvorum" not in case and tuple(case["command"]) not in CORRECTIONS:
                        self.assertEqual(comparable(reply, case["command"]), comparable(recorded, case["command"]))
                    elif protocol == 2:
                        self.check_difference(case, reply, earlier)


if __name__ == "__main__":
    unittest.main()
