#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The CPU time for requests with random keys, when the keys do not fit into the CPU's caches.

Valkey without persistence and the other systems get the same keys, with TTLs and allkeys-lru. Then they get the
same number of requests of each load in turn. The time is that of the busiest process, with the
defragmentation that follows. Snapshots are put off, because one of them would outweigh the row that it falls into.
"""
import argparse
import contextlib
import json
import os
import subprocess
import time
from typing import NamedTuple

import newer_servers
from measure import cpu_since
from peers import Client, System, kvorum, redis, used
from side_by_side import ROOT

VALUE = "v" * 100
CLIENTS = 50
TTL_S = 1_500_000  # in the middle of the random ones
STRIDE = 1_000_003  # a prime, so that a load meets each key once
SET = f"SET # {VALUE} EX {TTL_S}"


class Load(NamedTuple):
    title: str
    commands: str  # in the notation of rounds/template.h
    times: int = 1
    keys: int = 1_000_000  # in each round
    stride: int = 0


LOADS = {
    "get": Load("`GET`", "GET #", keys=60_000),
    "get-16": Load("`GET`, pipeline 16", "GET #", 16, 600_000),
    "mget-20": Load("`MGET` of 20", "MGET" + " #" * 20),
    "mget-200": Load("`MGET` of 200", "MGET" + " #" * 200, keys=2_000_000),
    "exists": Load("`EXISTS` of 50", "EXISTS" + " #" * 50, keys=2_000_000),
    "multi": Load("`MULTI` with ten `GET`s", "MULTI;" + "GET #;" * 10 + "EXEC", keys=400_000),
    "set": Load("`SET ... EX`, pipeline 50", SET, 50),
    "expire": Load("`EXPIRE`, pipeline 50", f"EXPIRE # {TTL_S}", 50),
    "spread": Load("the same, to random earlier and later times", "EXPIRE # ?", 50),
    "mset": Load("`MSET` of 50, over keys with TTLs", "MSET" + f" # {VALUE}" * 50, keys=700_000, stride=STRIDE),
    "one-deadline": Load("`EXPIREAT` to one time, pipeline 50", f"EXPIREAT # {int(time.time()) + TTL_S}",
                         50, 400_000, STRIDE),
    "persist": Load("`PERSIST` of those keys, pipeline 50", "PERSIST #", 50, 400_000, STRIDE),
    "evict": Load("`SET ... EX` of new keys in a full cache, pipeline 50", SET, 50, 500_000, 1),
    "hget": Load("`HGET` of small hashes, pipeline 50", "HGET # name", 50),
    "hgetall": Load("`HGETALL` of them, pipeline 50", "HGETALL #", 50, 600_000),
}


class Bench:
    def __init__(self, options: argparse.Namespace, systems: list[System]) -> None:
        self.options = options
        self.systems = systems
        self.has_hashes = False

    def send(self, system: System, load: Load, count: int, first: int, keys: int) -> None:
        system.serve(system.serving)
        rounds = count // (load.commands.count("#") * load.times)
        argv = [os.path.join(self.options.bin, "kvorum-rounds"), "--port", system.port, "--kind", "keys", "--groups",
                CLIENTS, "--commands", load.commands, "--times", load.times, "--rounds", rounds, "--duration", 3600,
                "--keys", keys, "--first", first, "--stride", load.stride]
        assert json.loads(subprocess.check_output([str(word) for word in argv]))["completed"] == rounds

    def tell_all(self, *argv: object) -> None:
        for system in self.systems:
            with Client(system.port, timeout=120) as client:
                client(*(word(system.port) if callable(word) else word for word in argv))

    def fill(self, commands: str) -> None:
        for system in self.systems:
            self.send(system, Load("", commands, 50, stride=1), self.options.keys, 0, self.options.keys)
        self.rest()

    def rest(self) -> None:
        """Waits for the defragmentation and the freeing of memory."""
        for _ in range(120):
            before = [system.cpu_seconds() for system in self.systems]
            time.sleep(0.25)
            if sum(system.cpu_seconds() for system in self.systems) - sum(before) < 0.025:
                return

    def prepare(self, name: str) -> None:
        if name.startswith("h") and not self.has_hashes:
            self.has_hashes = True
            self.tell_all("CONFIG", "SET", "maxmemory", 2**40)
            self.tell_all("FLUSHALL")
            self.fill("HSET # name someone visits 17 city somewhere")
        elif name == "evict":
            self.tell_all("CONFIG", "SET", "maxmemory", used)

    def row(self, name: str) -> str:
        load, keys = LOADS[name], self.options.keys
        count = load.keys * min(keys, 5_000_000) // 5_000_000
        self.prepare(name)
        times: list[list[float]] = [[] for _ in self.systems]
        for number in range(self.options.rounds):
            for system, own in list(zip(self.systems, times, strict=True))[::-1 if number % 2 else 1]:
                first = number * count + (keys if name == "evict" else 0)
                before = system.cpu_seconds_each()
                self.send(system, load, count, first, 10**11 if name == "evict" else keys)
                self.rest()
                own.append(max(cpu_since(system, before)) / count * 1e6)
        valkey, *others = (sum(own) / len(own) for own in times)
        return f"| {load.title} | {valkey:.2f} µs | {' | '.join(f'**{us / valkey:.2f}**' for us in others)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=5_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--nodes", type=int, nargs="+", default=[1, 3], help="the sizes of Kvorum's clusters")
    parser.add_argument("--baseline", help="another kvorum-server, as one node")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    options = parser.parse_args()
    os.makedirs(options.folder, exist_ok=True)
    found = newer_servers.find(os.path.join(options.folder, newer_servers.SUITE))
    cache = ("--maxmemory", str(2**40), "--maxmemory-policy", "allkeys-lru")
    own = (*cache, "--snapshot-log-size", "100gb", "--snapshot-log-entries", str(10**9))
    server = os.path.join(os.path.abspath(options.bin), "kvorum-server")
    starts = {"Valkey 9, no persistence": redis(found.get("valkey") or newer_servers.valkey_or_exit(options.folder),
                                                *cache)}
    starts |= {f"Kvorum, {count} node{'s' * (count > 1)}": kvorum(server, count, *own) for count in options.nodes}
    if options.baseline:
        starts["baseline"] = kvorum(os.path.abspath(options.baseline), 1, *own)
    with contextlib.ExitStack() as stack:
        bench = Bench(options, [stack.enter_context(contextlib.closing(start(options.folder)))
                                for start in starts.values()])
        bench.fill(SET)
        print(f"| | {' | '.join(starts)} |\n{'|---' * (len(starts) + 1)}|")
        for name in sorted(options.loads, key=list(LOADS).index):
            print(bench.row(name), flush=True)


if __name__ == "__main__":
    main()
