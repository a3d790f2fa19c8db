"""Combine times that a table spreads over several columns: a date, an hour or a time of day, and a minute."""

import re
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.exports import is_json, value_error, with_numeric_times
from sim.core.tables.files import pick_column
from sim.core.traffic.clocks import read_timestamps
from sim.core.traffic.rate_tables.columns import names_time
from sim.core.traffic.time_columns import DAY_S, HOUR_S, MINUTE_S, compact_clock_times, name_words

if TYPE_CHECKING:
    import pandas as pd

_PREFIX, _SUFFIX = r"(?:(?:start|event|request|log|local|utc) )?", r"(?: of (?:the )?\w+)?(?: (?:utc|gmt|local))?"
_CLOCK_TIME = re.compile(
    r"(?P<hour>[0-9]{1,2})(?::(?P<minute>[0-5][0-9])(?::(?P<second>[0-5][0-9](?:\.[0-9]+)?))?|(?=\s*[ap]))"
    r"\s*(?:(?P<half>[ap])\.?m\.?|z|utc)?",
    re.IGNORECASE,
)


class SplitTimes(NamedTuple):
    columns: list[str]
    """From the longest unit to the shortest."""
    times_s: np.ndarray


def read_split_times(frame: pd.DataFrame, path: Path, given: str | None, unit_s: float | None) -> SplitTimes | None:
    """Return the combined times, or None if one column holds them. `given` is the column that the user named.

    Raises: DsimError for an invalid hour or minute.
    """
    date = _named(frame, "date") or _named(frame, "day")
    hour = _named(frame, "hour|hr")
    time = None if hour or not date else _named(frame, "time")
    minute = None if time else _named(frame, "minute|min" if hour else "minute")
    columns = [pick_column(frame, path, name) for name in (date, hour, time, minute) if name]
    chosen = [pick_column(frame, path, given)] if given else list(filter(names_time, frame.columns))
    if len(columns) < 2 or not set(chosen) <= set(columns) or (unit_s and given and chosen != columns[:1]):
        return None
    try:
        first = with_numeric_times(frame, columns[0]) if is_json(path) else frame
        times_s = read_timestamps(first, path, columns[0], unit_s, from_zero=True)
    except DsimError:
        if chosen and columns[0] not in chosen:  # such as the names of weekdays beside the times
            return None
        raise
    repeats = np.unique(times_s).size < times_s.size
    if (times_s % (DAY_S if date else HOUR_S)).any() or (given and chosen == columns[:1] and not repeats):
        return None
    for column in columns[1:]:
        if column == minute:
            offsets_s, allowed = _minutes_s(frame[column], HOUR_S if hour else DAY_S)
        else:
            offsets_s, allowed = _times_of_day_s(frame[column], may_be_hours=column == hour)
        if (is_invalid := np.isnan(offsets_s)).any():
            if not repeats or (column == time and is_invalid.all()):  # the column means something else
                return None
            raise value_error(frame, path, column, int(is_invalid.argmax()), allowed)
        # A time such as 09:15 already includes the minute that another column repeats.
        if not (column == minute and (times_s % HOUR_S).any()):
            times_s = times_s + offsets_s
    return SplitTimes(columns, times_s)


def _named(frame: pd.DataFrame, words: str) -> str | None:
    pattern = f"{_PREFIX}(?:{words}){_SUFFIX}"
    return next((str(name) for name in frame.columns if re.fullmatch(pattern, " ".join(name_words(name)))), None)


def _numbers(cells: pd.Series) -> np.ndarray:
    import pandas as pd

    texts = cells.astype(str).str.strip().str.replace(r",0+$", "", regex=True)
    return np.asarray(pd.to_numeric(texts, errors="coerce").to_numpy(np.float64, na_value=np.nan))


def _minutes_s(cells: pd.Series, within_s: float) -> tuple[np.ndarray, str]:
    """Return the seconds of each cell, with nan for an invalid one, and what a cell must be."""
    offsets_s = _numbers(cells) * MINUTE_S
    allowed = f"must be a minute from 0 to {within_s / MINUTE_S:.0f}"
    return np.where((offsets_s >= 0.0) & (offsets_s <= within_s), offsets_s, np.nan), allowed


def _times_of_day_s(cells: pd.Series, *, may_be_hours: bool) -> tuple[np.ndarray, str]:
    """Return the seconds since midnight of each cell, with nan for an invalid one, and what a cell must be."""
    numbers = _numbers(cells)
    allowed = f"must be {'an hour from 0 to 24, or ' if may_be_hours else ''}a time of day such as 09:30"
    if (compact_s := compact_clock_times(numbers)) is not None:
        return compact_s, allowed
    offsets_s = np.array([_clock_time_s(str(cell).strip()) for cell in cells])
    if may_be_hours:
        offsets_s = np.where(np.isnan(numbers), offsets_s, numbers * HOUR_S)
    return np.where((offsets_s >= 0.0) & (offsets_s <= DAY_S), offsets_s, np.nan), allowed


def _clock_time_s(text: str) -> float:
    if not (found := _CLOCK_TIME.fullmatch(text)):
        return np.nan
    hour = int(found["hour"])
    if found["half"]:
        hour = hour % 12 + (12 if found["half"].lower() == "p" else 0)
    return hour * HOUR_S + int(found["minute"] or 0) * MINUTE_S + float(found["second"] or 0)
