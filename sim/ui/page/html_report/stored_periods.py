"""The sums from which an HTML report computes the figures of any period, without a simulator."""

import math
from collections.abc import Iterator, Sequence

import numpy as np

from sim.answer.tables.resources import IDLE
from sim.core.compiled.histogram import bin_middles
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment import Results
from sim.experiment.selection.flows import FlowInRun, Users, period_edges_s
from sim.experiment.selection.series import Phase
from sim.experiment.selection.variant_resources import VariantResources
from sim.kernel.state.period_tables import MERGED_BINS
from sim.ui.page.content.flow_table import listed_flows
from sim.ui.page.content.table_data import Json
from sim.ui.page.content.time_series import round_for_json

MOST_RESOURCES = 12
BINS_PER_OCTAVE = 16
"""Stored histograms are this coarse, which puts a percentile within about 3 % of that of `Results.select`."""
MOST_BINS = 200_000
"""A variant with more occupied bins in all its periods stores no percentiles."""
COUNTS = ("offered", "ok", "good")


def stored_periods(results: Results, *, is_brief: bool) -> Json | None:
    """Return `StoredPeriods` of `protocol.ts` for a single variant, or None if its runs have no periods.

    With `is_brief`, percentiles and resources are left out.
    """
    if not (runs := [run for run in results.runs if run._flow_periods]):
        return None
    edges_s = _common_edges_s(runs)
    subjects = listed_flows(results)
    flows = [_flow_sums(runs, subject, edges_s) for subject in subjects]
    if not is_brief and all(run._flow_periods and run._flow_periods.has_all_latencies for run in runs):
        histograms = [_histograms(runs, subject, edges_s) for subject in subjects]
        if sum(len(period) for own in histograms for period in own) <= 2 * MOST_BINS:
            flows = [sums | {"histograms": own} for sums, own in zip(flows, histograms, strict=True)]
    return {
        "edges_s": edges_s.round(6).tolist(),
        "runs": len(runs),
        "bins_per_octave": BINS_PER_OCTAVE,
        "flows": flows,
        "resources": [] if is_brief else list(_utilizations(results, edges_s)),
    }


def _common_edges_s(runs: Sequence[Run]) -> np.ndarray:
    """Return the edges of the longest run's periods, without those of the faults that only some runs have then."""
    edges_s = period_edges_s(max(runs, key=lambda run: run.end_s))
    for run in runs:
        edges_s = edges_s[np.isin(edges_s, period_edges_s(run)) | (edges_s >= run.end_s)]
    return edges_s


def _common_periods(run: Run, edges_s: np.ndarray) -> np.ndarray:
    """Return the common period to which each period of a run belongs."""
    return np.asarray(edges_s.searchsorted(period_edges_s(run)[:-1], side="right") - 1)


def _flow_sums(runs: Sequence[Run], subject: TrafficClass | Flow, edges_s: np.ndarray) -> Json:
    periods = np.concatenate([_common_periods(run, edges_s) for run in runs])
    by_run = [FlowInRun(run, subject, Users()).by_period() for run in runs]

    def summed(name: str) -> np.ndarray:
        return np.bincount(periods, np.concatenate([own[name] for own in by_run]), len(edges_s) - 1)

    counts = {name: summed(name).round().astype(int).tolist() for name in COUNTS}
    total_s = [float(f"{one:.5g}") for one in summed("latency_total_s")]
    return {"name": str(subject), **counts, "latency_total_s": total_s}


def _histograms(runs: Sequence[Run], subject: TrafficClass | Flow, edges_s: np.ndarray) -> list[list[int]]:
    """Return for each period the occupied bins, as pairs of the step from the bin before and the count.

    Bin `n` has the latencies around 2 ** (n / BINS_PER_OCTAVE) nanoseconds.
    """
    by_period: list[list[tuple[np.ndarray, np.ndarray]]] = [[] for _ in edges_s[1:]]
    for run in runs:
        table = run._flow_periods
        assert table
        cells = table.cells_of(FlowInRun(run, subject, Users()).series, np.ones(len(table.lengths_s), bool))
        periods = _common_periods(run, edges_s)[table.period[cells]]
        for period in np.unique(periods).tolist():
            entries = table.bins_of(cells[periods == period])
            by_period[period].append((table.bins[entries], table.bin_counts[entries]))
    return [_coarse_histogram(*map(np.concatenate, zip(*own, strict=True))) if own else [] for own in by_period]


def _coarse_histogram(bins: np.ndarray, counts: np.ndarray) -> list[int]:
    latencies_ns = 1e9 * bin_middles()[bins.astype(int) * MERGED_BINS + MERGED_BINS // 2]
    coarse = np.bincount(np.rint(BINS_PER_OCTAVE * np.log2(np.maximum(latencies_ns, 1.0))).astype(int), counts)
    occupied = np.flatnonzero(coarse)
    pairs: list[int] = np.column_stack([np.diff(occupied, prepend=0), coarse[occupied]]).astype(int).ravel().tolist()
    return pairs


def _utilizations(results: Results, edges_s: np.ndarray) -> Iterator[Json]:
    """Yield the use and the capacity in each period, of the resources that were busiest in any of them."""
    variant = VariantResources(results, results.variants[0], Phase.between("", 0.0, math.inf))
    if not variant.runs:
        return
    found = []
    for usage in variant.usages([variant.windows.whole]):
        if usage.mean("utilization") >= IDLE and not usage.only_flushes:
            series = usage.utilization
            used, capacity = (_by_period(variant.runs, own, edges_s) for own in (series.amounts, series.bases))
            found.append((float((used / np.where(capacity > 0.0, capacity, np.inf)).max()), usage.name, used, capacity))
    for _, name, used, capacity in sorted(found, key=lambda entry: -entry[0])[:MOST_RESOURCES]:
        yield {"name": name, "used": round_for_json(used), "capacity": round_for_json(capacity)}


def _by_period(runs: Sequence[Run], by_window: Sequence[np.ndarray], edges_s: np.ndarray) -> np.ndarray:
    """Add up amounts by window over the runs, and divide them among the periods."""
    cumulative = (
        np.interp(edges_s, np.append(run.windows.start_s, run.end_s), np.append(0.0, np.cumsum(np.nan_to_num(own))))
        for run, own in zip(runs, by_window, strict=True)
    )
    return np.diff(sum(cumulative, np.zeros(len(edges_s))))
