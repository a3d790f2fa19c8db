"""Match the bottleneck measured in a simulation to the resources of the static analysis, for capacity search
reports."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.core.station_kinds import _PROCESS_RESOURCE, station_label
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.bottleneck import MeasuredStation, stations
from sim.experiment.bottleneck.locks import _analysed_names
from sim.experiment.results import Results
from sim.scenario.analysis.explanation import StationLoad

ALIKE = 0.95
"""A resource counts as saturating together with the bottleneck if its `saturation_rank` is at least this fraction of
the bottleneck's."""


@dataclass(frozen=True, slots=True)
class BusiestStations:
    """The resources that saturate first, and their mean utilization."""

    stations: tuple[StationLoad, ...]
    share: float
    measured: MeasuredStation | None = None
    """The bottleneck as `dsim run` reports it."""


def busiest_stations(results: Results, variant: str, loads: Sequence[StationLoad]) -> BusiestStations | None:
    """Return the resources of the static analysis (`loads`) that correspond to the measured bottleneck, or None if no
    resource was used, as in runs that are aborted during the warm-up.

    The analysis cannot see the resource of a process, so that bottleneck has no `stations`.
    """
    by_place: dict[tuple[str, str], StationLoad] = {(load.kind, load.name): load for load in loads}
    matches = [
        (station, _matching_loads(station, results.of(variant), results.models[variant], by_place))
        for station in stations(results, variant)
    ]
    known = [(station, found) for station, found in matches if found]
    if matches and (first := matches[0][0]).kind == _PROCESS_RESOURCE:
        return BusiestStations((), first.busy, first)
    if not known:
        return None
    first = known[0][0]
    least = min(first.saturation_rank, ALIKE * first.saturation_rank)
    places = {(load.kind, load.name) for station, found in known if station.saturation_rank >= least for load in found}
    return BusiestStations(tuple(load for load in loads if (load.kind, load.name) in places), first.busy, first)


def _matching_loads(
    station: MeasuredStation, runs: Sequence[Run], outline: Outline, by_place: dict[tuple[str, str], StationLoad]
) -> list[StationLoad]:
    if station.kind == "lock":
        return [by_place["lock", name] for name in _analysed_names(runs, station) if ("lock", name) in by_place]
    if station.kind != "cpu":
        named = [load for place, load in by_place.items() if station_label(*place) == station.what]
        return named or [by_place[station.kind, name] for name in station.members if (station.kind, name) in by_place]
    places = (place for name in station.services for place in outline.service(name).all_placed_instances)
    found = (
        by_place.get(("instance", place.name))
        or by_place.get(("event loop", place.name))
        or by_place.get(("node", place.node))
        for place in places
        if place.name in station.members
    )
    return [load for load in found if load]
