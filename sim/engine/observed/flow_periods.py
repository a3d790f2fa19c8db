"""The measurements of a run's flows by period, traffic class and region. Any set of them merges into a `Scope`."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import product

import numpy as np

from sim.core.names import FlowName, RegionalUsers
from sim.engine.observed.period_table import CLIENT_OUTCOMES, COUNTS, UNSENT, FlowPeriods, SeriesKey
from sim.engine.observed.run import Counts, LatencyStats, Run, Scope, combine_scopes, span_name
from sim.kernel.state.period_tables import BLOCK_BINS, MERGED_BINS

RESOLUTION = 0.5 / BLOCK_BINS + 0.5 / (BLOCK_BINS * MERGED_BINS)
"""The largest relative error of a percentile from these histograms."""


def merged_scope(table: FlowPeriods, series: Iterable[int], periods: np.ndarray, name: str = "") -> Scope:
    """Merge some series over the periods of a boolean mask. Of the latency, it has the mean and the histogram."""
    series = list(series)
    cells = table.cells_of(series, periods)
    counts = dict(zip(COUNTS, table.counts[cells].sum(axis=0).tolist(), strict=True))
    outcomes = {outcome: counts[outcome] for outcome in CLIENT_OUTCOMES}
    ok, unfinished = counts["ok"], counts["unfinished"]
    cohort = Counts(sum(outcomes.values()) + unfinished, outcomes, unfinished, counts["good"])

    entries = table.bins_of(cells)
    histogram = np.bincount(table.bins[entries], table.bin_counts[entries]).astype(np.int64)
    occupied = np.flatnonzero(histogram)
    middles = np.where(occupied > 0, occupied * MERGED_BINS + MERGED_BINS // 2, 0).astype(np.int32)  # bin 0 means 0 s
    mean_s = float(table.latency_total_s[cells].sum()) / ok if ok else np.nan
    latency = LatencyStats(ok, mean_s, np.nan, np.nan, np.nan, middles, histogram[occupied])

    length_s = float(table.lengths_s[periods].sum()) or np.nan
    kind = table.keys[series[0]].kind if series else "source"
    return Scope(kind, name, cohort, cohort, latency, counts["ended_ok"] / length_s, counts["ended_good"] / length_s)


def totals_by_period(table: FlowPeriods, series: Sequence[int], work: Sequence[int]) -> dict[str, np.ndarray]:
    """Return the sums of some series and of some `work_keys` in each period: `COUNTS`, `offered`, `latency_total_s` and
    the entries of `Scope.work` that were recorded. `offered` includes the requests that hung users did not send."""
    cells = table.cells_of(series, np.ones(len(table.lengths_s), bool))
    columns = dict(zip(COUNTS, table.counts[cells].T, strict=True), latency_total_s=table.latency_total_s[cells])
    totals: dict[str, np.ndarray] = {
        name: np.bincount(table.period[cells], own, len(table.lengths_s)) for name, own in columns.items()
    }
    for name, values in table.work.items():
        own = values[:, work]
        totals[name] = own.max(axis=1, initial=0.0) if name == "backlog_s" else own.sum(axis=1)
    totals["offered"] = sum((totals[outcome] for outcome in CLIENT_OUTCOMES), totals["unfinished"])
    totals["offered"] = totals["offered"] + totals.get(UNSENT, 0.0)
    return totals


def users_scope(table: FlowPeriods, source: str, region: str | None, span: tuple[float, float] | None) -> Scope | None:
    """Return the requests of a traffic class, from one region or from all; None without complete measurements.

    A `span` selects the periods whose middle it contains, and so the requests that began in it.
    """

    def own(keys: Sequence[SeriesKey]) -> list[int]:
        requests = ((number, key) for number, key in enumerate(keys) if (key.kind, key.source) == ("request", source))
        return [number for number, key in requests if region in (None, key.region)]

    if not table.has_all_latencies:
        return None
    start_s, end_s = span or (0.0, np.inf)
    middles_s = table.edges_s[:-1] + table.lengths_s / 2.0
    periods = (start_s <= middles_s) & (middles_s < end_s)
    scope = merged_scope(table, own(table.keys), periods, source)
    scope.unasked = merged_work(table, own(table.work_keys), periods).get(UNSENT, 0.0)
    return scope


def regional_scope(run: Run, reference: str, span: tuple[float, float] | None = None) -> Scope | None:
    """Return the requests of `CLASS.REGION`, or None if the run has no complete measurements of its users."""
    source, region = RegionalUsers.parse(reference)
    return users_scope(run._flow_periods, source, region, span) if run._flow_periods else None


def span_scopes(table: FlowPeriods | None, sources: Sequence[str], spans: Iterable[tuple[float, float]]) -> list[Scope]:
    """Return the requests of each traffic class that began in each span that a claim names."""
    scopes = []
    for span, source in product(spans, sources):
        found = (table and users_scope(table, source, None, span)) or no_requests()
        scopes.append(
            replace(found, kind="span", name=span_name(source, span), attempts={"sent": found.cohort.offered})
        )
    return scopes


def no_requests() -> Scope:
    return replace(combine_scopes([]), cohort=Counts(0, {"ok": 0}, 0, 0))


def merged_work(table: FlowPeriods, flows: list[int], periods: np.ndarray) -> dict[str, float]:
    """Return `Scope.work` for some of `work_keys`, over the periods of a boolean mask."""
    work = {"backlog_s": 0.0}
    for name, values in table.work.items():
        chosen = values[periods][:, flows]
        work[name] = float(chosen.max(initial=0.0) if name == "backlog_s" else chosen.sum())
    return work


def job_scopes_by_source(run: Run) -> dict[FlowName, dict[str, Scope]]:
    """Return the jobs of each flow by the traffic class that has caused them, or "" for none.

    The result is empty for a run that has no measurements by period.
    """
    table = run._flow_periods
    if table is None or not table.has_all_latencies:
        return {}
    series: dict[FlowName, dict[str, list[int]]] = {}
    for number, key in enumerate(table.keys):
        if key.kind == "flow" and key.flow:
            series.setdefault(key.flow, {}).setdefault(key.source, []).append(number)
    always = np.ones(len(table.lengths_s), bool)
    return {
        flow: {source: merged_scope(table, numbers, always, str(flow)) for source, numbers in by_source.items()}
        for flow, by_source in series.items()
    }
