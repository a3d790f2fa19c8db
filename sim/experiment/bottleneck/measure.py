"""The resources of a variant with their measured utilization: cores, workers, disks, links, pools and locks."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from statistics import fmean

import numpy as np

from sim.core.names import Endpoint, _LinkName
from sim.core.station_kinds import station_label
from sim.engine.measures.instance_hours import running_instances
from sim.engine.observed.cpu_load import (
    busy_cores,
    core_shift_after_scaling,
    cpu_load_per_s,
    declared_cpu_s,
    node_load_per_s,
)
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.pools import ClientLimit
from sim.engine.observed.run import Run
from sim.engine.observed.utilization import (
    Uses,
    cpu_utilization,
    mean_utilization,
    rate_limit_utilization,
    time_alive,
    utilization_by_run,
    worker_utilization,
    workers_busy,
)
from sim.experiment._metrics.replications import Replications
from sim.experiment.bottleneck._relays import relay_station
from sim.experiment.bottleneck._resources import process_resource_stations
from sim.experiment.bottleneck.consumers import consumer_station
from sim.experiment.bottleneck.imbalance import ResourceGroup, busiest_member_utilization, saturated_s, together
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.locks import contended_lock_stations, distributed_lock_stations
from sim.experiment.bottleneck.station import FULL, MeasuredStation

MOSTLY = 0.95
"""Success rate below which earlier releases gave the saturation load in calls."""
LONG_LIVED = 0.25
"""An instance that ran for this share of the measured time can be the bottleneck by itself."""
HOT = 1.15
"""Multiple of an even share of the load from which a long-lived instance of an autoscaled service counts as the
bottleneck."""


def measure_stations(runs: Sequence[Run], outline: Outline) -> list[MeasuredStation]:
    """Return the measured utilization of every resource that can saturate, except locks, in no particular order."""
    return [station for station in all_stations(StationInputs(runs, outline, runs)) if station.kind != "lock"]


def all_stations(inputs: StationInputs) -> list[MeasuredStation]:
    """Return the stations of all `MEASUREMENTS`, in no particular order."""
    return [_bounded(inputs, station) for measure in MEASUREMENTS.values() for station in measure(inputs)]


def _bounded(inputs: StationInputs, station: MeasuredStation) -> MeasuredStation:
    """Limit the load that a station carries. Below saturation, retries are part of the work of the offered load. A
    saturated link or pool of channel workers, which counts no requests, carries its computed capacity, unless the
    run has disproved that."""
    most = math.inf if inputs.load.keeps_up or station.busy >= FULL else inputs.load.offered_per_s
    counts_requests = any(("instance", name) in inputs.runs[0].scope_of for name in station.members)
    if station.busy >= FULL and station.kind in ("link", "workers") and not counts_requests:
        for limit in inputs.computed_limits(only_if_shown=False):
            if limit.kind == station.kind and limit.name in station.members and limit.utilization > 1.0:
                most = station.busy * limit.rate_per_s / limit.utilization
                if station.kind == "link":  # balancers and caches can spare a link more than was calculated
                    most = max(most, _served_in_proportion_per_s(inputs.runs))
                    station = replace(station, finished_per_s=most)
    return replace(station, finished_per_s=most) if station.finished_per_s > most else station


def _served_in_proportion_per_s(runs: Sequence[Run]) -> float:
    """Return the highest rate of requests, in the offered mix of traffic classes, that has been seen to succeed."""
    rates_per_s = []
    for run in (run for run in runs if run.measured_s > 0.0):
        sources = [scope for scope in run.scopes if scope.kind == "source" and scope.cohort.offered]
        offered = sum(scope.cohort.offered for scope in sources)
        served_per_s = (scope.throughput_per_s * offered / scope.cohort.offered for scope in sources)
        rates_per_s.append(min(*served_per_s, offered / run.measured_s) if sources else 0.0)
    return fmean(rates_per_s) if rates_per_s else 0.0


def finished_per_s(runs: Sequence[Run], service: str) -> float:
    """Return the requests per second that a service completed, whether or not their callers still waited; nan if it
    serves no requests."""
    scopes = [run.scope_of["service", service] for run in runs if ("service", service) in run.scope_of]
    return fmean(scope.throughput_per_s for scope in scopes) if scopes else math.nan


def rejected_share(runs: Sequence[Run], service: str) -> float:
    """Return the share of its requests that a service shed."""
    cohorts = [run.scope_of["service", service].cohort for run in runs if ("service", service) in run.scope_of]
    return sum(one.outcomes.get("shed", 0) for one in cohorts) / max(sum(one.offered for one in cohorts), 1)


def _service_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the worker pools, Go-channel workers and CPU cores of each service, and the limit of each function."""
    for service in inputs.outline.services:
        endpoints = inputs.load.endpoints_of([service.name])
        held_s = {name: inputs.runs[0].scope("endpoint", name).latency.min_s for name in endpoints}
        rate = inputs.load.completed_per_s(endpoints, held_s)
        template = MeasuredStation(service.name, 0.0, rate, kind="workers", services=(service.name,))
        yield from (_changing_size_stations if service.has_changing_instances else _fixed_size_stations)(
            inputs, service, template
        )
        if service.function_limit:
            uses = utilization_by_run(
                inputs.runs, "instance", service.all_instances, lambda gauge: gauge.in_system_mean
            )
            busy = min(sum(map(fmean, uses.values())) / service.function_limit, 1.0)
            yield replace(
                template, what=station_label("concurrency limit", service.name), busy=busy, members=tuple(uses)
            )


def _rate_limit_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the rate limit of each service, or that of its busiest instance."""
    runs, load = inputs.runs, inputs.load
    for service in (service for service in inputs.outline.services if service.rate_limit_per_s):
        uses, running = rate_limit_utilization(runs, service), running_instances(runs, service)
        rate = load.admitted_per_s(load.endpoints_of([service.name]))
        limit = MeasuredStation(service.name, 0.0, rate, kind="rate limit", services=(service.name,))
        if not service.has_changing_instances:
            yield ResourceGroup(runs, limit, lambda _: "rate limit of ", "instance").build_station(uses, {})
        elif running:
            limit = replace(limit, what=station_label(limit.kind, service.name), members=service.all_instances)
            busy = sum(map(fmean, uses.values())) / running
            yield replace(limit, busy=busy, reserve=service.max_running_instances / running)


def _fixed_size_stations(
    inputs: StationInputs, service: ServiceOutline, template: MeasuredStation
) -> Iterator[MeasuredStation]:
    runs = inputs.runs
    names = [instance.name for instance in service.instances]
    cpu_label = f"{_cpu_noun(service)} of "
    group = ResourceGroup(
        runs, template, lambda _: cpu_label, "instance", service.is_steered, secondaries=service.secondaries
    )
    if service.workers is not None:
        pool = replace(
            group, prefix=_make_workers_label(service.workers, f"{service.worker_noun}s", service.worker_noun)
        )
        uses = worker_utilization(runs, inputs.outline, service)
        yield pool.build_station(uses, saturated_s(inputs.whole_runs, names, service.workers))
    for kind, count in service.channel_workers:
        uses = utilization_by_run(runs, "workers", [f"{name} {kind}" for name in names])
        label = _make_workers_label(count, kind, f"worker in the pool {kind}")
        yield ResourceGroup(runs, template, label).build_station(uses, {})
    cpu = replace(template, kind="cpu", finished_per_s=cpu_load_per_s(inputs.load, inputs.outline, service))
    group = replace(group, template=cpu, demand_s=declared_cpu_s(inputs.load, inputs.outline, service))
    full_s = saturated_s(inputs.whole_runs, names, usable=service.usable_cpu)
    yield group.build_station(cpu_utilization(runs, service), full_s)


def _cpu_noun(service: ServiceOutline) -> str:
    return "scheduler-limited CPU" if service.usable_cpu else "CPU"


def _changing_size_stations(
    inputs: StationInputs, service: ServiceOutline, template: MeasuredStation
) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of the resources of a service whose instances start and stop. Only instances that
    run at the same time add up to its capacity."""
    runs, names = inputs.runs, service.all_instances
    down = {name for name in names[: service.max_running_instances] if ("instance", name) not in runs[0].gauge_of}
    crashed = sum(share for name, share in time_alive(runs[0], service).items() if name in down) if down else 0.0
    running = min(running_instances(runs, service) - crashed, service.reached)
    if not running > 1e-9:
        return
    uses = {_cpu_noun(service): cpu_utilization(runs, service)}
    if service.workers is not None:
        uses["workers"] = utilization_by_run(runs, "instance", names, workers_busy(service.workers))
    for kind, _ in service.channel_workers:
        uses[kind] = utilization_by_run(runs, "workers", [f"{name} {kind}" for name in names])
    most = min(max(service.max_running_instances - len(down), 1), service.reached)
    name_text = service.name if most == service.max_running_instances else f"{service.name} ({most:.0f} in use)"
    for label, use in uses.items():
        total, kind = sum(map(fmean, use.values())), "cpu" if label == _cpu_noun(service) else "workers"
        even = replace(template, what=f"{label} of {name_text}", busy=total / running, kind=kind, members=tuple(use))
        even = (
            replace(even, finished_per_s=cpu_load_per_s(inputs.load, inputs.outline, service))
            if kind == "cpu"
            else even
        )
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
        alive = {name: share for name, share in time_alive(run, service).items() if share >= LONG_LIVED}
        candidates = [(uses[name][number] / share, name) for name, share in alive.items() if name in uses]
        if not candidates:
            return None
        leaders.append(max(candidates))
    return [name for _, name in leaders], min(busiest_member_utilization([busy for busy, _ in leaders], HOT - 1.0), 1.0)


def _machine_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of shared nodes and of disks. Nodes that host the same services are grouped."""
    runs, outline = inputs.runs, inputs.outline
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
    waited_for = _is_mostly_closed(runs, outline)
    cores, moved = (
        mean_utilization(runs, "node", list(on), busy_cores),
        core_shift_after_scaling(runs, outline.services),
    )
    for sharing, nodes in alike.items():
        served = [name for name in sharing if name in serving]
        is_reported = len(served) == 1 and served[0] in changing  # as the cores of this service
        if len(sharing) > 1 and not is_reported:
            full_s = saturated_s(inputs.whole_runs, nodes, kind="node")
            is_odd = len(nodes) == 1 and any(other != sharing and set(other) == set(sharing) for other in alike)
            name_text = f"{together(nodes)} alone" if is_odd else together(nodes)
            template = MeasuredStation(
                name_text,
                0.0,
                node_load_per_s(inputs.load, inputs.outline, nodes),
                kind="node",
                services=tuple(dict.fromkeys(served)),
            )
            found = ResourceGroup(runs, template, lambda _: "CPU of ", "node").build_station(
                utilization_by_run(runs, "node", nodes), full_s
            )
            now = sum(cores.get(node, 0.0) for node in nodes)
            later = now + sum(moved.get(node, 0.0) for node in nodes)
            yield replace(found, reserve=now / later) if now > 0.0 and later > 0.0 else found
        if disks := utilization_by_run(runs, "disk", nodes):
            only_flushes = worked.isdisjoint(sharing)
            rate = math.nan if only_flushes else inputs.carried_per_s(sorted(worked.intersection(sharing)))
            template = MeasuredStation(together(nodes), 0.0, rate, kind="disk", services=tuple(dict.fromkeys(served)))
            found = ResourceGroup(runs, template, lambda _: "disk of ").build_station(disks, {})
            yield replace(found, only_flushes=not waited_for) if only_flushes else _without_log_flushes(inputs, found)


def _without_log_flushes(inputs: StationInputs, disk: MeasuredStation) -> MeasuredStation:
    """Extrapolate a disk that a log shares from its other work, since each flush commits all waiting writes."""
    for limit in inputs.computed_limits(only_if_shown=True):
        if limit.kind == "disk" and limit.name in disk.members and disk.busy > limit.utilization:
            if not limit.utilization:
                return replace(disk, only_flushes=True, finished_per_s=math.nan)
            return replace(disk, reserve=disk.busy / limit.utilization)
    return disk


def _link_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield each link that has a bandwidth, with the services at its ends, or all if it joins two routers."""
    links, outline = [gauge.name for gauge in inputs.runs[0].gauges if gauge.kind == "link"], inputs.outline
    services_at: dict[str, set[str]] = {}
    for service in outline.services if links else ():
        for place in service.instances:
            for end in outline.sites.get(place.node, ""), f"node {place.node}", f"instance {place.name}":
                services_at.setdefault(end, set()).add(service.name)
    for link, busy in mean_utilization(inputs.runs, "link", links).items():
        near = {name for end in _LinkName.parse(link) for name in services_at.get(end, ())}
        names = tuple(service.name for service in outline.services if service.name in near or not near)
        yield MeasuredStation(
            f"link {link}", busy, inputs.carried_per_s(names), kind="link", members=(link,), services=names
        )


def _queue_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    for queue in (gauge.name for gauge in inputs.runs[0].gauges if gauge.kind == "queue"):
        rate = inputs.carried_per_s([service.name for service in inputs.outline.consumers_of(queue)])
        yield consumer_station(inputs.runs, inputs.outline, queue, rate)


def _computed_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the limits that have no gauge. Their demand per call is computed, and the rate of calls is measured."""
    load = inputs.load
    for limit in inputs.computed_limits(only_if_shown=True):
        if relay := relay_station(inputs, limit):
            yield relay
        elif limit.kind != "lock" and (full_at := load.saturation_per_s(limit)) > 0.0:
            busy = min(load.arrived_per_s(limit.endpoints) / full_at, 1.0)
            station = MeasuredStation(station_label(limit.kind, limit.name), busy, busy * full_at, kind=limit.kind)
            yield replace(
                station, members=limit.members, services=(Endpoint.parse(limit.endpoints[0]).service,), skew=limit.skew
            )


def _is_mostly_closed(runs: Sequence[Run], outline: Outline) -> bool:
    """Return whether most requests come from closed-loop users. Their throughput is limited by waiting for disk flushes
    of a log."""
    offered = [0, 0]
    for source in outline.sources:
        offered[source.is_closed] += runs[0].scope("source", source.name).cohort.offered
    return offered[True] > offered[False]


def _pool_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the measured utilization of client-side limits: bulkheads, connection pools and rate limiters."""
    runs, outline = inputs.runs, inputs.outline
    changing = {service.name: service for service in outline.services if service.has_changing_instances}
    for pool in outline.pools:
        running = most = float(pool.clients)
        if pool.scopes == "call" and (client := changing.get(pool.client)):
            running, most = running_instances(runs, client), most - len(client.new)
        if not running:
            continue
        busy = float(np.mean([pool.utilization(run, running) for run in runs]))
        rate = inputs.load.answered_per_s(call for run in runs for call in pool.limited_call_scopes(run))
        found = MeasuredStation(station_label(pool.kind, pool.name), busy, rate, reserve=most / running)
        is_whole = runs[0] is inputs.whole_runs[0]  # a period of a run has no time series of its own
        if is_whole and not pool.bound.is_rate and not (pool.scopes == "call" and pool.client in changing):
            found = _corrected_for_bursts(found, _calls_in_flight(runs, pool) / (running * pool.bound.most))
        yield replace(found, kind=pool.kind, members=(pool.name,), services=(pool.service,))


def _calls_in_flight(runs: Sequence[Run], pool: ClientLimit) -> np.ndarray:
    """Return the calls that hold or await a slot of a pool, at the end of each measured window of all runs."""
    samples = []
    for run in runs:
        start_s, names = run.windows.start_s, [scope.name for scope, _ in pool.limited_call_scopes(run)]
        change = np.zeros(len(start_s))
        for _, one in run.windows.columns_of_scopes(pool.scopes, names):
            change += one["offered"] - one["ok"] - one["failed"] - one["cancelled"]
        samples.append(np.cumsum(change)[(start_s >= run.warmup_s) & (start_s < min(run.end_s, run.duration_s))])
    return np.concatenate(samples)


def _corrected_for_bursts(pool: MeasuredStation, calls_per_slot: np.ndarray) -> MeasuredStation:
    """Replace a pool's estimated utilization if samples refute it by three standard errors. The estimate assumes
    Poisson arrivals, so it mistakes the queue of a burst for a pool that is always busy. The pool keeps its rank."""
    if calls_per_slot.max(initial=0.0) <= 1.0:
        return pool
    sampled = float(np.clip(calls_per_slot, 0.0, 1.0).mean())
    if pool.busy - sampled <= max(1.5 / math.sqrt(len(calls_per_slot)), 0.1):
        return pool
    return replace(pool, busy=sampled, reserve=sampled / pool.busy, nonlinear="calls already queue for it in bursts")


def lock_stations(results: Replications, variant: str) -> Iterator[MeasuredStation]:
    """Yield each lock with the share of the time in which it was held."""
    inputs = StationInputs(results.of(variant), results.models[variant], results.of(variant))
    yield from (*contended_lock_stations(inputs), *distributed_lock_stations(inputs))


def _make_workers_label(each: int, plural: str, singular: str) -> Callable[[int], str]:
    """Return a function that labels the workers of a given number of instances: `8 workers of `."""
    return lambda members: f"the only {singular} of " if each * members == 1 else f"{each * members:,} {plural} of "


MEASUREMENTS: dict[str, Callable[[StationInputs], Iterator[MeasuredStation]]] = {
    "cores and workers": _service_stations,
    "rate limits": _rate_limit_stations,
    "nodes and disks": _machine_stations,
    "links": _link_stations,
    "consumers": _queue_stations,
    "client limits": _pool_stations,
    "mutexes and database locks": contended_lock_stations,
    "distributed locks": distributed_lock_stations,
    "resources of processes": process_resource_stations,
    "computed limits": _computed_stations,
}
"""The functions that measure stations. A plugin may add its own."""
