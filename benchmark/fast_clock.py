# SPDX-License-Identifier: Apache-2.0
"""Runs Valkey with a fast wall clock.

Valkey's LRU counts seconds, and its LFU counters decay by the minute. A replay compresses hours into seconds,
so with the real clock most keys would have the same age.
"""
import glob
import subprocess
import sys
import time

from peers import Client

SPEED = 200
START_S = 10


def command(valkey: list[str]) -> list[str]:
    """Exits if this Valkey cannot start with libfaketime. A shared jemalloc reads the clock while libfaketime
    allocates its first memory, and then the process hangs."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    if not libraries:
        sys.exit("Valkey's fast clock needs the package libfaketime. Install it, or pass --without-valkey.")
    words = ["env", f"LD_PRELOAD={libraries[0]}", f"FAKETIME=+0 x{SPEED}", *valkey]
    try:
        subprocess.run([*words, "--version"], check=True, stdout=subprocess.DEVNULL, timeout=START_S)
    except subprocess.CalledProcessError:
        sys.exit(f"{valkey[-1]} does not start.")
    except subprocess.TimeoutExpired:
        sys.exit(f"{valkey[-1]} hangs with libfaketime. Pass --without-valkey, or --valkey with a program "
                 "that contains its allocator, as conda-forge's does and Debian's does not.")
    return words


def check(port: int) -> None:
    """Exits unless keys age fast on this server, because the loader only warns if it cannot preload a library."""
    seconds = 0.1
    with Client(port) as client:
        client("SET", "clock", 1)
        time.sleep(seconds)
        if client("OBJECT", "IDLETIME", "clock") < seconds * SPEED / 2:
            sys.exit("libfaketime does not speed up this Valkey's clock. Pass another --valkey, or --without-valkey.")
