# SPDX-License-Identifier: Apache-2.0
"""Whether a server does useful work under more load than it can take, and whether it recovers."""
import math
from argparse import Namespace
from contextlib import closing
from dataclasses import dataclass
from statistics import median

from neighbours import table
from neighbours.closed_loop import warmed_up
from neighbours.loads import Load, prepare
from neighbours.open_loop import TIMEOUT_S, OpenLoop, Request
from neighbours.targets import TARGETS, Address, local

WRITES = Load("writes of 1 ms", "write", clients=30, pipeline=1, cost_ms=1)
CALM_FACTOR = 0.5
LATENCY_SAMPLE_S = 1.0
# At twice the capacity, the queue needs this long to cause the first timeout.
BUILD_UP_S = 2 * TIMEOUT_S
RECOVERY_S = 2.0


@dataclass(frozen=True)
class Outcome:
    timely_per_s: float
    before_ms: float
    after_ms: float
    disconnects: int
    errors: int


def schedule(start: float, seconds: float, rate: float) -> list[Request]:
    return [Request(start + number / rate) for number in range(math.ceil(seconds * rate))]


def median_ms(requests: list[Request]) -> float:
    return median(request.answered - request.due for request in requests) * 1000


def measure(address: Address, capacity: float, factor: float, options: Namespace) -> Outcome:
    calm = CALM_FACTOR * capacity
    end = LATENCY_SAMPLE_S + BUILD_UP_S + options.seconds
    before = schedule(0, LATENCY_SAMPLE_S, calm)
    during = schedule(LATENCY_SAMPLE_S, BUILD_UP_S + options.seconds, factor * capacity)
    after = schedule(end + RECOVERY_S, LATENCY_SAMPLE_S, calm)
    requests = before + during + schedule(end, RECOVERY_S, calm) + after
    encoded = prepare(address, WRITES, options.speeds)
    with closing(OpenLoop(address, encoded, options.clients, options.retries)) as clients:
        clients.run(requests)
    timely = sum(end - options.seconds <= request.answered < end for request in requests)
    return Outcome(timely / options.seconds, median_ms(before), median_ms(after), clients.disconnects,
                   clients.errors)


def latency_cell(ms: float) -> str:
    return f"{ms:.1f}" if math.isfinite(ms) else "timeout"


def report(options: Namespace) -> None:
    table.header(f"An open loop of {WRITES.title} from {options.clients} clients:", "server",
                 "offered/s", "timely replies/s", "relative to peak", "disconnects",
                 "errors", "p50 before, ms", f"p50 {RECOVERY_S:g} s after, ms")
    for target in options.targets:
        with (local(target, options.server, options) as address,
              warmed_up(address, WRITES, options.speeds) as greedy):
            capacity = greedy.run(options.seconds)
        outcomes = {}
        for factor in options.factors:
            with local(target, options.server, options) as address:
                outcomes[factor] = measure(address, capacity, factor, options)
        # The capacity counts too, or a server that collapses at every chosen factor would look good.
        peak = max(capacity, *(outcome.timely_per_s for outcome in outcomes.values()))
        for factor, outcome in outcomes.items():
            table.row(TARGETS[target], f"{factor:g} x {capacity:,.0f}", f"{outcome.timely_per_s:,.0f}",
                      f"{outcome.timely_per_s / peak:.2f}", f"{outcome.disconnects:,}", f"{outcome.errors:,}",
                      latency_cell(outcome.before_ms), latency_cell(outcome.after_ms))
