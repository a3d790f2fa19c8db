"""The measurements of a run's flows by period, traffic class and region. Any set of them merges into a `Scope`."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from sim.core.names import _FlowName, _RegionalUsers
from sim.engine.observed._period_table import CLIENT_OUTCOMES, COUNTS, FlowPeriods
from sim.engine.observed.run import Counts, LatencyStats, Run, Scope
from sim.kernel.state._period_tables import BLOCK_BINS, MERGED_BINS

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


def regional_scope(run: Run, reference: str, span: tuple[float, float] | None = None) -> Scope | None:
    """Return the requests of `CLASS.REGION`, or None if the run has no complete measurements of such users.

    A `span` selects the periods whose middle it contains, and so the requests that began in it.
    """
    table, (source, region) = run._flow_periods, _RegionalUsers.parse(reference)
    if table is None or not table.has_all_latencies:
        return None
    wanted = "request", source, region
    series = [number for number, key in enumerate(table.keys) if (key.kind, key.source, key.region) == wanted]
    start_s, end_s = span or (0.0, np.inf)
    middles_s = table.edges_s[:-1] + table.lengths_s / 2.0
    return merged_scope(table, series, (start_s <= middles_s) & (middles_s < end_s), reference) if series else None


def merged_work(table: FlowPeriods, flows: list[int], periods: np.ndarray) -> dict[str, float]:
    """Return `Scope.work` for some of `work_keys`, over the periods of a boolean mask."""
    work = {"backlog_s": 0.0}
    for name, values in table.work.items():
        chosen = values[periods][:, flows]
        work[name] = float(chosen.max(initial=0.0) if name == "backlog_s" else chosen.sum())
    return work


def job_scopes_by_source(run: Run) -> dict[_FlowName, dict[str, Scope]]:
    """Return the jobs of each flow by the traffic class that has caused them, or "" for none.

    The result is empty for a run that has no measurements by period.
    """
    table = run._flow_periods
    if table is None or not table.has_all_latencies:
        return {}
    series: dict[_FlowName, dict[str, list[int]]] = {}
    for number, key in enumerate(table.keys):
        if key.kind == "flow" and key.flow:
            series.setdefault(key.flow, {}).setdefault(key.source, []).append(number)
    always = np.ones(len(table.lengths_s), bool)
    return {
        flow: {source: merged_scope(table, numbers, always, str(flow)) for source, numbers in by_source.items()}
        for flow, by_source in series.items()
    }
