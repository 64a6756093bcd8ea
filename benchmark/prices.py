#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the work that script-work-limit counts with the CPU time that it takes.

Each loop runs until the limit stops it, on small data and on 16 times as much. A price is right if the
CPU time is between once and eight times the counted work, and grows at most fourfold with the data.
"""
import argparse
import re
from contextlib import closing
from pathlib import Path

from command_lines import redis_command
from peers import Client, System, ask, free_port
from side_by_side import ROOT

LEAST_RATIO, MOST_RATIO, MOST_GROWTH = 0.8, 8.0, 4.0  # the first one allows for noise

FILL = """
local n = tonumber(ARGV[1])
for i = 1, n do
  local m = 'member:' .. i
  redis.call('SADD', 'set', m) redis.call('SADD', 'other', 'member:' .. 2 * i) redis.call('RPUSH', 'list', i)
  redis.call('ZADD', 'zset', i, m) redis.call('HSET', 'hash', m, i) redis.call('SET', 'key:' .. i, i)
  redis.call('XADD', 'stream', i .. '-1', 'field', i) redis.call('GEOADD', 'geo', i % 97 / 97, i / n, m)
  if i <= 200 then redis.call('PFADD', 'sparse', m) end
  redis.call('PFADD', 'dense', m)
end
redis.call('XGROUP', 'CREATE', 'stream', 'g', 0)
redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream', '>')
redis.call('COPY', 'stream', 'crowd')
for i = 1, n / 4 do redis.call('XGROUP', 'CREATECONSUMER', 'crowd', 'g', i) end
redis.call('SETRANGE', 'string', 150 * n, 'x') redis.call('HSET', 'blob', 'f', redis.call('GET', 'string'))
redis.call('SET', 'text', string.rep('ab', math.sqrt(n)))
"""
# A loop gets those of these that it names. n is the number of elements.
VARIABLES = {
    "s": "local s = string.rep('x', 20 * n) local longer = s .. 'y'",
    "z": "local z = string.rep('0', n)",
    "t": "local t = {} for i = 1, n do t[i] = i * 7919 % n end",
    "few": "local few = {} for i = 1, n / 16 do few[i] = i end",
    "pass": "local function pass(...) return select('#', ...) end",
}
COMMANDS = [
    "SUNIONSTORE out set other", "SINTERSTORE out set other", "SDIFFSTORE out set other", "SINTERCARD 2 set other",
    "SSCAN set 0 COUNT 1000000 MATCH none", "SRANDMEMBER set -1000", "SMEMBERS set",
    "ZUNIONSTORE out 2 zset set", "ZINTERSTORE out 2 zset other", "ZDIFFSTORE out 2 zset other",
    "ZINTERCARD 2 zset other", "ZRANGESTORE out zset 0 -1", "ZSCAN zset 0 COUNT 1000000 MATCH none",
    "COPY zset out REPLACE; ZREMRANGEBYRANK out 1 -1", "COPY list out REPLACE; LTRIM out 1000 -1000",
    "COPY stream out REPLACE; XTRIM out MAXLEN 0", "COPY stream out REPLACE; XGROUP DESTROY out g",
    "XPENDING stream g IDLE 100000000 - + 1", "XAUTOCLAIM stream g d 100000000 0 COUNT 1000000",
    "XREADGROUP GROUP g c COUNT 1000 STREAMS stream 0", "XRANGE stream - + COUNT 1000",
    "LPOS list none", "LREM list 0 none", "LINSERT list BEFORE none x", "LRANGE list 0 -1",
    "SORT list DESC STORE out", "SORT list BY key:* LIMIT 0 1", "SORT set ALPHA LIMIT 0 1",
    "HSCAN hash 0 COUNT 1000000 MATCH *none*", "HEXPIRE blob 1000 FIELDS 1 f; HPERSIST blob FIELDS 1 f",
    "GEOSEARCH geo FROMLONLAT 0.5 0.5 BYRADIUS 5000 km COUNT 1", "XPENDING crowd g",
    "KEYS *n?ne*", "GEOSEARCHSTORE out geo FROMLONLAT 0.5 0.5 BYRADIUS 30 km",
    "BITCOUNT string", "BITPOS string 1", "BITOP XOR out string string", "COPY string out REPLACE",
    "EXPIRE string 1000; PERSIST string", "DEL out; SETBIT out 8000000 1", "LCS text text LEN",
    "PFCOUNT dense dense dense dense", "PFCOUNT sparse sparse sparse sparse", "PFMERGE out2 dense sparse",
    "DUMP zset", "GET key:1", "SELECT 1; SET k v; FLUSHDB",
]
LUA = [
    "local u = s .. 'x'", "local u = s < longer", "local u = z + 0", "tonumber(z, 16)", "string.rep('', n)",
    "string.rep('ab', n)", "s:upper()", "s:sub(2)", "s:find('y', 1, true)", "s:byte(1, n / 16)",
    "table.insert(t, 1, 0) table.remove(t, 1)", "table.concat(t)", "table.maxn(t)", "table.sort(t)",
    "pass(unpack(few))", "pcall(error, 'x')", "coroutine.wrap(pass)()", "local u = {1, 2, 3}", "n = n + 0",
    "redis.sha1hex(s)", "call('RESTORE', 'out', 0, call('DUMP', 'set'), 'REPLACE')",
]


def cpu_ms(pid: int) -> float:
    """Of the main thread, which runs the scripts."""
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e6


def loop_of(commands: str) -> str:
    return " ".join("call(" + ", ".join(f"'{word}'" for word in one.split()) + ")" for one in commands.split("; "))


def ratios(server: str, loops: dict[str, str], elements: int, limit_ms: int) -> dict[str, float]:
    """CPU time over counted work. It is too low if the instruction budget stops a loop first."""
    port = free_port()
    with closing(System(None)) as system:
        system.start(redis_command([Path(server).resolve()], port))
        system.serve(lambda: ask(port, "SET", "k", "v") and port)
        with Client(port, timeout=None) as client:
            client("EVAL", FILL, 0, elements)
            client("CONFIG", "SET", "script-work-limit", limit_ms)
            found, pid = {}, system.processes[0].pid
            for name, loop in loops.items():
                prelude = " ".join(code for word, code in VARIABLES.items() if re.search(rf"\b{word}\b", loop))
                script = f"local n, call = tonumber(ARGV[1]), redis.call {prelude} while true do {loop} end"
                before = cpu_ms(pid)
                [reply] = client.pipeline([("EVAL", script, 0, elements)])
                if "took too long" not in str(reply):
                    raise SystemExit(f"{name}: {reply}")
                found[name] = (cpu_ms(pid) - before) / limit_ms
            return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", default=str(Path(ROOT, "build/release/bin/kvorum-server")))
    parser.add_argument("--elements", type=int, default=4000, help="of the small data")
    parser.add_argument("--limit", type=int, default=50, help="script-work-limit")
    parser.add_argument("--only", default="", help="loops with this text")
    options = parser.parse_args()
    loops = {name: loop_of(name) for name in COMMANDS} | {name: name for name in LUA}
    loops = {name: loop for name, loop in loops.items() if options.only in name}
    small, large = (ratios(options.server, loops, options.elements * factor, options.limit) for factor in (1, 16))
    wrong = 0
    for name in loops:
        low, high = sorted((small[name], large[name]))
        right = low >= LEAST_RATIO and high <= MOST_RATIO and large[name] <= MOST_GROWTH * small[name]
        wrong += not right
        print(f"{small[name]:6.1f} {large[name]:6.1f} {'  ' if right else '! '}{name}")
    print(f"CPU time over counted work, on small and large data: {wrong} of {len(loops)} loops are out of range")
    return 1 if wrong else 0


if __name__ == "__main__":
    raise SystemExit(main())
