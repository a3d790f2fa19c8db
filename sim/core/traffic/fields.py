"""The fields of requests: values that are read from a trace or drawn, and that processes get as arguments."""

__lazy_modules__ = [
    "sim.core.tables.cells",
    "sim.core.tables.files",
    "sim.core.tables.json_rows",
    "sim.core.tables.layouts",
]

import re
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions import Distribution
from sim.core.encodings import decode_text
from sim.core.tables.cells import CellError, read_cells
from sim.core.tables.files import cell_error, find_column
from sim.core.tables.json_rows import INDEX_IS_LINE
from sim.core.tables.layouts import TableLayout

if TYPE_CHECKING:
    import pandas as pd

type FieldValue = bool | int | float | str | list[FieldValue] | dict[str, FieldValue] | None

_FLAGS = {"true": True, "false": False}
_NUMBER = re.compile(
    r"[-+−]?(?:\d*|\d{1,3}(?:[, \xa0\u202f'’]\d{3})+|\d{1,3}(?:\.\d{3}){1,2})(?:[.,]\d+)?(?<=\d)(?:[eE][-+]?\d{1,3})?"
)
"""A number as spreadsheets write it. An address such as 10.0.0.1 is text."""
_PLACEHOLDER = re.compile(r"#?n/?a|nan|null|none|[-–—?]|#[a-z/0]+[!?]", re.IGNORECASE)
_WHOLE = re.compile(r"([-+]?\d+(?:[,\s'’]\d{3})*)(?:[.,]0+)?")
_DECIMAL = re.compile(r"\d+\.\d+")
_ZERO_PADDED = re.compile(r"0\d+(?:\.\d+)?")
_QUOTED = re.compile(r'"([^"]*)"')
_LARGEST_EXACT = 2.0**53


@dataclass(frozen=True, slots=True)
class OneOf:
    """Texts with their shares of the requests, which sum to 1."""

    values: tuple[str, ...]
    shares: tuple[float, ...]


type DrawnField = Distribution | OneOf


def whole_as_int(number: float) -> int | float:
    """Return a whole number as an int, so that code can count with it."""
    return int(number) if number.is_integer() and abs(number) < _LARGEST_EXACT else number


def read_field(frame: pd.DataFrame, written: pd.DataFrame, path: Path, column: str) -> list[FieldValue]:
    """Return a column as plain Python values, with None for an empty cell. `written` is the same table as written.

    Raises: DsimError for a missing column, and for an ambiguous number or a placeholder among numbers.
    """
    column = find_column(frame, path, column)
    cells = written[column]
    values = [None if is_empty else _plain(cell) for cell, is_empty in zip(cells.tolist(), cells.isna(), strict=True)]
    if frame.attrs.get(INDEX_IS_LINE) or "layout" not in frame.attrs:  # JSON and Parquet have types of their own
        return values
    layout: TableLayout = frame.attrs["layout"]
    values = [value.strip() or None if isinstance(value, str) else value for value in values]
    texts = list(dict.fromkeys(value for value in values if isinstance(value, str)))
    if _are_identifiers(texts) or _are_quoted_decimals(texts, path, layout):
        return values
    if frame[column].dtype.kind in "iuf":
        return [_exact(value, float(value)) if isinstance(value, str) else value for value in values]
    try:
        parsed = dict(zip(texts, _parse_texts(texts, layout.separator), strict=True))
    except CellError as error:
        raise cell_error(frame, path, column, values.index(texts[error.cell]), str(error)) from None
    return [parsed[value] if isinstance(value, str) else value for value in values]


def _are_identifiers(texts: list[str]) -> bool:
    """Return whether distinct cells would lose a leading zero as numbers, or would merge, as 1.1 and 1.10 do."""
    decimals = list(filter(_DECIMAL.fullmatch, texts))
    return any(map(_ZERO_PADDED.fullmatch, texts)) or len(set(map(float, decimals))) < len(decimals)


def _are_quoted_decimals(texts: list[str], path: Path, layout: TableLayout) -> bool:
    """Return whether quotes mark cells such as "1.10" as text. They do not in a file that quotes every cell."""
    if not any(text.endswith("0") and _DECIMAL.fullmatch(text) for text in texts):
        return False
    source = decode_text(path.read_bytes())
    last_row = source.rstrip().rpartition("\n")[2]
    has_bare_number = any(map(str.isdigit, _QUOTED.sub("", last_row)))
    return has_bare_number and set(texts) <= set(_QUOTED.findall(source))


def _exact(text: str, number: float) -> int | float:
    """Return the number in a cell. An integer is read from the text, because a float has only 53 bits."""
    if abs(number) >= _LARGEST_EXACT and (whole := _WHOLE.fullmatch(text)):
        digits = re.sub(r"[^-\d]", "", whole[1])
        if float(digits) == number:  # otherwise a comma was the decimal separator
            return int(digits)
    return whole_as_int(number)


def _parse_texts(texts: list[str], separator: str) -> list[FieldValue]:
    """Return the distinct cells of a text table's column as flags or numbers if all are, and otherwise as they are."""
    if all(text.lower() in _FLAGS for text in texts):
        return [_FLAGS[text.lower()] for text in texts]
    others = [text for text in texts if not _NUMBER.fullmatch(text)]
    if len(others) == len(texts) or not all(map(_PLACEHOLDER.fullmatch, others)):
        return [*texts]
    if others:
        raise CellError(texts.index(others[0]), "must be a number, as the other cells of the column, or empty")
    numbers = read_cells(texts, "duration", 1.0, separator)
    return [_exact(text, one) for text, one in zip(texts, numbers, strict=True)]


def _plain(cell: object) -> FieldValue:
    match cell:
        case np.ndarray() | np.generic():
            return _plain(cell.tolist())
        case float():
            return whole_as_int(cell)
        case list() | tuple():
            return [_plain(item) for item in cell]
        case dict():
            return {str(key): _plain(item) for key, item in cell.items()}
        case None | int() | str():
            return cell
    return str(cell)  # such as a date
