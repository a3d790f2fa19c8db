"""The limited resources that processes have named, as possible bottlenecks."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from sim.core.station_kinds import _PROCESS_RESOURCE
from sim.engine.measures.instance_hours import running_instances
from sim.engine.observed._resources import NamedResource, mean_waiting, named_resources
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.run import Run
from sim.experiment.bottleneck.imbalance import ALL_MEMBERS, ResourceGroup, saturated_s
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.locks import WAITING_REQUESTS
from sim.experiment.bottleneck.station import MeasuredStation


def process_resource_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield each resource of a service's process, or that of its busiest instance."""
    for resource, instances in named_resources(inputs.whole_runs).items():
        if resource.kind == _PROCESS_RESOURCE and (station := _station(inputs, resource, instances)):
            reason = "the process allocates it by its own rules"
            yield replace(station, nonlinear=reason) if resource.is_reported else station


def _station(inputs: StationInputs, resource: NamedResource, instances: Sequence[str]) -> MeasuredStation | None:
    runs, service = inputs.runs, inputs.outline.service(resource.service)
    gauges = {name: resource.gauge_name(name) for name in instances if ("instance", name) in runs[0].gauge_of}
    uses = {name: [_utilization(run, gauge) for run in runs] for name, gauge in gauges.items()}
    if not uses or not (running := running_instances(runs, service)) > 0.0:
        return None
    rate = inputs.carried_per_s([service.name])
    template = MeasuredStation(service.name, 0.0, rate, kind=_PROCESS_RESOURCE, services=(service.name,))
    if service.has_changing_instances:
        busy, reserve = min(sum(map(fmean, uses.values())) / running, 1.0), service.max_running_instances / running
        what = f"{resource.name} of {service.name}"
        return replace(template, what=what, busy=busy, reserve=reserve, members=tuple(uses))
    full_s = saturated_s(inputs.whole_runs, list(gauges.values()), kind=_PROCESS_RESOURCE)
    full_s = {name: full_s[gauge] for name, gauge in gauges.items()} | {ALL_MEMBERS: full_s[ALL_MEMBERS]}
    group = ResourceGroup(runs, template, lambda _: f"{resource.name} of ", "instance", service.is_steered)
    return group.build_station(uses, full_s)


def _utilization(run: Run, name: str) -> float:
    gauge = run.gauge_of.get((_PROCESS_RESOURCE, name))
    return gauge.utilization if gauge else 0.0


def mark_workers_behind_resources(runs: Sequence[Run], stations: Sequence[MeasuredStation]) -> list[MeasuredStation]:
    """Withhold the saturation load of each pool whose busy workers may be queueing for the resource of a process."""
    queued = [
        resource
        for resource, instances in named_resources(runs).items()
        if resource.kind == _PROCESS_RESOURCE and mean_waiting(runs, resource, instances) >= WAITING_REQUESTS
    ]

    def marked(station: MeasuredStation) -> MeasuredStation:
        for resource in queued if station.kind in ("workers", "pool") else ():
            if resource.service in downstream_services(runs[0], station.services[0]):
                return replace(station, nonlinear=f"requests keep their slots while they wait for {resource.name}")
        return station

    return list(map(marked, stations))
