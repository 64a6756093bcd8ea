# SPDX-License-Identifier: Apache-2.0
"""Partitions between loopback addresses, with nftables in a network namespace of this process.

Valkey's replicas and sentinels use the same port as its clients, so proxies in front of a peer port
cannot partition it. The namespace ends with the process, and the machine's own rules stay untouched."""
import ctypes
import os
import shutil
import subprocess

CLONE_NEWNET = 0x40000000
_private = False


def enter_private_network():
    """Moves this thread, and all that it starts later, to a network that has only a loopback interface.
    Returns None, or the reason why that is impossible."""
    global _private
    for program in ("ip", "nft"):
        if not shutil.which(program):
            return f"{program} is not installed"
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        return f"a network namespace needs root ({os.strerror(ctypes.get_errno())})"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    _private = True
    return None


def _apply(rules):
    if not _private:
        raise RuntimeError("firewall rules are only for the namespace of enter_private_network")
    subprocess.run(["nft", "--file", "-"], input=rules, text=True, check=True)


def separate(address, others):
    """Drops all packets between the address and the others."""
    group = "{ " + ", ".join(others) + " }"
    _apply(f"""
        add table ip partition
        add chain ip partition input {{ type filter hook input priority 0; }}
        add rule ip partition input ip saddr {address} ip daddr {group} drop
        add rule ip partition input ip saddr {group} ip daddr {address} drop
    """)


def heal():
    _apply("delete table ip partition\n")
