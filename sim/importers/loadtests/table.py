"""CSV text as named columns, however a load tester or a spreadsheet saved it."""

import csv
import io
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, compress, islice
from operator import itemgetter

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.cells import CellError, read_cells
from sim.core.tables.layouts import SEPARATORS
from sim.core.time_texts import is_formatted_duration
from sim.core.traffic.dates import read_dates
from sim.importers.loadtests.rows import DroppedRows, NoRowsError, Text, text_chunks

MAX_TITLE_ROWS = 12
MISSING = frozenset(("", "-", "–", "—", "n/a", "#n/a", "na", "nan", "null", "none"))
"""Cells that hold no value, in lower case."""
_EPOCH_S = (6e8, 5e9)
"""Unix times from 1989 to 2128, whose unit can be detected from their magnitude."""
_TOTALS = frozenset(("total", "totals", "grand total", "sum", "average", "mean", "avg"))
_COMMENT = re.compile(r"```|#(?![A-Z]+[/!?])")
"""A comment or a Markdown fence, but not an error of a spreadsheet such as #DIV/0!."""
_BATCH_ROWS = 20_000
_LONGEST_TEST_S = 7 * 86400.0

HeaderTest = Callable[[Sequence[str]], bool]
"""A function that returns whether a row of normalized column names is the header of a particular load-test format."""


def column_key(name: str) -> str:
    """Return the name of a column in snake case: `Errors (%)` and `errorsPct` give `errors_pct`."""
    name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name.strip()).lower()
    name = re.sub("[µμ]", "u", name).replace("%", " pct ").replace("/", " per ")
    return re.sub(r"[^a-z0-9.]+", "_", name).strip("_.")


def find_header(text: str, is_header: HeaderTest) -> tuple[str, int] | None:
    """Return the separator and the number of lines above the header, or None if no early line is such a header."""
    if text[:100].lstrip().startswith(("{", "[")):  # JSON, whose lines may have thousands of commas
        return None
    for number, line in enumerate(text[: 1 << 16].split("\n")[:MAX_TITLE_ROWS]):
        for separator in sorted((sign for sign in SEPARATORS if sign in line), key=line.count, reverse=True):
            cells = next(csv.reader([line.replace("\r", "")], delimiter=separator, skipinitialspace=True))
            if is_header([column_key(cell) for cell in cells]):
                return separator, number
    return None


@dataclass(frozen=True)
class CsvTable:
    """The rows below a header. Columns are addressed by their `column_key`, and `lines` counts from 1."""

    names: dict[str, str]
    """The name of each column as the file has it."""
    columns: dict[str, int]
    rows: list[list[str]]
    lines: list[int]
    separator: str

    def __contains__(self, key: str) -> bool:
        return key in self.columns

    def column_text(self, key: str) -> list[str]:
        """Return the text of a column, which is empty where a row ends early."""
        column = self.columns[key]
        with suppress(IndexError):
            return [row[column].strip() for row in self.rows]
        return [row[column].strip() if column < len(row) else "" for row in self.rows]

    def filter_rows(self, keep: Sequence[bool]) -> CsvTable:
        """Return the table with only the rows that `keep` marks."""
        rows, lines = list(compress(self.rows, keep)), list(compress(self.lines, keep))
        return CsvTable(self.names, self.columns, rows, lines, self.separator)

    def cell_error(self, key: str, row: int, allowed: str) -> DsimError:
        """Return the error for one cell. Only the start of the cell is quoted, and never a URL."""
        cell = self.column_text(key)[row]
        shown = "a URL" if re.search(r"://|[?@]", cell) else cell[:30] or "nothing"
        return DsimError(f"line {self.lines[row]}, column {self.names[key]}: got {shown}; {allowed}")

    def numeric_column(self, key: str, scale: float | None = 1.0, *, is_required: bool = False) -> np.ndarray:
        """Return a column as non-negative numbers times `scale`, with NaN for empty cells.

        Cells may carry a unit of time, which overrides `scale`; with a `scale` of None, they must.
        """
        cells = map(itemgetter(self.columns[key]), self.rows)
        if scale is not None and (plain := self._plain_numbers(cells)) is not None:
            return np.asarray(plain * scale)
        return self.parse_numeric_cells(key, self.column_text(key), scale, is_required=is_required)

    def _plain_numbers(self, cells: Iterable[str]) -> np.ndarray | None:
        """Return the cells as numbers if all are plain and non-negative, as in most columns."""
        if self.separator != ";":
            with suppress(IndexError, ValueError):
                plain = np.fromiter(map(float, cells), np.float64)
                if (np.isfinite(plain) & (plain >= 0.0)).all():
                    return plain
        return None

    def parse_numeric_cells(
        self, key: str, cells: Sequence[str], scale: float | None, *, is_required: bool = False
    ) -> np.ndarray:
        """Like `numeric_column`, for the cells of a column after the caller has removed their suffixes."""
        if scale is not None and (plain := self._plain_numbers(cells)) is not None:
            return np.asarray(plain * scale)
        rows = [row for row, cell in enumerate(cells) if cell.lower() not in MISSING]
        filled, values = [cells[row] for row in rows], np.full(len(cells), np.nan)
        try:
            values[rows] = self._parse_durations(filled, scale)
        except CellError as error:
            allowed = str(error).replace("; or write unit: in the scenario", "")
            raise self.cell_error(key, rows[error.cell], allowed) from None
        wrong = (values < 0.0) | np.isinf(values) | (np.isnan(values) & is_required)
        if wrong.any():
            raise self.cell_error(key, int(wrong.argmax()), "must be a number of at least 0")
        return values

    def _parse_durations(self, cells: list[str], scale: float | None) -> np.ndarray:
        if scale is not None and self.separator != ";":
            try:
                return np.array(cells, dtype=np.float64) * scale
            except ValueError:
                pass  # some cells have units or digit groups
        return np.array(read_cells(cells, "duration", scale, self.separator))

    def time_column_s(self, key: str, scale: float | None = None) -> np.ndarray:
        """Return a column of dates, Unix times, or times since the start in units of `scale`, as seconds."""
        cells = self.column_text(key)
        if is_formatted_duration(cells[0]):
            return self.parse_numeric_cells(key, cells, scale, is_required=True)
        if re.search(r"\d[-/.]\w+[-/.]\d+[T ,]|[A-Za-z]{3}.*\d:\d\d", cells[0]):
            return self._dates_s(key, cells)
        if "E" in "".join(cells) and (
            rounded := next(
                (
                    row
                    for row, cell in enumerate(cells, 1)
                    if "E" in cell and re.search(r"^\d[.,]\d{0,7}E\+(09|1)", cell)
                ),
                0,
            )
        ):
            raise self.cell_error(key, rounded - 1, "a spreadsheet has rounded these times; give the original file")
        values = self.parse_numeric_cells(key, cells, 1.0, is_required=True)
        median = np.median(values)
        for unit_s in (1.0, 1e-3, 1e-6, 1e-9):
            if _EPOCH_S[0] < median * unit_s < _EPOCH_S[1]:
                return self._check_times_span_one_test(key, values * unit_s)
        if scale is None and not re.search(r"[a-z:]", cells[-1]):
            name = self.names[key]
            raise DsimError(f"column {name}: has no unit; rename it to {name}_s or {name}_ms")
        return self.parse_numeric_cells(key, cells, scale, is_required=True)

    def _dates_s(self, key: str, cells: list[str]) -> np.ndarray:
        import pandas as pd

        try:
            dates = read_dates(pd.Series(cells), is_relative=True, longest_s=_LONGEST_TEST_S)
        except CellError as error:
            raise self.cell_error(key, error.cell, str(error)) from None
        times_s = (dates - pd.Timestamp(0, tz="UTC")).dt.total_seconds()
        return self._check_times_span_one_test(key, times_s.to_numpy(copy=True))

    def _check_times_span_one_test(self, key: str, times_s: np.ndarray) -> np.ndarray:
        distance_s = np.abs(times_s - np.median(times_s))
        if distance_s.max() > _LONGEST_TEST_S:
            allowed = "must be within a week of the other times; write dates as 2025-03-01T12:00:00.250Z"
            raise self.cell_error(key, int(distance_s.argmax()), allowed)
        return times_s


def read_table(text: str, is_header: HeaderTest) -> CsvTable:
    """Read the rows below the header, without empty rows, comments, repeated headers and a row of totals."""
    return next(read_batches(text, is_header, DroppedRows(), None))


def read_batches(
    text: Text, is_header: HeaderTest, dropped: DroppedRows, size: int | None = _BATCH_ROWS
) -> Iterator[CsvTable]:
    """Yield the rows below the header in tables of about `size` rows, so that a long file needs little memory."""
    source = chain.from_iterable(map(io.StringIO, text_chunks(text)))
    head = list(islice(source, MAX_TITLE_ROWS))
    found = find_header("".join(head), is_header)
    assert found is not None, "the format was recognized by its header"
    separator, skipped = found
    reader = _numbered_rows(chain(head[skipped:], source), separator, skipped + 1)
    header, rows, lines = next(reader)[1], list[list[str]](), list[int]()
    width, max_rows = len(header), 2 * (size or 0)
    for number, row in reader:
        is_plain = row and (row[0][:1].isdigit() or _is_data_cell(row[0])) and row != header
        if not is_plain and not _is_data_row(row, header, dropped):
            continue
        if len(row) > width and any(cell.strip() for cell in row[width:]):
            raise DsimError(
                f"line {number}: has {len(row)} cells, and the header has {len(header)}; "
                f'put quotes around cells that contain "{separator}"'
            )
        rows.append(row)
        lines.append(number)
        if len(rows) == max_rows:  # The last table stays large enough to show its number formats.
            yield _build_table(header, rows[:size], lines[:size], separator)
            del rows[:size], lines[:size]
    if len(rows) > 100 and len(rows[-1]) < min(map(len, rows[-100:-1])):
        del rows[-1], lines[-1]
        dropped["cut short at the end of the file"] += 1
    if not rows:
        raise NoRowsError("has a header but no rows; was the test stopped before its first request?")
    yield _build_table(header, rows, lines, separator)


def _numbered_rows(lines: Iterator[str], separator: str, first: int) -> Iterator[tuple[int, list[str]]]:
    """Yield each row with the number of its last line. Lines are simply split until one needs the slower CSV parser."""
    padded = f"{separator} "
    for number, line in enumerate(lines, first):
        if '"' not in line and "\r" not in line and not (" " in line and (padded in line or line[0] == " ")):
            yield number, line.removesuffix("\n").split(separator)
            continue
        reader = csv.reader(chain([line], lines), delimiter=separator, skipinitialspace=True)
        try:
            for row in reader:
                yield number - 1 + reader.line_num, row
        except csv.Error as error:
            raise DsimError(f"line {number - 1 + reader.line_num}: is not valid CSV ({error})") from None


def _is_data_row(row: list[str], header: list[str], dropped: DroppedRows) -> bool:
    first = next(filter(None, map(str.strip, row)), "")
    if first.rstrip(":").lower() in _TOTALS:
        dropped["totals"] += 1
        return False
    return _is_data_cell(first) and row != header


@lru_cache(maxsize=256)
def _is_data_cell(cell: str) -> bool:
    """Return whether the first cell of a row is not empty, a comment or the label of totals."""
    cell = cell.strip()
    return bool(cell) and not _COMMENT.match(cell) and cell.rstrip(":").lower() not in _TOTALS


def _build_table(header: list[str], rows: list[list[str]], lines: list[int], separator: str) -> CsvTable:
    keys = [column_key(name) for name in header]
    if repeated := next((name for name, key in zip(header, keys, strict=True) if key and keys.count(key) > 1), None):
        raise DsimError(f"has two columns named {repeated.strip()}; remove or rename one of them")
    names = {key: name.strip() for key, name in zip(keys, header, strict=True) if key}
    return CsvTable(names, {key: keys.index(key) for key in names}, rows, lines, separator)
