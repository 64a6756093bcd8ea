# SPDX-License-Identifier: Apache-2.0
"""Limits the bandwidth between one node and its peers, in a network namespace of this process."""
import ctypes
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from production.kvorum import KvorumNode

CLONE_NEWNET = 0x40000000
_private = False


def call(command: str) -> str:
    return subprocess.run(command.split(), check=True, stdout=subprocess.PIPE, text=True).stdout


def enter_private_network() -> None:
    """Call it before any thread or node starts. It does nothing without root and iproute2."""
    global _private
    _private = bool(shutil.which("tc")) and ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0
    if _private:
        call("ip link set lo up")


def can_limit() -> bool:
    return _private


@contextmanager
def limited(node: KvorumNode, peers: Iterable[KvorumNode], bytes_per_s: float) -> Iterator[None]:
    """Each direction gets that rate. Connections that the node dials later are not limited."""
    assert _private
    dialled = [line.split()[3].rpartition(":")[2] for peer in peers
               for line in call(f"ss -Htnp dport = :{peer.peer_port}").splitlines()
               if f"pid={node.process.pid}," in line]
    # A packet that is larger than the queue would never pass.
    call("ip link set lo mtu 9000 gso_max_size 16384")
    call("tc qdisc add dev lo root handle 1: htb")
    try:
        for flow, side in ("1:1", "dport"), ("1:2", "sport"):
            call(f"tc class add dev lo parent 1: classid {flow} htb rate {bytes_per_s:.0f}bps quantum 9000")
            call(f"tc qdisc add dev lo parent {flow} bfifo limit {max(bytes_per_s * 0.03, 40_000):.0f}")
            for port in node.peer_port, *dialled:
                call(f"tc filter add dev lo parent 1: protocol ip u32 match ip {side} {port} 0xffff flowid {flow}")
        yield
    finally:
        call("tc qdisc del dev lo root")
        call("ip link set lo mtu 65536 gso_max_size 65536")
