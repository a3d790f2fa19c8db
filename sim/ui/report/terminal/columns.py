"""Columns that the tables of run, compare and sweep share: failed and late requests, and readable latencies."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.answer.traffic import PERCENTILES, failed_share, has_infinite_percentile, late_share
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_estimate, format_quantity
from sim.core.statistics import Estimate

Row = Mapping[str, Estimate]
Columns = dict[str, Callable[[Row], str]]
SUCCESSFUL = "_ok"
"""Suffix of a column header for a latency that excludes failed requests, as in `p99_ok`."""
SUCCESSFUL_CAPTION = "_ok: of successful requests only"
_DASH_REASONS = {
    r"^against ": "",
    r"p\d+_ok$": "too few successful requests",
    r"p\d+$": "too few requests",
    r"^workers busy$": "no worker pool",
    r"^(availability|errors|late_share)$": "no requests",
    r"": "no {} was measured",
}
"""Why a cell has no value, by the first pattern that matches the name of its figure."""


def outcome_columns(rows: Sequence[Row]) -> Columns:
    """Return the table columns for the shares `errors` and `late_share`. Both are omitted if no request failed or
    was late, and `late_share` is omitted if none was late."""
    if not all("answered_share" in row for row in rows):
        return {}
    columns: Columns = {"errors": lambda row: format_quantity(failed_share(row), "share", 2)}
    if any(late_share(row) > 0.0 for row in rows):
        return columns | {"late_share": lambda row: format_quantity(late_share(row), "share", 2)}
    return columns if any(failed_share(row) > 0.0 for row in rows) else {}


def latency_columns(
    rows: Sequence[Row], percentiles: Sequence[str] = PERCENTILES, *, family: str = "latency", spread: bool = False
) -> Columns:
    """Return a column for each percentile of a family of metrics, `latency` or `done`.

    If failures make a percentile infinite in any row, all rows show successful requests only, so that they stay
    comparable, and the headers say so.
    """
    is_successful = has_infinite_percentile(rows, family + "_{}_s", percentiles)
    label, suffix = (SUCCESSFUL, "ok_s") if is_successful else ("", "s")
    return {f"{p}{label}": partial(_format_latency, f"{family}_{p}_{suffix}", spread) for p in percentiles}


def latency_caption(headers: Iterable[str]) -> str:
    """Return the caption that explains the header suffix `ok` (successful requests only), if any column header has that
    suffix."""
    return SUCCESSFUL_CAPTION if any(header.endswith(SUCCESSFUL) for header in headers) else ""


def explain_dashes(grid: TextTable, *, figures_in_rows: bool = False) -> TextTable:
    """Add to a table's caption why some of its cells have no value."""
    cells = (
        (row[0] if figures_in_rows else header, cell)
        for row in grid.rows
        for header, cell in zip(grid.headers, row, strict=True)
    )
    reasons = dict.fromkeys(
        next(reason for pattern, reason in _DASH_REASONS.items() if re.search(pattern, name)).format(name)
        for name, cell in cells
        if cell == MISSING
    )
    text = ", or ".join(filter(None, reasons))
    return replace(grid, caption="; ".join(filter(None, (grid.caption, text and f"{MISSING}: {text}"))))


def _format_latency(metric: str, spread: bool, row: Row) -> str:
    return format_estimate(row[metric], "time", spread=spread)
