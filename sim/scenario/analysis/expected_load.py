"""The parts of the analysis that a run needs to state its bottleneck: the calls that requests make when nothing is
overloaded, and the limits that it does not measure."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.core.station_kinds import ComputedLimit
from sim.model import Model
from sim.model.steps._held_connection import HeldConnection
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.step import EndpointName
from sim.model.steps.transaction import Transaction
from sim.scenario.analysis.demand import ModelFlows
from sim.scenario.analysis.operational import OperationalAnalysis


def expected_attempts(analysis: OperationalAnalysis) -> tuple[tuple[str, str, float], ...]:
    """Return (caller, callee, attempts per execution of the caller) for the calls between endpoints whose number is
    known, which excludes those through caches and those of handlers in Python. As in a run's counters, each message of
    a batch is one attempt and one execution."""
    flows = ModelFlows(analysis.model, analysis.handlers, analysis.traffic, analysis.times)
    unknown = {endpoint for endpoint, _, _ in flows.executions(Behaviour)}
    attempts: dict[tuple[str, str], float] = defaultdict(float)
    batch_sizes, counted_per_s = _batch_sizes(analysis.model), _counted_per_s(analysis, flows)

    def per_execution(name: EndpointName, caller: str) -> float:
        """Return how often a handler runs per counted execution of the caller of one of its edges. That caller is a
        queue if the handler publishes a kind of job, because the analysis lists those deliveries at the publisher."""
        caller_per_s = counted_per_s[caller]
        return float(flows.visits(name) @ analysis.wanted) / caller_per_s if 0.0 < caller_per_s < math.inf else 1.0

    for name, handler in analysis.handlers.items():
        for edge in handler.edges:
            count = edge.attempts * batch_sizes.get((edge.caller, edge.service), 1) * per_execution(name, edge.caller)
            is_known = name not in unknown and not flows.is_cached(edge)
            attempts[edge.caller, ".".join(edge.callee)] += count if is_known else math.nan
        for reached, step in handler.executions:
            if isinstance(step, Transaction | HeldConnection) and step.begin:
                attempts[handler.text, ".".join(step.begin.callee)] += reached * per_execution(name, handler.text)
    return tuple((*call, count) for call, count in attempts.items() if math.isfinite(count))


def _batch_sizes(model: Model) -> dict[tuple[str, str], int]:
    """Return the number of messages in a full delivery, by queue and consuming service."""
    return {
        (f"{one.broker}.{one.queue}", service.name): one.how._batch_size
        for service in model.services
        for one in service.consumes
    }


def _counted_per_s(analysis: OperationalAnalysis, flows: ModelFlows) -> dict[str, float]:
    """Return each endpoint's requests per second as a run counts them: messages, where the analysis has batches."""
    batch_sizes, counted = _batch_sizes(analysis.model), defaultdict[str, float](float)
    for name, handler in analysis.handlers.items():
        executions_per_s = float(flows.visits(name) @ analysis.wanted)
        counted[handler.text] += executions_per_s
        for edge in handler.edges:
            if (size := batch_sizes.get((edge.caller, edge.service), 1)) > 1:
                counted[".".join(edge.callee)] += executions_per_s * edge.attempts * (size - 1)
    return counted


def computed_limits(analysis: OperationalAnalysis) -> Iterator[ComputedLimit]:
    """Yield the stations that runs do not measure; the links and channel workers, whose throughput they do not count;
    and the disks of replicated logs, with their load apart from the log's flushes."""
    flows = ModelFlows(analysis.model, analysis.handlers, analysis.traffic, analysis.times)
    stations, rates, counted_per_s = analysis.stations, analysis.wanted, _counted_per_s(analysis, flows)
    instances = {service.name: tuple(i.name for i in service.instances) for service in analysis.model.services}
    for kind, name, capacity, demand, endpoints, skew in stations.limits:
        if endpoints and 0.0 < (used := float(demand @ rates)) < math.inf:
            names = tuple(map(".".join, endpoints))
            rate_per_s = sum(counted_per_s[endpoint] for endpoint in names)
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
