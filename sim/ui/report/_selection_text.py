"""How a selection prints: its main measures, with a row for each variant and subject."""

from __future__ import annotations

import math

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.experiment._selection.selection import Selection

MOST_ROWS = 40


def selection_grid(selection: Selection) -> TextTable:
    texts: dict[tuple[str, str], dict[str, str]] = {}
    for row in selection._rows(None, None):
        text = "no reply" if row.estimate.value == math.inf else row.measure.text(row.estimate)
        texts.setdefault((row.reader.variant, row.reader.name), {})[row.name] = text
    names = selection._measure_names(None)
    rows = [[*keys, *(own.get(name, "") for name in names)] for keys, own in texts.items()]
    caption = f"table() has {len(rows) - MOST_ROWS:,} more rows." if len(rows) > MOST_ROWS else ""
    return TextTable(f"Measured {selection._text}", ["variant", "subject", *names], rows[:MOST_ROWS], 2, caption)


def selection_html(selection: Selection) -> str:
    return to_html(selection_grid(selection)) + html_paragraph(list(selection.notes))
