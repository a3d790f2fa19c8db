"""Convert the kernel's counters into the measurements of a run."""

from operator import itemgetter
from typing import Any

import numpy as np

from sim.engine.observed.run import Counts, Gauge, LatencyStats, Scope
from sim.engine.recording.flows import delivery_counts, work_by_flow
from sim.engine.recording.observe import MetricsObserver, Totals
from sim.engine.recording.scopes import CombinedGrouping
from sim.engine.tables.histograms import NO_BINS, SparseHistogramReader
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import ALL, CAUSES, COHORT, OK, OUTCOMES

CLIENT_CODES = range(OUTCOMES.index("killed"))
SERVER_CODES = [OUTCOMES.index(name) for name in ("ok", "error", "shed", "refused", "lost", "killed", "cancelled")]
_server_outcomes = itemgetter(*SERVER_CODES)
_SERVER_NAMES = _server_outcomes(OUTCOMES)
CALL_KINDS = ("source", "request", "call")
CLIENT_KINDS = (*CALL_KINDS, "done", "delivery", "flow")
INTERNAL_KINDS = ("endpoint", "service", "instance", "node")
"""A brief run keeps no histograms for these. It keeps those of calls, from which the accounting finds causes."""
EDGE_COUNTERS = ("attempt", "started", "cause", "hits", "joined", "opened", "dropped")


def collect_scopes(tables: KernelTables, observer: MetricsObserver, *, is_brief: bool = False) -> list[Scope]:
    """Return the measurements of every measured object (traffic class, service, call and so on), ordered by kind. With
    `is_brief`, omit the latency histograms of servers."""
    grouping = CombinedGrouping(observer.stat_groupings)
    stats = tables.state["stat"][: len(tables.endpoint_rows) + len(tables.edges)]
    offered, good = (grouping.reduce_rows(np.add, stats[name]).tolist() for name in ("offered", "good"))
    outcomes = grouping.reduce_rows(np.add, stats["outcome"]).swapaxes(1, 2).tolist()
    latencies = _latency_stats(stats, grouping, SparseHistogramReader(tables.bins, stats), is_brief=is_brief)
    rates = _measured_rates(grouping, observer.at_warmup, observer.at_end)
    edges = _edge_counters(tables, grouping)
    scopes, work = [], work_by_flow(tables)
    for index, (kind, name) in enumerate(grouping.objects):
        is_client = kind in CLIENT_KINDS
        cohort, total = (
            _build_counts(offered[index][part], outcomes[index][part], good[index][part], is_client)
            for part in (COHORT, ALL)
        )
        throughput_per_s, goodput_per_s = rates[index]
        scope = Scope(kind, name, cohort, total, latencies[index], throughput_per_s, goodput_per_s)
        scope.work = work.get((kind, name), {})
        if kind == "queue":
            scope.attempts = _queue_counts(tables, observer, name)
        elif is_client and kind != "flow":
            scope.attempts = _attempt_counts(edges["started"][index], edges["attempt"][index])
        if kind in CALL_KINDS:
            scope.causes = {key: n for key, n in zip(CAUSES, edges["cause"][index], strict=True) if n}
            scope.connections = {key: n for key in ("opened", "dropped") if (n := edges[key][index])}
            if edges["caches"][index]:
                scope.cached = {key: edges[key][index] for key in ("hits", "joined")}
        scopes.append(scope)
    return scopes


def _edge_counters(tables: KernelTables, grouping: CombinedGrouping) -> dict[str, list[Any]]:
    """Return the counters of the call edges summed by measured object, and how many of its edges have `caches`."""
    served, edges = len(tables.endpoint_rows), tables.state["edge"][: len(tables.edges)]
    columns = {name: edges[name] for name in EDGE_COUNTERS} | {"caches": (edges["cache"] >= 0) | (edges["asks"] > 0)}
    sums = {}
    for name, values in columns.items():
        by_row = np.zeros((served + len(edges), *values.shape[1:]), np.int64)
        by_row[served:] = values
        sums[name] = grouping.reduce_rows(np.add, by_row).tolist()
    return sums


def _measured_rates(grouping: CombinedGrouping, before: Totals, after: Totals) -> list[list[float]]:
    """Return each measured object's throughput and goodput per second over the measured interval."""
    elapsed = after.time_s - before.time_s
    scale = 1.0 / elapsed if elapsed > 0.0 else np.nan
    ok = after.flow["outcome"][:, OK] - before.flow["outcome"][:, OK]
    good = after.flow["good"] - before.flow["good"]
    rates: list[list[float]] = (grouping.reduce_rows(np.add, np.array([ok, good]).T) * scale).tolist()
    return rates


def _build_counts(offered: int, by_code: list[int], good: int, is_client: bool) -> Counts:
    if is_client:
        outcomes = dict(zip(OUTCOMES[: len(CLIENT_CODES)], by_code, strict=False))
    else:
        outcomes = dict(zip(_SERVER_NAMES, _server_outcomes(by_code), strict=True))
    ended = sum(by_code)
    assert sum(outcomes.values()) == ended, (
        "requests were counted with an outcome code that this kind of scope does not report"
    )
    return Counts(offered, outcomes, offered - ended, good)


def _latency_stats(
    stats: Any, grouping: CombinedGrouping, histograms: SparseHistogramReader, *, is_brief: bool
) -> list[LatencyStats]:
    """Return the latency statistics of each measured object: its histogram, and the moments pooled over its table rows
    (Chan, Golub & LeVeque 1983)."""
    n, rows = stats["outcome"][:, OK, COHORT], grouping.rows
    used = n > 0
    offset = np.divide(stats["total"], n, out=np.zeros(len(n)), where=used)
    means = stats["shift"] + offset
    spread = stats["square_total"] - n * offset**2
    count = grouping.reduce_rows(np.add, n)
    with np.errstate(invalid="ignore"):
        mean = grouping.sum_members((n * means)[rows]) / count
        squares = grouping.sum_members(spread[rows] + n[rows] * (means[rows] - mean[grouping.scopes]) ** 2)
    minimum = grouping.reduce_rows(np.minimum, np.where(used, stats["minimum"], np.inf), np.inf)
    maximum = grouping.reduce_rows(np.maximum, np.where(used, stats["maximum"], -np.inf), -np.inf)
    moments = np.array([mean, squares, minimum, maximum]).T.tolist()
    found = []
    for (kind, _), scope_rows, total, (mean_s, squares_s2, min_s, max_s) in zip(
        grouping.objects, grouping.rows_by_scope(), count.tolist(), moments, strict=True
    ):
        bins = NO_BINS if is_brief and kind in INTERNAL_KINDS else histograms.sum_rows(scope_rows)
        if total:
            variance_s2 = squares_s2 / (total - 1) if total > 1 else np.nan
            found.append(LatencyStats(total, mean_s, variance_s2, min_s, max_s, *bins))
        else:
            found.append(LatencyStats(0, np.nan, np.nan, np.nan, np.nan, *bins))
    return found


def _attempt_counts(started: int, by_code: list[int]) -> dict[str, int]:
    ended = {OUTCOMES[code]: by_code[code] for code in CLIENT_CODES}
    return {"started": started, **ended, "unfinished": started - sum(ended.values())}


def _queue_counts(tables: KernelTables, observer: MetricsObserver, queue: str) -> dict[str, int]:
    """Return a queue's counters. Its order is also counted without the drain, whose length depends on other work."""
    counts, earlier = delivery_counts(tables, queue), observer.deliveries_at_end.get(queue, {})
    if "out_of_order" in earlier:
        counts |= {f"{name}_before_drain": earlier[name] for name in ("out_of_order", "deliveries")}
    return counts


def collect_capacities(observer: MetricsObserver) -> dict[str, dict[str, float]]:
    """Return the capacity of each gauge, by its kind and its name."""
    return {
        grouping.kind: dict(zip(grouping.names, map(float, capacities), strict=True))
        for grouping, capacities in observer.place_groupings
    }


def collect_gauges(observer: MetricsObserver) -> list[Gauge]:
    """Return the time-averaged metrics of instances and nodes over the measured interval."""
    before, after = observer.at_warmup, observer.at_end
    elapsed = after.time_s - before.time_s
    places = CombinedGrouping([grouping for grouping, _ in observer.place_groupings])
    capacities = [capacity for _, of_kind in observer.place_groupings for capacity in of_kind.tolist()]
    areas = ("in_system", "queue", "busy", "throttled", "held_excess")
    grown = np.array([places.sum_members((after.areas[area] - before.areas[area])[places.rows]) for area in areas])
    means = (grown / elapsed if elapsed > 0.0 else grown * np.nan).T.tolist()
    found = []
    kind: Any
    for (kind, name), capacity, (in_system, queue, busy, throttled, held_excess) in zip(
        places.objects, capacities, means, strict=True
    ):
        if kind == "queue":  # a queue's third integral is the age of its oldest message
            busy = max(in_system - queue + held_excess, 0.0)
        throttled_share = throttled if kind == "instance" and elapsed > 0.0 else 0.0
        found.append(Gauge(kind, name, in_system, queue, busy, busy / capacity, throttled_share))
    return found
