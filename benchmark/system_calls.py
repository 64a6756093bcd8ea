# SPDX-License-Identifier: Apache-2.0
"""System calls and TCP segments for each request of one client, on three nodes. Prints a Markdown table.

strace counts the calls. The segments are those of the whole machine, in a run without strace.
"""
import argparse
import contextlib
import pathlib
import signal
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_cluster import Cluster  # noqa: E402

REQUESTS = 3000
LISTED = ("epoll_wait", "epoll_ctl", "futex")


def send(cluster: Cluster, node: int, request: tuple[str, ...]) -> None:
    with cluster.client(node, proxy=True) as client:
        for _ in range(REQUESTS):
            client(*request)


def segments_sent() -> int:
    lines = pathlib.Path("/proc/net/snmp").read_text().splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("OutSegs")])


@contextlib.contextmanager
def tracing(pid: int, summary: pathlib.Path) -> Iterator[None]:
    argv = ["strace", "-f", "-c", "-U", "name,calls", f"-o{summary}", f"-p{pid}"]
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as strace:
        if strace.stderr is None or "attached" not in strace.stderr.readline():
            sys.exit("strace cannot attach to a node: run this as root")
        try:
            yield
        finally:
            strace.send_signal(signal.SIGINT)
            strace.communicate()


def count_calls(cluster: Cluster, counted: int, node: int, request: tuple[str, ...]) -> dict[str, float]:
    """All nodes are traced, because a single slow follower would fall behind and work in batches."""
    with contextlib.ExitStack() as stack:
        for number, each in cluster.nodes.items():
            stack.enter_context(tracing(each.process.pid, pathlib.Path(cluster.folder, f"calls-{number}")))
        send(cluster, node, request)
    lines = pathlib.Path(cluster.folder, f"calls-{counted}").read_text().splitlines()
    return {name: int(calls) / REQUESTS for name, calls in map(str.split, lines) if calls.isdigit()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", type=pathlib.Path, default=ROOT / "build/release/bin/kvorum-server")
    print(f"| | system calls | of these {', '.join(f'`{name}`' for name in LISTED)} | TCP segments |")
    print("|---|---|---|---|")
    with Cluster(parser.parse_args().server, patient=False) as cluster:
        cluster.finish_starts()
        leader, follower = cluster.wait_for_leader(), cluster.wait_for_follower()
        for title, counted, node, request in [
                ("GET at the leader", leader, leader, ("GET", "k")),
                ("GET at a follower, there", follower, follower, ("GET", "k")),
                ("SET, at the leader", leader, leader, ("SET", "k", "v")),
                ("the same SET, at each follower", follower, leader, ("SET", "k", "v"))]:
            before = segments_sent()
            send(cluster, node, request)
            segments = (segments_sent() - before) / REQUESTS
            calls = count_calls(cluster, counted, node, request)
            listed = ", ".join(f"{calls.get(name, 0):.1f}" for name in LISTED)
            print(f"| {title} | {calls['total']:.1f} | {listed} | {segments:.1f} |", flush=True)


if __name__ == "__main__":
    main()
