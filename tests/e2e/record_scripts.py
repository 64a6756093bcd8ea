# SPDX-License-Identifier: Apache-2.0
"""record_scripts.py <commit> <folder with its kvorum-server>

Writes released/<commit>/scripts.tar.xz and scripts.json: a Raft log with scripts that run Lua's libraries on
random input, the results that the release stored for them, and its digest. Run it once for a release.

The scripts generate their input themselves and store only hashes, which keeps the log small.
"""
import json
import sys
from pathlib import Path

from kvorum_cluster import Cluster, ReplyError, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS
from record_release import FIXTURES, SMALL_LOG, pack
from record_replay import next_digest

# From this level on, only script-work-limit stops COST.
WORK_LIMIT_LEVEL = 10

# ARGV[1] is the seed. The generator does not depend on math.random, and its products are exact in a double.
PRELUDE = r"""
local state = tonumber(ARGV[1])
local function below(n)
  state = state * 48271 % 2147483647
  return state % n
end
local function pick(parts) return parts[below(#parts) + 1] end
local function text(parts, most)
  local chosen = {}
  for i = 1, below(most + 1) do chosen[i] = pick(parts) end
  return table.concat(chosen)
end
local function with_characters(characters, parts)
  for i = 1, #characters do parts[#parts + 1] = characters:sub(i, i) end
  return parts
end
local subject_parts = with_characters('aaabbA1 ()]-%.\t\0\127\233', {})
local function hash(value)
  local words = {}
  local function add(part)
    if type(part) ~= 'table' then
      words[#words + 1] = type(part) .. ':' .. tostring(part)
      return
    end
    words[#words + 1] = '{'
    for i = 1, table.maxn(part) do add(part[i]) end
    words[#words + 1] = '}'
  end
  add(value)
  return redis.sha1hex(table.concat(words, '\n'))
end"""

# Each library defines `one`, which runs a case of three strings.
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

# Each source of input defines `case`, which returns the next three strings.
RANDOM_PATTERNS = r"""
local parts = with_characters('ab1 .()[]^$%*+-?\0', {'()', '(a*)', '(.-)', '%a', '%D', '%s', '%p', '%c', '%X', '%z',
  '%u', '%L', '%w', '%1', '%2', '%0', '%b()', '%baa', '%f[%a]', '%f[^a]', '%f', '[a-c]', '[^%d]', '[]a]', '[a-]',
  '[%]]', '[ -%%]', '[\1-\240]'})
local function case() return text(subject_parts, 9), text(parts, 4), text({'x', '%', '%0', '%1', '%2'}, 3) end"""
# Many have more sets in brackets than the matcher keeps parsed.
LONG_PATTERNS = """
local parts = {'(a-)', '([^b]?)', '%f[b]', '[abc]+', '[ab]', '%1'}
for _, set in ipairs({'[ab]', '[^a]', '[b-c]', '[%a]', '[a1]', '.'}) do
  for _, times in ipairs({'*', '-', '?', '-', '?'}) do parts[#parts + 1] = set .. times end
end
local function case() return text({'a', 'a', 'b', 'c', '1'}, 8), text(parts, 16), '%1' end"""
# A subject, a part of a pattern, how often each is repeated, and a replacement.
REPEATED_PATTERN = """
local function case() return ARGV[3]:rep(ARGV[4]), ARGV[5]:rep(ARGV[6]), ARGV[7] end"""
LIMITS = [*(("a", 1, part, n, "") for part in ("a-", "a*") for n in (1999, 2000)),
          *(("a", n, "a?", n, "") for n in (1999, 2000)), *(("a", n, "(a)", n, "%9") for n in (32, 33))]
RANDOM_JSON = r"""
local values = {'true', 'false', 'null', 'nul', '1', '-0', '01', '+1', '-', '--1', '1.5e3', '1e999', '1e-999', '0x1F',
  '0x', '-inf', 'NaN', '"', '\\', '\0', [["\n\/\"x"]], [["\u00e9\u20ac"]], [["\ud83d\ude00"]], [["\ud83d"]],
  [["\ude00"]], [["\u12g4"]], [["\q"]]}
local parts = with_characters('{}[]:,[], \n', {'"k"', '"k":', '{"a":', unpack(values)})
local function mostly_valid(depth)
  if depth > 3 or below(10) < 4 then return pick(values) end
  local is_array, members = below(2) == 0, {}
  for i = 1, below(4) do members[i] = (is_array and '' or '"' .. i .. '": ') .. mostly_valid(depth + 1) end
  return is_array and '[' .. table.concat(members, ',') .. ']' or '{' .. table.concat(members, ', ') .. '}'
end
local function case()
  return below(2) == 0 and mostly_valid(0) or text(parts, 6), text(subject_parts, 6), text({'x'}, 5)
end"""

# Stores the results of ARGV[2] cases. The addresses show what they have allocated.
REPORT = """
local report = {}
for i = 1, tonumber(ARGV[2]) do report[i] = {one(case()), tostring({}), tostring(function() end)} end
return redis.call('SET', KEYS[1], hash(report))"""
# Uses up most of the budget, and then counts the cases until the script is stopped.
COST = """
local long = string.rep('x', 2^20)
for i = 1, 270 do string.find(long, 'x*') end
while true do
  one(case())
  redis.call('INCR', KEYS[1])
end"""
HELP = """
return redis.call('SET', KEYS[1], hash(redis.call(ARGV[2], 'HELP')))"""
# A search without ASC or DESC returns the positions in an order that a script can store.
POSITIONS = """
local latitude, found = tonumber(ARGV[2]), {}
for n = 0, 299 do
  local function near(middle) return string.format('%.12f', middle + (below(2e6) / 1e6 - 1) * 4 / 2^(n % 20)) end
  redis.call('GEOADD', KEYS[1], near(0), near(latitude), n)
end
local radius = 0.1
for n = 1, 75 do
  found[n] = redis.call('GEOSEARCH', KEYS[1], 'FROMLONLAT', 0, ARGV[2], 'BYRADIUS', string.format('%.3f', radius), 'm')
  radius = radius * 1.3
end
assert(#found[75] == 300)
return redis.call('SET', KEYS[1], hash(found))"""


def reports():
    """The key, the script and its arguments, for each script that stores a hash."""
    for seed in range(1, 41):
        yield f"patterns:{seed}", PATTERNS + RANDOM_PATTERNS + REPORT, seed, 500
        yield f"json:{seed}", JSON + RANDOM_JSON + REPORT, seed, 500
    for seed in range(1, 5):
        yield f"long-patterns:{seed}", PATTERNS + LONG_PATTERNS + REPORT, seed, 100
    for number, limit in enumerate(LIMITS):
        yield f"pattern-limits:{number}", PATTERNS + REPEATED_PATTERN + REPORT, 1, 1, *limit
    for name in "OBJECT", "xgroup", "XINFO":
        yield f"help:{name}", HELP, 1, name
    for seed, latitude in enumerate((0, 65.9, 66.1, -79.9, -80.1), 1):
        yield f"positions:{latitude}", POSITIONS, seed, latitude


def run_scripts(client):
    """Returns the value of each key that the scripts have written."""
    keys = []
    for key, script, *arguments in reports():
        client("EVAL", PRELUDE + script, 1, key, *arguments)
        keys.append(key)
    for key, script in ("cost:patterns", PATTERNS + RANDOM_PATTERNS), ("cost:json", JSON + RANDOM_JSON):
        (reply,) = client.pipeline([("EVAL", PRELUDE + script + COST, 1, key, 41)])
        assert isinstance(reply, ReplyError) and "took too long" in str(reply), reply
        assert int(client("GET", key)) > 2000
        keys.append(key)
    return {key: client("GET", key).decode() for key in keys}


def main(commit, programs):
    level = COMMITS[commit]
    options = ("--script-work-limit", 100) if level >= WORK_LIMIT_LEVEL else ()
    with Cluster(Path(programs, "kvorum-server"), 1, (*SMALL_LOG, *options)) as old:
        with old.client(old.wait_for_leader(), timeout=120) as client:
            wait_until(lambda: fields_of(client("RAFT", "INFO"))["feature_level"] == level, f"feature level {level}")
            results = run_scripts(client)
            digest = next_digest(client)
            assert fields_of(client("RAFT", "INFO"))["log_first_index"] == 1, "all scripts must be in the log"
        old.kill(1)
        # Slow entries cause snapshots, and a node that loads one would not run the scripts.
        for snapshot in Path(old.nodes[1].dir, "snapshots").iterdir():
            snapshot.unlink()
        with open(FIXTURES / commit / "scripts.json", "x", encoding="utf-8") as file:
            print(json.dumps({"digest": digest, "results": results}, indent=0), file=file)
        pack(FIXTURES / commit / "scripts.tar.xz", [old.nodes[1].dir])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
