"""Rank the resources (stations) of a variant by the order in which they saturate as its load grows."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from sim.core.names import BacklogName
from sim.core.numbers import format_quantity
from sim.core.station_kinds import _PROCESS_RESOURCE, resource_kind
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.flows import services_behind_queues
from sim.engine.observed.outline import Outline
from sim.engine.observed.peaks import (
    LoadPeak,
    arrivals_per_window,
    find_peak,
    shorten_to_declared_burst,
)
from sim.engine.observed.periods import Period, _measured_windows_s, run_during_peak, undisturbed_period
from sim.engine.observed.run import Run
from sim.experiment.bottleneck._resources import mark_workers_behind_resources
from sim.experiment.bottleneck.extrapolation import (
    TOLERANCE,
    nonlinearity_reason,
    overload_reason,
    unreached_capacity_reason,
)
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.locks import mark_workers_behind_distributed_locks, mark_workers_behind_locks
from sim.experiment.bottleneck.measure import all_stations, measure_stations
from sim.experiment.bottleneck.station import FULL, MeasuredStation, is_cpu_bound
from sim.experiment.results import Results

OTHER_MIX = 0.05
"""The traffic mix at the peak load is measured separately if a traffic class's share of the requests then differs by
this much from its mean share."""
SETTLED = 4
"""Minimum length of a load peak, in time windows, for its utilization and throughput to be used; in a shorter peak they
lag behind the arrivals."""
RETRIED = 1.1
"""Multiple of the offered load from which the work of a saturated station is attributed to retries."""
WINDOWED = ("cpu", "workers", "node", "disk")
"""The kinds of resource whose utilization is recorded for each time window."""


def stations(results: Results, variant: str, *, whole_run: bool = False) -> list[MeasuredStation]:
    """Return the resources that were used, with their utilization. The first is the bottleneck: it saturates first as
    the load grows. The time of faults is left out where possible, unless `whole_run` is set."""
    whole, outline = results.of(variant), results.models[variant]
    runs, period = Period(whole) if whole_run else undisturbed_period(whole, outline)
    inputs = StationInputs(runs, outline, whole, partial(results.outlook, variant))
    windows_s = _measured_windows_s(runs)
    found = [
        mark_workers_behind_locks(runs, replace(one, period=period, windows_s=windows_s))
        for one in all_stations(inputs)
        if one.busy > 0.0
    ]
    found = mark_workers_behind_resources(runs, mark_workers_behind_distributed_locks(runs[0], found))
    if not found:
        return []
    if peak := _arrival_peak(whole, outline):
        if _peak_has_different_mix(whole, outline, peak):
            is_faulty = any(start < peak.to_s and end > peak.from_s for run in whole for _, start, end in run.faults)
            at_peak = (
                [] if is_faulty else measure_stations([run_during_peak(run, peak, outline) for run in whole], outline)
            )
            found = _adjust_for_peak_mix(found, at_peak, runs, peak)
        found = [replace(station, peak=shorten_to_declared_burst(outline, peak)) for station in found]
    found.sort(key=lambda station: -round(station.saturation_rank, 3))
    found.insert(0, found.pop(_bottleneck_index(found, runs[0])))
    nonlinear = found[0].nonlinear or nonlinearity_reason(runs, outline, found) or overload_reason(inputs, found[0])
    if not nonlinear and (nonlinear := unreached_capacity_reason(inputs, found[0])):
        is_adaptive = found[0].kind == "concurrency limit"  # its utilization is that of the highest value
        found[0] = replace(found[0], what=f"maximum {found[0].what}") if is_adaptive else found[0]
    if found[0].busy >= FULL and outline.retries and found[0].finished_per_s > RETRIED * inputs.load.offered_per_s:
        nonlinear = "retries already overload it at this load"
    return [replace(found[0], nonlinear=nonlinear, notes=tuple(_notes(inputs, found))), *found[1:]]


def _notes(inputs: StationInputs, ranked: Sequence[MeasuredStation]) -> Iterator[str]:
    first, longest = ranked[0], max(ranked, key=lambda station: station.full_s)
    if first.busy >= FULL and first.reserve > 1.0:  # it is still scaling out, and another limit may come first
        below_per_s = (1.0 - TOLERANCE) * first.full_at_per_s
        earlier = (one for one in ranked if first.finished_per_s < one.full_at_per_s < below_per_s)
        if other := next((one for one in earlier if not resource_kind(one.kind).is_held), None):
            yield f"after scaling out, {other.what} saturates at {format_quantity(other.full_at_per_s, digits=2)}/s"
    if first.period and longest.full_s > 0.0 and not first.full_s and first.busy < FULL:
        yield f"saturated for {format_quantity(longest.full_s, 'time', 2)} of the run: {longest.what}"


def _bottleneck_index(ranked: Sequence[MeasuredStation], run: Run) -> int:
    """Return the index of the bottleneck among the ranked resources. Of several saturated ones, it is the one with the
    lowest saturation load, unless its slots are only busy because they wait for another."""
    first, full = ranked[0], [station for station in ranked if station.busy >= FULL and not station.only_flushes]
    if first in full:
        causes = [one for one in full if not any(_waits_for(one, other, run) for other in full)] or full
        lowest = min((one.full_at_per_s for one in causes if one.full_at_per_s > 0.0), default=0.0)
        first = next(one for one in causes if not one.full_at_per_s > (1.0 + TOLERANCE) * lowest)
    for station in ranked if first.kind in ("workers", "lock", _PROCESS_RESOURCE) else ():
        is_own = station.kind == "cpu" and station.services == first.services
        if is_own and is_cpu_bound(station.saturation_rank, first.saturation_rank):
            return ranked.index(station)
    return ranked.index(first)


def _waits_for(holder: MeasuredStation, other: MeasuredStation, run: Run) -> bool:
    """Return whether requests can keep the slots of one station while they queue at another."""
    if not resource_kind(holder.kind).is_held or resource_kind(other.kind).is_rate or other.kind == "queue":
        return False
    behind = {name for service in holder.services for name in downstream_services(run, service)}
    is_inside_worker = holder.kind in ("lock", _PROCESS_RESOURCE) and other.kind == "workers"
    if other.kind in (holder.kind, "pool") or is_inside_worker:
        behind -= set(holder.services)
    return not behind.isdisjoint(other.services)


def _arrival_peak(runs: Sequence[Run], outline: Outline) -> LoadPeak | None:
    if not any(source.varies for source in outline.sources):
        return None
    names = [source.name for source in outline.sources]
    return find_peak(runs, [arrivals_per_window(run, "source", names) for run in runs])


def _peak_has_different_mix(runs: Sequence[Run], outline: Outline, peak: LoadPeak) -> bool:
    run = runs[0]
    counts = np.array([arrivals_per_window(run, "source", [source.name]) for source in outline.sources])
    at_peak = counts[:, (run.windows.start_s >= peak.from_s) & (run.windows.start_s < peak.to_s)].sum(axis=1)
    if not at_peak.sum():
        return False
    return bool(np.abs(at_peak / at_peak.sum() - counts.sum(axis=1) / counts.sum()).max() > OTHER_MIX)


def _adjust_for_peak_mix(
    means: Sequence[MeasuredStation], peaks: Iterable[MeasuredStation], runs: Sequence[Run], peak: LoadPeak
) -> list[MeasuredStation]:
    """Recompute each resource's saturation load for the mix of traffic classes during the peak load."""
    windows = np.count_nonzero((runs[0].windows.start_s >= peak.from_s) & (runs[0].windows.start_s < peak.to_s))
    at_peak = [station for station in peaks if station.kind in WINDOWED and station.busy > 0.0]
    at_peak = at_peak if windows >= SETTLED else []
    found = []
    for mean in means:
        same = (other for other in at_peak if other.kind == mean.kind and set(other.members) & set(mean.members))
        twin = next(same, None)
        limit = twin.full_at_per_s if twin and twin.busy < FULL else _scale_by_calls_per_request(mean, runs, peak)
        is_comparable = limit > 0.0 and mean.full_at_per_s > 0.0
        found.append(replace(mean, reserve=mean.reserve * limit / mean.full_at_per_s) if is_comparable else mean)
    return found


def _scale_by_calls_per_request(station: MeasuredStation, runs: Sequence[Run], peak: LoadPeak) -> float:
    """Scale a resource's saturation load by how many calls each user request causes during the peak load. This is used
    if its utilization during the peak does not reveal the saturation load."""
    services = list(station.services)
    if not services_behind_queues(runs[0]).isdisjoint(
        services
    ):  # consumers work at their own pace; brokers see the peak
        services = [BacklogName.parse(scope.name).queue.service for scope in runs[0].scopes if scope.kind == "queue"]
    calls_peak = calls_mean = requests_mean = 0.0
    for run in runs:
        calls, start_s = arrivals_per_window(run, "service", services), run.windows.start_s
        calls_peak += calls[(start_s >= peak.from_s) & (start_s < peak.to_s)].sum()
        calls_mean += calls[(start_s >= run.warmup_s) & (start_s < run.end_s)].sum()
        requests_mean += sum(scope.cohort.offered for scope in run.scopes if scope.kind == "source")
    if not calls_peak or not requests_mean:
        return station.full_at_per_s
    requests_peak = peak.rate_per_s * peak.length_s * len(runs)
    return float(station.full_at_per_s * (calls_mean / requests_mean) / (calls_peak / requests_peak))
