"""Read a plain CSV file with one row for each stage: the rate or the number of users, against latency and errors."""

import math
import re
from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.columns import (
    durations_s,
    find_unique_column,
    matching_columns,
    split_unit,
    unread_columns_note,
)
from sim.importers.loadtests.rows import DroppedRows, with_notes
from sim.importers.loadtests.stage import Stage, think_time_s
from sim.importers.loadtests.table import CsvTable, find_header, read_batches

USERS = r"((concurrent|virtual|active|num)_)?(users|vus|clients|connections|conns)|concurrency|user_count"
_PER_TIME = r"(?:(?:req|reqs|requests?|r|1)_)?per_(?:s|sec|second|min|minute)|[rqt]ps|rpm|req_s|hz"
_OFFERED = r"offered|target|requested|arrival|request|sent|input"
_RATE = rf"(({_OFFERED})_)?((rate|load)(_({_PER_TIME}))?|{_PER_TIME})|offered|target"
_ACHIEVED = r"achieved|actual|measured|successful|completed|ok"
_THROUGHPUT = rf"(({_ACHIEVED})_)?(throughput|goodput)(_({_PER_TIME}))?|({_ACHIEVED})_(rate|{_PER_TIME})|achieved"
_LATENCY_WORDS = r"latency|latencies|lat|response_time|resp_time|response|rt"
_ERRORS = r"(pct_|percent_)?(errors?|err|failures?|failed|fail)(_(rate|ratio|share|fraction|count))?(_(pct|percent))?"
_SUCCESSES = r"(success|successes)(_(rate|ratio|share))?(_(pct|percent))?"
_COUNT = r"n|count|requests|samples|total_requests|request_count"
_OTHER_TIMES = {"duration_s": "duration|length|test_duration", "think_s": "think|think_time", "timeout_s": "timeout"}
_MEAN = 0.0
"""Sentinel that selects the mean where a quantile is expected."""


def _column_statistic(key: str) -> float | None:
    """Return the quantile that a column holds, or `_MEAN`, or None if it is not a statistic of latency."""
    name = re.sub(rf"^({_LATENCY_WORDS})_|_({_LATENCY_WORDS})$", "", split_unit(key)[0])
    if name in ("mean", "avg", "average"):
        return _MEAN
    if name in ("median", "med"):
        return 0.5
    match = re.fullmatch(r"p_?(\d\d)[._]?(\d*)|(\d\d)\.?(\d*)(?:th)?(?:_pct(?:_line)?|_percentile|th)", name)
    if not match or re.match(r"p?_?100", name):
        return None
    return float(f"0.{match[1] or match[3]}{match[2] or match[4] or ''}") or None


def is_header_of_stages(keys: Sequence[str]) -> bool:
    """Return whether the columns have a load, and a statistic that was measured under it."""
    rates, users = matching_columns(keys, f"{_RATE}|{_THROUGHPUT}"), matching_columns(keys, f"{USERS}|threads")
    has_latency = any(_column_statistic(key) is not None for key in keys)
    if rates and (matching_columns(keys, _LATENCY_WORDS, has_unit=True) or matching_columns(keys, _ERRORS)):
        return has_latency or not matching_columns(keys, "status|code|status_code")
    return bool((rates or users) and has_latency) or len(rates) + min(len(users), 1) > 1


def is_csv(head: str) -> bool:
    """Return whether a file begins like a CSV table with one row per load level of a load test."""
    return find_header(head, is_header_of_stages) is not None


def read_csv(text: str, source: str) -> list[Stage]:
    """Return one load-test stage for each row of a CSV file. A row with a number of users is closed-loop, and its rate
    is the throughput that they achieved."""
    dropped = DroppedRows()
    columns = _StageColumns(next(read_batches(text, is_header_of_stages, dropped, None)))
    stages = [columns.stage_from_row(row, f"{source}, line {line}") for row, line in enumerate(columns.table.lines)]
    notes = (
        *(f"{source}: {note}" for note in columns.notes),
        *unread_columns_note(columns.table, columns.used, source),
    )
    return dropped.report(with_notes(stages, *notes), source)


class _StageColumns:
    """The columns of a table in base units, with NaN where a column or a cell is missing."""

    def __init__(self, table: CsvTable) -> None:
        self.table = table
        self.used: list[str] = []
        self.notes: list[str] = []
        self.nothing: np.ndarray = np.full(len(table.rows), np.nan)
        # "load" and "threads" also mean other things, so they only count where nothing else gives the load.
        has_other_load = any(key != "load" for key in matching_columns(table.names, f"{_RATE}|{USERS}"))
        self.rate_key = self._find_column(rf"(?!load$)({_RATE})" if has_other_load else _RATE, "the offered rate")
        self.users_key = self._find_column(USERS if self.rate_key else f"{USERS}|threads", "the number of users")
        self.rate_per_s = self._read_rates(self.rate_key)
        self.users = table.numeric_column(self.users_key) if self.users_key else self.nothing
        self.throughput_per_s = self._read_rates(self._find_column(_THROUGHPUT, "the throughput"))
        if not self.rate_key and not self.users_key:
            self.rate_per_s = self.throughput_per_s
            self.notes.append("there is no column named rate or users, so the throughput is taken as the offered rate.")
        self.count = (
            table.numeric_column(key) if (key := self._find_column(_COUNT, "the number of requests")) else self.nothing
        )
        self.times_s = {
            field: durations_s(table, key)
            if (key := self._find_column(pattern, pattern.split("|")[0], True))
            else self.nothing
            for field, pattern in _OTHER_TIMES.items()
        }
        self.latencies_s = self._latencies_s()
        self.error_share = self._error_shares()

    def _find_column(self, pattern: str, meaning: str, has_unit: bool = False) -> str | None:
        key = find_unique_column(self.table, pattern, meaning, has_unit=has_unit)
        self.used += [key] if key else []
        return key

    def _read_rates(self, key: str | None) -> np.ndarray:
        if key is None:
            return self.nothing
        cells = self.table.column_text(key)
        per_minute = np.array(
            [bool(re.search(r"per_min|rpm", key) or re.search(r"/min$|rpm$", cell)) for cell in cells]
        )
        cells = [re.sub(r"\s*((req)?/(s|sec|min)|[rq]ps|rpm)$", "", cell) for cell in cells]
        if (
            wrong := next((row for row, cell in enumerate(cells) if re.search(r"\d\s*[a-z]+$|:", cell)), None)
        ) is not None:
            raise self.table.cell_error(key, wrong, "must be a number of requests a second, such as 1500")
        return np.asarray(self.table.parse_numeric_cells(key, cells, 1.0) / np.where(per_minute, 60.0, 1.0))

    def _latencies_s(self) -> dict[float, np.ndarray]:
        keys: dict[float, str] = {}
        for key, name in self.table.names.items():
            if (statistic := _column_statistic(key)) is not None and keys.setdefault(statistic, key) != key:
                first = self.table.names[keys[statistic]]
                raise DsimError(f"columns {first} and {name}: are the same statistic; remove one of them")
        if not keys and (vague := matching_columns(self.table.names, _LATENCY_WORDS, has_unit=True)):
            name = self.table.names[vague[0]]
            raise DsimError(f"column {name}: may be a mean or a percentile; rename it to mean_ms, p50_ms or p99_ms")
        self.used += keys.values()
        found = {statistic: durations_s(self.table, keys[statistic]) for statistic in sorted(keys)}
        quantiles = [q for q in found if q != _MEAN]
        for lower, higher in pairwise(quantiles):
            if (wrong := found[higher] < found[lower]).any():
                allowed = f"must be at least {self.table.names[keys[lower]]}; are the units of both columns right?"
                raise self.table.cell_error(keys[higher], int(wrong.argmax()), allowed)
        return found

    def _error_shares(self) -> np.ndarray:
        errors = matching_columns(self.table.names, _ERRORS)
        key = min(
            errors or matching_columns(self.table.names, _SUCCESSES), key=lambda key: "pct" not in key, default=None
        )
        if key is None:
            return self.nothing
        self.used.append(key)
        cells = self.table.column_text(key)
        values = self.table.parse_numeric_cells(key, [cell.removesuffix("%").strip() for cell in cells], 1.0)
        if "pct" in key or "percent" in key or any(cell.endswith("%") for cell in cells):
            shares = values / 100.0
        else:
            shares = self._shares_without_unit(key, values)
        if (shares > 1.0).any():
            raise self.table.cell_error(key, int((shares > 1.0).argmax()), "must not be more than all requests")
        return np.asarray(shares if errors else 1.0 - shares)

    def _shares_without_unit(self, key: str, values: np.ndarray) -> np.ndarray:
        name, filled = self.table.names[key], values[~np.isnan(values)]
        if not filled.any() or re.search("ratio|share|fraction", key):
            return values
        if "rate" in key and filled.max() <= 1.0:
            self.notes.append(f"{name} is read as a share from 0 to 1; name it errors_pct if it is in percent.")
            return values
        count = np.where(
            np.isnan(self.count) & ("count" in key), self.rate_per_s * self.times_s["duration_s"], self.count
        )
        if "rate" not in key and (filled == np.round(filled)).all() and (count[~np.isnan(values)] > 0.0).all():
            return np.asarray(values / count)
        raise DsimError(
            f"column {name}: may be a count, a percentage or a share; rename it to {name}_pct or {name}_share "
            "(from 0 to 1), or add a column named requests with the number of all requests"
        )

    def stage_from_row(self, row: int, source: str) -> Stage:
        def cell(values: np.ndarray) -> float | None:
            return None if math.isnan(values[row]) else float(values[row])

        rate_per_s, users, throughput_per_s = map(cell, (self.rate_per_s, self.users, self.throughput_per_s))
        if not users and not rate_per_s:
            key = self.rate_key or self.users_key or self.used[0]
            raise self.table.cell_error(key, row, "must be above 0; each row needs a rate or a number of users")
        if users and users != round(users):
            raise self.table.cell_error(self.users_key or "", row, "must be a whole number of users")
        latencies_s = {q: value for q, values in self.latencies_s.items() if (value := cell(values))}
        mean_s, error_share = latencies_s.pop(_MEAN, None), cell(self.error_share)
        think_s = cell(self.times_s["think_s"])
        if users and throughput_per_s is None and rate_per_s:
            throughput_per_s = rate_per_s * (1.0 - (error_share or 0.0))
        if users and think_s is None:
            think_s = self._infer_think_time_s(users, throughput_per_s, error_share, mean_s, latencies_s.get(0.5))
        if not (latencies_s or mean_s) and throughput_per_s is None and error_share is None:
            raise DsimError(f"line {self.table.lines[row]}: has no latency, throughput or errors; remove the row")
        count, duration_s = cell(self.count), cell(self.times_s["duration_s"])
        return Stage(
            source=source,
            duration_s=duration_s or (count / rate_per_s if count and rate_per_s else None),
            rate_per_s=None if users else rate_per_s,
            users=round(users) if users else None,
            think_s=(think_s or 0.0) if users else 0.0,
            throughput_per_s=throughput_per_s,
            count=round(count) if count else None,
            mean_s=mean_s,
            quantiles_s=latencies_s,
            error_share=error_share,
            timeout_s=cell(self.times_s["timeout_s"]) or None,
        )

    def _infer_think_time_s(
        self, users: float, per_s: float | None, error_share: float | None, mean_s: float | None, p50_s: float | None
    ) -> float:
        if per_s and (error_share or 0.0) < 1.0:
            requests_per_s = per_s / (1.0 - (error_share or 0.0))
            if mean_s:
                return think_time_s(users, requests_per_s, mean_s)
            if p50_s:  # the mean is usually above the median, so only a clear difference is think time
                think_s = think_time_s(users, requests_per_s, 1.1 * p50_s)
                return think_s if think_s > 0.5 * p50_s else 0.0
        note = "users are assumed to have no think time; add a column named think_s if they do."
        self.notes += [] if note in self.notes else [note]
        return 0.0
