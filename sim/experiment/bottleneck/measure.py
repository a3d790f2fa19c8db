"""The resources of a variant with their measured utilization: cores, workers, disks, links, pools and locks."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from statistics import fmean

import numpy as np

from sim.core.names import Endpoint
from sim.engine.measures.instance_hours import running_instances
from sim.engine.observed.demands import cpu_per_request_s
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.locks import LOCK_CONTENTION
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Gauge, Run, ScopeKind
from sim.engine.observed.utilization import Uses, mean_utilization, utilization_by_run, workers_busy
from sim.experiment.bottleneck.consumers import consumer_station
from sim.experiment.bottleneck.imbalance import ResourceGroup, busiest_member_utilization, saturated_s, together
from sim.experiment.bottleneck.locks import exclusive_lock_stations
from sim.experiment.bottleneck.station import MeasuredStation
from sim.experiment.results import Results

MOSTLY = 0.95
"""Success rate from which the work of a node, disk or link is attributed entirely to successful requests."""
LONG_LIVED = 0.25
"""An instance that ran for this share of the measured time can be the bottleneck by itself."""
HOT = 1.15
"""Multiple of an even share of the load from which a long-lived instance of an autoscaled service counts as the
bottleneck."""


def measure_stations(runs: Sequence[Run], outline: Outline) -> list[MeasuredStation]:
    """Return the measured utilization of every resource that can saturate, except locks, in no particular order."""
    queues = [gauge.name for gauge in runs[0].gauges if gauge.kind == "queue"]
    consumers = [consumer_station(runs, outline, queue, _succeeded_per_s(runs, "done")) for queue in queues]
    return [
        *_service_stations(runs, outline),
        *_machine_stations(runs, outline),
        *consumers,
        *_pool_stations(runs, outline),
    ]


def finished_per_s(runs: Sequence[Run], service: str) -> float:
    """Return the requests per second that a service completed, whether or not their callers still waited; nan if it
    serves no requests."""
    scopes = [run.scope_of["service", service] for run in runs if ("service", service) in run.scope_of]
    return fmean(scope.throughput_per_s for scope in scopes) if scopes else math.nan


def _succeeded_per_s(runs: Sequence[Run], kind: ScopeKind = "source") -> float:
    """Return the user requests a second that succeeded, or whose work was all `done`; nan if many failed."""
    sources = [scope for run in runs for scope in run.scopes if scope.kind == kind]
    offered = sum(scope.cohort.offered for scope in sources)
    answered = sum(scope.cohort.outcomes.get("ok", 0) for scope in sources)
    rate = sum(scope.throughput_per_s for scope in sources) / len(runs)
    return rate if answered >= MOSTLY * offered else math.nan


def services_behind_queues(run: Run) -> set[str]:
    """Return the services that consume queues, and the services that those call. While a queue grows, users get
    responses faster than these services finish the work."""
    calls = [
        (s.call.caller.client, s.call.to.service) for s in run.scopes if s.kind == "call" and s.call.caller.handler
    ]
    brokers = {Endpoint.parse(scope.name).service for scope in run.scopes if scope.kind == "queue"}
    found, before = {called for caller, called in calls if caller in brokers}, set[str]()
    while found != before:
        before = found
        found = found | {called for caller, called in calls if caller in found} - brokers
    return found


def _service_stations(runs: Sequence[Run], outline: Outline) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of each service's resources: worker pools, Go-channel workers, CPU cores and rate
    limits."""
    behind = services_behind_queues(runs[0])
    rates = {kind: _succeeded_per_s(runs, kind) for kind in (("done", "source") if behind else ("source",))}
    for service in outline.services:
        answered = rates["done" if service.name in behind else "source"]
        in_calls = math.isnan(answered)
        rate = finished_per_s(runs, service.name) if in_calls else answered
        template = MeasuredStation(service.name, 0.0, rate, in_calls=in_calls, kind="workers", services=(service.name,))
        yield from (_changing_size_stations if service.has_changing_instances else _fixed_size_stations)(
            runs, service, template
        )
        if service.function_limit:
            uses = utilization_by_run(runs, "instance", service.all_instances, _requests_present)
            busy = min(sum(map(fmean, uses.values())) / service.function_limit, 1.0)
            yield replace(template, what=f"concurrency limit of {service.name}", busy=busy, members=tuple(uses))
        if service.rate_limit_per_s is not None and (running := running_instances(runs, service)):
            taken = finished_per_s(runs, service.name) / (service.rate_limit_per_s * running)
            limit = replace(template, what=f"rate limit of {service.name}", busy=taken, kind="rate limit")
            yield replace(limit, members=service.all_instances, reserve=service.max_running_instances / running)


def _fixed_size_stations(
    runs: Sequence[Run], service: ServiceOutline, template: MeasuredStation
) -> Iterator[MeasuredStation]:
    names = [instance.name for instance in service.instances]
    if service.workers is not None:
        group = ResourceGroup(
            runs, template, _make_workers_label(service.workers, "workers"), "instance", service.is_steered
        )
        uses = utilization_by_run(runs, "instance", names, workers_busy(service.workers))
        yield group.build_station(uses, saturated_s(runs, names, service.workers))
    for kind, count in service.channel_workers:
        uses = utilization_by_run(runs, "workers", [f"{name} {kind}" for name in names])
        yield ResourceGroup(runs, template, _make_workers_label(count, kind)).build_station(uses, {})
    demand_s = cpu_per_request_s(runs[0], service.cpu_s)
    group = ResourceGroup(
        runs, replace(template, kind="cpu"), lambda _: "CPU of ", "instance", service.is_steered, demand_s
    )
    yield group.build_station(utilization_by_run(runs, "instance", names), saturated_s(runs, names))


def _changing_size_stations(
    runs: Sequence[Run], service: ServiceOutline, template: MeasuredStation
) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of the resources of a service whose instances start and stop. Only instances that
    run at the same time add up to its capacity."""
    names, running = service.all_instances, min(running_instances(runs, service), service.reached)
    if not running:
        return
    uses = {"CPU": utilization_by_run(runs, "instance", names)}
    if service.workers is not None:
        uses["workers"] = utilization_by_run(runs, "instance", names, workers_busy(service.workers))
    for kind, _ in service.channel_workers:
        uses[kind] = utilization_by_run(runs, "workers", [f"{name} {kind}" for name in names])
    most = min(service.max_running_instances, service.reached)
    name_text = service.name if most == service.max_running_instances else f"{service.name} ({most:.0f} in use)"
    for label, use in uses.items():
        total, kind = sum(map(fmean, use.values())), "cpu" if label == "CPU" else "workers"
        even = replace(template, what=f"{label} of {name_text}", busy=total / running, kind=kind, members=tuple(use))
        hot = None if service.is_elastic or service.is_steered else _hottest_instance(runs, service, use)
        if hot and hot[1] > HOT * total / min(most, running):
            group = ResourceGroup(runs, even, lambda _: "", "instance")
            found = group.busiest_member_station(f"{label} of the busiest instance of {name_text}", *hot, names, 0.0)
            yield replace(found, skew=f"it has {hot[1] * most / total:.1f} times an even share of the work")
        else:
            yield replace(even, reserve=most / running)


def _hottest_instance(runs: Sequence[Run], service: ServiceOutline, uses: Uses) -> tuple[list[str], float] | None:
    """Return the busiest long-lived instance of each run, and their mean utilization while they ran."""
    leaders = []
    for number, run in enumerate(runs):
        alive = {name: share for name, share in _time_alive(run, service).items() if share >= LONG_LIVED}
        candidates = [(uses[name][number] / share, name) for name, share in alive.items() if name in uses]
        if not candidates:
            return None
        leaders.append(max(candidates))
    return [name for _, name in leaders], min(busiest_member_utilization([busy for busy, _ in leaders], HOT - 1.0), 1.0)


def _time_alive(run: Run, service: ServiceOutline) -> dict[str, float]:
    """Return the share of the measured time between the start and the stop of each instance."""
    since_s = {place.name: 0.0 for place in service.instances}
    alive_s = dict.fromkeys(service.all_instances, 0.0)
    lines = (line for line in run.journal if line.component == TRUTH and line.subject in alive_s)
    changes = [(line.time_s, line.event, line.subject) for line in lines]
    for time_s, event, name in (*changes, *((run.end_s, "off", name) for name in alive_s)):
        if event == "starting":
            since_s.setdefault(name, time_s)
        elif event == "off" and name in since_s:
            alive_s[name] += max(min(time_s, run.end_s) - max(since_s.pop(name), run.warmup_s), 0.0)
    return {name: time_s / run.measured_s for name, time_s in alive_s.items() if time_s > 0.0}


def _machine_stations(runs: Sequence[Run], outline: Outline) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of shared nodes, disks and network links. Nodes that host the same services are
    grouped."""
    on: dict[str, list[str]] = {node.name: [] for node in outline.nodes}
    for service in outline.services:
        for instance in (service.instances + service.spare)[: service.max_running_instances]:
            on[instance.node].append(service.name)
    alike: dict[tuple[str, ...], list[str]] = {}
    for node, services in on.items():
        alike.setdefault(tuple(services), []).append(node)
    changing = {service.name for service in outline.services if service.has_changing_instances}
    serving = {scope.name for scope in runs[0].scopes if scope.kind == "service"}
    worked = {service.name for service in outline.services if service.uses_disk}
    answered, waited_for = _succeeded_per_s(runs), _is_mostly_closed(runs, outline)
    cores, moved = (
        mean_utilization(runs, "node", list(on), _busy_cores),
        _core_shift_after_scaling(runs, outline.services),
    )
    for sharing, nodes in alike.items():
        served = [name for name in sharing if name in serving]
        is_reported = len(served) == 1 and served[0] in changing  # as the cores of this service
        if len(sharing) > 1 and not is_reported:
            full_s = saturated_s(runs, nodes, kind="node")
            is_odd = len(nodes) == 1 and any(other != sharing and set(other) == set(sharing) for other in alike)
            name_text = f"{together(nodes)} alone" if is_odd else together(nodes)
            template = MeasuredStation(name_text, 0.0, answered, kind="node", services=tuple(dict.fromkeys(served)))
            found = ResourceGroup(runs, template, lambda _: "CPU of ", "node").build_station(
                utilization_by_run(runs, "node", nodes), full_s
            )
            now = sum(cores.get(node, 0.0) for node in nodes)
            later = now + sum(moved.get(node, 0.0) for node in nodes)
            yield replace(found, reserve=now / later) if now > 0.0 and later > 0.0 else found
        if disks := utilization_by_run(runs, "disk", nodes):
            only_flushes = worked.isdisjoint(sharing)
            rate = math.nan if only_flushes else answered
            template = MeasuredStation(together(nodes), 0.0, rate, kind="disk", services=tuple(dict.fromkeys(served)))
            found = ResourceGroup(runs, template, lambda _: "disk of ").build_station(disks, {})
            yield replace(found, only_flushes=only_flushes and not waited_for)
    for link, busy in mean_utilization(
        runs, "link", [gauge.name for gauge in runs[0].gauges if gauge.kind == "link"]
    ).items():
        yield MeasuredStation(f"link {link}", busy, math.nan, kind="link", members=(link,))


def _is_mostly_closed(runs: Sequence[Run], outline: Outline) -> bool:
    """Return whether most requests come from closed-loop users. Their throughput is limited by waiting for disk flushes
    of a log."""
    offered = [0, 0]
    for source in outline.sources:
        offered[source.is_closed] += runs[0].scope("source", source.name).cohort.offered
    return offered[True] > offered[False]


def _busy_cores(gauge: Gauge) -> float:
    return gauge.busy_cores_mean


def _requests_present(gauge: Gauge) -> float:
    return gauge.in_system_mean


def _core_shift_after_scaling(runs: Sequence[Run], services: Sequence[ServiceOutline]) -> dict[str, float]:
    """Return how many more cores each node uses once autoscalers have spread the same work over all instances."""
    found: dict[str, float] = {}
    for service in (service for service in services if service.is_elastic and not service.new):
        busy = mean_utilization(runs, "instance", service.all_instances, _busy_cores)
        each = sum(busy.values()) / service.max_running_instances
        for number, place in enumerate(service.instances + service.spare):
            found[place.node] = (
                found.get(place.node, 0.0) + each * (number < service.max_running_instances) - busy.get(place.name, 0.0)
            )
    return found


def _pool_stations(runs: Sequence[Run], outline: Outline) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of client-side limits: bulkheads, connection pools and rate limiters."""
    changing = {service.name: service for service in outline.services if service.has_changing_instances}
    for pool in outline.pools:
        running = most = float(pool.clients)
        if pool.scopes == "call" and (client := changing.get(pool.client)):
            running, most = running_instances(runs, client), most - len(client.new)
        if not running:
            continue
        busy = float(np.mean([pool.utilization(run, running) for run in runs]))
        in_calls = math.isnan(rate := _succeeded_per_s(runs))
        rate = (
            sum(per_s for run in runs for _, per_s in pool.limited_call_scopes(run)) / len(runs) if in_calls else rate
        )
        found = MeasuredStation(f"{pool.kind} of {pool.name}", busy, rate, 0.0, in_calls, reserve=most / running)
        yield replace(found, kind=pool.kind, members=(pool.name,), services=(pool.service,))


def lock_stations(results: Results, variant: str) -> Iterator[MeasuredStation]:
    """Yield each lock with the share of the time in which it was held."""
    if any(run.logged(LOCK_CONTENTION) for run in results.of(variant)):
        yield from exclusive_lock_stations(results.of(variant), _succeeded_per_s(results.of(variant)))
    if not any(run.logged("acquired") for run in results.of(variant)):
        return
    from sim.experiment.coordination import handoffs
    from sim.experiment.registry import journals_of

    held: dict[str, list[tuple[float, float]]] = {}
    for journal in journals_of(results, variant):
        by_key: dict[str, list[tuple[float, float]]] = {}
        for handoff in handoffs(journal):
            by_key.setdefault(handoff.key, []).append((handoff.free_s, min(handoff.taken_s, journal.end_s)))
        for key, free in by_key.items():
            begin_s, end_s = free[0][1], free[-1][0]
            idle_s = sum(taken_s - free_s for free_s, taken_s in free[1:-1])
            if end_s > begin_s:
                held.setdefault(key, []).append((1.0 - idle_s / (end_s - begin_s), (len(free) - 1) / (end_s - begin_s)))
    for key, samples in held.items():
        busy, rate = np.mean(samples, axis=0)
        answered = _succeeded_per_s(results.of(variant))
        rate = float(rate) if math.isnan(answered) else answered
        yield MeasuredStation(f"lock {key}", float(busy), rate, kind="lock", members=(key,))


def _make_workers_label(each: int, kind: str) -> Callable[[int], str]:
    """Return a function that labels the workers of a given number of instances: `8 workers of `."""
    return lambda members: "the only worker of " if each * members == 1 else f"{each * members:,} {kind} of "
