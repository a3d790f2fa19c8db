"""Read a plain CSV file with one row for each request: its time, its latency, and optionally its status."""

import re
from collections.abc import Sequence

import numpy as np

from sim.importers.loadtests.columns import (
    durations_s,
    find_unique_column,
    matching_columns,
    split_unit,
    unread_columns_note,
)
from sim.importers.loadtests.plain_stages import USERS, is_header_of_stages
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, Text, with_notes
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import CsvTable, find_header, read_batches

_START = r"t|ts|at|time|time_?stamp|date_?time|offset|(start|started|sent|send)(_at|_time)?"
_END = r"(end|ended|finished|completed)(_at|_time)?"
_LATENCY = r"|latency|duration|elapsed|rt|rtt|took|(response|request)_?(time|duration)"
_STATUS = r"(http_|response_)?(status|code|status_code)|ok|success|result|outcome"
_SUCCESSES = ("ok", "true", "yes", "success", "succeeded", "pass", "passed")
_FAILURES = ("", "false", "no", "error", "err", "fail", "failed", "failure", "timeout", "refused", "reset")


def is_csv(head: str) -> bool:
    """Return whether a file begins like a table of requests."""
    return find_header(head, _is_header) is not None


def _is_header(keys: Sequence[str]) -> bool:
    has_time = matching_columns(keys, f"{_START}|{_END}", has_unit=True)
    return bool(has_time and matching_columns(keys, _LATENCY, has_unit=True)) and not is_header_of_stages(keys)


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of a CSV file with one row per request."""
    dropped = DroppedRows()
    batches, notes = zip(
        *(_request_columns(table, source) for table in read_batches(text, _is_header, dropped)), strict=True
    )
    start_s, latency_s, is_ok, users, rejected = map(np.concatenate, zip(*batches, strict=True))
    del batches
    stages = cut_into_stages(LoadTestRequests(start_s, latency_s, is_ok, users if len(users) else None), source)
    return dropped.report(with_notes(mark_rate_limited(stages, rejected.sum()), *notes[0]), source)


def _request_columns(table: CsvTable, source: str) -> tuple[tuple[np.ndarray, ...], tuple[str, ...]]:
    """Return the start, latency, success and users of each request, the counts of status 429, and the notes."""
    start = find_unique_column(table, _START, "the time of a request", has_unit=True)
    time = start or find_unique_column(table, _END, "the end of a request", has_unit=True)
    latency = find_unique_column(table, _LATENCY, "the latency", has_unit=True)
    assert time is not None and latency is not None
    statuses, users = matching_columns(table.names, _STATUS), find_unique_column(table, USERS, "the number of users")
    is_ok = np.ones(len(table.rows), np.bool_)
    for status in statuses:
        is_ok &= _success_mask(table, status)
    latency_s = durations_s(table, latency)
    if (missing := np.isnan(latency_s) & is_ok).any():
        raise table.cell_error(latency, int(missing.argmax()), "must be the latency of this successful request")
    latency_s, time_s = np.nan_to_num(latency_s), table.time_column_s(time, split_unit(time)[1])
    active = table.numeric_column(users, is_required=True) if users else np.zeros(0)
    notes = unread_columns_note(table, [time, latency, users, *statuses], source)
    if not statuses:
        notes += (f"{source} has no column named status, so all its requests count as successful.",)
    rejected = np.array([table.column_text(status).count("429") for status in statuses])
    return (time_s if start else time_s - latency_s, latency_s, is_ok, active, rejected), notes


def _success_mask(table: CsvTable, key: str) -> np.ndarray:
    written = table.column_text(key)
    normalized = {cell: re.sub(r"[.,]0+$", "", cell.lower()) for cell in set(written)}
    cells = [normalized[cell] for cell in written]
    is_flag = key in ("ok", "success")
    verdicts = {}
    for cell in dict.fromkeys(cells):
        if cell in _SUCCESSES or re.match(r"[23]\d\d\b", cell) or (is_flag and cell == "1"):
            verdicts[cell] = True
        elif cell in _FAILURES or re.match(r"([145]\d\d|0+|-1)\b", cell):
            verdicts[cell] = False
        else:
            raise table.cell_error(key, cells.index(cell), "must be an HTTP status, ok, error or timeout")
    if set(cells) == {""}:
        raise table.cell_error(key, 0, "the whole column is empty; fill it in or remove it")
    if not is_flag and set(cells) == {"0"}:
        raise table.cell_error(key, 0, "0 may be gRPC's OK or a failed connection; write ok or error")
    return np.array([verdicts[cell] for cell in cells])
