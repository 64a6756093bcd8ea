# SPDX-License-Identifier: Apache-2.0
"""Percentiles, and the text of figures. MB and GB are decimal."""
import math
from collections.abc import Iterable, Sequence


def p99(waits: Sequence[float]) -> float:
    return sorted(waits)[math.ceil(len(waits) * 0.99) - 1] if waits else math.nan


def ms(seconds: float) -> str:
    return "-" if math.isnan(seconds) else f"{seconds * 1e3:,.1f}"


def mb(count: float) -> str:
    return f"{count / 1e6:,.{1 if 0 < count < 1e7 else 0}f}"


def each(values: Iterable[float]) -> str:
    return ", ".join("-" if math.isnan(value) else f"{value:.2f}" for value in values)
