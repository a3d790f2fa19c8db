"""A file of outages as a table of texts, with its filter and the errors that name a line."""

import hashlib
import os
import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.csv_text import csv_text
from sim.core.tables.exports import is_json
from sim.core.tables.files import line_hint, load_table, pick_column
from sim.core.tables.json_rows import load_json_rows
from sim.core.traffic.column_content import Content, column_content
from sim.core.traffic.rate_tables.rows import FileWarning
from sim.core.words import listed, truncate_names
from sim.model.forms import show, suggestion

DIGEST_BYTES = 8
_NO_TIME = re.compile(r"(?i)[-–—]|null|none|na[nt]?|n/a|ongoing|open|active|unresolved|0001-01-01[T ]00:00.*")
"""What exports write for a time that has not come yet. The year 1 is Go's zero time."""


class OutageTable:
    """The rows of a file. A row is identified by its position, and methods raise DsimError for invalid input."""

    def __init__(self, path: Path) -> None:
        self.path = path
        is_list = is_json(path) and os.path.isfile(path)
        self._frame = load_json_rows(path) if is_list else load_table(path, as_written=True)
        self.columns: list[str] = list(self._frame.columns)
        self.separator: str = getattr(self._frame.attrs.get("layout"), "separator", "")
        self.warnings: list[FileWarning] = []
        self._contents: dict[str, Content] = {}
        self._joined: dict[str, list[str]] = {}

    def __len__(self) -> int:
        return len(self._frame)

    def digest(self) -> str:
        """Return a hash of the cells, which does not depend on the file's path, encoding or line ends."""
        text = csv_text(self._frame).replace("\r\n", "\n")
        return hashlib.blake2b(text.encode(errors="replace"), digest_size=DIGEST_BYTES).hexdigest()

    def find_column(self, name: str) -> str:
        """Return the column's name as the file spells it."""
        return pick_column(self._frame, self.path, name)

    def texts(self, column: str) -> list[str]:
        """Return the cells of a column without surrounding spaces. A missing cell is an empty string."""
        cells = self._frame[column]
        return ["" if is_missing else str(cell).strip() for cell, is_missing in zip(cells, cells.isna(), strict=True)]

    def time_texts(self, column: str) -> list[str]:
        """Return the cells of a column of times or durations. One that stands for no time is an empty string."""
        return self._joined.get(column) or ["" if _NO_TIME.fullmatch(text) else text for text in self.texts(column)]

    def join_columns(self, date_column: str, time_column: str, texts: list[str]) -> None:
        """Let a column of times of day have their dates too. The column of dates is then chosen only by its name."""
        self._joined[time_column] = texts
        self._joined.setdefault(date_column, texts)
        self._contents.pop(time_column, None)
        self.columns = [column for column in self.columns if column != date_column]

    def content(self, column: str) -> Content:
        """Return what most cells of a column are."""
        if column not in self._contents:
            self._contents[column] = column_content(self.time_texts(column))
        return self._contents[column]

    def select(self, where: Mapping[str, Sequence[str]]) -> np.ndarray:
        """Return for each row whether it has one of the accepted values in each of the columns."""
        is_selected = np.ones(len(self), dtype=bool)
        for name, values in where.items():
            is_selected &= self._has_value(self.find_column(name), values)
        if not is_selected.any():
            raise DsimError(f"{self.path}: no row meets all conditions of where; at least one must; remove a condition")
        return is_selected

    def _has_value(self, column: str, values: Sequence[str]) -> np.ndarray:
        texts = self.texts(column)
        cells, known = list(map(comparable, texts)), sorted(set(texts) - {""})
        absent = [value for value in values if comparable(value) not in cells]
        if absent:
            text = f"no row with {listed(map(show, absent), 'or')} in the column {column!r}"
            present = f"has {listed(truncate_names([show(one) for one in known])) or 'no values'}"
            if len(absent) == len(values):
                raise DsimError(f"{self.path}: has {text}; that column {present}{suggestion(absent[0], known)}")
            self.warn(f"has {text}", f"That column {present}")
        accepted = set(map(comparable, values))
        words = {_without_punctuation(value) for value in accepted if not value[-1:].isdigit()} - {""}
        if near := [
            row for row, cell in enumerate(cells) if cell not in accepted and _without_punctuation(cell) in words
        ]:
            text = f"has {show(texts[near[0]])} in the column {column!r}, which where leaves out"
            self.warn(text, "To include it, add that spelling", near)
        return np.array([cell in accepted for cell in cells])

    def cell_error(self, column: str, row: int, text: str) -> DsimError:
        """Return the error for an invalid cell."""
        given = show(self.texts(column)[row] or None)
        return DsimError(f"{self.path}: column {column!r}, {self.place(row)}: got {given}; {text}")

    def place(self, row: int) -> str:
        """Return `line 7`, or `row 6` for a file without lines."""
        return line_hint(self._frame, self.path, row).removeprefix("; see ") or f"row {row + 1}"

    def warn(self, text: str, advice: str, rows: Iterable[int] = ()) -> None:
        """Record a warning whose subject is the file. It names the first of the `rows`."""
        first = min(rows, default=None)
        place = "" if first is None else f"; see {self.place(first)}"
        self.warnings.append(FileWarning(f"{self.path.name} {text}{place}", advice))


def comparable(text: str) -> str:
    """Return the form in which a cell is compared with a value in the scenario: `1.0` is `1`, and case is ignored."""
    text = unicodedata.normalize("NFKC", text).strip()
    whole, point, decimals = text.partition(".")
    is_whole_number = point and whole.lstrip("-").isdigit() and not decimals.strip("0")
    return whole if is_whole_number else text.casefold()


def _without_punctuation(text: str) -> str:
    return re.sub(r"[\W_]", "", text)
