"""Read the CSV files that Locust writes with `--csv`. Source: the output of Locust 2.48.0.

Users wait for each response, so its stages are closed, and the think time follows from Little's law. The percentiles
in the history cover the whole test so far. A stage therefore takes its throughput and mean latency from the
differences of the totals, and has percentiles only if it is nearly all of the test so far. With
`--csv-full-history` they cover only the last seconds (`use_current` in `locust/stats.py`), so only the total median
is used.
"""

import re
import sys
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.locust_events import EndpointHistory, EventCounts, StageWithoutTimers, row_types
from sim.importers.loadtests.requests import FEWEST_REQUESTS, MIN_REQUESTS
from sim.importers.loadtests.rows import DroppedRows, Text
from sim.importers.loadtests.segments import MIN_BINS, steady_user_count_periods
from sim.importers.loadtests.stage import QUANTILES, Stage, drop_latencies_if_many_failed, think_time_s
from sim.importers.loadtests.table import CsvTable, find_header, read_batches, read_table

_HISTORY_BATCH_ROWS = 1000
"""The rows are wide, and larger batches do not fit the processor's cache."""
TOTALS_ONLY = "does not say how many users ran, so it is taken as one steady rate; give the _stats_history.csv too."


def is_history(head: str) -> bool:
    """Return whether a file begins like `_stats_history.csv`."""
    return find_header(head, _is_history_header) is not None


def is_statistics(head: str) -> bool:
    """Return whether a file begins like `_stats.csv`."""
    return find_header(_with_current_names(head), _is_statistics_header) is not None


def _with_current_names(text: str) -> str:
    """Rename the columns and the last row that Locust wrote before version 1."""
    text = text.replace("# requests", "Request Count", 1).replace("# failures", "Failure Count", 1)
    return re.sub(r'(?m)^"?None"?,"?Total"?,', ",Aggregated,", text)


def is_error_list(head: str) -> bool:
    """Return whether a file begins like `_failures.csv` or `_exceptions.csv`, which have no stages."""
    return head.startswith(("Method,Name,Error,Occurrences", "Count,Message,Traceback,Nodes"))


def _read_error_list(text: str, source: str) -> list[Stage]:
    """Return no stages: the statistics already count these errors."""
    return []


def _is_history_header(keys: Sequence[str]) -> bool:
    return {"timestamp", "user_count", "name", "total_request_count"} <= set(keys)


def _is_statistics_header(keys: Sequence[str]) -> bool:
    return {"name", "request_count", "failure_count", "requests_per_s"} <= set(keys)


def _aggregated_rows(table: CsvTable) -> CsvTable:
    rows = table.filter_rows([name.lower() == "aggregated" for name in table.column_text("name")])
    if not rows.rows:
        raise DsimError("has no row named Aggregated; give the file as Locust wrote it")
    return rows


def _percentiles_s(table: CsvTable, row: int) -> dict[float, float]:
    values = {q: table.numeric_column(key, 1e-3)[row] for q in QUANTILES if (key := f"{100 * q:g}_pct") in table}
    return {q: float(value) for q, value in values.items() if value > 0.0}


def _total_median_s(table: CsvTable, row: int) -> dict[float, float]:
    key = "total_median_response_time"
    median_s = float(table.numeric_column(key, 1e-3)[row]) if key in table else 0.0
    return {0.5: median_s} if median_s > 0.0 else {}


def read_statistics(text: str, source: str) -> list[Stage]:
    """Read Locust's `_stats.csv`, and return the whole test as one open-loop stage (a steady load with its
    measurements)."""
    table = read_table(_with_current_names(text), _is_statistics_header)
    totals = _aggregated_rows(table)
    stage = _sum_of_rows(replace(totals, rows=totals.rows[-1:], lines=totals.lines[-1:]), source)
    if stage.error_share and '"None","Total"' in text:
        raise DsimError("is from a Locust before version 1, whose request count may omit failures; use a later one")
    events, types = EventCounts(), row_types(table)
    events.add(types, table.column_text("name"), table.numeric_column("request_count"))
    if timers := events.timers():
        requests = table.filter_rows([bool(kind) and kind not in timers for kind in types])
        stage = StageWithoutTimers(**vars(_sum_of_rows(requests, source)), aggregated=stage)
    return events.report([drop_latencies_if_many_failed(stage)], source)


def _sum_of_rows(table: CsvTable, source: str) -> Stage:
    """Return the stage that rows of `_stats.csv` add up to. The percentiles of several rows cannot be combined."""
    counts, failures, rates_per_s, means_ms = (
        table.numeric_column(key, is_required=True)
        for key in ("request_count", "failure_count", "requests_per_s", "average_response_time")
    )
    count, per_s = float(counts.sum()), float(rates_per_s.sum())
    if not count or not per_s:
        raise DsimError("has no requests; was the test stopped before its first request?")
    error_share = float(failures.sum()) / count
    return Stage(
        source=source,
        duration_s=count / per_s,
        rate_per_s=per_s,
        throughput_per_s=per_s * (1.0 - error_share),
        count=round(count),
        mean_s=float(counts / count @ means_ms) / 1000.0,
        quantiles_s=_percentiles_s(table, 0) if len(counts) == 1 else {},
        error_share=error_share,
        notes=(f"{source} {TOTALS_ONLY}",),
        summary_tool="locust",
    )


def read_history(text: Text, source: str) -> list[Stage]:
    """Read Locust's `_stats_history.csv`, and return one closed-loop stage for each period with a steady number of
    users."""
    dropped = DroppedRows()
    table, is_full_history, endpoints = _history_totals(text, dropped)
    unused = len(table.rows)
    time_s = table.time_column_s("timestamp")
    order = np.argsort(time_s, kind="stable")
    users, count, failures, mean_ms = (
        table.numeric_column(key, is_required=True)[order]
        for key in ("user_count", "total_request_count", "total_failure_count", "total_average_response_time")
    )
    if timers := endpoints.events.timers():
        count, failures, mean_ms = endpoints.remove_timers(time_s[order], [count, failures, mean_ms])
    time_s, stages = time_s[order] - time_s.min(), []
    periods = steady_user_count_periods(users)
    is_ramp = not any(end - first > MIN_BINS and np.ptp(count[first:end]) >= MIN_REQUESTS for first, end in periods)
    for first, end in [(0, int(np.argmax(count)) + 1)] if is_ramp else periods:
        last = end - 1
        first += int(np.argmin(count[first:end]))  # --reset-stats starts the totals again after the ramp-up
        requests, duration_s = count[last] - count[first], float(time_s[last] - time_s[first])
        is_short = (
            requests < FEWEST_REQUESTS
            if is_ramp
            else last - first < MIN_BINS or requests < MIN_REQUESTS or not users[last]
        )
        if is_short or duration_s <= 0.0:
            continue
        error_share = float(np.clip((failures[last] - failures[first]) / requests, 0.0, 1.0))
        mean_s = float(count[last] * mean_ms[last] - count[first] * mean_ms[first]) / requests / 1000.0
        active = float(users[first:end].mean())
        stage = Stage(
            source=f"{source}, {time_s[first]:.0f} to {time_s[last]:.0f} s",
            duration_s=duration_s,
            users=max(round(active), 1),
            think_s=think_time_s(active, float(requests) / duration_s, float(mean_s)),
            throughput_per_s=float(requests) * (1.0 - error_share) / duration_s,
            count=round(requests),
            mean_s=float(mean_s),
            error_share=error_share,
            notes=(f"{source} is too short to show a steady load, so its average is used.",) if is_ramp else (),
        )
        unused -= end - first
        if requests >= 0.9 * count[last] and not timers:
            read_quantiles_s = _total_median_s if is_full_history else _percentiles_s
            stage = replace(stage, quantiles_s=read_quantiles_s(table, int(order[last])))
        stages.append(drop_latencies_if_many_failed(stage))
    if not stages:
        raise DsimError(f"has no period of steady load with at least {MIN_REQUESTS} requests; test for longer")
    dropped["outside steady load"] += unused
    return endpoints.events.report(dropped.report(stages, source), source)


def _history_totals(text: Text, dropped: DroppedRows) -> tuple[CsvTable, bool, EndpointHistory]:
    """Return the rows named Aggregated, whether there are also rows for single endpoints, and those rows."""
    rows, lines, has_endpoints, endpoints = list[list[str]](), list[int](), False, EndpointHistory()
    for table in read_batches(text, _is_history_header, dropped, _HISTORY_BATCH_ROWS):
        names = table.column_text("name")
        totals = table.filter_rows([name.lower() == "aggregated" for name in names])
        dropped["unreadable"] += names.count("")
        has_endpoints |= len(totals.rows) + names.count("") < len(names)
        endpoints.add(table, names)
        rows += (list(map(sys.intern, row)) for row in totals.rows)  # Most cells repeat.
        lines += totals.lines
    return _aggregated_rows(replace(table, rows=rows, lines=lines)), has_endpoints, endpoints
