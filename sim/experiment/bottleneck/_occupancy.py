"""Measure each kind of resource in one run: its capacity, and who holds it and waits for it.

The totals come from gauges and counters. docs/reference/resources.md says how each kind is divided among flows.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

import numpy as np

from sim.core.names import BacklogName, Endpoint
from sim.core.station_kinds import _PROCESS_RESOURCE, resource_kind
from sim.engine.observed._more_windows import (
    CORES,
    LOCK,
    REDELIVERY,
    ROW_LOCKS,
    is_recorded,
    recorded,
    recorded_total,
)
from sim.engine.observed._resources import named_resources
from sim.engine.observed.pools import ClientLimit
from sim.experiment.bottleneck._activity import TINY, Activity, CallSeries, between_ends, latest_arrivals, proportions
from sim.experiment.bottleneck._handlers import ServiceLoad
from sim.experiment.bottleneck._link_shares import link_shares
from sim.experiment.bottleneck._relays import relay_loads
from sim.experiment.bottleneck.locks import contention_by_lock
from sim.experiment.bottleneck.station import MeasuredStation

Basis = Literal["counted", "sampled", "apportioned"]


class Part(NamedTuple):
    """One run's part of the mean use of a resource by one endpoint."""

    endpoint: str
    flows: Mapping[str, float]
    """The share of each flow in these figures."""
    held: float
    waiting: float
    arrivals_per_s: float


class Occupancy(NamedTuple):
    """One run's part of the means of a resource. `waiting` is nan if it is not measured."""

    capacity: float
    held: float
    waiting: float
    basis: Basis
    parts: Callable[[], Iterator[Part]]
    """Divides the totals, which takes much longer than measuring them."""


def measure_occupancy(activity: Activity, station: MeasuredStation) -> Occupancy:
    measure = _BY_KIND.get(station.kind)
    return (measure and measure(activity, station)) or _by_requests(activity, station)


def _parts(
    activity: Activity, calls: Sequence[CallSeries], held: np.ndarray, waiting: np.ndarray, region: str = ""
) -> Iterator[Part]:
    """Yield the part of each of some calls that reach a region, given arrays of shape (calls, windows)."""
    for one, own_held, own_waiting in zip(calls, held, waiting, strict=True):
        per_s = one.attempts_per_call * activity.mean(one.started / activity.lengths_s)
        flows = activity.flows_of_calls(one, region)
        yield Part(one.handler, flows, activity.mean(own_held), activity.mean(own_waiting), per_s)


def _region(activity: Activity, station: MeasuredStation) -> str:
    """Return the region of a resource whose instances or nodes are all in one, or an empty string."""
    if station.kind == "lock":
        users = {Endpoint.parse(name).service: region for name, region in _users_of_copy(activity, station).items()}
        regions = {users.get(name, "") for name in station.services[1:]}
        return regions.pop() if len(regions) == 1 else ""
    members, services = set(station.members), (one for one in activity.outline.services if one.name in station.services)
    places = (place for service in services for place in service.all_placed_instances)
    return activity.region_of(place.name for place in places if place.name in members or place.node in members)


def _users_of_copy(activity: Activity, lock: MeasuredStation) -> dict[str, str]:
    """Return the handlers that take a lock in their own region's copy of a store, each with that region."""
    if not (regions := activity.outline._regions) or not lock.services:
        return {}
    return regions.users_of(lock.services[0], lock.members[0]) or regions.users_of(lock.services[0])


def _served_parts(
    activity: Activity,
    station: MeasuredStation,
    loads: Sequence[ServiceLoad],
    totals: tuple[np.ndarray, np.ndarray],
    amounts: tuple[np.ndarray, np.ndarray],
) -> Iterator[Part]:
    """Divide a resource among the calls that are served in its region. Both pairs are (held, waiting): `totals` is
    for the resource, and `amounts` has shape (calls, windows) and is for the services' instances in all regions."""
    region = _region(activity, station)
    calls = [one for load in loads for one in load.calls]
    served = np.concatenate([activity.shares_in(load.name, region) for load in loads])
    if station.kind == "lock" and region:
        served *= [one.handler in _users_of_copy(activity, station) for one in calls]
    held, waiting = (total * proportions(each * served[:, None]) for total, each in zip(totals, amounts, strict=True))
    for part, share in zip(_parts(activity, calls, held, waiting, region), served.tolist(), strict=True):
        if share > 0.0:
            yield part._replace(arrivals_per_s=share * part.arrivals_per_s)


def _instances_in_use(activity: Activity, services: Sequence[str], present: np.ndarray) -> np.ndarray:
    """Return the number of instances that count as capacity in each window, given their requests. If instances start,
    stop or fail, only those that have requests count."""
    is_changing = any(activity.outline.service(name).has_changing_instances for name in services)
    if is_changing or activity.run.faults:
        return np.asarray(np.maximum((present > 0.0).sum(axis=0), 1), float)
    return np.full(len(activity.weights), float(len(present)))


def _workers(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    service = activity.outline.service(station.services[0])
    if not set(station.members) <= set(service.all_instances):
        return _channel_workers(activity, station)
    present, queued = (activity.gauge("instance", station.members, column) for column in ("in_system", "queue"))
    size = service.workers or math.inf
    held, waiting = np.minimum(present - queued, size).sum(axis=0), queued.sum(axis=0)
    capacity = service.function_limit or math.nan
    capacities = size * _instances_in_use(activity, station.services, present) if service.workers else capacity

    def parts() -> Iterator[Part]:
        if (load := ServiceLoad(activity, service.name)).calls:
            yield from _served_parts(activity, station, [load], (held, waiting), (load.in_service, load.queue_shares))

    means = map(activity.mean, (capacities * np.ones(len(held)), held, waiting))
    return Occupancy(next(means), next(means), next(means), "sampled", parts)


def _channel_workers(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    service = activity.outline.service(station.services[0])
    present, queued, busy = (
        activity.gauge("workers", station.members, column) for column in ("in_system", "queue", "utilization")
    )
    for pool, count in service.channel_workers:
        if any(f"{name} {pool}" in station.members for name in service.all_instances):
            handler = f"{service.name}.{pool}"
            flows = [flow for flow in activity.job_flows if handler in map(str, flow.handlers)]
            held, waiting = activity.mean(count * busy.sum(axis=0)), activity.mean(queued.sum(axis=0))
            capacity = activity.mean(count * _instances_in_use(activity, station.services, present))
            holding = {str(flow): held * activity.flows_of_handler(handler).get(str(flow), 0.0) for flow in flows}
            return _of_jobs(activity, capacity, holding, waiting)
    return None


def _of_jobs(activity: Activity, capacity: float, holding: Mapping[str, float], waiting: float) -> Occupancy:
    """Return a resource that flows of jobs hold. They share its queue in proportion to their measured waits."""
    flows = {name: scope for name, scope in activity.job_flows.items() if str(name) in holding}
    waited_s = {
        name: scope.work.get("wait_total_s", 0.0)
        + scope.cohort.unfinished * scope.work.get("backlog_s", 0.0) / 2.0
        + TINY * scope.total.offered
        for name, scope in flows.items()
    }
    run_share = float(activity.weights.sum())

    def parts() -> Iterator[Part]:
        for name, scope in flows.items():
            own_waiting = waiting * waited_s[name] / (sum(waited_s.values()) or 1.0)
            per_s = run_share * scope.cohort.offered / max(activity.run.measured_s, TINY)
            yield Part(str(name.handlers[0]), {str(name): 1.0}, holding[str(name)], own_waiting, per_s)

    return Occupancy(capacity, sum(holding.values()), waiting, "counted", parts)


def _consumers(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    (backlog,) = station.members
    queue, readers = str(BacklogName.parse(backlog).queue), activity.outline.consumers_of(backlog)
    gauge = activity.run.gauge_of["queue", backlog]
    present, queued = (activity.gauge("queue", [backlog], column).sum(axis=0) for column in ("in_system", "queue"))
    deliveries = [one for name in station.services for one in activity.calls_to(name) if str(one.name.caller) == queue]
    if not deliveries or not activity.job_flows or not gauge.utilization > 0.0:
        return None
    capacity = gauge.busy_cores_mean / gauge.utilization * np.ones(len(present))
    if any(one.has_changing_instances for one in readers):  # the gauge counts every instance that may ever run
        slots = np.zeros(len(present))
        for reader in readers:
            requests = activity.gauge("instance", reader.all_instances, "in_system")
            slots += reader.consumes[backlog] * _instances_in_use(activity, [reader.name], requests)
        capacity = np.minimum(capacity, slots)
    in_handlers = proportions(np.array([one.mean_in_flight + TINY for one in deliveries]))
    holding: dict[str, float] = {}
    for one, held in zip(deliveries, in_handlers * np.minimum(present - queued, capacity), strict=True):
        for flow, share in activity.flows_of_calls(one).items():
            holding[flow] = holding.get(flow, 0.0) + share * activity.mean(held)
    delayed = recorded_total(activity.run, REDELIVERY, [backlog], "waiting")  # more consumers would not help these
    return _of_jobs(activity, activity.mean(capacity), holding, activity.mean(np.maximum(queued - delayed, 0.0)))


def _relay(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    for load in relay_loads(activity):
        if load.label == station.what:
            capacity, waiting = float(activity.weights.sum()), activity.mean(between_ends(load.backlog))
            held = activity.mean(load.utilization)
            return _of_jobs(activity, capacity, {load.flow: held}, max(waiting - held, 0.0))
    return None


def _cores(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    kind = "node" if station.kind == "node" else "instance"
    names = [name for name, _ in activity.run.windows.columns_of_scopes(kind, station.members)]
    gauges = [activity.run.gauge_of[kind, name] for name in names]
    cores = max((one.busy_cores_mean / one.utilization for one in gauges if one.utilization > 0.0), default=0.0)
    if not cores:
        return None
    present, utilization = (activity.gauge(kind, names, column) for column in ("in_system", "utilization"))
    shares = (activity.outline.service(name).usable_cpu.values() for name in station.services if kind == "instance")
    usable = max((share for each in shares for share in each), default=1.0)  # a scheduler may use only some cores
    cores, utilization = cores * usable, np.minimum(utilization / usable, 1.0)
    busy, loads = cores * utilization.sum(axis=0), [ServiceLoad(activity, name) for name in station.services]
    loads = [load for load in loads if load.calls]
    waiting = waiting_for_cores(loads, kind, names, busy, utilization)

    def parts() -> Iterator[Part]:
        if loads:
            work = np.concatenate([load.cpu_work for load in loads])
            yield from _served_parts(activity, station, loads, (busy, waiting), (work, work))

    capacity = cores * _instances_in_use(activity, station.services, present)
    return Occupancy(activity.mean(capacity), activity.mean(busy), activity.mean(waiting), "apportioned", parts)


def waiting_for_cores(
    loads: Sequence[ServiceLoad], kind: str, names: Sequence[str], busy: np.ndarray, utilization: np.ndarray
) -> np.ndarray:
    """Return the requests that wait for the cores of some instances or nodes in each window.

    Brief runs and older results lack that series, and get an estimate. A request that is neither in a call nor on a
    core waits for one, or sleeps in an `io` step. An M/M/1 queue at the same utilization bounds the first.
    """
    if loads and is_recorded(run := loads[0].run, CORES):
        return recorded_total(run, CORES, [one for load in loads for one in load.instances_at(kind, names)], "waiting")
    in_own_steps = sum((load.in_own_steps_at(kind, names) for load in loads if load.calls), np.zeros(len(busy)))
    bound = (utilization**2 / np.maximum(1.0 - utilization, TINY)).sum(axis=0)
    return np.asarray(np.clip(in_own_steps - busy, 0.0, bound))


def _pool(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    pools = [one for one in activity.outline.pools if (one.kind, one.name) == (station.kind, station.members[0])]
    if not pools:
        return None
    pool = max(pools, key=lambda one: one.utilization(activity.run, one.clients))
    if not (calls := [one for one in activity.calls_to(pool.service) if _takes_slot(activity, pool, one)]):
        return None
    if pool.bound.is_rate:
        return _by_requests(activity, station, calls)
    slots, in_flight = _slots(activity, pool), np.array([one.in_flight for one in calls])
    held, waiting = np.array([one.mean_in_flight for one in calls]), np.zeros_like(in_flight)
    if (excess := np.maximum(in_flight.sum(axis=0) - slots, 0.0)).any():
        queued = np.minimum(latest_arrivals(np.array([one.started for one in calls]), excess), in_flight)
        held = between_ends(proportions(in_flight - queued) * (in_flight.sum(axis=0) - excess))
        waiting = between_ends(proportions(queued) * excess)
    totals = activity.mean(slots), activity.mean(held.sum(axis=0)), activity.mean(waiting.sum(axis=0))
    return Occupancy(*totals, "sampled", lambda: _pool_parts(activity, calls, held, waiting))


def calls_through(activity: Activity, pool: ClientLimit) -> list[CallSeries]:
    return [one for one in activity.calls_to(pool.service) if _takes_slot(activity, pool, one)]


def estimated_pool_use(activity: Activity, pool: ClientLimit) -> tuple[np.ndarray, np.ndarray]:
    """Return the demand for a client-side limit and its capacity in each window: calls in flight, or per second."""
    calls = calls_through(activity, pool)
    demands = (one.started / activity.lengths_s if pool.bound.is_rate else one.mean_in_flight for one in calls)
    return sum(demands, np.zeros_like(activity.lengths_s)), _slots(activity, pool)


def _pool_parts(
    activity: Activity, calls: Sequence[CallSeries], held: np.ndarray, waiting: np.ndarray
) -> Iterator[Part]:
    for one, part in zip(calls, _parts(activity, calls, held, waiting), strict=True):
        yield part._replace(endpoint=str(one.name.caller)) if one.name.caller.handler else part


def _takes_slot(activity: Activity, pool: ClientLimit, calls: CallSeries) -> bool:
    caller, to, about, _ = calls.name
    is_own = calls.scope.kind == pool.scopes and caller.client == pool.client and not (caller.probe or about)
    is_statement = activity.outline.statements.get((str(caller), str(to))) == 1.0  # it uses its transaction's slot
    return is_own and str(to) in pool.endpoints and not is_statement


def _slots(activity: Activity, pool: ClientLimit) -> np.ndarray:
    """Return the slots of all clients in each window. A limit per server counts for those that are called."""
    clients = np.full(len(activity.weights), float(pool.clients))
    if pool.scopes == "call":
        present = activity.gauge("instance", activity.outline.service(pool.client).all_instances, "in_system")
        clients = np.minimum(clients, _instances_in_use(activity, [pool.client], present))
    sizes = [activity.run.scope("instance", name).total.offered for name in pool.servers]
    servers = max(round(sum(sizes) / max(*sizes, 1)), 1) if pool.bound.is_per_server else 1
    return np.asarray(clients * pool.bound.most * servers)


def _lock(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    run = activity.run
    if not (uses := contention_by_lock([run]).get(station.members[0])):
        return None
    use, length_s = uses[0], run.duration_s - run.warmup_s
    held, waiting = (
        activity.mean(np.interp(run.windows.start_s, run.warmup_s + length_s * np.arange(len(each)) / len(each), each))
        for each in (use.held_shares or [use.held_share], use.waiting or [use.waited_s / length_s])
    )

    def parts() -> Iterator[Part]:
        rows = use.by_endpoint or [(name, 1.0, 1.0, 0) for name in use.holders]  # older results have only the names
        all_held_s, all_waited_s = sum(row[1] for row in rows) or 1.0, sum(row[2] for row in rows) or 1.0
        for endpoint, held_s, waited_s, requests in rows:
            per_s = float(activity.weights.sum()) * requests / length_s
            own = held * held_s / all_held_s, waiting * waited_s / all_waited_s
            region = _users_of_copy(activity, station).get(endpoint, "")
            yield Part(endpoint, activity.flows_of_handler(endpoint, region), *own, per_s)

    return Occupancy(float(activity.weights.sum()), held, waiting, "counted", parts)


def _link(activity: Activity, station: MeasuredStation) -> Occupancy | None:
    """Return a link, which its users share by their bytes. Results without these counts are divided by requests."""
    if not activity.link_users:
        return None
    held, waiting = (activity.gauge("link", station.members, column).sum(axis=0) for column in ("utilization", "queue"))
    measured_s = activity.run.duration_s - activity.run.warmup_s

    def parts() -> Iterator[Part]:
        for one in link_shares(activity, activity.link_users.get(station.members[0], [])):
            own = activity.mean(held * one.shares), activity.mean(waiting * one.shares)
            yield Part(one.endpoint, one.flows, *own, float(activity.weights.sum()) * one.messages / measured_s)

    return Occupancy(float(activity.weights.sum()), activity.mean(held), activity.mean(waiting), "apportioned", parts)


def _gauges(activity: Activity, station: MeasuredStation) -> tuple[str, list[str]]:
    """Return the kind and the names of the gauges of a disk, a link or the resource of a process."""
    if station.kind != _PROCESS_RESOURCE:
        return station.kind, list(station.members)
    own = [
        one for one in named_resources([activity.run]) if one.service in station.services and one.kind == station.kind
    ]
    named = [one for one in own if station.what.startswith(f"{one.name} of ")]
    return station.kind, [one.gauge_name(instance) for one in named for instance in station.members]


def _by_requests(activity: Activity, station: MeasuredStation, calls: Sequence[CallSeries] = ()) -> Occupancy:
    """Return a resource that does not know its users. The requests to its services share it: by their number if it
    limits a rate, and otherwise by their time in service."""
    kind, names = _gauges(activity, station)
    utilization = activity.gauge(kind, names if kind in ("disk", "link", _PROCESS_RESOURCE) else (), "utilization")
    capacity, ones = 1.0, np.ones(len(activity.weights))
    held, waiting = station.busy * ones, math.nan * ones
    if len(utilization):
        gauges = [gauge for name in names if (gauge := activity.run.gauge_of.get((kind, name)))]
        units = max((one.busy_cores_mean / one.utilization for one in gauges if one.utilization > 0.0), default=1.0)
        capacity, held = units * len(utilization), units * np.sum(utilization, axis=0)
        waiting = activity.gauge(kind, names, "queue").sum(axis=0)
    elif kind == "lock" and station.services:
        label = f"{station.members[0]} at {station.services[0]}"
        meters = [*recorded(activity.run, LOCK, [label]), *recorded(activity.run, ROW_LOCKS, [f"rows of {label}"])]
        waiting = meters[0]["waiting"] if meters else waiting

    def parts() -> Iterator[Part]:
        served = [name for name in station.services if activity.calls_to(name)]  # a lock's registry is no service
        loads = [] if calls else [ServiceLoad(activity, name) for name in served]
        if not (users := calls or [one for load in loads for one in load.calls]):
            return
        amounts = np.array([one.attempts_per_call * one.started for one in users])
        if loads and not resource_kind(station.kind).is_rate and station.kind != "link":
            amounts = np.concatenate([load.in_service if kind == "lock" else load.in_own_steps for load in loads])
        if kind == "lock" and any(is_session := [one.is_session for one in users]):  # only transactions lock a row
            amounts = amounts * np.array(is_session)[:, None]
        shares = proportions(amounts + TINY * (amounts @ activity.weights)[:, None])
        if calls:
            yield from _parts(activity, calls, held * shares, waiting * shares)
        else:
            yield from _served_parts(activity, station, loads, (held, waiting), (shares, shares))

    return Occupancy(activity.mean(capacity * ones), activity.mean(held), activity.mean(waiting), "apportioned", parts)


_BY_KIND: dict[str, Callable[[Activity, MeasuredStation], Occupancy | None]] = {
    "cpu": _cores,
    "node": _cores,
    "workers": _workers,
    "queue": _consumers,
    "pool": _pool,
    "rate limit": _pool,
    "lock": _lock,
    "link": _link,
    "concurrency limit": _relay,
}
"""The kinds with a measurement of their own. Each returns None for a resource that it does not cover."""
