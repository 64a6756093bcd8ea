# SPDX-License-Identifier: Apache-2.0
"""Prints Markdown tables row by row, so that a long run shows its progress."""


def header(caption: str, *columns: str) -> None:
    print(f"\n{caption}\n")
    row(*columns)
    print("|---" * len(columns) + "|", flush=True)


def row(*cells: str) -> None:
    print("| " + " | ".join(cells) + " |", flush=True)


def verdict(met: bool) -> str:
    return "yes" if met else "**no**"
