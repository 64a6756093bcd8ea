# SPDX-License-Identifier: Apache-2.0
"""Network namespaces whose links to each other are slow. This process reaches each without delay.

wirefilter delays the packets, so the kernel needs no netem. Everything lies in namespaces of this process,
and ends with it."""
import ctypes
import itertools
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from peers import die_with_parent

NODES = (1, 2, 3)
CLIENTS_ADDRESS = "10.77.1.1"
NEW_NETWORK_AND_MOUNTS = 0x40000000 | 0x20000
# The median time until a closed port refuses a connection.
TIME_REFUSALS = """
import socket, sys, time
def once():
    began = time.perf_counter()
    socket.socket().connect_ex((sys.argv[1], 1))
    return time.perf_counter() - began
print(sorted(once() for _ in range(21))[10] * 1000)
"""


def address(node: int) -> str:
    return f"10.77.0.{node}"


def inside(node: int) -> list[str]:
    """In front of a command, runs it in the node's namespace."""
    return ["ip", "netns", "exec", f"node{node}"]


def ip(line: str) -> None:
    subprocess.run(["ip", *line.split()], check=True)


def set_up() -> None:
    if os.geteuid() != 0 or ctypes.CDLL(None).unshare(NEW_NETWORK_AND_MOUNTS) != 0:
        sys.exit("This benchmark cannot run here: it needs root and network namespaces")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    os.makedirs("/run/netns", exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run/netns"], check=True)
    ip("link set lo up")
    for node in NODES:
        there = f"-n node{node}"
        ip(f"netns add node{node}")
        ip(f"link add name node{node} type veth peer name clients netns node{node}")
        ip(f"address add {CLIENTS_ADDRESS} peer {address(node)} dev node{node}")
        ip(f"{there} address add {address(node)} peer {CLIENTS_ADDRESS} dev clients")
        for line in (f"link set node{node} up", f"{there} link set clients up", f"{there} link set lo up"):
            ip(line)
    for node, peer in itertools.permutations(NODES, 2):
        ip(f"-n node{node} tuntap add dev peer{peer} mode tap")
        ip(f"-n node{node} address add {address(node)} peer {address(peer)} dev peer{peer}")
        ip(f"-n node{node} link set peer{peer} up")


@contextmanager
def delayed(round_trip_ms: float) -> Iterator[float]:
    """Connects the nodes. Yields the round trip that was measured, in milliseconds."""
    wires = [subprocess.Popen(["dpipe", *inside(one), "vde_plug", f"tap://peer{other}", "=",
                               "wirefilter", "-d", str(round_trip_ms / 2), "=",
                               *inside(other), "vde_plug", f"tap://peer{one}"],
                              stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
             for one, other in itertools.combinations(NODES, 2)]
    try:
        probe = [*inside(1), sys.executable, "-c", TIME_REFUSALS, address(2)]
        yield float(subprocess.check_output(probe, timeout=30))
    finally:
        for wire in wires:
            os.killpg(wire.pid, signal.SIGKILL)  # dpipe has made a process group
            wire.wait()
