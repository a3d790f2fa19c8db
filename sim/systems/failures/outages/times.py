"""Read the times and durations in a file of outages: dates, Unix times, spreadsheet days, or elapsed times."""

import re
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.cells import CellError, read_cells
from sim.core.time_texts import with_plain_offset
from sim.core.traffic import dates as dates_module
from sim.core.traffic.time_columns import DAY_S, compact_dates, names_calendar
from sim.model.forms import MistakeError, show
from sim.systems.failures.outages.table import OutageTable

SERIAL_DAY_OF_1970 = 25_569
"""The number that spreadsheets give to 1 January 1970."""
_UNIX_SPREAD = 0.5
"""Unix times span at most this share of the first one, which is 25 years today. Elapsed times start nearer to 0."""


class Times(NamedTuple):
    """The times in some columns."""

    values_s: np.ndarray
    """Shape (columns, rows). Empty cells are nan."""
    are_dates: bool
    """Whether the values count from 1970, and not from the start of the record."""


class _Cells:
    """The cells of some columns that are not empty, as one sequence."""

    def __init__(self, table: OutageTable, columns: Sequence[str]) -> None:
        self.table, self.columns = table, columns
        texts = np.array([table.time_texts(column) for column in columns], dtype=object)
        self._is_filled = texts != ""
        self.texts: list[str] = texts[self._is_filled].tolist()

    def error(self, position: int, text: str) -> DsimError:
        column, row = np.argwhere(self._is_filled)[position]
        return self.table.cell_error(self.columns[column], row, text)

    def by_column_and_row(self, values: np.ndarray) -> np.ndarray:
        arranged = np.full(self._is_filled.shape, np.nan)
        arranged[self._is_filled] = values
        return arranged

    def numbers(self, unit_s: float | None) -> np.ndarray:
        """Return the cells in seconds, where `unit_s` is the unit of bare numbers."""
        try:
            values = np.array(read_cells(self.texts, "duration", unit_s, self.table.separator))
        except CellError as error:
            raise self.error(error.cell, str(error)) from None
        if (is_invalid := ~np.isfinite(values) | (values < 0.0)).any():
            raise self.error(int(is_invalid.argmax()), "must be a number of at least 0")
        return values

    @property
    def have_units(self) -> bool:
        return any(re.search(dates_module.HAS_UNIT, text) for text in self.texts)

    @property
    def are_mostly_dates(self) -> bool:
        """Whether at least half of the cells are dates or clock times, so that an error names one of the others."""
        return 2 * sum(re.match(dates_module.IS_DATE, text) is not None for text in self.texts) >= len(self.texts)

    def missing_unit_error(self) -> DsimError:
        return self.error(0, "must have a unit; write that of the file's numbers, e.g. unit: s, unit: h or unit: d")


def read_times(
    table: OutageTable,
    columns: Sequence[str],
    is_required: np.ndarray,
    unit_s: float | None,
    *,
    has_durations: bool = False,
) -> Times:
    """Read columns of times on one axis. Raises: DsimError.

    The rows in `is_required` must have a value in the first column. If the file `has_durations`, `unit_s` may be
    meant only for those.
    """
    for row, text in enumerate(table.time_texts(columns[0])):
        if is_required[row] and not text:
            raise table.cell_error(columns[0], row, "must have a value; add it, or remove the row")
    cells = _Cells(table, columns)
    if cells.are_mostly_dates:
        have_dates = not all(re.match(dates_module.CLOCK_TIME, text) for text in cells.texts)
        return Times(cells.by_column_and_row(_date_times_s(cells) if have_dates else _clock_times_s(cells)), have_dates)
    stated_s = {column: _header_unit_s(table, column, unit_s) for column in columns}
    default_s = unit_s or next(filter(None, stated_s.values()), None)
    values_s = np.full((len(columns), len(table)), np.nan)
    are_dates: dict[str, bool] = {}
    for position, column in enumerate(columns):
        if (own := _Cells(table, [column])).texts:
            is_unit_shared = has_durations and stated_s[column] is None
            times = _number_times(own, stated_s[column] or default_s, is_unit_shared=is_unit_shared)
            values_s[position], are_dates[column] = times.values_s[0], times.are_dates
    if len(set(are_dates.values())) > 1:
        raise _mixed_numbers_error(table, columns[-1] if are_dates[columns[0]] else columns[0], is_required)
    return Times(values_s, are_dates[columns[0]])


def read_durations_s(table: OutageTable, column: str, unit_s: float | None) -> np.ndarray:
    """Return the duration in each row, or nan for an empty cell. Raises: DsimError."""
    cells = _Cells(table, [column])
    unit_s = _header_unit_s(table, column, unit_s) or unit_s
    durations_s: np.ndarray = cells.by_column_and_row(cells.numbers(unit_s))[0]
    if unit_s is None and cells.texts and not cells.have_units:
        raise cells.missing_unit_error()
    return durations_s


def check_unit_is_used(table: OutageTable, columns: Sequence[str], unit_s: float | None) -> None:
    """Warn if the scenario states a unit that no cell has."""
    if unit_s is None:
        return
    unitless = (column for column in columns if _header_unit_s(table, column, unit_s) in (None, unit_s))
    cells = (text for column in unitless for text in table.time_texts(column))
    if not any(
        text and not re.search(dates_module.HAS_UNIT, text) and not re.match(dates_module.IS_DATE, text)
        for text in cells
    ):
        table.warn("states the units of its times itself, so unit has no effect", "Remove it")


def read_instant_s(text: str, times: Times, unit_s: float | None) -> float:
    """Return a time from the scenario on the axis of `times`. Raises: MistakeError."""
    if times.are_dates:
        import pandas as pd

        iso_text = with_plain_offset(text) if text[:1].isdigit() else ""
        if pd.isna(date := pd.to_datetime(iso_text, format="ISO8601", utc=True, errors="coerce")):
            raise MistakeError(f"got {show(text)}; must be a date, as the times in the file; write e.g. 2025-01-01")
        return float(date.timestamp())
    try:
        [elapsed_s] = read_cells([text], "duration", unit_s, "")
    except CellError:
        elapsed_s = np.nan
    if not np.isfinite(elapsed_s) or (elapsed_s and unit_s is None and not re.search(dates_module.HAS_UNIT, text)):
        raise MistakeError(f"got {show(text)}; must be an elapsed time, as the times in the file; write e.g. 30d")
    return elapsed_s


def _header_unit_s(table: OutageTable, column: str, unit_s: float | None) -> float | None:
    """Return the unit that a column's name states, if any. An ambiguous one is an error, unless `unit_s` settles it."""
    try:
        return dates_module.stated_unit_s(table.path, column)
    except DsimError:
        if unit_s is None:
            raise
        return None


def _date_times_s(cells: _Cells) -> np.ndarray:
    """Return dates as seconds since 1970. A date without a time zone is in UTC."""
    import pandas as pd

    texts = pd.Series(cells.texts)
    # The parser would read a time without a date as today.
    is_invalid = texts.str.match(dates_module.CLOCK_TIME) | ~texts.str.match(dates_module.IS_DATE)
    if is_invalid.any():
        raise cells.error(int(np.argmax(is_invalid)), dates_module.DATE_EXAMPLE)
    try:
        dates = dates_module.read_dates(texts)
    except CellError as error:
        raise cells.error(error.cell, str(error)) from None
    return _seconds_since_1970(dates.dt.tz_localize(None).to_numpy())


def _clock_times_s(cells: _Cells) -> np.ndarray:
    """Return times such as `9:30` or `36:00:12` as seconds since 0:00."""
    cells.texts = [f"{text}:00" if text.count(":") == 1 else text for text in cells.texts]
    return cells.numbers(None)


def _number_times(cells: _Cells, unit_s: float | None, *, is_unit_shared: bool) -> Times:
    """Read a column of numbers, which are dates if they lie in the range of a known format.

    With `is_unit_shared`, the unit may be only that of the durations.
    """
    if cells.have_units:
        return Times(cells.by_column_and_row(cells.numbers(unit_s)), are_dates=False)
    numbers, [column] = cells.numbers(1.0), cells.columns
    unix_unit_s = dates_module.unix_unit_s(numbers)
    is_day_count = unit_s == DAY_S or names_calendar(column)
    may_ignore_unit = is_unit_shared and np.ptp(numbers) <= _UNIX_SPREAD * numbers.min()
    if (unit_s in (None, DAY_S) or may_ignore_unit) and (dates := compact_dates(numbers, column)) is not None:
        dates_s = _seconds_since_1970(dates.to_numpy())
    elif unix_unit_s and (may_ignore_unit or unix_unit_s <= (unit_s or unix_unit_s)):  # or the unit is too coarse
        dates_s = numbers * unix_unit_s
    elif (unit_s is None or is_day_count) and dates_module.are_serial_days(numbers, is_date=is_day_count):
        dates_s = dates_module.days_to_seconds(numbers - SERIAL_DAY_OF_1970)
    elif dates_module.unix_unit_s(numbers[[numbers.argmax()]]) and (unit_s or 1.0) >= 1.0:
        raise cells.error(int(numbers.argmin()), "must be a Unix time like the other cells")
    elif unit_s is None:
        raise cells.missing_unit_error()
    else:
        return Times(cells.by_column_and_row(numbers * unit_s), are_dates=False)
    return Times(cells.by_column_and_row(dates_s), are_dates=True)


def _mixed_numbers_error(table: OutageTable, column: str, is_required: np.ndarray) -> DsimError:
    text = "must be a date like the other column of times; if it is a duration, write its column as duration:"
    return table.cell_error(column, int(is_required.argmax()), text)


def _seconds_since_1970(dates: np.ndarray) -> np.ndarray:
    seconds: np.ndarray = (dates.astype("datetime64[us]") - np.datetime64(0, "us")) / np.timedelta64(1, "s")
    return seconds
