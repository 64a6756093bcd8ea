#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares systems on a busy machine.

All systems are started at once and stay. They get the same load in turn, for half a second each and
many times: A B C, C B A. Other work on the machine lasts longer than that, so it slows all of them
alike. Each round gives a ratio to the first system. Prints the median and the middle half.

  benchmark/run in_turn --loads get-50x16 redis7-none kvorum-3 path/to/kvorum-server
  benchmark/run in_turn --loads rb-get-50,rb-set-50 valkey-always-tls kvorum-1-tls kvorum-3-tls
"""
import argparse
import os
import statistics
import sys

import newer_servers
import picture
from measure import cache_values, few_readers, in_rounds, Measure, pipelines, scripts, shapes
from peers import Peer, audit_peers, kvorum, peers, read_limit, tls_peers
from side_by_side import ROOT, commit

FIGURES = ("per_s", "p50", "p99", "cpu")
# In the README's picture. Their writes are on a disk before they are answered.
PICTURED = ("kvorum-3", "valkey-always", "roofline", "redis8-waitaof", "valkey-waitaof")


def parse(argv):
    every = shapes(1) + few_readers() + cache_values() + in_rounds() + pipelines() + scripts()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="+", help="names (side_by_side.py --list), or programs: another "
                        "kvorum-server as three nodes. With follower: in front, the load goes to a "
                        "follower's proxy port")
    parser.add_argument("--loads", default="set-50,set-50x16,get-50,get-50x16",
                        help="separated by commas: " + " ".join(shape.name for shape in every))
    parser.add_argument("--base", help="a load that runs right before each of the others. Each system's "
                        "rate is then also given relative to its own rate with this load")
    parser.add_argument("--table", action="store_true", help="print one Markdown table")
    parser.add_argument("--cpu", action="store_true",
                        help="with --table: the CPU time of the busiest process, relative to the first system's")
    parser.add_argument("--latency", action="store_true", help="with --table: also each system's rate, p50 and p99")
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--duration", type=float, default=0.5, help="seconds of each load")
    parser.add_argument("--keys", type=int, default=100000)
    parser.add_argument("--bin", default=os.path.join(ROOT, "build/release/bin"), help="folder of the programs")
    parser.add_argument("--folder", default=os.path.join(ROOT, "build/bench"), help="where data goes")
    arguments = parser.parse_args(argv)
    known = {shape.name: shape for shape in every}
    unknown = [name for name in arguments.loads.split(",") if name not in known]
    if arguments.base and arguments.base not in known:
        parser.error(f"--base: no such load: {arguments.base}")
    arguments.base = known.get(arguments.base)
    if unknown:
        parser.error(f"--loads: no such load: {', '.join(unknown)}")
    if (arguments.cpu or arguments.latency) and not arguments.table:
        parser.error("--cpu and --latency need --table")
    if arguments.rounds < 1:
        parser.error("--rounds: at least 1")
    arguments.loads = [known[name] for name in arguments.loads.split(",")]
    newer, why_not = {}, ""
    if any(name.startswith(tuple(newer_servers.PROGRAMS)) for name in arguments.systems):
        newer, why_not = newer_servers.prepare(os.path.join(arguments.folder, newer_servers.SUITE))
    by_name = {peer.name: peer for peer in (*peers(arguments.bin, newer), *tls_peers(arguments.bin, newer),
                                            *audit_peers(arguments.bin), read_limit(arguments.bin))}
    chosen = []
    for name in arguments.systems:
        program = name.removeprefix("follower:")
        if name not in by_name and not os.access(program, os.X_OK):
            parser.error(f"{name}: neither a system nor a program. {why_not}".strip())
        start = kvorum(os.path.abspath(program), 3, at_follower=program != name)
        chosen.append(by_name.get(name) or Peer(name, name, "", start))
    arguments.systems = chosen
    return arguments


def middle(values):
    """The quartiles, as "from..to"."""
    values = sorted(values)
    return f"{values[len(values) // 4]:.2f}..{values[-1 - len(values) // 4]:.2f}"


def line(title, rounds, first):
    """`rounds`, `first`: the figures of this system and of the first one, by round."""
    ratios = {what: [ours[what] / max(theirs[what], 1e-9) for ours, theirs in zip(rounds, first)] for what in FIGURES}
    medians = {what: statistics.median(values) for what, values in ratios.items()}
    return (f"  {title:32} {medians['per_s']:5.2f} x ({middle(ratios['per_s'])})  p50 {medians['p50']:.2f} x  "
            f"p99 {medians['p99']:.2f} x  processor time {medians['cpu']:.2f} x  "
            f"{statistics.median(figure['per_s'] for figure in rounds):,.0f}/s")


def cell(rounds: list[dict[str, float]], first: list[dict[str, float]]) -> str:
    """The rate, and below it the CPU time for a request: of the busiest process + of the others."""
    rates = [ours["per_s"] / theirs["per_s"] for ours, theirs in zip(rounds, first, strict=True)]
    rate = (f"{statistics.median(figure['per_s'] for figure in rounds):,.0f}/s" if rounds is first
            else f"**{statistics.median(rates):.2f}** ({middle(rates)})")
    total, most = (statistics.mean(figure[what] for figure in rounds) for what in ("cpu", "cpu_most"))
    parts = [most, total - most] if total > most else [most]
    return f"{rate}<br>{' + '.join(f'{us:.1f}' if us < 10 else f'{us:.0f}' for us in parts)} µs"


def latency_cell(rounds: list[dict[str, float]], first: list[dict[str, float]]) -> str:
    """The usual cell with the system's own rate, and below it the medians of the rounds' p50 and p99."""
    rate, p50, p99 = (statistics.median(figure[what] for figure in rounds) for what in ("per_s", "p50", "p99"))
    own_rate = "" if rounds is first else f"{rate:,.0f}/s, "
    return f"{own_rate}{cell(rounds, first)}<br>{p50 / 1000:.2f}; {p99 / 1000:.1f} ms"


def cpu_cell(rounds: list[dict[str, float]], first: list[dict[str, float]]) -> str:
    """The CPU time of the busiest process for a request, and below it the rate."""
    if rounds is first:
        cpu, rate = (statistics.median(figure[what] for figure in rounds) for what in ("cpu_most", "per_s"))
        return f"{cpu:.1f} µs<br>{rate:,.0f}/s"
    cpus, rates = ([ours[what] / max(theirs[what], 1e-9) for ours, theirs in zip(rounds, first, strict=True)]
                   for what in ("cpu_most", "per_s"))
    return f"**{statistics.median(cpus):.2f}** ({middle(cpus)})<br>rate {statistics.median(rates):.2f}"


def report(arguments: argparse.Namespace, title: str, rounds: list[list[dict[str, float]]],
           bases: list[list[dict[str, float]]]) -> None:
    if arguments.table:
        shown = cpu_cell if arguments.cpu else latency_cell if arguments.latency else cell
        print(f"| {title} | {' | '.join(shown(figures, rounds[0]) for figures in rounds)} |", flush=True)
        return
    print(f"{title}, relative to {arguments.systems[0].title}:")
    for peer, figures in zip(arguments.systems, rounds, strict=True):
        print(line(peer.title, figures, rounds[0]), flush=True)
    if arguments.base:
        print(f"The same, relative to each system's {arguments.base.title}:")
        for peer, figures, base in zip(arguments.systems, rounds, bases, strict=True):
            print(line(peer.title, figures, base), flush=True)


def measured(system, measure, shape):
    system.serve(system.serving)  # there may be another leader now
    figure = measure.figure(system, shape)
    if figure is None:
        sys.exit(f"in_turn: {shape.name} cannot be measured on {system.commands[0][0]}")
    if figure["failed"]:
        raise RuntimeError(f"{shape.name}: {figure['failed']}")
    return figure


def draw_picture(systems: list[Peer], rounds: list[list[dict[str, float]]]) -> None:
    """Only if all systems of the picture were measured."""
    found = {peer.name: (peer.title, figures) for peer, figures in zip(systems, rounds, strict=True)}
    if not set(PICTURED) <= set(found):
        return
    _, valkey = found["valkey-always"]
    values = {}
    for title, figures in (found[name] for name in PICTURED):
        ratios = (ours["per_s"] / theirs["per_s"] for ours, theirs in zip(figures, valkey, strict=True))
        values[title] = round(statistics.median(ratios), 2)
    picture.remember("writes", values, commit())


def main():
    arguments = parse(sys.argv[1:])
    os.makedirs(arguments.folder, exist_ok=True)
    measure = Measure(arguments.bin, arguments.keys, arguments.duration, 20000)
    systems = []
    try:
        for peer in arguments.systems:
            systems.append(peer.start(arguments.folder))
            measure.fill(systems[-1])
        if arguments.table:
            print(f"| | {' | '.join(peer.title for peer in arguments.systems)} |")
            print("|---" * (len(systems) + 1) + "|")
        for shape in arguments.loads:
            rounds = [[] for _ in systems]
            bases = [[] for _ in systems]
            for system in systems:  # warm up
                measured(system, measure, shape)
            for number in range(arguments.rounds):
                order = range(len(systems)) if number % 2 == 0 else reversed(range(len(systems)))
                for i in order:
                    if arguments.base:
                        bases[i].append(measured(systems[i], measure, arguments.base))
                    rounds[i].append(measured(systems[i], measure, shape))
            report(arguments, shape.title, rounds, bases)
            if shape.name == "set-50":
                draw_picture(arguments.systems, rounds)
    finally:
        for system in systems:
            system.close()


if __name__ == "__main__":
    main()
