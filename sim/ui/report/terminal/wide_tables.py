"""Print tables whose labels may be too long for the terminal."""

import textwrap
from collections.abc import Iterable
from dataclasses import replace

from rich.console import Console

from sim.core.grid import PADDING, TextTable, longest_word_length, split_to_width, to_rich
from sim.ui.report.terminal.screen import print_paragraph

LABEL_SHARE = 0.6
"""The most of the terminal's width that the labels take in each part of a split table."""


def print_tables(console: Console, grids: Iterable[TextTable]) -> None:
    """Print tables with all their columns. Labels wrap between words; a table is split only if that is not enough."""
    for grid in grids:
        console.print()
        if grid.title:
            print_paragraph(console, grid.title, style="bold")
        for part in _fitting_parts(replace(grid, title="", caption=""), console.width):
            console.print(to_rich(part))
        for line in grid.caption.splitlines():
            print_paragraph(console, line, style="dim")


def _fitting_parts(grid: TextTable, width: int) -> list[TextTable]:
    widths = [column_width + PADDING for column_width in grid.column_widths()]
    narrow = _with_wrapped_labels(grid, sum(widths) + 1 - width)
    if len(split_to_width(narrow, width, repeated=grid.names)) <= 1:
        return [narrow]
    # The table must be split anyway, so its labels need not be as narrow as possible.
    labels_width = min(int(LABEL_SHARE * width), width - 1 - max(widths[grid.names :]))
    readable = _with_wrapped_labels(grid, sum(widths[: grid.names]) - labels_width)
    return split_to_width(readable, width, repeated=grid.names)


def _with_wrapped_labels(grid: TextTable, excess: int) -> TextTable:
    """Narrow the widest labels by `excess` characters in all, but never below their longest word."""
    widths = grid.column_widths()
    least = [longest_word_length(row[column] for row in (grid.headers, *grid.rows)) for column in range(grid.names)]
    for _ in range(excess):
        if wide := [column for column in range(grid.names) if widths[column] > least[column]]:
            widths[max(wide, key=lambda column: widths[column] - least[column])] -= 1

    def fill(cell: str, column_width: int) -> str:
        is_too_wide = max(map(len, cell.split("\n"))) > column_width
        return textwrap.fill(cell, column_width, break_on_hyphens=False) if is_too_wide else cell

    headers, *rows = (list(map(fill, row, widths, strict=True)) for row in (grid.headers, *grid.rows))
    return replace(grid, headers=headers, rows=rows)
