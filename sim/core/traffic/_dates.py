"""Recognize dates, Unix times and spreadsheet serial days in a column of times."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.distributions.cells import header_unit
from sim.core.errors import DsimError
from sim.core.traffic._time_columns import DAY_S, named_unit_s

if TYPE_CHECKING:
    import pandas as pd

CLOCK_TIME = r"[0-9]{1,2}:"
"""Matches the start of a time without a date."""
IS_DATE = (
    r"\s*\[?(?:[0-9]{1,4}[-/.][0-9A-Za-z]{1,9}[-/.][0-9]{2,4}|[0-9]{8}T|[0-9]{1,2}:[0-9]{2}|[A-Za-z]{3,9}\.?,? [0-9]"
    r"|[0-9]{1,2} [A-Za-z]{3,9} [0-9]{4}|20[0-9]{2}[-/](?:0[1-9]|1[0-2])\s*$|20[0-9]{6} [0-9]{1,2}:)"
)
NUMERIC_DATE = r"([0-9]{1,2})([-/.])([0-9]{1,2})[-/.]([0-9]{4}|[0-9]{2})(?![0-9])[,T]?\s*(.*)"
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


def possible_date_parses(given: pd.Series) -> list[pd.Series]:
    """Return the possible parses of date texts: two if the order of day and month is ambiguous."""
    import pandas as pd

    texts = given.astype(str).str.strip().str.replace(_LOG_DATE, r"\1 \2", regex=True)
    texts = texts.str.replace(r"(?<=:[0-9]{2}),(?=[0-9])", ".", regex=True)
    if texts.str.match(CLOCK_TIME).all():
        texts = "1970-01-01 " + texts
    parts = texts.str.extract(f"^{NUMERIC_DATE}$")
    if parts[0].notna().all():
        year = parts[3].where(parts[3].str.len() == 4, "20" + parts[3])
        orders = [(0, 2), (2, 0)] if (parts[1] != ".").all() else [(0, 2)]
        dates = [year + "-" + parts[month].str.zfill(2) + "-" + parts[day].str.zfill(2) for day, month in orders]
        return [_parse_dates((day_text + " " + parts[4]).str.strip()) for day_text in dates]
    parsed = pd.to_datetime(texts, format="ISO8601", utc=True, errors="coerce")
    return [_parse_dates(texts) if parsed.isna().any() else parsed]


def _parse_dates(texts: pd.Series) -> pd.Series:
    import pandas as pd

    return pd.to_datetime(texts, format="mixed", utc=True, errors="coerce")
