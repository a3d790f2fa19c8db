"""Lay out the first table: the variants side by side, or one line for each flow and variant."""

import math
import re
from collections.abc import Sequence
from dataclasses import replace

from sim.answer.overview.blocks import without_repeated_labels
from sim.answer.overview.flow_rows import Row, is_side_by_side
from sim.core.grid import TextTable
from sim.core.numbers import MINUS, MISSING, format_range
from sim.core.words import listed

FIRST_COLUMNS = ("throughput", "errors", "late_share", "p50", "p50_ok", "p99", "p99_ok")
MOST_COLUMNS = 7
"""If there would be more, the measures that only a scorecard has follow each line as text."""
NEGATIVE_ZERO = re.compile(rf"{MINUS}0(?:\.0+)?(?![.\d])")
ABSENT = "n/a"
OK_NOTE = "_ok: of successful requests only"


def flow_table(rows: Sequence[Row], variants: Sequence[str]) -> TextTable | None:
    """Return the table, or None if there are no rows. The first variant is the baseline."""
    if not rows:
        return None
    grid = _side_by_side(rows, variants) if is_side_by_side(variants) else _line_by_line(rows, variants)
    notes = [OK_NOTE] if any(row.label.endswith("_ok") for row in rows) else []
    if any(MISSING in row.texts.values() for row in rows):
        notes.append(f"{MISSING}: too few requests")
    if any(ABSENT in line for line in grid.rows):
        notes.append(f"{ABSENT}: not in this variant")
    return replace(grid, caption="; ".join(notes))


def _side_by_side(rows: Sequence[Row], variants: Sequence[str]) -> TextTable:
    columns = {("", "flow"): [row.flow for row in rows], ("", "measure"): [row.label for row in rows]}
    for variant in variants:
        own_flows = {row.flow for row in rows if variant in row.texts}
        columns[variant, "value"] = [row.texts.get(variant, "" if row.flow in own_flows else ABSENT) for row in rows]
        if any(states := [_state_text(row, variant) for row in rows]):
            columns["", variant] = states
    cells = without_repeated_labels(list(zip(*columns.values(), strict=True)), names=1)
    return TextTable("", [header for header, _ in columns], cells, names=2)


def _line_by_line(rows: Sequence[Row], variants: Sequence[str]) -> TextTable:
    by_flow: dict[str, dict[str, Row]] = {}
    for row in rows:
        by_flow.setdefault(row.flow, {})[row.label] = row
    measured = dict.fromkeys(row.label for row in rows if row.figures)
    if len(measured | (others := dict.fromkeys(row.label for row in rows))) <= MOST_COLUMNS:
        measured |= others
    labels = [label for label in dict.fromkeys([*FIRST_COLUMNS, *measured]) if label in measured]
    lines = []
    for flow, own in by_flow.items():
        for variant in (name for name in variants if any(name in row.texts for row in own.values())):
            values = (own[label].texts.get(variant, "") if label in own else "" for label in labels)
            lines.append(
                [flow, *([variant] if len(variants) > 1 else []), *values, _remark(list(own.values()), variant, labels)]
            )
    names = 2 if len(variants) > 1 else 1
    grid = TextTable("", [""] * names + [*labels, ""], without_repeated_labels(lines, names=1), names)
    return grid if any(line[-1] for line in lines) else grid.select_columns(range(len(grid.headers) - 1))


def _remark(rows: Sequence[Row], variant: str, columns: Sequence[str]) -> str:
    """Return a variant's measures without a column, and its large differences: `cost 12 USD; p50 and p99 better`."""
    large = [row for row in rows if variant in row.cells and row.cells[variant].is_large]
    parts = [
        f"{row.label} {row.texts[variant]} {_state_text(row, variant) if row in large else ''}".rstrip()
        for row in rows
        if row.label not in columns and variant in row.texts
    ]
    large = [row for row in large if row.label in columns]
    for state in ("better", "worse"):
        if labels := [row.label for row in large if row.cells[variant].state == state]:
            parts.append(f"{listed(labels)} {state}")
    parts += [f"{row.label} {_state_text(row, variant)}" for row in large if row.cells[variant].state == "open"]
    return "; ".join(parts)


def _state_text(row: Row, variant: str) -> str:
    """Return `better`, `slightly worse`, or for an open difference its interval: `open: −3 to 8 ms`."""
    cell = row.cells.get(variant)
    if cell is None or cell.state == "same":
        return ""
    if cell.state != "open":
        return "" if cell.state == "not counted" else cell.state_text
    difference = cell.evidence.difference
    if not difference.has_interval or not math.isfinite(cell.bound):
        return "open"
    low, high = (-difference.high, -difference.low) if row.is_complement_of(cell) else (difference.low, difference.high)
    ends = NEGATIVE_ZERO.sub("0", format_range(low, high, cell.unit, signed=True))
    return f"open: {ends}{' points' if cell.unit == 'share' else ''}"
