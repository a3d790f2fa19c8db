"""Time series of a run for the page: for all traffic, and for each cell of the layout."""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from sim.core.names import Endpoint
from sim.engine.observed.control_plane import Span
from sim.engine.observed.flows import CallFlow, call_flows
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.experiment.selection.levels import (
    busy_shares,
    queue_names,
    queued_requests,
    requests_in_flight,
    unfinished_messages,
    waiting_messages,
)
from sim.ui.page.content.structure import SystemLayout

Figures = dict[str, Any]
DIGITS = 3
DECIMALS = 2
"""Number of decimals for the values in the machine diagram's cells, which gives hundredths of a request and whole
percents of utilization."""
INFINITE = -1
"""Marks a quantile that falls among failed requests, which count as infinitely slow."""


def traffic_series(windows: Series, window_s: float) -> Figures:
    """Return the arrivals, outcomes and latency quantiles of all traffic per window; `each` has the arrivals by class.

    With several classes, the quantiles are those of all their requests together, as in the headline.
    """
    sources = next((block for block in windows.blocks if block.kind == "source"), None)
    if sources is None or not sources.names:
        nothing: Figures = {name: [0 if name in _COUNTS else None] * len(windows) for name in (*_COUNTS, *_QUANTILES)}
        return {"starts_s": round_for_json(windows.start_s), "window_s": window_s, **nothing, "each": {}}
    columns = sources.columns
    p50_s, p99_s = _latency_quantiles(columns)
    counts = {
        "offered": columns["offered"],
        "good": columns["good"],
        "late": columns["ok"] - columns["good"],
        "failed": columns["failed"],
    }
    return {
        "starts_s": round_for_json(windows.start_s),
        "window_s": window_s,
        **{name: np.sum(values, axis=1).astype(int).tolist() for name, values in counts.items()},
        "p50_s": round_for_json(p50_s),
        "p99_s": round_for_json(p99_s),
        "each": dict(zip(sources.names, columns["offered"].T.astype(int).tolist(), strict=True)),
    }


_COUNTS, _QUANTILES = ("offered", "good", "late", "failed"), ("p50_s", "p99_s")


def _latency_quantiles(columns: Mapping[str, np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Return the p50 and the p99 of all traffic by window. The median of a single request is its latency.

    Runs that have quantiles only by class show the slowest class, and no p99 below its median.
    """
    p50_s, p99_s = (np.fmax.reduce(columns.get(f"all_{name}", columns[name]), axis=1) for name in _QUANTILES)
    ok, failed = columns["ok"].sum(axis=1), columns["failed"].sum(axis=1)
    alone_s = np.where(ok == 1, np.fmax.reduce(columns["latency_mean_s"], axis=1), math.inf)
    return np.where(ok + failed == 1, alone_s, p50_s), np.where(p99_s < p50_s, math.nan, p99_s)


def successes_per_window(run: Run) -> list[int]:
    """Return the number of requests that succeeded in time in each window."""
    counts: list[int] = traffic_series(run.windows, 0.0)["good"]
    return counts


def call_flow_series(run: Run) -> list[Figures]:
    """Return the calls and failures per window for each arrow of the diagram."""
    return [
        {"from": flow.caller, "to": flow.callee, "by_source": flow.by_source, "tries": round(flow.tries)}
        | {"calls": flow.calls.tolist(), "failed": flow.failed.tolist()}
        | _failure_series(flow)
        for flow in call_flows(run)
    ]


def _failure_series(flow: CallFlow) -> Figures:
    """Return the calls that `ended` in each window if any failed, and the `attempts` if any call had several."""
    series = {}
    if flow.failed.any():
        series["ended"] = (flow.failed + flow.succeeded).tolist()
    if np.any(flow.attempts > flow.calls):
        series["attempts"] = np.asarray(flow.attempts).tolist()
    return series


def service_latencies(run: Run) -> dict[str, list[float | None]]:
    """Return the mean latency of the successful requests at each service, per window."""
    return mean_latencies(run, "service")


def mean_latencies(run: Run, kind: str) -> dict[str, list[float | None]]:
    """Return the mean latency of the successful requests of each scope of a kind, such as `source`, per window."""
    return {name: round_for_json(own["latency_mean_s"]) for name, own in run.windows.columns_of_kind(kind)}


def cell_series(
    run: Run, system: SystemLayout, out: Mapping[str, Sequence[Span]], *, outline: Outline | None = None
) -> Figures:
    """Return each cell's requests in flight, queued requests and utilization per window.

    Args:
        out: the spans in which each instance was down or off; utilization counts only running instances.
        outline: with it, utilization counts only the cores that a scheduler can use.
    """
    cell_of = {name: number for number, cell in enumerate(system.cells) for name in cell.instances}
    present, waiting, busy, running = np.zeros((4, len(system.cells), len(run.windows)))
    names, cells = list(cell_of), list(cell_of.values())
    np.add.at(present, cells, requests_in_flight(run, names))
    np.add.at(waiting, cells, queued_requests(run, names))
    np.add.at(busy, cells, busy_shares(run, names, outline))
    for name, cell in cell_of.items():
        running[cell] += 1.0 - (share_within(run, out[name]) if name in out else 0.0)
    broker_of = {column.name: number for number, column in enumerate(system.columns) if column.kind == "queue"}
    first_of = {cell.column: number for number, cell in reversed([*enumerate(system.cells)])}
    for queue in queue_names(run):
        cell = first_of[broker_of[Endpoint.parse(queue).service]]
        present[cell] += unfinished_messages(run, queue)
        waiting[cell] += waiting_messages(run, queue)
    utilization = np.minimum(busy / np.maximum(running, 0.01), 1.0)
    return {"present": _rounded_lists(present), "waiting": _rounded_lists(waiting), "busy": _rounded_lists(utilization)}


def share_within(run: Run, spans: Iterable[Span]) -> np.ndarray:
    """Return the fraction of each window that lies within the spans."""
    start_s = run.windows.start_s
    end_s = np.append(start_s[1:], max(run.end_s, start_s[-1] + 1e-9)) if len(start_s) else start_s
    within_s = np.zeros(len(start_s))
    for from_s, to_s in spans:
        within_s += np.maximum(np.minimum(end_s, to_s) - np.maximum(start_s, from_s), 0.0)
    share: np.ndarray = within_s / (end_s - start_s)
    return share


def _rounded_lists(values: np.ndarray) -> list[list[float]]:
    """Return the rounded values as one list per cell."""
    lists: list[list[float]] = np.round(values, DECIMALS).tolist()
    return lists


def round_for_json(values: np.ndarray) -> list[float | None]:
    """Round values to a few significant digits, with None for nan and `INFINITE` for infinity."""
    return [
        None if math.isnan(value) else INFINITE if math.isinf(value) else float(f"{value:.{DIGITS}g}")
        for value in values.tolist()
    ]
