#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Client libraries with their default settings through failovers of Kvorum and of Valkey.

Prints the tables of failover-results.md, which also describes the method. Fails if Kvorum loses an
acknowledged write, executes a write late, doubles a write in a leadership transfer, or keeps a client
at a partitioned leader. Valkey's results never fail the run.
"""
import argparse
import contextlib
import os
import sys
import tempfile
from pathlib import Path

import firewall
import writer_programs
from failover_events import EVENTS
from failover_systems import PARK_TIMEOUT_S, Kvorum, ValkeyCluster, ValkeySentinel
from failover_table import describe, tables
from failover_trial import run_trial
from with_newer_servers import find_newer_servers, print_skips
from writer_programs import LIBRARIES

SYSTEMS = {"kvorum": Kvorum, "valkey-cluster": ValkeyCluster, "valkey-sentinel": ValkeySentinel}
ATTEMPTS = 3
PARTITION_LIMIT_S = PARK_TIMEOUT_S + 2
COSTLY_RECONNECT = {"node-redis"}  # its Sentinel client
# A partitioned leader closes its connections. These clients do not look for another leader then.
NO_REFRESH_AFTER_CLOSE = {
    # Their reconnect succeeds, and CLUSTERDOWN does not make them reload the slot map.
    *((library, "cluster") for library in ("glide", "go-redis", "lettuce", "spring")),
    # The library reloads the slot map only after two connection failures in a row.
    ("jedis", "cluster"),
    # The library reloads the slot map only after 5 s of failed attempts to reconnect.
    ("node-redis", "cluster"),
    # The library reloads the slot map only if reconnecting takes more than an instant.
    ("node-redis-tuned", "cluster"),
    # These reload it on a timer, and Jedis may ask the partitioned node.
    *((f"{library}-tuned", "cluster") for library in ("go-redis", "jedis", "lettuce", "spring")),
}


def faults(event, client, outcome):
    """The damage that Kvorum must not do to this client."""
    if outcome.lost:
        yield "an acknowledged write is lost"
    if outcome.late:
        yield "a write was executed after a newer one"
    if event == "transfer" and outcome.doubled:
        yield "a leadership transfer doubled a write"
    if event == "partition" and outcome.pause_s > PARTITION_LIMIT_S and client not in NO_REFRESH_AFTER_CLOSE:
        yield f"no write for more than {PARTITION_LIMIT_S} s"


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="the path of kvorum-server")
    libraries = [name for name, (_, ways) in LIBRARIES.items() if ways]
    for option, names in (("--libraries", libraries), ("--systems", SYSTEMS), ("--events", EVENTS)):
        parser.add_argument(option, nargs="+", choices=list(names), default=list(names), metavar="NAME",
                            help=f"some of: {' '.join(names)} (default: all)")
    parser.add_argument("--valkey", help="the path of valkey-server (default: Debian's newest, or on PATH)")
    parser.add_argument("--keep", metavar="DIR", help="keep builds, logs and the clients' output there")
    return parser.parse_args()


def measure(kind, program, event, commands, scratch):
    """Runs one event on a new system, and shows the outcomes as progress."""
    options = {"partitionable": event == "partition"} if kind is Kvorum else {}
    for _ in range(ATTEMPTS):
        print(f"== {kind.title}: {event}", file=sys.stderr)
        folder = tempfile.mkdtemp(prefix=f"{kind.__name__}-{event}-", dir=scratch)
        if outcomes := run_trial(kind(program, folder, **options), EVENTS[event], commands):
            for (library, way), outcome in outcomes.items():
                print(f"  {library:14} {way:11} {describe(outcome)}", file=sys.stderr)
            return outcomes
        print("  the leader changed before the event", file=sys.stderr)
    sys.exit("The machine is too busy for this test.")


def trials(event, commands):
    """Splits the libraries into those that share a trial. A partition ends for all clients at the same
    moment, so the pause of a library that reconnects slowly would measure its share of the CPU."""
    alone = [library for library in commands if event == "partition" and library in COSTLY_RECONNECT]
    together = {library: command for library, command in commands.items() if library not in alone}
    return filter(None, [together, *({library: commands[library]} for library in alone)])


def run_matrix(arguments, scratch):
    """(outcomes by system and event, skips)"""
    systems = [system for name, system in SYSTEMS.items() if name in arguments.systems]
    valkey, no_valkey = [arguments.valkey], None
    if systems != [Kvorum] and not arguments.valkey:
        found, reason = find_newer_servers()
        valkey, no_valkey = found.get("valkey"), None if "valkey" in found else reason
    commands = writer_programs.build(arguments.libraries, scratch)
    no_firewall = firewall.enter_private_network()  # after all downloads
    results, skips = {}, []
    for kind in systems:
        if not any(way in kind.ways for library in commands for way in LIBRARIES[library][1]):
            continue
        if kind is not Kvorum and no_valkey:
            skips.append(f"{kind.title}: {no_valkey}")
            continue
        for event in arguments.events:
            if kind is not Kvorum and event == "partition" and no_firewall:
                skips.append(f"{kind.title}, partition: {no_firewall}")
                continue
            program = arguments.server if kind is Kvorum else valkey
            results[kind.title, event] = {}
            for some in trials(event, commands):
                results[kind.title, event] |= measure(kind, program, event, some, scratch)
    return results, skips


def main():
    arguments = parse_arguments()
    with contextlib.ExitStack() as stack:
        scratch = arguments.keep or stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-compat-"))
        os.makedirs(scratch, exist_ok=True)
        results, skips = run_matrix(arguments, Path(scratch).resolve())
    print(*tables(results), sep="\n\n", end="\n\n")
    failures = [f"FAILED  {client[0]} ({client[1]}), {event}: {fault}: {describe(outcome)}"
                for (system, event), outcomes in results.items() if system == Kvorum.title
                for client, outcome in outcomes.items() for fault in faults(event, client, outcome)]
    for failure in failures:
        print(failure)
    print_skips(skips)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
