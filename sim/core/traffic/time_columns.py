"""Find what the numbers in a column of times mean: the unit that its header names, or compact dates and times."""

import re
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    import pandas as pd

MINUTE_S, HOUR_S, DAY_S = 60.0, 3600.0, 86_400.0
WEEK_S = 7 * DAY_S
_UNITS_S = {
    "minute|minutes|min|mins": MINUTE_S,
    "hour|hours|hr|hrs": HOUR_S,
    "day|days|weekday": DAY_S,
    "week|weeks": WEEK_S,
    "second|seconds|sec|secs": 1.0,
    "millisecond|milliseconds|millis|msec|ms": 1e-3,
    "microsecond|microseconds|micros|usec": 1e-6,
    "nanosecond|nanoseconds|nanos|nsec": 1e-9,
}
_LETTERS_S = {"h": HOUR_S, "d": DAY_S}
"""Abbreviations that count only at the end of a name, as in `t_h`."""
_WITHOUT_FIXED_LENGTH = frozenset(("date", "month", "months", "quarter", "year", "years"))
_DATE_FORMATS = {6: "%Y%m", 8: "%Y%m%d", 10: "%Y%m%d%H", 12: "%Y%m%d%H%M", 14: "%Y%m%d%H%M%S"}
"""The formats of dates without separators, by their number of digits."""


def name_words(name: str) -> list[str]:
    return re.findall(r"[a-z]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower())


def named_unit_s(name: str) -> float | None:
    """Return the shortest unit among the words of a column's name: an hour for `hour_of_day` and `Time (h)`."""
    words = name_words(name)
    units_s = [unit_s for spellings, unit_s in _UNITS_S.items() if not set(spellings.split("|")).isdisjoint(words)]
    return min(units_s, default=_LETTERS_S.get(words[-1]) if words else None)


def names_calendar(name: str) -> bool:
    """Return whether a column's name says that it holds dates, months or years, which are never a count of seconds."""
    words = name_words(name)
    return not _WITHOUT_FIXED_LENGTH.isdisjoint(words) and "time" not in words


def compact_dates(numbers: np.ndarray, name: str) -> pd.Series | None:
    """Return numbers such as 20260112 or 202601120930 as dates, if all of them are valid dates of this century.

    With ten digits they could also be Unix times, but only of the years 2033 to 2036.
    """
    import pandas as pd

    first, last = f"{numbers.min():.0f}", f"{numbers.max():.0f}"
    if len(first) != len(last) or len(first) not in _DATE_FORMATS or not first[:2] == last[:2] == "20":
        return None
    if (numbers % 1.0).any() or (len(first) == 6 and not names_calendar(name)):
        return None
    dates = pd.to_datetime(
        pd.Series(numbers.astype(np.int64)).astype(str), format=_DATE_FORMATS[len(first)], errors="coerce"
    )
    # The parser would read the hour 24 or the second 61 as the start of the next day or minute.
    return dates if (dates.dt.strftime(_DATE_FORMATS[len(first)]).astype(float) == numbers).all() else None


def compact_clock_times(numbers: np.ndarray, *, are_padded: bool = False) -> np.ndarray | None:
    """Return numbers such as 930 as seconds since midnight, if they look like clock times without a colon.

    Unless they were written with leading zeros, they must be on a grid of five minutes and reach 1:00, so that a plain
    count of hours is not taken for them.
    """
    if not ((numbers >= 0) & (numbers <= 2400)).all():
        return None
    hours, minutes = np.divmod(numbers, 100)
    if (minutes >= 60).any() or (minutes % (1 if are_padded else 5)).any() or not (are_padded or hours.any()):
        return None
    return np.asarray(hours * HOUR_S + minutes * MINUTE_S)
