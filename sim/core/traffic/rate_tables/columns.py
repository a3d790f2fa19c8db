"""Find a table's columns with the times and the load, and parse their numbers."""

import math
import re
from collections.abc import Collection
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, Literal

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.cells import CellError, header_unit, read_cells
from sim.core.tables.exports import value_error
from sim.core.tables.files import pick_column
from sim.core.tables.layouts import is_value
from sim.core.traffic.column_content import Content, column_content
from sim.core.traffic.time_columns import DAY_S, named_unit_s

if TYPE_CHECKING:
    import pandas as pd

Meaning = Literal["counts", "rates", "counter"]
MEANINGS: tuple[Meaning, ...] = ("counts", "rates", "counter")

_SAMPLE_ROWS = 20
_FIRST_UNIX_TIME_S = 1e9
_TIME_NAME = re.compile(r"_?(?:time|date)[\s_]?(?:stamp|time|bucket)?(?:[\s_(].*)?|ts|at|t", re.IGNORECASE)
_PERIOD_NAME = re.compile(r"(?:second|minute|hour|day|week|month)s?(?:[\s_]?(?:of|since|\().*)?", re.IGNORECASE)
_COUNT_NAME = re.compile(r"(?:requests?[\s_]?)?counts?(?: sum)?|sum", re.IGNORECASE)
_RATE_UNIT = re.compile(
    r"(?:(?:/\s?|per[\s_]?)(?P<count>[1-9]\d*)?[\s_]?(?P<unit>[smhd]|(?:sec|second|min|minute|hr|hour|day|week)s?)"
    r"|(?<![a-z])(?:r|q|t|req)p(?P<letter>[smh]))[)\]]?$",
    re.IGNORECASE,
)
_UNITS_S = {"s": 1.0, "m": 60.0, "h": 3600.0, "d": DAY_S, "w": 7 * DAY_S}
_FACTORS = {None: 1.0, "k": 1e3, "K": 1e3, "M": 1e6, "B": 1e9}
_AMOUNT = re.compile(
    r"(?P<number>[-+−]?[.,]?\d+(?:[.,'’\s]\d{3})*(?:[.,]\d+)?(?:[eE][-+]?\d+)?)\s*(?P<factor>[kKMB])?\s*"
    r"(?P<unit>(?:c|ops|req|requests|rd|wr|msg)?/(?:s|sec|m|min|h)|(?:r|q|req)p[sm])?"
)
"""A number, also as Grafana's `simpleCountUnit` formats it: `1.2K req/s`."""
_ALLOWED = "must be a number of at least 0"


def names_time(name: str) -> bool:
    return bool(_TIME_NAME.fullmatch(name))


def time_column(frame: pd.DataFrame, path: Path, given: str | None) -> str:
    """Return the column of the times: the given one, the one whose name or cells suggest it, or the first.

    Raises: DsimError.
    """
    named = list(filter(names_time, frame.columns))
    if not named and not named_unit_s(frame.columns[0]):
        named = [name for name in frame.columns if _PERIOD_NAME.fullmatch(name)]
    if given is None:
        named = _narrowed_by_content(frame, named)
    if given is None and len(named) <= 1:
        given = named[0] if named else frame.columns[0]
    column = pick_column(frame, path, given)
    if is_value(column):
        raise DsimError(f"{path}: starts with values; must have a header, such as time,count")
    return column


def _narrowed_by_content(frame: pd.DataFrame, named: list[str]) -> list[str]:
    """Leave out the named columns that hold text. If none remains, return the only column of dates, if there is one."""
    if usable := [name for name in named if column_content(_sample(frame, name)) not in (Content.TEXT, Content.EMPTY)]:
        return usable
    content = {name: column_content(_sample(frame, name)) for name in frame.columns}
    first = frame.columns[0]
    if not named and (named_unit_s(first) or content[first] in (Content.DATES, Content.UNIX_TIMES, Content.DURATIONS)):
        return []
    dated = [name for name in frame.columns if content[name] is Content.DATES and frame[name].dropna().is_unique]
    return dated if len(dated) == 1 else named


def has_guessed_unit(frame: pd.DataFrame, column: str, times_s: np.ndarray) -> bool:
    """Return whether a table's times were read as seconds, although they may just number its rows.

    That is so if they rise in steps of 1, and the header names neither a unit nor a time.
    """
    is_named = names_time(column) or named_unit_s(column) or header_unit(column, "duration")
    is_small = frame[column].dtype.kind in "iuf" and frame[column].max() < _FIRST_UNIX_TIME_S
    return bool(not is_named and is_small and len(times_s) > 1 and np.diff(times_s).min() == 1.0)


def numeric_columns(frame: pd.DataFrame, times: Collection[str]) -> list[str]:
    """Return the columns, other than those of the times, that have numbers among their first cells."""
    return [name for name in frame.columns if name not in times and any(map(_AMOUNT.fullmatch, _sample(frame, name)))]


def matching_columns(frame: pd.DataFrame, path: Path, times: Collection[str], pattern: str) -> list[str]:
    """Return the column with a name, or those that match it if it has a `*`. Raises: DsimError if there is none."""
    series = [name for name in frame.columns if name not in times]
    if pattern not in series:
        if "*" in pattern and (found := [name for name in series if fnmatchcase(name, pattern.replace("[", "[[]"))]):
            return found
        if len(found := [name for name in series if name.partition("{")[0] == pattern]) == 1:
            return found
    if (column := pick_column(frame, path, pattern)) in times:
        raise DsimError(f"{path}: column {column!r} cannot hold both the load and the times; name the times as column")
    return [column]


def stated_meaning(frame: pd.DataFrame, column: str) -> Meaning | None:
    """Return what a column's numbers are, if its name or their unit says so."""
    if any(map(_rate_unit_s, (column, *_sample(frame, column)))):
        return "rates"
    return "counts" if _COUNT_NAME.fullmatch(column) else None


def read_amounts(frame: pd.DataFrame, path: Path, column: str, meaning: Meaning, per_s: float | None) -> np.ndarray:
    """Return a column as float64, with nan for an empty cell. Rates are converted to requests per second.

    `per_s` is the time to which rates without a unit refer. Raises: DsimError for a negative or unreadable value.
    """
    import pandas as pd

    texts = frame[column].astype(object).map(lambda cell: str(cell).strip() or None, na_action="ignore")
    codes, cells = pd.factorize(texts)
    layout = frame.attrs.get("layout")
    separator = layout.separator if layout and frame[column].dtype.kind not in "iuf" else ""
    unit_s = (per_s or _rate_unit_s(column) or 1.0) if meaning == "rates" else None
    try:
        amounts = _parse_amounts(list(cells), separator, unit_s)
    except CellError as error:
        raise value_error(frame, path, column, int(np.argmax(codes == error.cell)), str(error)) from None
    return np.asarray(np.append(amounts, np.nan)[codes])  # the code of an empty cell is -1


def _parse_amounts(cells: list[str], separator: str, unit_s: float | None) -> list[float]:
    """`unit_s` is the default unit of rates, or None if the cells are numbers of requests."""
    matches = []
    for index, cell in enumerate(cells):
        if not (match := _AMOUNT.fullmatch(cell)):
            raise CellError(index, _ALLOWED)
        if match["unit"] and unit_s is None:
            raise CellError(index, "must be a number of requests; name a column of rates as rates")
        matches.append(match)
    are_whole = unit_s is None and not any(match["factor"] for match in matches)
    numbers = read_cells([match["number"] for match in matches], "count" if are_whole else "rate", 1.0, separator)
    amounts = []
    for index, (number, match) in enumerate(zip(numbers, matches, strict=True)):
        amounts.append(number * _FACTORS[match["factor"]] / (_rate_unit_s(match["unit"] or "") or unit_s or 1.0))
        if not 0.0 <= amounts[-1] < math.inf:
            raise CellError(index, _ALLOWED)
    return amounts


def _rate_unit_s(text: str) -> float | None:
    """Return the time in the unit at the end of a text: 60 for `req/min`."""
    found = _RATE_UNIT.search(text)
    return int(found["count"] or 1) * _UNITS_S[(found["unit"] or found["letter"])[0].lower()] if found else None


def _sample(frame: pd.DataFrame, column: str) -> list[str]:
    return [str(cell).strip() for cell in frame[column].dropna().iloc[:_SAMPLE_ROWS]]
