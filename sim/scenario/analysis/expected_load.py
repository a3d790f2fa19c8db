"""The parts of the analysis that a run needs to state its bottleneck: the calls that requests make when nothing is
overloaded, and the limits that it does not measure."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.core.station_kinds import ComputedLimit
from sim.model.steps._held_connection import HeldConnection
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.transaction import Transaction
from sim.scenario.analysis.demand import ModelFlows
from sim.scenario.analysis.operational import OperationalAnalysis


def expected_attempts(analysis: OperationalAnalysis) -> tuple[tuple[str, str, float], ...]:
    """Return (caller, callee, attempts per execution of the caller) for the calls between endpoints whose number is
    known, which excludes those through caches and those of handlers in Python."""
    flows = ModelFlows(analysis.model, analysis.handlers, analysis.traffic, analysis.times)
    unknown = {endpoint for endpoint, _, _ in flows.executions(Behaviour)}
    attempts: dict[tuple[str, str], float] = defaultdict(float)
    for name, handler in analysis.handlers.items():
        for edge in handler.edges:
            is_known = name not in unknown and not flows.is_cached(edge)
            attempts[edge.caller, ".".join(edge.callee)] += edge.attempts if is_known else math.nan
        for reached, step in handler.executions:
            if isinstance(step, Transaction | HeldConnection) and step.begin:
                attempts[handler.text, ".".join(step.begin.callee)] += reached
    return tuple((*call, count) for call, count in attempts.items() if math.isfinite(count))


def computed_limits(analysis: OperationalAnalysis) -> Iterator[ComputedLimit]:
    """Yield the stations that runs do not measure; the links and channel workers, whose throughput they do not count;
    and the disks of replicated logs, with their load apart from the log's flushes."""
    flows = ModelFlows(analysis.model, analysis.handlers, analysis.traffic, analysis.times)
    stations, rates = analysis.stations, analysis.wanted
    instances = {service.name: tuple(i.name for i in service.instances) for service in analysis.model.services}
    for kind, name, capacity, demand, endpoints, skew in stations.limits:
        if endpoints and 0.0 < (used := float(demand @ rates)) < math.inf:
            rate_per_s = sum(float(flows.visits(endpoint) @ rates) for endpoint in endpoints)
            names = tuple(map(".".join, endpoints))
            yield ComputedLimit(kind, name, instances[endpoints[0][0]], names, used / capacity, rate_per_s, skew)
    for place, demand in zip(stations.places, stations.fixed, strict=True):
        if place.kind in ("link", "workers") and 0.0 < (used := float(demand @ rates)) < math.inf:
            yield ComputedLimit(place.kind, place.name, (place.name,), (), used / place.capacity, float(rates.sum()))
    with_logs = {instance.node for service in analysis.model.services if service.log for instance in service.instances}
    disks = [row for row, place in enumerate(stations.places) if place.kind == "disk" and place.name in with_logs]
    for row, used in zip(disks, (stations.demands()[disks] @ rates).tolist() if disks else (), strict=True):
        if math.isfinite(used):
            name = stations.places[row].name
            yield ComputedLimit("disk", name, (name,), (), used, float(rates.sum()))
