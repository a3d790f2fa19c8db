"""The resources of a variant with their measured utilization: cores, workers, disks, links, pools and locks."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from sim.core.names import Endpoint, _LinkName
from sim.core.station_kinds import ComputedLimit, station_label
from sim.engine.observed._subjects import Resource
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
from sim.engine.observed.utilization import Uses, mean_utilization
from sim.experiment._selection.family import Family
from sim.experiment._selection.resources import computed_family, service_families
from sim.experiment.bottleneck._members import (
    group_station,
    mean_running,
    member_utilizations,
    running_shares_by_run,
    utilization,
)
from sim.experiment.bottleneck._relays import relay_station
from sim.experiment.bottleneck._resources import process_resource_stations
from sim.experiment.bottleneck._subjects import machine_family
from sim.experiment.bottleneck.consumers import _consumer_station
from sim.experiment.bottleneck.imbalance import ResourceGroup, busiest_member_utilization, together
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.locks import contended_lock_stations, distributed_lock_stations
from sim.experiment.bottleneck.station import FULL, MeasuredStation

LONG_LIVED = 0.25
"""An instance that ran for this share of the measured time can be the bottleneck by itself."""
HOT = 1.15
"""Multiple of an even share of the load from which a long-lived instance of an autoscaled service counts as the
bottleneck."""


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
        families = list(service_families(service))
        families.sort(key=lambda family: family.kind == "cpu" and not service.has_changing_instances)
        for family in families:
            if family.kind == "concurrency limit":
                limit = replace(template, what=str(family.key), members=service.all_instances, _family=family.key)
                yield replace(limit, busy=utilization(inputs._use(family)))
                continue
            own = template
            if family.kind == "cpu":
                own = replace(own, kind="cpu", finished_per_s=cpu_load_per_s(inputs.load, inputs.outline, service))
            if not service.has_changing_instances:
                yield _fixed_size_station(inputs, service, family, own)
            elif mean_running(inputs, service) > 0.0:
                yield _changing_size_station(inputs, service, family, own)


def _rate_limit_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the rate limit of each service, or that of its busiest instance."""
    runs, load = inputs.runs, inputs.load
    for service in inputs.outline.services:
        if not service.rate_limit_per_s or not (family := inputs._families.get(Resource("rate limit", service.name))):
            continue
        rate = load.admitted_per_s(load.endpoints_of([service.name]))
        limit = MeasuredStation(service.name, 0.0, rate, kind="rate limit", services=(service.name,))
        if not service.has_changing_instances:
            yield group_station(inputs, ResourceGroup(runs, limit, lambda _: "rate limit of ", "instance"), family)
        elif running := mean_running(inputs, service):
            limit = replace(limit, what=str(family.key), members=service.all_instances, _family=family.key)
            yield replace(limit, busy=utilization(inputs._use(family)), reserve=service.max_running_instances / running)


def _fixed_size_station(
    inputs: StationInputs, service: ServiceOutline, family: Family, template: MeasuredStation
) -> MeasuredStation:
    if pool := family.channel_pool:
        label = _make_workers_label(dict(service.channel_workers)[pool], pool, f"worker in the pool {pool}")
        return group_station(inputs, ResourceGroup(inputs.runs, template, label), family)
    cpu_label = f"{_cpu_noun(service)} of "
    group = ResourceGroup(
        inputs.runs, template, lambda _: cpu_label, "instance", service.is_steered, secondaries=service.secondaries
    )
    if family.kind == "cpu":
        group = replace(group, demand_s=declared_cpu_s(inputs.load, inputs.outline, service))
    else:
        noun = service.worker_noun
        group = replace(group, prefix=_make_workers_label(service.workers or 0, f"{noun}s", noun))
    return group_station(inputs, group, family)


def _cpu_noun(service: ServiceOutline) -> str:
    return "scheduler-limited CPU" if service.usable_cpu else "CPU"


def _changing_size_station(
    inputs: StationInputs, service: ServiceOutline, family: Family, template: MeasuredStation
) -> MeasuredStation:
    """Return a resource of a service whose instances start and stop. Only instances that run at the same time add up to
    its capacity."""
    runs, names, use = inputs.runs, service.all_instances, inputs._use(family)
    down = [name for name in names[: service.max_running_instances] if ("instance", name) not in runs[0].gauge_of]
    all_running = mean_running(inputs, service)
    running = min(all_running, service.reached)  # the clients' connections may reach only some of them
    most = min(max(service.max_running_instances - len(down), 1), service.reached)
    name_text = service.name if most == service.max_running_instances else f"{service.name} ({most:.0f} in use)"
    label = _cpu_noun(service) if family.kind == "cpu" else family.channel_pool or "workers"
    total = utilization(use) * all_running
    members = tuple(f"{name} {family.channel_pool}".rstrip() for name in names if name not in down)
    even = replace(template, what=f"{label} of {name_text}", busy=total / running, members=members, _family=family.key)
    is_balanced = service.is_elastic or service.is_steered or family.channel_pool
    hot = None if is_balanced else _hottest_instance(inputs, service, member_utilizations(use, len(runs)))
    if not hot or not hot[1] > HOT * total / min(most, running):
        return replace(even, reserve=most / running)
    group = ResourceGroup(runs, even, lambda _: "", "instance")
    found = group.busiest_member_station(f"{label} of the busiest instance of {name_text}", *hot, names, 0.0)
    return replace(found, skew=f"it has {hot[1] * most / total:.1f} times an even share of the work")


def _hottest_instance(inputs: StationInputs, service: ServiceOutline, uses: Uses) -> tuple[list[str], float] | None:
    """Return the busiest long-lived instance of each run, and their mean utilization while they ran."""
    leaders = []
    for number, shares in enumerate(running_shares_by_run(inputs, service)):
        alive = (name for name, share in zip(service.all_instances, shares, strict=True) if share >= LONG_LIVED)
        if candidates := [(uses[name][number], name) for name in alive if name in uses]:
            leaders.append(max(candidates))
    if len(leaders) < len(inputs.runs):
        return None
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
            is_odd = len(nodes) == 1 and any(other != sharing and set(other) == set(sharing) for other in alike)
            name_text = f"{together(nodes)} alone" if is_odd else together(nodes)
            template = MeasuredStation(
                name_text,
                0.0,
                node_load_per_s(inputs.load, inputs.outline, nodes),
                kind="node",
                services=tuple(dict.fromkeys(served)),
            )
            group = ResourceGroup(runs, template, lambda _: "CPU of ", "node")
            found = group_station(inputs, group, machine_family("node", nodes, outline))
            now = sum(cores.get(node, 0.0) for node in nodes)
            later = now + sum(moved.get(node, 0.0) for node in nodes)
            yield replace(found, reserve=now / later) if now > 0.0 and later > 0.0 else found
        if disks := [node for node in nodes if ("disk", node) in runs[0].gauge_of]:
            only_flushes = worked.isdisjoint(sharing)
            rate = math.nan if only_flushes else inputs.carried_per_s(sorted(worked.intersection(sharing)))
            template = MeasuredStation(together(nodes), 0.0, rate, kind="disk", services=tuple(dict.fromkeys(served)))
            group = ResourceGroup(runs, template, lambda _: "disk of ")
            found = group_station(inputs, group, machine_family("disk", disks, outline))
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
    for link in links:
        near = {name for end in _LinkName.parse(link) for name in services_at.get(end, ())}
        names = tuple(service.name for service in outline.services if service.name in near or not near)
        key = Resource("link", link, preposition="")
        station = MeasuredStation(str(key), inputs._utilization(key), inputs.carried_per_s(names), kind="link")
        yield replace(station, members=(link,), services=names, _family=key)


def _queue_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    for queue in (gauge.name for gauge in inputs.runs[0].gauges if gauge.kind == "queue"):
        rate = inputs.carried_per_s([service.name for service in inputs.outline.consumers_of(queue)])
        yield _consumer_station(inputs, queue, rate)


def _computed_stations(inputs: StationInputs) -> Iterator[MeasuredStation]:
    """Yield the limits that have no gauge. Their demand per call is computed, and the rate of calls is measured."""
    load = inputs.load
    for limit in inputs.computed_limits(only_if_shown=True):
        if relay := relay_station(inputs, limit):
            yield relay
        elif limit.kind != "lock" and (full_at := load.saturation_per_s(limit)) > 0.0:
            busy = utilization(inputs._use(computed_family(limit)))
            station = MeasuredStation(_computed_label(inputs, limit), busy, busy * full_at, kind=limit.kind)
            yield replace(
                station, members=limit.members, services=(Endpoint.parse(limit.endpoints[0]).service,), skew=limit.skew
            )


def _computed_label(inputs: StationInputs, limit: ComputedLimit) -> str:
    """Return the label of a computed limit. It says how it differs from a measured resource of the same name."""
    label = station_label(limit.kind, limit.name)
    alike = (family for family in inputs._families.values() if family.kind == limit.kind)
    if not any(str(key) == label for family in alike for key in (family.key, *family.members.values())):
        return label
    return f"{label} (busy connections)" if limit.kind == "connections" else f"maximum {label}"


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
    listed = set[Resource]()
    for pool in outline.pools:
        keys = (Resource(noun, pool.name) for noun in (pool.kind, "bulkhead" if pool.kind == "pool" else pool.kind))
        uses = {key: busy for key in keys if (busy := inputs._utilization(key)) > 0.0}
        if not uses or (key := max(uses, key=uses.__getitem__)) in listed:
            continue
        listed.add(key)
        reserve = 1.0
        if pool.scopes == "call" and (client := changing.get(pool.client)):
            reserve = (pool.clients - len(client.new)) / (mean_running(inputs, client) or math.inf) or 1.0
        rate = inputs.load.answered_per_s(call for run in runs for call in pool.limited_call_scopes(run))
        if pool.bound.is_rate and rate > 0.0:  # calls that have not been answered have used their tokens too
            answered_per_s = fmean(sum(per_s for _, per_s in pool.limited_call_scopes(run)) for run in runs)
            rate *= inputs._use(inputs._families[key]).value("throughput") / answered_per_s
        busiest = min(uses[key] * _skew_of_servers(runs, pool), 1.0)
        found = MeasuredStation(str(key), busiest, rate, reserve=reserve, kind=pool.kind, _family=key)
        yield replace(found, members=(pool.name,), services=(pool.service,))._with_utilization(uses[key])


def _skew_of_servers(runs: Sequence[Run], pool: ClientLimit) -> float:
    """Return the multiple of an even share of the calls that the busiest server gets, if each has a pool of its own."""
    if not pool.bound.is_per_server:
        return 1.0
    by_run = ([run.scope("instance", name).total.offered for name in pool.servers] for run in runs)
    return fmean(max(max(sizes) * sum(map(bool, sizes)) / max(sum(sizes), 1), 1.0) for sizes in by_run)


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
