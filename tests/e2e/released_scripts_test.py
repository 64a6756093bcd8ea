# SPDX-License-Identifier: Apache-2.0
"""released_scripts_test.py <kvorum-server>

Lua's libraries are replicated behaviour. On random input, their results, errors, allocations and costs
must be those of the released server, at that server's feature level.
"""
import random
import sys
import tempfile
import unittest

from kvorum_cluster import Cluster, ReplyError, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, NEWEST
from released_programs import released_program

SERVER = sys.argv.pop(1)

PATTERN_PARTS = [*"ab1 .()[]^$%*+-?", "()", "(a*)", "(.-)", "%a", "%D", "%s", "%p", "%c", "%X", "%z", "%u",
                 "%L", "%w", "%1", "%2", "%0", "%b()", "%baa", "%f[%a]", "%f[^a]", "%f", "[a-c]", "[^%d]",
                 "[]a]", "[a-]", "[%]]", "[ -%%]", "[\x01-\xf0]", "\0"]
SUBJECT_PARTS = [*"aaabbA1 ()]-%.\t\0\x7f\xe9"]
JSON_PARTS = [*"{}[]:,", "[", "]", ",", " ", "\n", '"k"', '"k":', '{"a":', "true", "false", "null", "nul",
              "1", "-0", "01", "+1", "-", "--1", "1.5e3", "1e999", "1e-999", "0x1F", "0x", "-inf", "NaN", '"',
              "\\", "\0", r'"\n\/\"x"', r'"\u00e9\u20ac"', r'"\ud83d\ude00"', r'"\ud83d"', r'"\ude00"',
              r'"\u12g4"', r'"\q"']

# Each script defines `one`, for three arguments. Then a report follows with results and addresses.
PATTERNS = """
local function one(s, p, r)
  local found = {}
  pcall(function() for a, b in string.gmatch(s, p) do found[#found + 1] = {a, b} end end)
  return {{pcall(string.find, s, p, #r - 2)}, {pcall(string.find, s, p, 1, true)},
    {pcall(string.match, s, p)}, found,
    {pcall(string.gsub, s, p, r)}, {pcall(string.gsub, s, p, {a = 'x', b = true}, #r)},
    {pcall(string.gsub, s, p, function(a, b) return b end)}}
end"""
JSON = """
local function one(text, key, options)
  local json = cjson.new()
  local set = {{pcall(json.decode_invalid_numbers, #options % 2 == 0)},
    {pcall(json.decode_max_depth, #options)},
    {pcall(json.encode_invalid_numbers, ({'off', 'on', 'null', 'x'})[#key % 4 + 1])},
    {pcall(json.encode_sparse_array, #key % 2 == 0, #options, 2)}, {pcall(json.encode_max_depth, #key)}}
  local ok, value = pcall(json.decode, text)
  return {set, ok, {pcall(json.encode, value)}, {pcall(json.encode, {[key] = value, [#key] = {{}, 1 / 0}})},
    {pcall(json.encode, {[#text] = text, 1})}, {pcall(json.encode, {[true] = one})}}
end"""
REPORT = """
local report = {}
for i = 1, #ARGV, 3 do
  report[#report + 1] = {one(ARGV[i], ARGV[i + 1], ARGV[i + 2]), tostring({}), tostring(function() end)}
end
return report"""
# Uses up most of the budget, and then counts the cases until the script is stopped.
COST = """
local long = string.rep('x', 2^20)
for i = 1, 270 do string.find(long, 'x*') end
while true do
  for i = 1, #ARGV, 3 do one(ARGV[i], ARGV[i + 1], ARGV[i + 2]) redis.call('INCR', KEYS[1]) end
end"""


def text(rng, parts, most):
    return "".join(rng.choices(parts, k=rng.randint(0, most))).encode("latin-1")


def json_text(rng, depth=0):
    """Mostly valid."""
    if depth > 3 or rng.random() < 0.4:
        return rng.choice(JSON_PARTS[14:]).encode()
    values = [json_text(rng, depth + 1) for _ in range(rng.randint(0, 3))]
    if rng.random() < 0.5:
        return b"[" + b",".join(values) + b"]"
    return b"{" + b", ".join(b'"%d": %s' % pair for pair in enumerate(values)) + b"}"


def pattern_case(rng):
    replacements = ["x", "%", "%0", "%1", "%2"]
    return text(rng, SUBJECT_PARTS, 9), text(rng, PATTERN_PARTS, 4), text(rng, replacements, 3)


def json_case(rng):
    document = json_text(rng) if rng.random() < 0.5 else text(rng, JSON_PARTS, 6)
    return document, text(rng, SUBJECT_PARTS, 6), text(rng, "x", 5)


class LikeTheRelease(unittest.TestCase):
    commit = "8d9bd93"
    options = ()

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.clients = []
        level = COMMITS[cls.commit]
        for program in released_program(cls.commit, "kvorum-server", folder), SERVER:
            cluster = cls.enterClassContext(Cluster(program, 1, ["--feature-level-max", level, *cls.options]))
            client = cls.enterClassContext(cluster.client(cluster.wait_for_leader(), timeout=120))
            wait_until(lambda c=client: fields_of(c("RAFT", "INFO"))["feature_level"] >= level, f"level {level}")
            cls.clients.append(client)

    def compare(self, script, cases):
        arguments = [argument for case in cases for argument in case]
        old, new = (client("EVAL", script + REPORT, 0, *arguments) for client in self.clients)
        for case, expected, found in zip(cases, old, new, strict=True):
            self.assertEqual(found, expected, case)

    def compare_random(self, script, make_case):
        rng = random.Random(1)
        for _ in range(40):
            self.compare(script, [make_case(rng) for _ in range(500)])
        arguments = [argument for _ in range(2000) for argument in make_case(rng)]
        counts = []
        for client in self.clients:
            with self.assertRaisesRegex(ReplyError, "took too long"):
                client("EVAL", script + COST, 1, "n", *arguments)
            counts.append(int(client("GETDEL", "n")))
        self.assertGreater(counts[0], 2000)
        self.assertEqual(counts[1], counts[0], "the costs differ")

    def test_patterns(self):
        self.compare_random(PATTERNS, pattern_case)

    def test_the_limits_of_patterns(self):
        self.compare(PATTERNS, [("a", item * n, "") for item in ("a-", "a*") for n in (1999, 2000)])
        self.compare(PATTERNS, [("a" * n, "a?" * n, "") for n in (1999, 2000)])
        self.compare(PATTERNS, [("a" * n, "(a)" * n, "%9") for n in (32, 33)])

    def test_long_patterns_that_backtrack(self):
        """Many have more sets in brackets than the matcher keeps parsed."""
        rng = random.Random(3)
        items = [one + repeat for one in ("[ab]", "[^a]", "[b-c]", "[%a]", "[a1]", ".") for repeat in "*-?-?"]
        items += ["(a-)", "([^b]?)", "%f[b]", "[abc]+", "[ab]", "%1"]
        for _ in range(4):
            self.compare(PATTERNS, [(text(rng, "aabc1", 8), text(rng, items, 16), "%1") for _ in range(100)])

    def test_json(self):
        self.compare_random(JSON, json_case)

    def test_help_inside_a_script(self):
        for name in "OBJECT", "xgroup", "XINFO":
            script = "return redis.call(ARGV[1], 'HELP')"
            old, new = (client("EVAL", script, 0, name) for client in self.clients)
            self.assertEqual(new, old)

    def test_the_order_of_unsorted_positions(self):
        rng = random.Random(2)
        for latitude in 0, 65.9, 66.1, -79.9, -80.1:
            places = [word for n in range(300) for scale in [4 * 0.5 ** (n % 20)]
                      for word in (rng.uniform(-scale, scale), latitude + rng.uniform(-scale, scale), n)]
            searches = [("GEOSEARCH", latitude, "FROMLONLAT", 0, latitude, "BYRADIUS", 0.1 * 1.3 ** n, "m")
                        for n in range(75)]
            commands = [("GEOADD", latitude, *places), *searches]
            old, new = (client.pipeline(commands) for client in self.clients)
            self.assertEqual(len(old[-1]), 300)
            self.assertEqual(new, old)


class LikeRelease04(LikeTheRelease):
    commit = "e50644e"


class LikeTheNewestRelease(LikeTheRelease):
    commit = NEWEST
    options = ("--script-work-limit", 100)  # from level 10 on, only this limit stops COST


class LikeRelease05(LikeTheNewestRelease):
    commit = "e113c4f"


class LikeRelease06(LikeTheNewestRelease):
    commit = "8ebda99"


class LikeRelease07(LikeTheNewestRelease):
    commit = "c117069"


if __name__ == "__main__":
    unittest.main(verbosity=2)
