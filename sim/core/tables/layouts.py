"""Detect the layout of a text table from its first lines: its cell separator and its header row.

Spreadsheets use `;` in locales with a decimal comma, and put titles above the header.
"""

import csv
import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from sim.core.encodings import decode_text
from sim.core.tables.cells import header_unit
from sim.core.time_texts import is_formatted_duration

SEPARATORS = (",", ";", "\t", "|")
NONE = "\x1f"
"""Separator for single-column tables: a control character that does not occur in files."""
HEAD_BYTES = 2**16
_MOST_LINES = 200
_MOST_TITLES = 10
_USUAL_NAME = re.compile(r"time|timestamp|date|latency|duration|elapsed|value|size|[\w ]+s", re.IGNORECASE)
"""Common names of columns, and any plural."""
_EXCEL_HINT = re.compile(r'"?sep=(.)"?\s*', re.IGNORECASE)
_VALUE = re.compile(
    r"""[-+]?[.,]?[0-9][0-9.,'’\s]*(?:e[-+]?[0-9]+)?|[-+]?(?:nan|inf|infinity)|n/?a|null|none|-""", re.I
)
_QUANTITY = re.compile(
    r"[-+]?[.,]?[0-9][0-9.,]*\s?[a-zA-Zµμ%]{1,12}"
    r"|\[?[0-9]{1,4}[-/.:]\S{1,9}[-/.:]\S.*|[A-Za-z]{3,9}\.?,? [0-9].*:[0-9]{2}.*"
)


@dataclass(frozen=True)
class TableLayout:
    separator: str
    header: int | None
    """Index of the header among the non-empty lines, or None if the first of them holds values."""


def detect_layout(text: str) -> TableLayout:
    """Detect a table's layout from its first lines."""
    head = text[:HEAD_BYTES]
    lines = [line for line in split_lines(head) if line.strip()]
    lines = lines[: -1 if len(head) == HEAD_BYTES and len(lines) > 1 else None][:_MOST_LINES]
    hint = _EXCEL_HINT.fullmatch(lines[0]) if lines else None
    if hint:
        header = _find_header(_split_cells(lines[1:], hint.group(1)))
        return TableLayout(hint.group(1), 1 if header is None else header + 1)
    separator = next((sign for sign in _rank_separators(lines) if _is_multi_column(_split_cells(lines, sign))), NONE)
    return TableLayout(separator, _find_header(_split_cells(lines, separator)))


def row_line_numbers(path: Path, layout: TableLayout) -> list[int]:
    """Return the line number, from 1, of each data row."""
    lines = split_lines(decode_text(path.read_bytes()))
    filled = [number for number, line in enumerate(lines, 1) if line.strip()]
    return filled[0 if layout.header is None else layout.header + 1 :]


def is_value(cell: str) -> bool:
    """Return whether a cell is a number, quantity or time, and therefore not a column name."""
    text = cell.strip()
    is_duration = is_formatted_duration(text) and ("T" in text or ":" in text)  # `p1d` may be a name
    return is_duration or bool(_VALUE.fullmatch(text) or _QUANTITY.fullmatch(text))


def split_lines(text: str) -> list[str]:
    return text.replace("\r\n", "\n").replace("\r", "\n").split("\n")


def _split_cells(lines: list[str], separator: str) -> list[list[str]]:
    return [*csv.reader(lines, delimiter=separator, skipinitialspace=True)]


def _typical_cell_count(rows: list[list[str]]) -> int:
    """Return the most common number of cells per row."""
    return Counter(map(len, rows)).most_common(1)[0][0] if rows else 0


def _rank_separators(lines: list[str]) -> list[str]:
    """Return the candidate cell separators, sorted by how many lines each splits into the same number of cells."""

    def fit(separator: str) -> float:
        rows = _split_cells(lines, separator)
        return -sum(len(row) == _typical_cell_count(rows) for row in rows) if _typical_cell_count(rows) > 1 else 1

    return sorted(SEPARATORS, key=fit)


def _is_multi_column(rows: list[list[str]]) -> bool:
    """Return whether the rows and header have several cells. If not, the separator is a decimal comma or part of
    text."""
    usual = _typical_cell_count(rows)
    if usual < 2:
        return False
    first = next(row for row in rows if len(row) == usual)
    above = rows[: rows.index(first)]
    return not above or not all(is_value(cell) or not cell.strip() for cell in first) or len(above[-1]) > 1


def _find_header(rows: list[list[str]]) -> int | None:
    """Return the index of the header row, or None. Titles and column group names may precede it."""
    usual = _typical_cell_count(rows)
    filled = [[cell for cell in row if cell.strip()] for row in rows[:_MOST_TITLES]]
    first = next((i for i, cells in enumerate(filled) if 2 * len(cells) > usual and any(map(is_value, cells))), 0)
    if usual == 1:
        if rows and first == 0 and len(rows[0]) == 1 and is_value(rows[0][0]):
            return None
        return first - 1 if first > 1 and _is_column_name(filled[first - 1][0]) else 0
    above = [len(cells) for cells in filled[:first]]
    return above.index(max(above)) if above else 0


def _is_column_name(cell: str) -> bool:
    """Return whether a single cell below a title looks like a column name rather than a malformed value."""
    return header_unit(cell, "duration") is not None or bool(_USUAL_NAME.fullmatch(cell.strip()))
