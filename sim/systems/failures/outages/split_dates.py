"""Join times of day with the dates that a file of outages has in other columns, as in `Date,Start time,End time`."""

import re

from sim.core.errors import DsimError
from sim.core.traffic.column_content import Content
from sim.core.traffic.dates import CLOCK_TIME
from sim.core.traffic.time_columns import name_words
from sim.core.words import listed
from sim.systems.failures.outages.columns import EDIT_WORDS, suggests
from sim.systems.failures.outages.table import OutageTable

_TIME_OF_DAY_WORDS = frozenset(("time", "of", "day", "utc", "local"))
"""All words in the name of a column of times that is neither a start nor an end. `down time` is a duration."""


def join_split_dates(table: OutageTable) -> list[str]:
    """Give each column of times of day its dates. Raises: DsimError if it is unclear which column has them.

    Return the columns of ends that took the date of their start, and so may lie on the next day.
    """
    date_columns = [column for column in table.columns if _has_only_dates(table, column)]
    clock_columns = [column for column in table.columns if _has_times_of_day(table, column)]
    dates = {column: table.time_texts(column) for column in date_columns}
    undated_ends = []
    for column in clock_columns:
        if date_column := _date_column_for(table, column, date_columns):
            pairs = zip(dates[date_column], table.time_texts(column), strict=True)
            table.join_columns(date_column, column, [f"{date} {time}".strip() if time else "" for date, time in pairs])
            if _edge(column) == "end" and _edge(date_column) != "end":
                undated_ends.append(column)
    return undated_ends


def _date_column_for(table: OutageTable, column: str, date_columns: list[str]) -> str | None:
    """Return the dates of the same edge of the outage, or else those of the whole row, or else those of its start."""
    for edge in (_edge(column), "", "start"):
        candidates = [name for name in date_columns if _edge(name) == edge]
        if len(candidates) > 1:
            text = f"the date of {column!r} may be in {listed(candidates, 'or')}; write the date into that column"
            raise DsimError(f"{table.path}: {text}")
        if candidates:
            return candidates[0]
    return None


def _edge(column: str) -> str:
    """Return `start` or `end` if a column's name says so, and otherwise an empty string."""
    return next((edge for edge in ("start", "end") if suggests(column, edge)), "")


def _has_only_dates(table: OutageTable, column: str) -> bool:
    is_of_outage = EDIT_WORDS.isdisjoint(name_words(column))
    return is_of_outage and table.content(column) is Content.DATES and ":" not in "".join(table.time_texts(column))


def _has_times_of_day(table: OutageTable, column: str) -> bool:
    is_named_so = bool(_edge(column)) or set(name_words(column)) <= _TIME_OF_DAY_WORDS
    cells = list(filter(None, table.time_texts(column)))
    return is_named_so and bool(cells) and all(re.match(CLOCK_TIME, cell) for cell in cells)
