"""Read the pipe tables of a Markdown page. The text around them is ignored."""

import os
import re
from html import unescape
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.core.tables.files import TEXT_SUFFIXES, load_table
from sim.core.tables.layouts import HEAD_BYTES, TableLayout, split_lines

if TYPE_CHECKING:
    import pandas as pd

MARKDOWN_SUFFIXES = (".md", ".markdown")
_DELIMITER_ROW = re.compile(r"(?=.*[|+])[|+]?\s*:?-+:?\s*(?:[|+]\s*:?-+:?\s*)*[|+]?")
"""The row of dashes below the header. SQL shells draw its crossings with `+`."""
_BORDER = re.compile(r"(?<!\\)\|")
_LINK = re.compile(r"\[([^\[\]]*)\]\([^()]*\)")
_FOOTNOTE_OR_TAG = re.compile(r"<sup>[^<]*</sup>|\[\^\w+\]|</?[a-zA-Z][^<>]*>")
_EMPHASIS = re.compile(r"(?<!\w)(\*{1,3}|_{1,3}|`)(.+?)\1")
_ESCAPE = re.compile(r"\\([^\w\s]|_)")


def load_tables(path: Path) -> list[pd.DataFrame]:
    """Return the tables of a Markdown page, or the only table of any other file. Raises: DsimError."""
    try:
        if os.path.isfile(path) and _is_markdown(path):
            return _read_page(path)
    except (ValueError, OSError) as error:
        raise DsimError(f"{path}: cannot be read as a table: {error}") from None
    return [load_table(path)]


def _is_markdown(path: Path) -> bool:
    """Return whether a file has the name of a Markdown page, or a table with a delimiter row near its start."""
    if path.suffix.lower() not in TEXT_SUFFIXES:
        return path.suffix.lower() in MARKDOWN_SUFFIXES
    with path.open("rb") as file:
        text = decode_text(file.read(HEAD_BYTES))
    return "|" in text and bool(_header_positions(split_lines(text)))


def _read_page(path: Path) -> list[pd.DataFrame]:
    """Return the tables of a page with their cells as plain text. Raises: ValueError."""
    lines = split_lines(decode_text(path.read_bytes()))
    if not (headers := _header_positions(lines)):
        raise ValueError("it has no Markdown table; a row such as |---|---| must follow the header")
    ends = [*headers[1:], len(lines)]
    return [_read_table(lines[:end], header) for header, end in zip(headers, ends, strict=True)]


def _header_positions(lines: list[str]) -> list[int]:
    """Return the index of each header. A row of dashes further down in a table is no delimiter row."""
    rows = ["", "", *(line.strip() for line in lines)]
    return [
        at - 1
        for at, (above, header, row) in enumerate(zip(rows, rows[1:], rows[2:], strict=False))
        if "|" in header and _DELIMITER_ROW.fullmatch(row) and above.count("|") < header.count("|")
    ]


def _read_table(lines: list[str], header: int) -> pd.DataFrame:
    import pandas as pd

    names = [name or f"Unnamed: {at}" for at, name in enumerate(_cells(lines[header]))]
    if repeated := [name for name in names if names.count(name) > 1]:
        raise ValueError(f"line {header + 1} has the column {repeated[0]} twice; keep one")
    rows = []
    for number, line in enumerate(takewhile(lambda line: "|" in line or not line.strip(), lines[header + 2 :])):
        cells = _cells(line)
        if not line.strip():
            continue
        if not lines[header + 1 + number].strip() and len(cells) != len(names):
            break  # a paragraph that contains a pipe
        if any(cells[len(names) :]):
            raise ValueError(f"line {header + 3 + number} has more cells than the header")
        rows.append([cell or None for cell in [*cells, *[""] * len(names)][: len(names)]])
    frame = pd.DataFrame(rows, columns=names, dtype=object).dropna(how="all")
    frame.attrs["layout"] = TableLayout("|", sum(bool(line.strip()) for line in lines[: header + 1]))
    return frame


def _cells(line: str) -> list[str]:
    return [_plain_text(cell) for cell in _BORDER.split(line.strip().removeprefix("|").removesuffix("|"))]


def _plain_text(cell: str) -> str:
    text = _EMPHASIS.sub(r"\2", _FOOTNOTE_OR_TAG.sub(" ", _LINK.sub(r"\1", cell)))
    return " ".join(unescape(_ESCAPE.sub(r"\1", text)).split())
