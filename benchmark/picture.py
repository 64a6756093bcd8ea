# SPDX-License-Identifier: Apache-2.0
"""The picture of the README, drawn from what failover.py and in_turn.py have measured last.

Both keep their figures in figures.json, beside the commit that they were measured at, and draw
docs/beside-others.svg anew.
"""
import json
import os

import chart

HERE = os.path.dirname(os.path.abspath(__file__))
FIGURES = os.path.join(HERE, "figures.json")
PICTURE = os.path.join(HERE, "..", "docs", "beside-others.svg")
# What the two panels say, and how a value is written.
PANELS = (("failover", "Milliseconds without an acknowledged write after kill -9 of the leader", "less is better",
           "{:.0f}"),
          ("writes", "SETs a second, 50 clients, each on a disk before its reply", "1.0 = one Valkey", "{:.2f}"))


def remember(kind, values, commit):
    """`values`: by the system's name."""
    figures = {}
    if os.path.exists(FIGURES):
        with open(FIGURES) as kept:
            figures = json.load(kept)
    figures[kind] = {"commit": commit, "values": values}
    with open(FIGURES, "w") as out:
        json.dump(figures, out, indent=1)
        out.write("\n")
    draw(figures)


def draw(figures):
    panels = [(title, note, [(name, value, name.startswith("Kvorum")) for name, value in figures[kind]["values"].items()],
               form)
              for kind, title, note, form in PANELS if kind in figures]
    commits = sorted({one["commit"] for one in figures.values()})
    with open(PICTURE, "w") as out:
        footer = f"Measured on one machine at {', '.join(commits)}: benchmark/run failover and in_turn"
        out.write(chart.draw(panels, footer))
