#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The memory of a cache that ages: three nodes of Kvorum beside one Valkey with `activedefrag yes`.

Both get the same requests (ageing.py). Now and then a follower stands still until it needs a snapshot. At
the end, 95 % of the keys are deleted. Another client measures Kvorum's latency with and without
defragmentation. With systemd, each process runs under a cgroup limit.

Exit code 1: a request has failed, or Kvorum has exceeded a bound of docs/guarantees.md.
"""
import argparse
import contextlib
import multiprocessing
import os
import re
import signal
import statistics
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

import newer_servers
from ageing import AgeingCache, Phase
from peers import Client, ReplyError, ask, kvorum, redis, used
from side_by_side import ROOT, commit

MIB = 1 << 20
CONSTANT_MIB = 64e6 / MIB
SNAPSHOT_EVERY = 11  # phases
KEPT_AT_THE_END = 20  # one key in so many
FEWEST_SAMPLES = 50  # of a phase, both with and without defragmentation

Latencies = dict[bool, list[float]]  # by whether the leader was defragmenting


def limited(limit_mib: int) -> list[str]:
    """The words before a command that put it under that cgroup limit. None without systemd."""
    if not os.path.isdir("/run/systemd/system"):
        return []
    return ["systemd-run", "--quiet", "--scope", *(() if os.geteuid() == 0 else ("--user",)),
            "-p", f"MemoryMax={limit_mib}M", "-p", "MemorySwapMax=0"]


def take_peak_mib(system: Any) -> float:
    """The largest resident set of any process since the last call."""
    peak = 0
    for pid in system.pids():
        peak = max(peak, *map(int, re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())))
        Path(f"/proc/{pid}/clear_refs").write_text("5")
    return peak / 1024


def probe(port: int, seconds: float) -> Latencies:
    latencies: Latencies = {False: [], True: []}
    until = time.monotonic() + seconds
    with Client(port, timeout=60.0) as client:
        ran = False
        while time.monotonic() < until:
            began = time.perf_counter()
            client.pipeline([("SET", "probe", 1), ("GET", "probe")])
            took = time.perf_counter() - began
            runs = b"active_defrag_running:1" in client("INFO", "memory")
            latencies[ran or runs].append(took)
            ran = runs
            time.sleep(0.002)
    return latencies


@contextlib.contextmanager
def follower_stopped(system: Any) -> Iterator[None]:
    port = system.serving()
    follower = next(process for process in system.processes
                    if f"process_id:{process.pid}\r".encode() not in ask(port, "INFO", "server"))
    follower.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        ask(port, "BGSAVE")
        follower.send_signal(signal.SIGCONT)


def age(ports: list[int], cache: AgeingCache, phase: Phase, seconds: float, rate: float) -> Counter[str]:
    """Sends each batch to Kvorum's port and to Valkey's. Counts the errors by server and code."""
    errors: Counter[str] = Counter()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port, timeout=60.0)) for port in ports]
        due = time.monotonic()
        until = due + seconds
        while time.monotonic() < until:
            batch = cache.batch(phase)
            for name, client in zip(("Kvorum", "Valkey"), clients, strict=False):
                errors.update(f"{name} {reply.word}" for reply in client.pipeline(batch)
                              if isinstance(reply, ReplyError))
            due += 1 / rate
            time.sleep(max(0.0, due - time.monotonic()))
    return errors


def delete_most(port: int) -> None:
    with Client(port, timeout=60.0) as client:
        cursor = b"0"
        while True:
            cursor, page = client("SCAN", cursor, "COUNT", 1000, "MATCH", "key:*")
            client("UNLINK", "probe", *(key for key in page if int(key[4:]) % KEPT_AT_THE_END))
            if cursor == b"0":
                return


def latency_line(phases: list[Latencies]) -> str:
    comparable = [phase for phase in phases if min(map(len, phase.values())) >= FEWEST_SAMPLES]
    if not comparable:
        return "No phase had enough requests during defragmentation to compare latencies."
    pooled = [[took for phase in comparable for took in phase[runs]] for runs in (False, True)]
    without, during, overall = (statistics.quantiles(some, n=100)[98] * 1000
                                for some in (*pooled, pooled[0] + pooled[1]))
    return (f"p99 of a SET and a GET in the {len(comparable)} phases with much defragmentation: {overall:.2f} ms, "
            f"or {overall / without:.2f} times that of the requests outside of a pass. The {len(pooled[1]):,} "
            f"requests during a pass, of {sum(map(len, pooled)):,}, have {during / without:.2f} times that p99.")


def soak(arguments: argparse.Namespace, ours: Any, theirs: Any) -> bool:
    """Prints the report. Returns whether Kvorum has kept its guarantees."""
    cache = AgeingCache(arguments.maxmemory * MIB, arguments.seed)
    peaks, latencies = [], []
    errors: Counter[str] = Counter()
    print("| phase | values, bytes | written, x `maxmemory` | Kvorum: peak, MiB | Valkey: peak, MiB |\n"
          "|---|---|---|---|---|")
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as prober:
        for number in range(round(arguments.minutes * 60 / arguments.phase)):
            phase = Phase.numbered(number, round((time.time() + arguments.phase) * 1000))
            stops = number % SNAPSHOT_EVERY == SNAPSHOT_EVERY - 1
            port = ours.serving()
            probed = prober.submit(probe, port, arguments.phase)
            with follower_stopped(ours) if stops else contextlib.nullcontext():
                errors += age([port, theirs.port], cache, phase, arguments.phase, arguments.rate)
            latencies.append(probed.result())
            peaks.append((take_peak_mib(ours), take_peak_mib(theirs)))
            print(f"| {number + 1} | {phase.value_bytes}{', expiring' if phase.expires_at_ms else ''} | "
                  f"{cache.written / cache.maxmemory:.1f} | {peaks[-1][0]:.0f} | {peaks[-1][1]:.0f} |", flush=True)
    for port in (ours.serving(), theirs.port):
        delete_most(port)
    time.sleep(arguments.phase)
    our_peak, their_peak = (max(column) for column in zip(*peaks, strict=True))
    our_end, data = max(ours.rss_mib()), used(ours.serving()) / MIB
    print(f"\nPeak: Kvorum {our_peak:.0f} MiB, Valkey {their_peak:.0f} MiB ({our_peak / their_peak:.2f}). "
          f"After the deletes: Kvorum {our_end:.0f} MiB for {data:.0f} MiB of data, "
          f"Valkey {max(theirs.rss_mib()):.0f} MiB. Failed requests: {dict(errors) or 0}.\n"
          f"{latency_line(latencies)}")
    return bool(not errors and our_peak <= 1.4 * arguments.maxmemory + CONSTANT_MIB
                and our_end <= 1.25 * data + CONSTANT_MIB)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--phase", type=float, default=40, help="seconds with one size of values")
    parser.add_argument("--rate", type=float, default=100, help="batches a second, at most")
    parser.add_argument("--maxmemory", type=int, default=200, help="MiB")
    parser.add_argument("--limit", type=int, help="of each process, MiB; default: 1.4 x maxmemory + 128")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("option", nargs="*", help="for kvorum-server, after --")
    arguments = parser.parse_args()
    os.makedirs(arguments.folder, exist_ok=True)
    valkey = newer_servers.valkey_or_exit(arguments.folder)
    limit = arguments.limit or round(1.4 * arguments.maxmemory + 128)
    launcher = limited(limit)
    cache = ("--maxmemory", f"{arguments.maxmemory}mb", "--maxmemory-policy", "allkeys-lru")
    print(f"Kvorum at commit {commit()}, Valkey {newer_servers.version(valkey)}; `maxmemory` {arguments.maxmemory} MiB; "
          + (f"cgroup limit {limit} MiB." if launcher else "no memory limit, because systemd is not running.") + "\n")
    server = [*launcher, os.path.join(os.path.abspath(arguments.bin), "kvorum-server")]
    with (contextlib.closing(kvorum(server, 3, *cache, *arguments.option)(arguments.folder)) as ours,
          contextlib.closing(redis([*launcher, *valkey], *cache, "--activedefrag", "yes")(arguments.folder)) as theirs):
        return 0 if soak(arguments, ours, theirs) else 1


if __name__ == "__main__":
    sys.exit(main())
