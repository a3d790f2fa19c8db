"""Where the header and the rows of a text table are, and what stands between its cells.

Spreadsheets save `;` where the comma is the decimal sign, put titles above the header, and write UTF-16 or the code
page of Windows. The first lines of a file tell all of that.
"""

from __future__ import annotations

import csv
import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from sim.core.distributions.cells import header_unit
from sim.core.encodings import encoding_of

SEPARATORS = (",", ";", "\t", "|")
NONE = "\x1f"
"""Between the cells of a table with one column: a character that no file has."""
_HEAD_BYTES = 2**16
_MOST_LINES = 200
_MOST_TITLES = 10
_USUAL_NAMES = frozenset(("time", "timestamp", "date", "latency", "duration", "elapsed", "value", "size", "bytes"))
_EXCEL_HINT = re.compile(r'"?sep=(.)"?\s*', re.IGNORECASE)
_VALUE = re.compile(
    r"""[-+]?[.,]?[0-9][0-9.,'’\s]*(?:e[-+]?[0-9]+)?|[-+]?(?:nan|inf|infinity)|n/?a|null|none|-""", re.I
)
_QUANTITY = re.compile(
    r"[-+]?[.,]?[0-9][0-9.,]*\s?[a-zA-Zµμ%]{1,12}"
    r"|\[?[0-9]{1,4}[-/.:]\S{1,9}[-/.:]\S.*|[A-Za-z]{3,9}\.?,? [0-9].*:[0-9]{2}.*"
)


@dataclass(frozen=True)
class Layout:
    encoding: str
    separator: str
    header: int | None
    """Its place among the lines that are not empty, from 0; None where the first of them has values."""


def layout_of(path: Path) -> Layout:
    """What the first lines of a table say."""
    with path.open("rb") as file:
        head = file.read(_HEAD_BYTES)
    encoding = encoding_of(head)
    lines = [line for line in _lines(head.decode(encoding, "replace")) if line.strip()]
    lines = lines[: -1 if len(head) == _HEAD_BYTES and len(lines) > 1 else None][:_MOST_LINES]
    hint = _EXCEL_HINT.fullmatch(lines[0]) if lines else None
    if hint:
        header = _header(_cells(lines[1:], hint.group(1)))
        return Layout(encoding, hint.group(1), 1 if header is None else header + 1)
    separator = next((sign for sign in _by_fit(lines) if _fits(_cells(lines, sign))), NONE)
    return Layout(encoding, separator, _header(_cells(lines, separator)))


def lines_of(path: Path, layout: Layout) -> list[int]:
    """The line, counted from 1, of each row below the header."""
    lines = _lines(path.read_bytes().decode(layout.encoding, "replace"))
    filled = [number for number, line in enumerate(lines, 1) if line.strip()]
    return filled[0 if layout.header is None else layout.header + 1 :]


def is_value(cell: str) -> bool:
    """Is it a number, a quantity or a time, so that it is no name of a column?"""
    return bool(_VALUE.fullmatch(cell.strip()) or _QUANTITY.fullmatch(cell.strip()))


def _lines(text: str) -> list[str]:
    return text.replace("\r\n", "\n").replace("\r", "\n").split("\n")


def _cells(lines: list[str], separator: str) -> list[list[str]]:
    return [*csv.reader(lines, delimiter=separator, skipinitialspace=True)]


def _usual(rows: list[list[str]]) -> int:
    """How many cells most rows have."""
    return Counter(map(len, rows)).most_common(1)[0][0] if rows else 0


def _by_fit(lines: list[str]) -> list[str]:
    """The separators, first those that most lines have equally often."""

    def fit(separator: str) -> float:
        rows = _cells(lines, separator)
        return -sum(len(row) == _usual(rows) for row in rows) if _usual(rows) > 1 else 1

    return sorted(SEPARATORS, key=fit)


def _fits(rows: list[list[str]]) -> bool:
    """Do they have several cells, the header too? Otherwise the sign is a decimal comma, or stands in text."""
    usual = _usual(rows)
    if usual < 2:
        return False
    first = next(row for row in rows if len(row) == usual)
    above = rows[: rows.index(first)]
    return not above or not all(is_value(cell) or not cell.strip() for cell in first) or len(above[-1]) > 1


def _header(rows: list[list[str]]) -> int | None:
    """The row with the names of the columns: titles and names of groups may stand above it."""
    usual = _usual(rows)
    filled = [[cell for cell in row if cell.strip()] for row in rows[:_MOST_TITLES]]
    first = next((i for i, cells in enumerate(filled) if 2 * len(cells) > usual and any(map(is_value, cells))), 0)
    if usual == 1:
        if rows and first == 0 and len(rows[0]) == 1 and is_value(rows[0][0]):
            return None
        return first - 1 if first > 1 and _is_name(filled[first - 1][0]) else 0
    above = [len(cells) for cells in filled[:first]]
    return above.index(max(above)) if above else 0


def _is_name(cell: str) -> bool:
    """Does a lone cell below a title name a column? Otherwise it may be a value that went wrong."""
    return header_unit(cell, "duration") is not None or cell.strip().lower() in _USUAL_NAMES
