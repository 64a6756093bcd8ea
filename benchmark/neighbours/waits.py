# SPDX-License-Identifier: Apache-2.0
"""How long a light client waits beside each greedy load."""
import time
from argparse import Namespace
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from peers import Client

from neighbours import table
from neighbours.closed_loop import PATIENCE_S, warmed_up
from neighbours.loads import LOADS, Load
from neighbours.targets import TARGETS, Address, local

LIGHT_COMMANDS = (("GET", "light:value"), ("INCR", "light:count"))
PAUSE_S = 0.005


def weighted_wait_ms(client: Client, command: tuple[str, str], seconds: float) -> float:
    """Weights each wait by its length. In a plain mean, the many replies between stalls would hide them."""
    waits = []
    end = time.perf_counter() + seconds
    while (began := time.perf_counter()) < end:
        client(*command)
        waits.append(time.perf_counter() - began)
        time.sleep(PAUSE_S)
    return sum(wait * wait for wait in waits) / sum(waits) * 1000


def measure(address: Address, load: Load | None, options: Namespace) -> tuple[list[float], float]:
    """Returns the wait for each light command, and the neighbours' rate."""
    with ExitStack() as stack, ThreadPoolExecutor(len(LIGHT_COMMANDS)) as threads:
        light = {command: stack.enter_context(Client(address[1], address[0], PATIENCE_S))
                 for command in LIGHT_COMMANDS}
        for command, client in light.items():
            client("SET", command[1], 0)
            client(*command)
        greedy = stack.enter_context(warmed_up(address, load, options.speeds)) if load else None
        waits = [threads.submit(weighted_wait_ms, client, command, options.seconds)
                 for command, client in light.items()]
        rate = greedy.run(options.seconds) if greedy else 0
        return [wait.result() for wait in waits], rate


def joined(values: Iterable[float], digits: int = 1) -> str:
    return "; ".join(f"{value:.{digits}f}" for value in values)


def report(options: Namespace) -> None:
    table.header("A light client's wait for GET; INCR, as the mean weighted by time:", "its neighbours",
                 "server", "wait, ms", "relative to Valkey", "neighbours' replies/s")
    for name in options.rows:
        load = LOADS.get(name)
        valkey: list[float] = []
        for target in options.targets:
            with local(target, options.server, options) as address:
                waits, rate = measure(address, load, options)
            ratios = joined((ours / theirs for ours, theirs in zip(waits, valkey, strict=True)), 2) if valkey else ""
            table.row(load.title if load else "none", TARGETS[target], joined(waits), ratios,
                      f"{rate:,.0f}" if load else "")
            if target == "valkey":
                valkey = waits
