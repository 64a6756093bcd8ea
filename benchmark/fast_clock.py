# SPDX-License-Identifier: Apache-2.0
"""Runs Valkey with a fast wall clock.

Valkey's LRU counts seconds, and its LFU counters decay by the minute. A replay compresses hours into seconds,
so with the real clock most keys would have the same age.
"""
import glob
import sys
import time

from peers import Client

SPEED = 200


def launcher() -> list[str]:
    """The words before the server's command."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    if not libraries:
        sys.exit("Valkey's fast clock needs the package libfaketime. Install it, or pass --without-valkey.")
    return ["env", f"LD_PRELOAD={libraries[0]}", f"FAKETIME=+0 x{SPEED}"]


def check(port: int) -> None:
    """Exits unless keys age fast on this server, because the loader only warns if it cannot preload a library."""
    seconds = 0.1
    with Client(port) as client:
        client("SET", "clock", 1)
        time.sleep(seconds)
        if client("OBJECT", "IDLETIME", "clock") < seconds * SPEED / 2:
            sys.exit("libfaketime does not speed up this Valkey's clock. Pass another --valkey, or --without-valkey.")
