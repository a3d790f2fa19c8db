"""The series whose changes divide the time into phases. They choose the columns of *When*, but not its figures."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

import numpy as np

from sim.answer._tables.phases import Signal
from sim.answer._tables.series import Grid, Phase, Series
from sim.answer._tables.usage import BUSY
from sim.answer._tables.variant import VariantSeries
from sim.engine.observed._flow_backlogs import notable_backlogs
from sim.experiment._selection.flows import FlowInRun, Users, flows_of, period_edges_s
from sim.experiment._selection.lifetimes import running_count

HARM_STEP, UNPROVOKED_HARM_STEP = 0.01, 0.2
"""The change in a share of bad requests that deserves a column, with and without a fault or a change of the load."""
RELATIVE_STEP = 0.25
"""Likewise for a utilization, and as a share of their means for a load and a number of instances."""


def signals(variant: VariantSeries, phases: Sequence[Phase]) -> Iterator[Signal]:
    """Yield the signals of a variant, given the phases of its faults. A steady system's fluctuations are none."""
    outline, activities = variant.outline, variant.windows.activities
    scaled = [service for service in outline.services if service.is_elastic]
    has_changing_load = any(source.varies or source._is_scheduled for source in outline.sources)
    is_provoked = bool(has_changing_load or scaled or any(run.faults for run in variant.runs))
    yield from _flow_signals(variant, is_provoked=is_provoked)
    for usage in variant.usages(phases):
        if usage.saturated_s and (is_provoked or usage.mean("utilization") < BUSY):
            yield Signal(usage.utilization, RELATIVE_STEP)
    lengths_s = [activity.lengths_s for activity in activities]
    for service in scaled:
        amounts = [running_count(one, service, service.all_instances) * one.lengths_s for one in activities]
        yield from _relative_signal(Series(variant.windows.grid, amounts, lengths_s), variant.windows.whole)


def _flow_signals(variant: VariantSeries, *, is_provoked: bool) -> Iterator[Signal]:
    if not (runs := [run for run in variant.runs if run._flow_periods]):
        return
    grid, whole = Grid(runs, list(map(period_edges_s, runs))), variant.windows.whole
    backlogs = notable_backlogs(runs, variant.outline)
    varying = {one.name for one in variant.outline.sources if one.varies and not one._is_scheduled}
    for flow in flows_of(runs[0]):
        totals = [FlowInRun(run, flow, Users()).by_period() for run in runs]
        offered, ok = [one["offered"] for one in totals], [one["ok"] for one in totals]
        # A job that still waits at the end has not failed. A request has: its user got no response.
        good = [one["ok"] + one["unfinished"] if flow.is_job else one["good"] for one in totals]
        bad = Series(grid, list(map(np.subtract, offered, good, strict=True)), offered)
        yield Signal(bad, HARM_STEP if is_provoked else UNPROVOKED_HARM_STEP, counts_events=True)
        if variant.growing or (is_provoked and flow.name in backlogs):
            latency = Series(grid, [one["latency_total_s"] for one in totals], ok)
            yield Signal(latency, latency.extremes([whole])[0] / 2.0)
        if not flow.is_job and flow.name.origin in varying:
            yield from _relative_signal(Series(grid, offered, list(map(np.diff, grid.edges_s))), whole)


def _relative_signal(series: Series, whole: Phase) -> Iterator[Signal]:
    if not math.isnan(mean := series.value(whole)):
        yield Signal(series, RELATIVE_STEP * mean)
