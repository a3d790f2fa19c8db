"""Read columns of numbers from CSV, JSON Lines and Parquet files. All table readers use this module."""

import os
import re
import warnings
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.core.tables import json_rows
from sim.core.tables.cells import CellError, header_unit, read_cells
from sim.core.tables.layouts import TableLayout, detect_layout, row_line_numbers

if TYPE_CHECKING:
    import pandas as pd

PARQUET_SUFFIXES = (".parquet", ".pq")
TEXT_SUFFIXES = (".csv", ".txt", ".tsv", ".tab", ".dat")
_TOTAL_LABELS = frozenset(("total", "totals", "grand total", "sum", "average", "mean", "gesamt", "summe", "mittelwert"))
_UNIT = re.compile(r"\s*[(\[].*|[_\s](?:[nuµm]?s|sec|seconds)\s*$", re.IGNORECASE)


def load_column(path: str | Path, column: str | None = None, unit_scale: float | None = None) -> np.ndarray:
    """Load a column of non-negative numbers as float64, scaled by `unit_scale` or else by the unit in its header.

    Raises: DsimError for a missing or unreadable file, a missing column, and values that are not numbers at least 0.
    """
    frame = load_table(Path(path))
    return read_quantities(frame, Path(path), pick_column(frame, Path(path), column), unit_scale)


def load_table(path: Path, *, as_written: bool = False) -> pd.DataFrame:
    """Load a text table, JSON Lines or Parquet file as a data frame.

    A text table needs a header, unless it has a single column. Titles above the header and empty rows are skipped. The
    frame's index counts the rows of the file. With `as_written`, no column is converted to a common type: the cells of
    a text table stay text, and integers stay exact beside empty cells.
    """
    if not os.path.isfile(path):  # False for a name that is too long, too
        raise DsimError(f"{path}: there is no such file; give the path of a CSV, JSON Lines or Parquet file")
    suffix = path.suffix.lower()
    if suffix not in PARQUET_SUFFIXES + TEXT_SUFFIXES + json_rows.SUFFIXES:
        raise DsimError(f"{path}: got a name ending in {path.suffix!r}; must be .csv, .txt, .jsonl or .parquet")
    is_json = suffix in json_rows.SUFFIXES
    read = json_rows.read_json_lines if is_json else _read_parquet if suffix in PARQUET_SUFFIXES else _read_text
    try:
        frame = read(path, as_written)
    except (ValueError, OSError) as error:
        raise DsimError(f"{path}: cannot be read as a table: {str(error).splitlines()[0]}") from error
    if frame.empty:
        raise DsimError(f"{path}: has no rows; at least one is needed")
    frame = frame.rename(columns=str)
    if not is_json:
        _check_last_row(frame, path)
    return frame


def pick_column(frame: pd.DataFrame, path: Path, column: str | None) -> str:
    """Return the name of the requested column, or of the only one. Matching ignores case, spaces and unit suffixes.

    Raises: DsimError if there is no such column, or if a cell of it holds several values.
    """
    column = find_column(frame, path, column)
    if frame[column].dtype == object:
        nested = frame[column].map(type).isin((list, dict, np.ndarray)).to_numpy()
        if nested.any():
            raise cell_error(frame, path, column, int(nested.argmax()), "must be a single value")
    return column


def find_column(frame: pd.DataFrame, path: Path, column: str | None) -> str:
    names = ", ".join(frame.columns)
    if column is None:
        if len(frame.columns) > 1:
            raise DsimError(f"{path}: has the columns {names}; name one of them as column")
        return str(frame.columns[0])
    if column in frame.columns:
        return column
    for simplified in (_normalize_header, lambda name: _normalize_header(_UNIT.sub("", str(name)))):
        similar = [str(name) for name in frame.columns if simplified(name) == _normalize_header(column)]
        if len(similar) == 1:
            return similar[0]
    raise DsimError(f"{path}: has no column {column!r}; it has {names}")


def read_quantities(
    frame: pd.DataFrame,
    path: Path,
    column: str,
    scale: float | None = None,
    *,
    kind: str = "duration",
    at_least: float = 0.0,
) -> np.ndarray:
    """Return a column in base units as float64. `scale` is the unit of bare numbers; by default, the header's unit.

    Raises: DsimError for a value that is not finite, less than `at_least`, or that has several meanings.
    """
    import pandas as pd

    if frame[column].dtype.kind == "m" and kind == "duration":
        seconds = pd.to_timedelta(frame[column]).dt.total_seconds().to_numpy(np.float64, na_value=np.nan)
        return _check_range(seconds, frame, path, column, at_least)
    if scale is None:
        try:
            scale = header_unit(column, kind)
        except DsimError as error:
            raise DsimError(f"{path}: {error}") from None
    if frame[column].dtype.kind not in "OTSU":
        found: np.ndarray = read_numbers(frame, path, column, at_least) * (1.0 if scale is None else scale)
        return found
    codes, cells = pd.factorize(frame[column].astype(object))
    layout: TableLayout | None = frame.attrs.get("layout")
    try:
        values = read_cells([str(cell) for cell in cells], kind, scale, layout.separator if layout else "")
    except CellError as error:
        at = int(np.argmax(codes == error.cell))
        limit = _limit_text(at_least) if str(error) == "must be a number" else ""
        raise cell_error(frame, path, column, at, f"{error}{limit}") from None
    return _check_range(np.append(values, np.nan)[codes], frame, path, column, at_least)


def read_numbers(frame: pd.DataFrame, path: Path, column: str, at_least: float = 0.0) -> np.ndarray:
    """Return a column as float64. Raise DsimError unless every value is finite and at least `at_least`."""
    import pandas as pd

    values = pd.to_numeric(frame[column], errors="coerce").to_numpy(np.float64, na_value=np.nan)
    return _check_range(values, frame, path, column, at_least)


def cell_error(frame: pd.DataFrame, path: Path, column: str, at: int, text: str) -> DsimError:
    """Return the error for an invalid cell in row position `at` of the frame."""
    given = "nothing" if frame[column].isna().iloc[at] else frame[column].iloc[at]
    return DsimError(
        f"{path}: column {column!r}, value number {at + 1}: got {given}; {text}{line_hint(frame, path, at)}"
    )


def line_hint(frame: pd.DataFrame, path: Path, at: int) -> str:
    """Return `; see line 7` for a row of a text file, or an empty string if the line is unknown."""
    if frame.attrs.get(json_rows.INDEX_IS_LINE):
        return f"; see line {frame.index[at]}"
    layout: TableLayout | None = frame.attrs.get("layout")
    lines = row_line_numbers(path, layout) if layout else []
    row = int(frame.index[at]) + _continued_lines(frame.iloc[:at]) if layout else 0
    return f"; see line {lines[row]}" if row < len(lines) else ""


def _continued_lines(frame: pd.DataFrame) -> int:
    """Return the number of lines that continue a quoted cell and are not empty."""
    text_columns = (column for _, column in frame.items() if column.dtype.kind in "OTSU")
    cells = (cell for column in text_columns for cell in column if isinstance(cell, str) and "\n" in cell)
    return sum(1 for cell in cells for line in f'{cell}"'.split("\n")[1:] if line.strip())


def _check_range(values: np.ndarray, frame: pd.DataFrame, path: Path, column: str, at_least: float) -> np.ndarray:
    wrong = np.flatnonzero(~(np.isfinite(values) & (values >= at_least)))
    if wrong.size:
        more = f" ({wrong.size} values are not)" if wrong.size > 1 else ""
        raise cell_error(frame, path, column, int(wrong[0]), f"must be a number{_limit_text(at_least)}{more}")
    return values


def _limit_text(at_least: float) -> str:
    return f" of at least {at_least:g}" if np.isfinite(at_least) else ""


def _read_parquet(path: Path, as_written: bool) -> pd.DataFrame:
    import pandas as pd

    return pd.read_parquet(path, dtype_backend="pyarrow") if as_written else pd.read_parquet(path)


def _read_text(path: Path, as_written: bool) -> pd.DataFrame:
    text = decode_text(path.read_bytes())
    layout = detect_layout(text)
    frame = _read_csv(text, path, layout, as_written).dropna(how="all")
    frame.columns = [str(name).strip() for name in frame.columns]
    frame.attrs["layout"] = layout
    return frame


def _read_csv(text: str, path: Path, layout: TableLayout, as_written: bool) -> pd.DataFrame:
    import pandas as pd

    with warnings.catch_warnings():
        warnings.simplefilter("error", pd.errors.ParserWarning)
        try:
            frame = pd.read_csv(
                BytesIO(text.encode()),
                sep=layout.separator,
                header=layout.header,
                skipinitialspace=True,
                index_col=False,
                keep_default_na=False,
                na_values=[""],
                dtype=str if as_written or layout.separator == ";" else None,  # 1.043 may be a thousand there
            )
        except pd.errors.ParserWarning:
            at = row_line_numbers(path, layout)[0]
            raise ValueError(
                f"line {at} has more cells than the header; a comma between digits needs quotes around the cell, "
                "or ; between the cells"
            ) from None
    return frame.apply(_convert_integer_column) if layout.separator == ";" and not as_written else frame


def _convert_integer_column(column: pd.Series) -> pd.Series:
    """Convert a text column to numbers if all its cells are integers."""
    import pandas as pd

    is_whole = column.dropna().str.fullmatch(r"\s*[-+]?[0-9]{1,18}\s*").all()
    return pd.to_numeric(column) if is_whole else column


def _check_last_row(frame: pd.DataFrame, path: Path) -> None:
    """Reject a table whose last row is a spreadsheet's total or average."""
    for column in frame.columns:
        last = frame[column].iloc[-1]
        if isinstance(last, str) and last.strip(" :").lower() in _TOTAL_LABELS and (frame[column] == last).sum() == 1:
            at = len(frame) - 1
            raise cell_error(frame, path, column, at, "must be a row of values, not their sum; remove the row")


def _normalize_header(name: str) -> str:
    return re.sub(r"[\s_-]+", "_", str(name).strip().casefold())
