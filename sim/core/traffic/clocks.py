"""Parse the timestamps of recorded requests: plain numbers, log dates, Unix times, and spreadsheet serial days."""

from bisect import bisect_left
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.cells import CellError
from sim.core.tables.files import cell_error, load_table, read_quantities
from sim.core.traffic.dates import (
    HAS_UNIT,
    are_dates,
    are_serial_days,
    days_to_seconds,
    read_dates,
    stated_unit_s,
    unix_unit_s,
)
from sim.core.traffic.time_columns import (
    HOUR_S,
    MINUTE_S,
    compact_clock_times,
    compact_dates,
    name_words,
    names_calendar,
)

if TYPE_CHECKING:
    import pandas as pd


def read_timestamps(frame: pd.DataFrame, path: Path, column: str, scale: float | None, from_zero: bool) -> np.ndarray:
    """Return a column's times in seconds, relative to the first if `from_zero`. `scale` is the unit of bare numbers."""
    given = frame[column]
    lowest = -np.inf if from_zero else 0.0
    if given.dtype.kind == "M" or (given.dtype.kind in "OTSU" and are_dates(given)):
        _check_counted_from_zero(path, column, from_zero)
        return _seconds_since_first_date(frame, path, column)
    unit_s = scale or stated_unit_s(path, column)
    if given.dtype.kind == "m" or (given.dtype.kind in "OTSU" and given.astype(str).str.contains(HAS_UNIT).any()):
        read = read_quantities(frame, path, column, unit_s, at_least=lowest)
        elapsed_s: np.ndarray = read - read[0] if from_zero else read
        return elapsed_s
    times = read_quantities(frame, path, column, 1.0, at_least=lowest)
    # A column named `hour` or `day` often holds the date or the Unix time at which each hour or day starts.
    may_be_absolute = unit_s is None or unit_s >= MINUTE_S
    if may_be_absolute and (dates := compact_dates(times, column)) is not None:
        _check_counted_from_zero(path, column, from_zero)
        return _elapsed_seconds(dates)
    if scale is None and (clock_s := _clock_times_s(frame, path, column, times, unit_s)) is not None:
        return np.asarray(clock_s - clock_s[0]) if from_zero else clock_s
    if scale is None and may_be_absolute:
        if are_serial_days(times, is_date=unit_s is None and names_calendar(column)):
            return days_to_seconds(times - times[0] if from_zero else times)
        unit_s = unix_unit_s(times) or unit_s
    if unit_s is None and names_calendar(column):
        allowed = "must be a date such as 2026-01-12 or 20260112; for other numbers write their unit, e.g. unit: d"
        raise cell_error(frame, path, column, _first_invalid_date(times, column), allowed)
    times_s: np.ndarray = (times - times[0] if from_zero else times) * (unit_s or 1.0)
    return times_s


def _clock_times_s(
    frame: pd.DataFrame, path: Path, column: str, numbers: np.ndarray, unit_s: float | None
) -> np.ndarray | None:
    """Return the seconds since midnight, if a column named like `hour` or `time` has clock times such as 0930.

    Raises: DsimError for hours that could be either clock times or a count.
    """
    is_hour = unit_s == HOUR_S
    if not (is_hour or (unit_s is None and "time" in name_words(column))):
        return None
    if (clock_s := compact_clock_times(numbers, are_padded=is_hour)) is None:
        return None
    written = load_table(path, as_written=True) if frame.attrs.get("layout") else frame
    cells = written.get(column, frame[column]).astype(str).str.strip()
    if cells.str.fullmatch("[0-9]{4}").all() and cells.str.startswith("0").any():
        return clock_s
    if is_hour and compact_clock_times(numbers) is not None:
        text = "may be a time of day or a number of hours; write times of day as 09:00, or else write unit: h"
        raise cell_error(frame, path, column, int(np.argmax(numbers >= 100)), text)
    return None


def _check_counted_from_zero(path: Path, column: str, from_zero: bool) -> None:
    if not from_zero:
        raise DsimError(
            f"{path}: column {column!r} has dates, which are always measured from the first row; "
            f"remove from_zero: false"
        )


def _first_invalid_date(times: np.ndarray, column: str) -> int:
    """Return the position of the first number with which a column stops being one of dates."""
    return bisect_left(range(times.size), True, key=lambda at: compact_dates(times[: at + 1], column) is None)


def _seconds_since_first_date(frame: pd.DataFrame, path: Path, column: str) -> np.ndarray:
    """Return the seconds since the first date. Raise DsimError for an invalid date, or an ambiguous one."""
    import pandas as pd

    given = frame[column]
    if given.dtype.kind == "M" and given.notna().all():
        return _elapsed_seconds(pd.to_datetime(given, utc=True))
    try:
        return _elapsed_seconds(read_dates(given, is_relative=True))
    except CellError as error:
        raise cell_error(frame, path, column, error.cell, str(error)) from None


def _elapsed_seconds(moments: pd.Series) -> np.ndarray:
    elapsed: np.ndarray = (moments - moments.iloc[0]).to_numpy("timedelta64[ns]").astype(np.int64) / 1e9
    return elapsed
