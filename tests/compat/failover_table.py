# SPDX-License-Identifier: Apache-2.0
"""The results of failover.py as Markdown, for failover-results.md."""

WAYS = {"cluster": "cluster client", "sentinel": "Sentinel client", "standalone": "standalone client"}
HEADINGS = {"kill": "`kill -9`", "restart": "rolling restart", "stop": "`SIGSTOP`"}


def describe(outcome):
    """Such as "2.1 (3) **1 doubled**": the pause in seconds, the errors, and any damage."""
    pause = f"{outcome.pause_s:.{1 if outcome.pause_s < 9.95 else 0}f}"
    counts = {"write lost" if outcome.lost == 1 else "writes lost": outcome.lost,
              "doubled": outcome.doubled, "late": outcome.late,
              "job lost" if outcome.jobs_lost == 1 else "jobs lost": outcome.jobs_lost}
    damage = [f"{count} {what}" for what, count in counts.items() if count] + ["deaf"] * outcome.deaf
    return (">" * outcome.stuck + pause + (f" ({outcome.errors})" if outcome.errors else "")
            + (f" **{', '.join(damage)}**" if damage else ""))


def row(cells):
    return "| " + " | ".join(cells) + " |"


def tables(results):
    """One table for each way. `results`: {(system, event): {(library, way): outcome}}, Kvorum first."""
    events = list(dict.fromkeys(event for _, event in results))
    clients = list(dict.fromkeys(client for outcomes in results.values() for client in outcomes))
    for way, title in WAYS.items():
        libraries = [library for library, its_way in clients if its_way == way]
        systems = list(dict.fromkeys(system for (system, _), outcomes in results.items()
                                     if any(its_way == way for _, its_way in outcomes)))
        if not libraries:
            continue
        lines = [row([f"{title}: pause in s (errors), {' / '.join(systems)}",
                      *(HEADINGS.get(event, event) for event in events)]),
                 "|---" * (1 + len(events)) + "|"]
        for library in libraries:
            cells = (" / ".join(describe(results[system, event][library, way])
                                if (system, event) in results else "skipped" for system in systems)
                     for event in events)
            lines.append(row([library, *cells]))
        yield "\n".join(lines)
