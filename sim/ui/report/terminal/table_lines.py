"""Lay out a table as plain lines of a given width. Text gives way, so that the table is never split in two."""

import textwrap
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import NamedTuple

from rich.cells import cell_len

from sim.core.grid import TextTable
from sim.ui.report.terminal.screen import NUMBER_AND_UNIT

GAP, NARROW_GAP = 3, 2
"""The spaces between the columns of a table, and those of a table that would otherwise be too wide."""
MARGIN = " "
NARROWEST_COLUMN = 8
NO_BREAK = "\N{NO-BREAK SPACE}"


class Layout(NamedTuple):
    widths: Sequence[int]
    is_text: Sequence[bool]
    """Text is aligned left and may wrap. Figures are aligned right."""
    gap: int

    @property
    def width(self) -> int:
        return len(MARGIN) + sum(self.widths) + self.gap * (len(self.widths) - 1)

    def lines(self, row: Sequence[str], *, is_header: bool = False) -> Iterator[str]:
        cells = [_wrapped(cell, width) for cell, width in zip(row, self.widths, strict=True)]
        if is_header:  # a header stands directly above its column
            cells = [[""] * (max(map(len, cells)) - len(own)) + own for own in cells]
        for parts in zip_longest(*cells, fillvalue=""):
            aligned = (_padded(*cell) for cell in zip(parts, self.widths, self.is_text, strict=True))
            yield (MARGIN + (" " * self.gap).join(aligned)).rstrip()


def table_lines(grid: TextTable, width: int) -> tuple[list[str], list[str]]:
    """Return the lines of a table's header and body. A first label that is too long gets a line of its own."""
    layout = _fitting_layout(grid, width)
    body = []
    for first, *others in grid.rows:
        if cell_len(first) > layout.widths[0]:
            body += [MARGIN + line for line in _wrapped(first, width - len(MARGIN))]
            first = ""
        body += layout.lines([first, *others]) if first or any(others) else ()
    return list(filter(None, layout.lines(grid.headers, is_header=True))), body


def _fitting_layout(grid: TextTable, width: int) -> Layout:
    """Return the first layout that fits: with narrower gaps, without the longest first labels, or with wrapped text."""
    widths = [max(map(_text_width, column)) for column in zip(grid.headers, *grid.rows, strict=True)]
    is_remark = [not header and column > grid.names for column, header in enumerate(grid.headers)]
    layout = Layout(widths, [column < grid.names or remark for column, remark in enumerate(is_remark)], GAP)
    if layout.width <= width:
        return layout
    shortest = max(_text_width(grid.headers[0]), 1)
    label_widths = {max(cell_len(row[0]), shortest) for row in grid.rows} | {shortest}
    for label_width in sorted(label_widths, reverse=True):
        layout = Layout([label_width, *widths[1:]], layout.is_text, NARROW_GAP)
        if layout.width <= width:
            return layout
    return _narrowed(grid, layout, width)


def _narrowed(grid: TextTable, layout: Layout, width: int) -> Layout:
    """Narrow the columns until the table fits: first between words, and then, if need be, within them."""
    widths = list(layout.widths)
    words = [max(map(_longest_word, column)) for column in zip(grid.headers, *grid.rows, strict=True)]
    figures = [max(map(_text_width, column)) for column in zip(*grid.rows, strict=True)]
    floors = [0 if is_text else figure for figure, is_text in zip(figures, layout.is_text, strict=True)]
    for least in (list(map(max, floors, words, strict=True)), [max(floor, NARROWEST_COLUMN) for floor in floors]):
        for _ in range(layout._replace(widths=widths).width - width):
            slack = [own - floor for own, floor in zip(widths, least, strict=True)]
            if max(slack) > 0:
                widths[slack.index(max(slack))] -= 1
    return layout._replace(widths=widths)


def _text_width(cell: str) -> int:
    return max(map(cell_len, cell.split("\n")))


def _bound(text: str) -> str:
    """Keep each number with its unit."""
    return NUMBER_AND_UNIT.sub(f"\\1{NO_BREAK}", text)


def _longest_word(cell: str) -> int:
    return max(map(cell_len, _bound(cell).replace("\n", " ").split(" ")))


def _wrapped(cell: str, width: int) -> list[str]:
    if _text_width(cell) <= width:
        return cell.split("\n")
    parts = (part for line in _bound(cell).split("\n") for part in textwrap.wrap(line, width, break_on_hyphens=False))
    return [part.replace(NO_BREAK, " ") for part in parts]


def _padded(text: str, width: int, is_text: bool) -> str:
    padding = " " * (width - cell_len(text))
    return text + padding if is_text else padding + text
