"""Recognize and read dates, Unix times and spreadsheet serial days in a column of times."""

import math
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.cells import CellError, header_unit
from sim.core.time_texts import with_plain_offset
from sim.core.traffic.time_columns import DAY_S, named_unit_s

if TYPE_CHECKING:
    import pandas as pd

CLOCK_TIME = r"[0-9]{1,2}:"
"""Matches the start of a time without a date."""
IS_DATE = (
    r"\s*\[?(?:[0-9]{1,4}[-/.][0-9A-Za-z]{1,9}[-/.][0-9]{2,4}|[0-9]{8}T|[0-9]{1,2}:[0-9]{2}|[A-Za-z]{3,9}\.?,? [0-9]"
    r"|[0-9]{1,2} [A-Za-z]{3,9} [0-9]{4}|20[0-9]{2}[-/](?:0[1-9]|1[0-2])\s*$|20[0-9]{6} [0-9]{1,2}:"
    r"|(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*,? [A-Z][a-z]{2,8} +[0-9]{1,2}\b.* [0-9]{4}\b)"
)
NUMERIC_DATE = r"([0-9]{1,2})([-/.])([0-9]{1,2})[-/.]([0-9]{4}|[0-9]{2})(?![0-9])[,T]?\s*(.*)"
DATE_EXAMPLE = "must be a date and a time, such as 2024-03-04T09:00:01Z, in the same form as the other cells"
_WEEKDAY = r"^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*\.?,? (?=[0-9]{1,2}[-/.][0-9])"
_END_OF_DAY = r"(?<=[T ])24(?=:00(?::00(?:\.0+)?)?(?![0-9:.]))"
_LOG_DATE = r"\[?([0-9]{1,2}/[A-Za-z]{3}/[0-9]{4}):([^\]]*)\]?"
"""Date format of Apache and nginx access logs: `04/Mar/2024:09:00:01 +0000`."""
_EPOCHS = ((1e9, 1.0), (1e12, 1e-3), (1e15, 1e-6), (1e18, 1e-9))
"""For each unit of Unix time: the smallest value taken as a timestamp (the year 2001), and the unit in seconds."""
_LAST_EPOCH = 4.1
"""Ratio of the largest accepted Unix time (the year 2099) to the smallest."""
HAS_UNIT = r"[A-DF-Za-df-zµμ:]"
"""Matches a cell that is more than a number, such as `12 ms` or `0:00:12`."""
_SERIAL_DAYS = (36_526, 73_051)
"""Spreadsheet serial day numbers (days since 1900) of the years 2000 to 2099."""


def stated_unit_s(path: Path, column: str) -> float | None:
    """Return the unit that the header of a column of times names, if any. Here `min` cannot be a minimum."""
    if unit_s := named_unit_s(column):
        return unit_s
    try:
        return header_unit(column, "duration")
    except DsimError as error:
        raise DsimError(f"{path}: {error}") from None


def unix_unit_s(times: np.ndarray) -> float | None:
    return next((unit for first, unit in _EPOCHS if first <= times.min() <= times.max() < first * _LAST_EPOCH), None)


def are_dates(given: pd.Series) -> bool:
    return bool(given.dropna().astype(str).iloc[:20].str.match(IS_DATE).any())


def are_serial_days(times: np.ndarray, *, is_date: bool) -> bool:
    """Return whether numbers are spreadsheet serial days of this century rather than seconds.

    Unless the header says that they are dates, they must have more decimals than seconds would, and either span less
    than 1, or be whole seconds or milliseconds when read as days.
    """
    first, last = _SERIAL_DAYS
    if not (first <= times.min() and times.max() < last):
        return False
    if is_date or times.size == 1:
        return is_date
    if np.ptp(times) < 1.0:
        return not _are_whole(times * 1e4, 1e-3)
    on_a_clock = _are_whole(times * DAY_S, 2e-3) or _are_whole(times * DAY_S * 1e3, 1e-2)
    return times.size > 2 and on_a_clock and not _are_whole(times * 1e7, 1e-2)


def _are_whole(values: np.ndarray, within: float) -> bool:
    return bool((np.abs(values - np.round(values)) < within).all())


def days_to_seconds(days: np.ndarray) -> np.ndarray:
    """Convert serial days to seconds. Spreadsheets save about eight decimals (1 ms), so whole seconds are restored."""
    times_s = days * DAY_S
    digits = 0 if _are_whole(times_s, 2e-3) else 3
    rounded: np.ndarray = np.round(times_s, digits)
    return rounded


def read_dates(given: pd.Series, *, is_relative: bool = False, longest_s: float = math.inf) -> pd.Series:
    """Return texts as dates in UTC. Raises: CellError for an invalid date, or an unclear order of day, month and year.

    With `is_relative`, only the times between the dates matter, so orders that agree on those are not ambiguous. An
    order that spreads the dates over more than `longest_s` counts only if there is no other.
    """
    readings = _possible_readings(given)
    valid = [reading for reading in readings if reading.notna().all()]
    if not valid:
        closest = min(readings, key=lambda reading: reading.isna().sum())
        raise CellError(int(np.argmax(closest.isna())), DATE_EXAMPLE)
    valid = [reading for reading in valid if _span_s(reading) <= longest_s] or valid[:1]
    first = valid[0]
    for other in valid[1:]:
        differs = other != first
        if differs.any() and not (is_relative and (other - first).nunique() == 1):
            changes_gap = differs & (other - first != (other - first).iloc[0])
            position = int(np.argmax(changes_gap if is_relative and changes_gap.any() else differs))
            options = " or ".join(dict.fromkeys(str(reading.iloc[position].date()) for reading in valid))
            cause = "the file does not show the order of day, month and year"
            raise CellError(position, f"may be {options}; write dates as 2024-03-04, since {cause}")
    return first


def has_valid_date(texts: Sequence[str]) -> bool:
    """Return whether any text is a date. `IS_DATE` also matches texts such as `Zone 2` and `10.0.12.3`."""
    import pandas as pd

    return any(reading.notna().any() for reading in _possible_readings(pd.Series(texts)))


def _span_s(dates: pd.Series) -> float:
    return float((dates.max() - dates.min()).total_seconds())


def _possible_readings(given: pd.Series) -> list[pd.Series]:
    """Return the dates for each possible order of day, month and year, with NaT for a cell that is invalid in it."""
    import pandas as pd

    texts = given.astype(str).fillna("").str.strip()
    if (dates := pd.to_datetime(texts, format="ISO8601", utc=True, errors="coerce")).notna().all():
        return [dates]
    texts = texts.str.replace(_LOG_DATE, r"\1 \2", regex=True).str.replace(_WEEKDAY, "", regex=True)
    texts = texts.str.replace(r"(?<=:[0-9]{2}),(?=[0-9])", ".", regex=True).map(with_plain_offset)
    if texts.str.match(CLOCK_TIME).all():
        texts = "1970-01-01 " + texts
    parts = texts.str.extract(f"^{NUMERIC_DATE}$")
    is_numeric = parts[0].notna()
    others = _parse_dates(texts.mask(is_numeric, ""))  # the parser would guess the order in each numeric date
    if not is_numeric.any():
        return [others]
    readings = [reading.reindex(texts.index).fillna(others) for reading in _numeric_readings(parts[is_numeric])]
    valid = [reading for reading in readings if reading.notna().all()]
    if valid and 2 * is_numeric.sum() <= len(texts):  # an unclear cell among dates of another form is a mistake
        return [valid[0].where(pd.concat(valid, axis=1).nunique(axis=1) == 1)]
    return readings


def _numeric_readings(parts: pd.DataFrame) -> list[pd.Series]:
    """Return the readings of dates such as `01/02/24`, given the groups of `NUMERIC_DATE`."""
    first, separator, second, third, clock = (parts[group] for group in parts)

    def in_order(year: pd.Series, month: pd.Series, day: pd.Series) -> pd.Series:
        year = year.where(year.str.len() == 4, "20" + year)
        texts = year + "-" + month.str.zfill(2) + "-" + day.str.zfill(2) + " " + clock
        return _parse_dates(texts.fillna("").str.strip())

    readings = [in_order(third, second, first)]
    if (separator != ".").all():
        readings.append(in_order(third, first, second))
    spans_s = [_span_s(reading) for reading in readings if reading.notna().all()]
    if spans_s and (first.str.len() == 2).all() and (third.str.len() == 2).all():
        # The year rarely comes first before a slash or a point, so there the dates must suggest it by lying closer.
        year_first = in_order(first, second, third)
        if (separator == "-").all() or _span_s(year_first) < min(spans_s):
            readings.append(year_first)
    return readings


def _parse_dates(texts: pd.Series) -> pd.Series:
    import pandas as pd

    ends_day = texts.str.contains(_END_OF_DAY)  # pandas refuses the hour 24
    texts = texts.str.replace(_END_OF_DAY, "00", regex=True)
    dates = pd.to_datetime(texts, format="ISO8601", utc=True, errors="coerce")
    if dates.isna().any():
        dates = pd.to_datetime(texts, format="mixed", utc=True, errors="coerce")
    return dates + pd.to_timedelta(ends_day.astype(int), unit="D")
