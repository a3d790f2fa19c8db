"""Columns of numbers from CSV and Parquet files. All readers of tables share this place."""

from __future__ import annotations

import os
import re
import warnings
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions.cells import Unclear, header_unit, read_cells
from sim.core.distributions.layouts import Layout, layout_of, lines_of
from sim.core.errors import DsimError

if TYPE_CHECKING:
    import pandas as pd

PARQUET_SUFFIXES = (".parquet", ".pq")
TEXT_SUFFIXES = (".csv", ".txt", ".tsv", ".tab", ".dat")
_SUMS = frozenset(("total", "totals", "grand total", "sum", "average", "mean", "gesamt", "summe", "mittelwert"))
_UNIT = re.compile(r"\s*[(\[].*|[_\s](?:[nuµm]?s|sec|seconds)\s*$", re.IGNORECASE)
_WINDOWS = "cp1252"
"""The code page of western Windows, in which Excel saves a plain CSV file."""


def load_column(path: str | Path, column: str | None = None, unit_scale: float | None = None) -> np.ndarray:
    """One column of non-negative numbers, float64, times `unit_scale`; without it, in the unit that the header says.

    Raises: DsimError for a missing or unreadable file, a missing column, and values that are not numbers at least 0.
    """
    frame = load_table(Path(path))
    return quantities(frame, Path(path), pick_column(frame, Path(path), column), unit_scale)


def load_table(path: Path) -> pd.DataFrame:
    """A text table (first row: names; a lone column of bare values may do without) or a Parquet file as a frame.

    Titles above the names and empty rows are left out. The frame's index counts the rows of the file.
    """
    import pandas as pd

    if not os.path.isfile(path):  # False for a name that is too long, too
        raise DsimError(f"{path}: there is no such file; give the path of a CSV or Parquet file")
    suffix = path.suffix.lower()
    if suffix not in PARQUET_SUFFIXES + TEXT_SUFFIXES:
        raise DsimError(f"{path}: got a name ending in {path.suffix!r}; must be .csv, .txt or .parquet")
    try:
        frame = pd.read_parquet(path) if suffix in PARQUET_SUFFIXES else _read_text(path)
    except (ValueError, OSError) as error:
        raise DsimError(f"{path}: cannot be read as a table: {str(error).splitlines()[0]}") from error
    if frame.empty:
        raise DsimError(f"{path}: has no rows; at least one is needed")
    frame = frame.rename(columns=str)
    _check_last_row(frame, path)
    return frame


def pick_column(frame: pd.DataFrame, path: Path, column: str | None) -> str:
    """The column asked for, or the only one. Case, spaces and a unit in the header need not be given."""
    names = ", ".join(frame.columns)
    if column is None:
        if len(frame.columns) > 1:
            raise DsimError(f"{path}: has the columns {names}; name one of them as column")
        return str(frame.columns[0])
    if column in frame.columns:
        return column
    for simplified in (_simple, lambda name: _simple(_UNIT.sub("", str(name)))):
        similar = [str(name) for name in frame.columns if simplified(name) == _simple(column)]
        if len(similar) == 1:
            return similar[0]
    raise DsimError(f"{path}: has no column {column!r}; it has {names}")


def quantities(
    frame: pd.DataFrame,
    path: Path,
    column: str,
    scale: float | None = None,
    *,
    kind: str = "duration",
    at_least: float = 0.0,
) -> np.ndarray:
    """The column in base units, float64. `scale` is that of its bare numbers; without it, the header may say it.

    Raises: DsimError for a value that is not finite, less than `at_least`, or that has several meanings.
    """
    import pandas as pd

    if scale is None:
        try:
            scale = header_unit(column, kind)
        except DsimError as error:
            raise DsimError(f"{path}: {error}") from None
    if frame[column].dtype.kind not in "OTSU":
        found: np.ndarray = numbers(frame, path, column, at_least) * (1.0 if scale is None else scale)
        return found
    codes, cells = pd.factorize(frame[column].astype(object))
    layout: Layout | None = frame.attrs.get("layout")
    try:
        values = read_cells([str(cell) for cell in cells], kind, scale, layout.separator if layout else "")
    except Unclear as error:
        at = int(np.argmax(codes == error.cell))
        limit = f" of at least {at_least:g}" if str(error) == "must be a number" else ""
        raise refusal(frame, path, column, at, f"{error}{limit}") from None
    return _checked(np.append(values, np.nan)[codes], frame, path, column, at_least)


def numbers(frame: pd.DataFrame, path: Path, column: str, at_least: float = 0.0) -> np.ndarray:
    """The column as float64, every value finite and of at least `at_least`."""
    import pandas as pd

    values = pd.to_numeric(frame[column], errors="coerce").to_numpy(np.float64, na_value=np.nan)
    return _checked(values, frame, path, column, at_least)


def refusal(frame: pd.DataFrame, path: Path, column: str, at: int, text: str) -> DsimError:
    """What is wrong with a cell: `at` is its place in the frame."""
    cell = frame[column].iloc[at]
    given = "nothing" if cell is None or cell != cell else cell
    return DsimError(
        f"{path}: column {column!r}, value number {at + 1}: got {given}; {text}{place_of(frame, path, at)}"
    )


def place_of(frame: pd.DataFrame, path: Path, at: int) -> str:
    """`; see line 7` for a row of a text file."""
    layout: Layout | None = frame.attrs.get("layout")
    lines = lines_of(path, layout) if layout else []
    row = int(frame.index[at]) if layout else 0
    return f"; see line {lines[row]}" if row < len(lines) else ""


def _checked(values: np.ndarray, frame: pd.DataFrame, path: Path, column: str, at_least: float) -> np.ndarray:
    wrong = np.flatnonzero(~(np.isfinite(values) & (values >= at_least)))
    if wrong.size:
        more = f" ({wrong.size} values are not)" if wrong.size > 1 else ""
        raise refusal(frame, path, column, int(wrong[0]), f"must be a number of at least {at_least:g}{more}")
    return values


def _read_text(path: Path) -> pd.DataFrame:
    layout = layout_of(path)
    try:
        frame = _read_csv(path, layout)
    except UnicodeDecodeError:
        layout = Layout(_WINDOWS, layout.separator, layout.header)
        frame = _read_csv(path, layout)
    frame = frame.dropna(how="all")
    frame.columns = [str(name).strip() for name in frame.columns]
    frame.attrs["layout"] = layout
    return frame


def _read_csv(path: Path, layout: Layout) -> pd.DataFrame:
    import pandas as pd

    with warnings.catch_warnings():
        warnings.simplefilter("error", pd.errors.ParserWarning)
        try:
            frame = pd.read_csv(
                path,
                sep=layout.separator,
                header=layout.header,
                encoding=layout.encoding,
                skipinitialspace=True,
                index_col=False,
                keep_default_na=False,
                na_values=[""],
                dtype=str if layout.separator == ";" else None,  # 1.043 may be a thousand there
            )
        except pd.errors.ParserWarning:
            at = lines_of(path, layout)[0]
            raise ValueError(
                f"line {at} has more cells than the header; a comma between digits needs quotes around the cell, "
                "or ; between the cells"
            ) from None
    return frame.apply(_whole_numbers) if layout.separator == ";" else frame


def _whole_numbers(column: pd.Series) -> pd.Series:
    """As numbers, if all cells are whole ones."""
    import pandas as pd

    is_whole = column.dropna().str.fullmatch(r"\s*[-+]?[0-9]{1,18}\s*").all()
    return pd.to_numeric(column) if is_whole else column


def _check_last_row(frame: pd.DataFrame, path: Path) -> None:
    """Spreadsheets have sums below the values."""
    for column in frame.columns:
        last = frame[column].iloc[-1]
        if isinstance(last, str) and last.strip(" :").lower() in _SUMS and (frame[column] == last).sum() == 1:
            at = len(frame) - 1
            raise refusal(frame, path, column, at, "must be a row of values, not their sum; remove the row")


def _simple(name: str) -> str:
    return re.sub(r"[\s_-]+", "_", str(name).strip().casefold())
