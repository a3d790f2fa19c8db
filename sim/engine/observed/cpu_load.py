"""Relate the busy cores of services and nodes to the user load, also if they are overloaded or may scale out."""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.engine.observed.demands import _cpu_without_faults_s
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Gauge, Run
from sim.engine.observed.user_load import UserLoad
from sim.engine.observed.utilization import mean_utilization, request_share


def cpu_load_per_s(load: UserLoad, outline: Outline, service: ServiceOutline) -> float:
    """Return the user load whose CPU work a service did, including that on requests that it has not finished."""
    endpoints = load.endpoints_of([service.name])
    completed = load.completed_per_s(endpoints, service.cpu_s)
    if load.keeps_up or not declared_cpu_s(load, outline, service) > 0.0:
        return completed
    needed = sum(per_s * service.cpu_s[name] for name in endpoints if (per_s := load.needed_per_s[name]))
    cores = sum(mean_utilization(load.runs, "instance", service.all_instances, busy_cores).values())
    return min(load.offered_per_s * cores / needed, load.admitted_per_s(endpoints)) if needed > 0.0 else completed


def declared_cpu_s(load: UserLoad, outline: Outline, service: ServiceOutline) -> float:
    """Return the declared CPU time of a request to a service; nan if it is not known, or a fault may change it."""
    outages = {fault.name for fault in outline.faults if fault.takes_down}  # these change no CPU time
    run = load.runs[0]
    return _cpu_without_faults_s(run, service.cpu_s) if all(name in outages for name, _, _ in run.faults) else math.nan


def node_load_per_s(load: UserLoad, outline: Outline, nodes: Sequence[str]) -> float:
    """Return the user load whose CPU work some nodes did: that of their services, weighted by the cores they need."""
    used = needed = 0.0
    for service in () if load.keeps_up else outline.services:
        here = [place.name for place in service.all_placed_instances if place.node in nodes]
        if here and (rate := cpu_load_per_s(load, outline, service)) > 0.0:
            cores = mean_utilization(load.runs, "instance", service.all_instances, busy_cores)
            used += sum(cores.get(name, 0.0) for name in here)
            needed += sum(cores.values()) / rate * request_share(load.runs, here, list(cores))
    return used / needed if needed else load.completed_per_s(())


def core_shift_after_scaling(runs: Sequence[Run], services: Sequence[ServiceOutline]) -> dict[str, float]:
    """Return how many more cores each node uses once autoscalers have spread the same work over all instances."""
    found: dict[str, float] = {}
    for service in (service for service in services if service.is_elastic and not service.new):
        busy = mean_utilization(runs, "instance", service.all_instances, busy_cores)
        each = sum(busy.values()) / service.max_running_instances
        for number, place in enumerate(service.instances + service.spare):
            found[place.node] = (
                found.get(place.node, 0.0) + each * (number < service.max_running_instances) - busy.get(place.name, 0.0)
            )
    return found


def busy_cores(gauge: Gauge) -> float:
    return gauge.busy_cores_mean
