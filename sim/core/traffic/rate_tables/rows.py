"""Find the order and the period of a file's rows."""

__lazy_modules__ = ["sim.core.tables.files"]

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.numbers import format_configured_duration
from sim.core.tables.files import line_hint

if TYPE_CHECKING:
    import pandas as pd

JITTER = 0.02
"""The share of a period by which a row's time may be off."""
_SHORT_GAPS = 0.1
"""The quantile of the gaps between rows that is tried as their period. The minimum may come from a stray row."""


class FileWarning(NamedTuple):
    """What a user should know about how a file was read. Both are sentences without a full stop."""

    text: str
    advice: str


def count_text(count: int, noun: str) -> str:
    """Return `1 row` or `1,200 rows`."""
    return f"1 {noun}" if count == 1 else f"{count:,} {noun}s"


def order_warnings(frame: pd.DataFrame, path: Path, times_s: np.ndarray) -> Iterator[FileWarning]:
    """Yield a warning if the times of a table's rows are not ascending."""
    early_s = np.maximum.accumulate(times_s) - times_s
    if early_s.any():
        rows, most = count_text(int(np.count_nonzero(early_s)), "row"), format_configured_duration(float(early_s.max()))
        text = f"{path.name} has {rows} out of order, by up to {most}{line_hint(frame, path, int(early_s.argmax()))}"
        yield FileWarning(text, "The rows were sorted by time")


def usual_period_s(gaps_s: np.ndarray) -> float:
    """Return the period of a table, given the positive gaps between its rows. Many rows may be missing."""
    short_s = float(np.quantile(gaps_s, _SHORT_GAPS, method="lower"))
    return short_s if are_multiples(gaps_s, short_s).all() else float(np.quantile(gaps_s, 0.5, method="lower"))


def are_multiples(gaps_s: np.ndarray, period_s: float) -> np.ndarray:
    """Return whether each gap is one or more whole periods long."""
    periods = gaps_s / period_s
    return np.asarray(np.abs(periods - np.maximum(periods.round(), 1.0)) <= JITTER)
