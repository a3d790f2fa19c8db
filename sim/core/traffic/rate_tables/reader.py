"""Convert the rows of a table into a rate over time."""

from pathlib import Path

import numpy as np

from sim.core.errors import DsimError
from sim.core.numbers import format_configured_duration
from sim.core.tables.exports import is_json, load_export, value_error, with_numeric_times
from sim.core.tables.files import line_hint
from sim.core.traffic.clocks import read_timestamps
from sim.core.traffic.rate_tables import columns
from sim.core.traffic.rate_tables.columns import Meaning
from sim.core.traffic.rate_tables.rows import JITTER, FileWarning, count_text, order_warnings, usual_period_s
from sim.core.traffic.rate_tables.split_times import read_split_times

RateSteps = tuple[np.ndarray, np.ndarray]
"""The times in seconds at which a rate changes, and the rate per second from each on. The last rate is 0."""
_GAP_PERIODS = 1.5
"""Rows that are more periods apart than this have a missing row between them."""
_COUNTER_ROWS = 10
"""The number of rows from which a series that never falls is suspected to be a counter."""


class TableReader:
    """A table with its rows sorted by time. All methods raise DsimError for bad input."""

    def __init__(self, path: Path, column: str | None, unit_s: float | None) -> None:
        frame = load_export(path)
        self._path = path
        if split := read_split_times(frame, path, column, unit_s):
            self._time_columns, times_s = split
        else:
            column = columns.time_column(frame, path, column)
            frame = with_numeric_times(frame, column) if is_json(path) else frame
            self._time_columns, times_s = [column], read_timestamps(frame, path, column, unit_s, from_zero=True)
        self._times = self._time_columns[-1]
        self.warnings = list(order_warnings(frame, path, times_s))
        order = np.argsort(times_s, kind="stable")
        self._frame, self._times_s = frame.iloc[order], times_s[order] - times_s.min()
        if (repeated := np.flatnonzero(np.diff(self._times_s) == 0.0)).size:
            text = "must differ from the other times; export one column for each series, with times in UTC"
            raise value_error(self._frame, path, self._times, int(repeated[0]) + 1, text)
        if unit_s is None and columns.has_guessed_unit(frame, self._times, self._times_s):
            text = f"the times in the column {self._times} of {path.name} have no unit, and are read as seconds"
            self.warnings.append(FileWarning(text, "If they are not, write their unit, e.g. unit: h"))

    def stated_load(self) -> tuple[Meaning, str]:
        """Return the meaning and the name of the column with the load, if the file leaves no doubt about them."""
        names = columns.numeric_columns(self._frame, self._time_columns)
        if len(names) == 1 and (meaning := columns.stated_meaning(self._frame, names[0])):
            return meaning, names[0]
        raise DsimError(
            f"{self._path}: has the columns {', '.join(self._frame.columns)}; name the one with the load as counts "
            '(requests in each period), rates (requests per second) or counter (a running total); "*" adds up all'
        )

    def read_load(self, meaning: Meaning, pattern: str, period_s: float | None, per_s: float | None) -> RateSteps:
        """Return the total rate of the columns that match a pattern."""
        names = columns.matching_columns(self._frame, self._path, self._time_columns, pattern)
        series = np.array([columns.read_amounts(self._frame, self._path, name, meaning, per_s) for name in names])
        if np.isnan(series).all():
            raise DsimError(f"{self._path}: column {pattern!r} is empty; export a time range that has data")
        if meaning == "counter":
            return self._counter_steps(series)
        if (is_empty := np.isnan(series)).any():
            cells = count_text(int(is_empty.sum()), "empty cell")
            self._warn(f"has {cells}", int(is_empty.any(axis=0).argmax()), "An empty cell counts as no requests")
        amounts = np.nansum(series, axis=0)
        if _resembles_counter(names[0], amounts):
            text = f"the values in {self._path.name} never fall, but are read as {meaning}"
            self.warnings.append(FileWarning(text, f"If they are a running total, write counter instead of {meaning}"))
        return self._period_steps(amounts, meaning, self._checked_period_s(period_s))

    def _checked_period_s(self, given_s: float | None) -> float:
        if len(self._times_s) == 1:
            if given_s is None:
                raise DsimError(f"{self._path}: has one row, so its period is not known; write e.g. period: 1min")
            return given_s
        usual_s = usual_period_s(np.diff(self._times_s))
        if given_s and given_s > usual_s * (1.0 + JITTER):
            given, usual = map(format_configured_duration, (given_s, usual_s))
            advice = "for overlapping periods, write rates and per; for times that are not seconds, write unit"
            raise DsimError(f"rate_table.period: got {given}; must be at most the rows' gap of {usual}; {advice}")
        return given_s or usual_s

    def _period_steps(self, amounts: np.ndarray, meaning: Meaning, period_s: float) -> RateSteps:
        edges_s = np.append(self._times_s, self._times_s[-1] + period_s)
        lengths_s = np.diff(edges_s)
        before_gap = np.flatnonzero(lengths_s > _GAP_PERIODS * period_s)
        if before_gap.size:
            period, gaps = format_configured_duration(period_s), count_text(before_gap.size, "longer gap")
            text = f"has a row every {period}, but {gaps}"
            effect = "Each rate holds until the next row" if meaning == "rates" else "A missing row has no requests"
            self._warn(text, int(before_gap[0]), effect)
        if meaning == "rates":
            return edges_s, np.append(amounts, 0.0)
        # Elastic Load Balancing reports nothing for a period without requests ("CloudWatch metrics for your Application
        # Load Balancer"), so a count does not cover the gap after it.
        lengths_s[before_gap] = period_s
        rates_per_s = np.append(amounts / lengths_s, 0.0)
        gap_starts_s = edges_s[before_gap] + period_s
        return np.insert(edges_s, before_gap + 1, gap_starts_s), np.insert(rates_per_s, before_gap + 1, 0.0)

    def _counter_steps(self, series: np.ndarray) -> RateSteps:
        """Return the rate of counters with shape (series, rows). Each has its own restarts and missing values."""
        if len(self._times_s) == 1:
            raise DsimError(f"{self._path}: has one row; a counter needs at least two")
        requests, restarts = np.zeros(len(self._times_s) - 1), list[int]()
        for totals in series[~np.isnan(series).all(axis=1)]:
            rows = np.flatnonzero(~np.isnan(totals))
            rises = np.diff(totals[rows])
            restarts += rows[1:][rises < 0.0].tolist()
            since_start = np.append(0.0, np.where(rises < 0.0, totals[rows[1:]], rises).cumsum())
            requests += np.diff(np.interp(self._times_s, self._times_s[rows], since_start))
        if restarts:
            text = f"has a counter that falls {count_text(len(restarts), 'time')}"
            self._warn(text, min(restarts), "Each fall is read as a restart from 0")
        return self._times_s, np.append(requests / np.diff(self._times_s), 0.0)

    def _warn(self, text: str, row: int, advice: str) -> None:
        self.warnings.append(FileWarning(f"{self._path.name} {text}{line_hint(self._frame, self._path, row)}", advice))


def _resembles_counter(name: str, amounts: np.ndarray) -> bool:
    """Return whether a series only rises, and either has a counter's name or starts too high for a ramp."""
    rise = amounts[-1] - amounts[0]
    if rise <= 0.0 or (np.diff(amounts) < 0.0).any():
        return False
    return name.partition("{")[0].endswith("_total") or bool(len(amounts) >= _COUNTER_ROWS and amounts[0] > rise)
