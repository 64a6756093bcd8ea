# SPDX-License-Identifier: Apache-2.0
"""What fairness costs a greedy load that has the server to itself."""
import time
from argparse import Namespace
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from statistics import median

import delayed_network

from neighbours import table
from neighbours.closed_loop import ClosedLoop, warmed_up
from neighbours.loads import LOADS, Load
from neighbours.targets import REPLICATED, TARGETS, Address, distant, local

Start = Callable[[str, Path, Namespace], AbstractContextManager[Address]]

GOAL = 0.95
# A machine's speed drifts within seconds, so the turns are short.
TURNS = 5
REST_S = 0.2


def rested_rate(greedy: ClosedLoop, seconds: float) -> float:
    """First lets the followers of the previous turn finish their work."""
    time.sleep(REST_S)
    return greedy.run(seconds)


def cells(start: Start, target: str, load: Load, options: Namespace) -> list[str]:
    def rates_in_turns(servers: list[Path], turns: int) -> list[list[float]]:
        with ExitStack() as stack:
            loads = [stack.enter_context(warmed_up(stack.enter_context(start(target, server, options)), load,
                                                   options.speeds)) for server in servers]
            return [[rested_rate(greedy, options.seconds / turns) for greedy in loads] for _ in range(turns)]

    if not options.baseline:
        return [f"{rates_in_turns([options.server], 1)[0][0]:,.0f}"]
    both = [options.server, options.baseline]
    if start is distant:  # Its nodes have fixed addresses.
        pairs = [[rates_in_turns([server], 1)[0][0] for server in both] for _ in range(options.pairs)]
    else:
        pairs = [pair for _ in range(options.pairs) for pair in rates_in_turns(both, TURNS)]
    ratios = [ours / theirs for ours, theirs in pairs]
    return [*(f"{median(rates):,.0f}" for rates in zip(*pairs, strict=True)),
            f"{median(ratios):.2f} ({min(ratios):.2f}..{max(ratios):.2f})",
            table.verdict(median(ratios) >= GOAL)]


def print_table(caption: str, start: Start, targets: list[str], options: Namespace) -> None:
    compared = ("baseline's", "relative to baseline", f"at least {GOAL}") if options.baseline else ()
    table.header(caption, "load", "server", "replies/s", *compared)
    for load in (LOADS[name] for name in options.rows if name in LOADS):
        for target in targets:
            table.row(load.title, TARGETS[target], *cells(start, target, load, options))


def report(options: Namespace) -> None:
    targets = [target for target in options.targets if target != "valkey"]
    print_table("Each greedy load alone:", local, targets, options)


def report_distant(options: Namespace) -> None:
    targets = [target for target in options.targets if target in REPLICATED]
    delayed_network.set_up()
    with delayed_network.delayed(options.round_trip) as round_trip_ms:
        caption = f"Each greedy load alone, with a round trip of {round_trip_ms:.1f} ms between the nodes:"
        print_table(caption, distant, targets, options)
