#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The memory of a cache that ages: three nodes of Kvorum beside one Valkey with `activedefrag yes`.

Both get the same requests (ageing.py). Now and then a follower stands still until it needs a snapshot. At
the end, 95 % of the keys are deleted. Another client measures Kvorum's latency with and without
defragmentation. Both clients use a proxy port. With systemd or as root, each process runs under a cgroup limit.
Each phase is printed to standard error, and the summary to standard output.

Exit code 1: a request has failed, a process has died, or Kvorum has exceeded a bound of
docs/reference/consistency.md.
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

import cgroups
import newer_servers
from ageing import AgeingCache, Phase
from command_lines import kvorum_command
from leader_changes import LeaderChanges
from peers import Client, ReplyError, System, ask, free_port, local_members, redis, used, wait_until
from side_by_side import ROOT, commit

NAMES = ("node 1", "node 2", "node 3", "Valkey")
MIB = 1 << 20
CONSTANT_MIB = 64e6 / MIB
SNAPSHOT_EVERY = 11  # phases
KEPT_AT_THE_END = 20  # one key in so many
FEWEST_SAMPLES = 50  # of a phase, both with and without defragmentation

Latencies = dict[bool, list[float]]  # by whether the client's node was defragmenting


class Shard(System):  # type: ignore[misc]
    """Three nodes. `port` is the proxy port of the first leader, which is never stopped."""

    def start_nodes(self, servers: list[list[str]], *options: str) -> None:
        members = local_members(len(servers))
        self.ports: list[int] = [port for _, port, _ in members.values()]
        proxies = {port: free_port() for port in self.ports}
        for server, number, port in zip(servers, members, self.ports, strict=True):
            self.start(kvorum_command(server, number, members, "--proxy-port", proxies[port], *options))
        wait_until(lambda: all(ask(proxy, "EXISTS", "probe") == 0 for proxy in proxies.values()), "all nodes serve")
        self.first_leader = self.leader()
        self.port = proxies[self.first_leader]

    def leader(self) -> int:
        """Its cluster port."""
        return int(wait_until(lambda: [port for port in self.ports if b"master" in (ask(port, "ROLE") or [])],
                              "a leader")[0])

    @contextlib.contextmanager
    def follower_stopped(self) -> Iterator[None]:
        spared = (self.first_leader, self.leader())
        stopped = next(port for port in self.ports if port not in spared)
        process = self.processes[self.ports.index(stopped)]
        process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for port in set(self.ports) - {stopped}:  # either may lead by now
                ask(port, "BGSAVE")
            process.send_signal(signal.SIGCONT)


def errors_in(name: str, replies: list[object]) -> list[str]:
    return [f"{name}: `{reply}`" for reply in replies if isinstance(reply, ReplyError)]


def take_peak_mib(system: Any) -> float:
    """The largest resident set of any process since the last call."""
    peak = 0
    for pid in system.pids():
        peak = max(peak, *map(int, re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())))
        Path(f"/proc/{pid}/clear_refs").write_text("5")
    return peak / 1024


def probe(port: int, seconds: float) -> tuple[Latencies, Counter[str]]:
    errors: Counter[str] = Counter()
    latencies: Latencies = {False: [], True: []}
    until = time.monotonic() + seconds
    with Client(port, timeout=60.0) as client:
        ran = False
        while time.monotonic() < until:
            began = time.perf_counter()
            errors.update(errors_in("Kvorum", client.pipeline([("SET", "probe", 1), ("GET", "probe")])))
            took = time.perf_counter() - began
            runs = b"active_defrag_running:1" in client("INFO", "memory")
            latencies[ran or runs].append(took)
            ran = runs
            time.sleep(0.002)
    return latencies, errors


def age(ports: list[int], cache: AgeingCache, phase: Phase, seconds: float, rate: float) -> Iterator[str]:
    """Sends each batch to Kvorum's port and to Valkey's. Yields the errors."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port, timeout=60.0)) for port in ports]
        due = time.monotonic()
        until = due + seconds
        while time.monotonic() < until:
            batch = cache.batch(phase)
            for name, client in zip(("Kvorum", "Valkey"), clients, strict=False):
                yield from errors_in(name, client.pipeline(batch))
            due += 1 / rate
            time.sleep(max(0.0, due - time.monotonic()))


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


def soak(arguments: argparse.Namespace, ours: Shard, theirs: Any, errors: Counter[str], changes: LeaderChanges) -> bool:
    """Prints memory and latency. Returns whether Kvorum's resident memory has stayed within its bounds."""
    cache = AgeingCache(arguments.maxmemory * MIB, arguments.seed)
    peaks, latencies = [], []
    print("| phase | values, bytes | written, x `maxmemory` | Kvorum: peak, MiB | Valkey: peak, MiB |\n"
          "|---|---|---|---|---|", file=sys.stderr)
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as prober:
        for number in range(round(arguments.minutes * 60 / arguments.phase)):
            phase = Phase.numbered(number, round((time.time() + arguments.phase) * 1000))
            stops = number % SNAPSHOT_EVERY == SNAPSHOT_EVERY - 1
            probed = prober.submit(probe, ours.port, arguments.phase)
            with ours.follower_stopped() if stops else contextlib.nullcontext():
                errors.update(age([ours.port, theirs.port], cache, phase, arguments.phase, arguments.rate))
            latencies.append(probed.result()[0])
            errors.update(probed.result()[1])
            changes.collect()
            if any(process.poll() is not None for process in ours.processes):
                raise ChildProcessError("a node has died")
            peaks.append((take_peak_mib(ours), take_peak_mib(theirs)))
            print(f"| {number + 1} | {phase.value_bytes}{', expiring' if phase.expires_at_ms else ''} | "
                  f"{cache.written / cache.maxmemory:.1f} | {peaks[-1][0]:.0f} | {peaks[-1][1]:.0f} |", file=sys.stderr)
    for port in (ours.port, theirs.port):
        delete_most(port)
    time.sleep(arguments.phase)
    our_peak, their_peak = (max(column) for column in zip(*peaks, strict=True))
    our_end, data = max(ours.rss_mib()), used(ours.leader()) / MIB
    print(f"The clients wrote {cache.written / cache.maxmemory:.0f} times `maxmemory`.\n"
          f"Peak: Kvorum {our_peak:.0f} MiB, Valkey {their_peak:.0f} MiB ({our_peak / their_peak:.2f}). "
          f"After the deletes: Kvorum {our_end:.0f} MiB for {data:.0f} MiB of data, "
          f"Valkey {max(theirs.rss_mib()):.0f} MiB.\n{latency_line(latencies)}")
    return bool(our_peak <= 1.4 * arguments.maxmemory + CONSTANT_MIB and our_end <= 1.25 * data + CONSTANT_MIB)


def print_accounts(accounts: list[cgroups.Account]) -> None:
    print("\n| cgroup | peak without page cache, MiB | reclaims at the limit | OOM events | OOM kills |\n"
          "|---|---|---|---|---|")
    for name, account in zip(NAMES, accounts, strict=True):
        print(f"| {name} | {account.peak_bytes / MIB:.0f} | {account.limit_hits:,} | "
              f"{'-' if account.ooms is None else account.ooms} | {account.oom_kills} |")


def watched_soak(arguments: argparse.Namespace, ours: Shard, theirs: Any, has_cgroups: bool) -> bool:
    """Reports errors, changes of leader and the cgroups, even if the soak ends early. Returns whether it passed."""
    errors: Counter[str] = Counter()
    changes = LeaderChanges(ours.ports)
    processes = ours.processes + theirs.processes
    within_bounds = False
    with contextlib.ExitStack() as stack:
        accounts = [stack.enter_context(cgroups.Account(process.pid)) for process in processes if has_cgroups]
        try:
            within_bounds = soak(arguments, ours, theirs, errors, changes)
        except (OSError, ReplyError) as error:
            errors[f"the run ended early: `{error!r}`"] += 1
        changes.collect()
    errors.update(f"{name} has exited with code {process.returncode}"
                  for name, process in zip(NAMES, processes, strict=True) if process.poll() is not None)
    print(f"\nErrors: {errors.total():,}.", *(f"- {count:,} x {text}" for text, count in errors.items()), sep="\n")
    print(f"\nChanges of leader: {len(changes.lines())}.", *(f"- {line}" for line in changes.lines()), sep="\n")
    if accounts:
        print_accounts(accounts)
    return within_bounds and not errors and not any(account.oom_kills for account in accounts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    parser.add_argument("--valkey", type=os.path.abspath, required=True,
                        help="path of a valkey-server that can defragment, as conda-forge's can and Debian's cannot")
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--phase", type=float, default=40, help="seconds with one size of values")
    parser.add_argument("--rate", type=float, default=100, help="batches a second, at most")
    parser.add_argument("--maxmemory", type=int, default=200, help="MiB")
    parser.add_argument("--limit", type=int, help="of each process, MiB; default: 1.4 x maxmemory + 128")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("option", nargs="*", help="for kvorum-server, after --")
    arguments = parser.parse_args()
    os.makedirs(arguments.folder, exist_ok=True)
    valkey = [arguments.valkey]
    limit = arguments.limit or round(1.4 * arguments.maxmemory + 128)
    cache = ("--maxmemory", f"{arguments.maxmemory}mb", "--maxmemory-policy", "allkeys-lru")
    server = os.path.join(os.path.abspath(arguments.bin), "kvorum-server")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cgroups are removed
    with contextlib.ExitStack() as stack:
        try:
            launchers = stack.enter_context(cgroups.launchers(len(NAMES), limit * MIB))
            limited = f"cgroup v{2 if cgroups.is_v2() else 1} limit {limit} MiB"
        except OSError as error:
            launchers, limited = [[] for _ in NAMES], f"no memory limit ({error})"
        print(f"Kvorum at commit {commit()}, Valkey {newer_servers.version(valkey)}; "
              f"`maxmemory` {arguments.maxmemory} MiB; {limited}.\n")
        ours = Shard(arguments.folder)
        stack.callback(ours.close)
        ours.start_nodes([[*launcher, server] for launcher in launchers[:-1]], *cache, *arguments.option)
        theirs = redis([*launchers[-1], *valkey], *cache, "--activedefrag", "yes")(arguments.folder)
        stack.callback(theirs.close)
        return 0 if watched_soak(arguments, ours, theirs, any(launchers)) else 1


if __name__ == "__main__":
    sys.exit(main())
