"""Text tables that can be rendered in a terminal or a notebook."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from html import escape
from textwrap import wrap
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from rich.table import Table

PADDING = 3
"""Characters that a terminal table adds to each column: a border and two spaces."""


@dataclass(frozen=True, slots=True)
class TextTable:
    """A table of text cells.

    The first `names` columns are left-aligned labels; the others are right-aligned numbers. `lines` lists the rows
    (from 0) with a rule below them, and `bold` the highlighted rows.
    """

    title: str
    headers: Sequence[str]
    rows: Sequence[Sequence[str]]
    names: int = 1
    caption: str = ""
    lines: Collection[int] = ()
    bold: Collection[int] = ()

    @classmethod
    def of(
        cls,
        title: str,
        items: Sequence[Any],
        columns: Mapping[str, Callable[[Any], str] | None],
        *,
        names: int = 1,
        most: int | None = None,
        more: str = "more",
    ) -> TextTable:
        """Build a table with one row per item and one column per cell function. Columns set to None are skipped.

        Only the first `most` items are shown. The caption counts the others, followed by the word `more`.
        """
        cells = {header: cell for header, cell in columns.items() if cell is not None}
        rows = [[cell(item) for cell in cells.values()] for item in items[:most]]
        hidden = len(items) - len(rows)
        return cls(title, list(cells), rows, names, f"and {hidden:,} {more}" if hidden else "")

    def column_widths(self) -> list[int]:
        """Return the width of each column in a terminal, excluding borders."""
        columns = zip(self.headers, self._cells_by_column(), strict=True)
        return [max(map(len, "\n".join([header, *cells]).split("\n"))) for header, cells in columns]

    def with_wrapped_headers(self, width: int) -> TextTable:
        """Return the table with wrapped headers if it is wider than `width`."""
        if sum(self.column_widths()) + PADDING * len(self.headers) <= width:
            return self
        headers = [
            "\n".join(wrap(header, max(map(len, [*header.split(), *cells])), break_on_hyphens=False))
            for header, cells in zip(self.headers, self._cells_by_column(), strict=True)
        ]
        return replace(self, headers=headers)

    def wrappable_columns(self, width: int) -> set[int]:
        """Return the columns that may wrap: multi-word labels if that makes the table fit, and otherwise all."""
        widths = self.column_widths()
        words = {c: longest_word_length(row[c] for row in self.rows) for c in range(min(self.names, len(widths)))}
        names = {c: size for c, size in words.items() if size < widths[c]}
        least = sum(names.get(c, size) + PADDING for c, size in enumerate(widths))
        return set(names) if least <= width else set(range(len(self.headers)))

    def _cells_by_column(self) -> list[list[str]]:
        return [[row[column] for row in self.rows] for column in range(len(self.headers))]

    def select_columns(self, chosen: Sequence[int]) -> TextTable:
        """Return a copy of the table with only the chosen columns."""
        rows = [[row[column] for column in chosen] for row in self.rows]
        names = sum(column < self.names for column in chosen)
        return TextTable(self.title, [self.headers[c] for c in chosen], rows, names, self.caption, self.lines)


def longest_word_length(texts: Iterable[str]) -> int:
    return max((len(word) for text in texts for word in text.split()), default=0)


def to_rich(grid: TextTable, width: int = 10_000) -> Table:
    """Render a table for a terminal of the given width, without splitting words or numbers if possible."""
    from rich import markup
    from rich.box import SIMPLE_HEAD
    from rich.table import Table

    grid = grid.with_wrapped_headers(width)
    folding = grid.wrappable_columns(width)
    table = Table(
        box=SIMPLE_HEAD,
        show_edge=False,
        title=markup.escape(grid.title) or None,
        caption=markup.escape(grid.caption) or None,
        title_justify="left",
        caption_justify="left",
        header_style="bold",
    )
    for number, header in enumerate(grid.headers):
        if number < grid.names:
            table.add_column(markup.escape(header), overflow="fold", no_wrap=number not in folding)
        else:
            table.add_column(markup.escape(header), justify="right", no_wrap=number not in folding)
    for number, row in enumerate(grid.rows):
        table.add_row(
            *map(markup.escape, row), end_section=number in grid.lines, style="bold" if number in grid.bold else None
        )
    return table


def to_html(grid: TextTable) -> str:
    """Render a table as HTML. Only alignment is styled inline; the notebook does the rest."""
    head = _html_row(grid.headers, "th", grid.names)
    body = "".join(_html_row(row, "td", grid.names) for row in grid.rows)
    caption = f"<caption style='text-align:left'><b>{escape(grid.title)}</b></caption>"
    below = f"<div>{escape(grid.caption)}</div>" if grid.caption else ""
    return f"<table>{caption}<thead>{head}</thead><tbody>{body}</tbody></table>{below}"


def _html_row(cells: Sequence[str], tag: str, names: int) -> str:
    texts = [
        f"<{tag} style='text-align:{'left' if number < names else 'right'}'>{escape(cell)}</{tag}>"
        for number, cell in enumerate(cells)
    ]
    return f"<tr>{''.join(texts)}</tr>"


def html_paragraph(sentences: Iterable[str]) -> str:
    """Return an HTML paragraph with one sentence per line."""
    return f"<p>{'<br>'.join(map(escape, sentences))}</p>"


def split_to_width(grid: TextTable, width: int, repeated: int) -> list[TextTable]:
    """Split a table into parts that fit `width` if possible, repeating the first `repeated` columns in each."""
    widths = [w + PADDING for w in grid.column_widths()]
    fixed = list(range(repeated))
    room = width - 1 - sum(widths[:repeated])
    parts: list[list[int]] = []
    left = 0
    for column in range(repeated, len(widths)):
        if not parts or widths[column] > left:
            parts.append([])
            left = room
        parts[-1].append(column)
        left -= widths[column]
    found = [grid.select_columns([*fixed, *part]) for part in parts]
    return [
        replace(part, title=grid.title if index == 0 else "", caption=grid.caption if index == len(found) - 1 else "")
        for index, part in enumerate(found)
    ]
