"""Passes a benchmark's figures to bench/page, as JSON lines in the file that BENCH_FIGURES names."""

import json
import os
from collections.abc import Iterable
from statistics import median


def record(name: str, unit: str, value: float, **others: float) -> None:
    """`others` are the `reference`, in the same unit, and the `ratio`."""
    if path := os.environ.get("BENCH_FIGURES"):
        with open(path, "a", encoding="utf-8") as file:
            print(json.dumps({"name": name, "unit": unit, "value": value, **others}), file=file)


def record_rounds(name: str, unit: str, rounds: Iterable[tuple[float, float]]) -> str:
    """Each round has our figure and the reference's. Returns their medians as a line of text."""
    pairs = list(rounds)
    ours, theirs = (median(each) for each in zip(*pairs, strict=True))
    ratio = median(first / second for first, second in pairs)
    record(name, unit, ours, reference=theirs, ratio=ratio)
    return f"{name:56} {ours:11,.2f} {unit:2}  reference {theirs:11,.2f} {unit:2}  ratio {ratio:.2f}"
