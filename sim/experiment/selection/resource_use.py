"""The use of cores, workers, devices and consumers in each time window of a run.

A function that takes some instances or nodes returns measures with a row for each.
"""

__lazy_modules__ = ["sim.experiment.selection.link_shares", "sim.experiment.selection.relays"]

from collections.abc import Sequence

import numpy as np

from sim.core.names import FlowName
from sim.engine.observed.backlog_growth import outbox_backlogs
from sim.engine.observed.more_windows import CORES, is_recorded, recorded_rows
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.resources import NamedResource
from sim.experiment.selection.activity import TINY, Activity, between_ends
from sim.experiment.selection.lifetimes import occupied_shares, running_shares
from sim.experiment.selection.link_shares import link_messages
from sim.experiment.selection.relays import relay_loads
from sim.experiment.selection.service_load import ServiceLoad
from sim.experiment.selection.waits import arrivals_from_work, mean_wait, requests_at
from sim.experiment.selection.windowed import Measures, Windowed, time_average


def use_measures(
    activity: Activity,
    units: str,
    held: np.ndarray,
    waiting: np.ndarray,
    capacity: np.ndarray | float | None,
    waiters: str = "requests",
    arrivals: np.ndarray | None = None,
) -> Measures:
    """Return the measures of a resource, given its mean levels and its arrivals in each window.

    `capacity` and `arrivals` are None if they are unknown.
    """
    lengths_s, held, waiting = activity.lengths_s, np.maximum(held, 0.0), np.maximum(waiting, 0.0)
    measures = {
        "waiting": time_average(f"waiting {waiters}", "less", waiting, lengths_s),
        "held": time_average(f"{units} in use", "neither", held, lengths_s),
    }
    if capacity is not None:
        # Units can outlast their capacity, as do the messages that a crashed consumer has not acknowledged.
        available = time_average(f"capacity in {units}", "neither", np.maximum(capacity, held), lengths_s)
        utilization = Windowed("utilization", "share", "neither", held * lengths_s, available.amount, "ratio")
        measures = {"utilization": utilization, **measures, "capacity": available}
    if arrivals is not None:
        measures["wait"] = mean_wait(waiters.removesuffix("s"), waiting, arrivals, lengths_s)
    return measures


def _unused(activity: Activity, members: Sequence[str], units: str, waiters: str = "requests") -> Measures:
    """Return the measures of an unused resource whose capacity was not recorded."""
    zeros = np.zeros((len(members), len(activity.lengths_s)))
    measures = use_measures(activity, units, zeros, zeros, 1.0, waiters)
    del measures["capacity"]
    return measures


def cpu_use(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    cores = activity.capacities("instance", instances, service.all_instances)
    if not cores.any():
        return _unused(activity, instances, "cores")
    usable = np.array([service.usable_cpu.get(name, 1.0) for name in instances])[:, None]
    utilization = activity.gauge("instance", instances, "utilization")
    busy, capacity = cores * utilization, cores * usable * running_shares(activity, service, instances)
    waiting = _waiting_for_cores(activity, service, instances, busy, utilization / usable)
    return use_measures(activity, "cores", busy, waiting, capacity, arrivals=requests_at(activity, service, instances))


def _waiting_for_cores(
    activity: Activity, service: ServiceOutline, instances: Sequence[str], busy: np.ndarray, utilization: np.ndarray
) -> np.ndarray:
    """Return the requests that wait for a core at some instances.

    Brief runs lack that series, and get an estimate. A request that is neither in a call nor on a
    core waits for one, or sleeps in an `io` step. An M/M/1 queue at the same utilization bounds the first.
    """
    if is_recorded(activity.run, CORES):
        return recorded_rows(activity.run, CORES, instances, "waiting")
    load = ServiceLoad(activity, service.name)
    in_own_steps = load.in_own_steps_at(instances) if load.calls else 0.0
    return np.asarray(np.clip(in_own_steps - busy, 0.0, utilization**2 / np.maximum(1.0 - utilization, TINY)))


def tenants(activity: Activity, service: str, nodes: Sequence[str]) -> tuple[list[str], list[int]]:
    """Return the instances of a service on some nodes, and the position of each one's node."""
    rows = {node: row for row, node in enumerate(nodes)}
    places = [place for place in activity.outline.service(service).all_placed_instances if place.node in rows]
    return [place.name for place in places], [rows[place.node] for place in places]


def node_use(services: Sequence[str], nodes: Sequence[str], activity: Activity) -> Measures:
    """Return the use of the cores of some equal nodes, on which `services` may run."""
    cores = activity.capacities("node", nodes, nodes)
    if not cores.any():
        return _unused(activity, nodes, "cores")
    utilization = activity.gauge("node", nodes, "utilization")
    waiting, arrivals = np.zeros((2, *utilization.shape))
    for service in map(activity.outline.service, services):
        instances, rows = tenants(activity, service.name, nodes)
        if instances:
            busy = activity.capacities("instance", instances) * activity.gauge("instance", instances, "utilization")
            np.add.at(waiting, rows, _waiting_for_cores(activity, service, instances, busy, utilization[rows]))
            np.add.at(arrivals, rows, requests_at(activity, service, instances))
    # A node without a running instance cannot relieve the others.
    occupied = occupied_shares(activity, services, nodes)
    capacity = cores * (occupied if occupied.any() else 1.0)
    return use_measures(activity, "cores", cores * utilization, waiting, capacity, arrivals=arrivals)


def worker_use(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    """Return the use of a service's workers. Without a pool, every request in service has one."""
    present, queued = (activity.gauge("instance", instances, column) for column in ("in_system", "queue"))
    held = np.clip(present - queued - _statements(service, instances, activity), 0.0, service.workers)
    capacity = service.workers * running_shares(activity, service, instances) if service.workers else None
    arrivals = requests_at(activity, service, instances)
    return use_measures(activity, f"{service.worker_noun}s", held, queued, capacity, arrivals=arrivals)


def _statements(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> np.ndarray | float:
    """Estimate the statements in service that share the connection of their transaction; shape (instances, windows)."""
    total = np.zeros_like(activity.lengths_s)
    for calls in activity.calls_to(service.name) if activity.outline.statements else ():
        share = activity.outline.statements.get((str(calls.name.caller), str(calls.name.to)))
        if share and calls.scope.latency.mean_s > 0.0:
            served_s = activity.run.scope("endpoint", str(calls.name.to)).latency.mean_s
            total += share * calls.mean_in_flight * min(1.0, served_s / calls.scope.latency.mean_s)
    if not total.any():
        return 0.0
    # They run at the primary. It is the first instance, until that has too few requests because of a failover.
    present = activity.gauge("instance", service.all_instances, "in_system")
    primaries = np.array(service.all_instances)[np.where(present[0] >= total, 0, present.argmax(axis=0))]
    return np.asarray((np.array(instances, str)[:, None] == primaries) * total)


def function_use(service: ServiceOutline, activity: Activity) -> Measures:
    names = service.all_instances
    present, queued = (activity.gauge("instance", names, column).sum(axis=0) for column in ("in_system", "queue"))
    arrivals = requests_at(activity, service, names).sum(axis=0)
    return use_measures(activity, "slots", present - queued, queued, service.function_limit, arrivals=arrivals)


def channel_worker_use(
    service: ServiceOutline, pool: str, count: int, instances: Sequence[str], activity: Activity
) -> Measures:
    """Return the use of a pool of channel workers. One that is blocked on a full channel is not `held`."""
    names = [f"{instance} {pool}" for instance in instances]
    present, queued, busy = (activity.gauge("workers", names, one) for one in ("in_system", "queue", "utilization"))
    capacity, lengths_s = count * running_shares(activity, service, instances), activity.lengths_s
    arrivals = _channel_items(service, pool, instances, activity)
    measures = use_measures(activity, "workers", count * busy, queued, capacity, "items", arrivals)
    blocked_s = np.maximum(present - queued - count * busy, 0.0) * lengths_s
    blocked = measures["utilization"]._replace(label="workers blocked on a channel", amount=blocked_s)
    return measures | {"blocked": blocked}


def _channel_items(service: ServiceOutline, pool: str, instances: Sequence[str], activity: Activity) -> np.ndarray:
    """Estimate the items that arrived for some instances' workers. Runs count them only in total, and only as jobs."""
    handler = f"{service.name}.{pool}"
    jobs = [scope.total for flow, scope in activity.job_flows.items() if handler in map(str, flow.handlers)]
    if not jobs:  # their senders wait for them, or jobs were not recorded
        return requests_at(activity, service, instances)
    names = [f"{instance} {pool}" for instance in service.all_instances]
    busy, queued = (activity.gauge("workers", names, column) for column in ("utilization", "queue"))
    count = max(sum(one.offered for one in jobs) - queued[:, -1].sum(), 0.0)
    arrivals = dict(
        zip(service.all_instances, arrivals_from_work(count, busy, queued, activity.lengths_s), strict=True)
    )
    return np.array([arrivals[name] for name in instances]).reshape(-1, len(activity.lengths_s))


def disk_use(services: Sequence[str], nodes: Sequence[str], activity: Activity) -> Measures:
    """Return the use of some disks. Runs do not count their operations, so the wait is per request to `services`."""
    busy, queued = (activity.gauge("disk", nodes, column) for column in ("utilization", "queue"))
    arrivals = np.zeros_like(busy)
    for service in map(activity.outline.service, services):
        instances, rows = tenants(activity, service.name, nodes)
        if instances:
            np.add.at(arrivals, rows, requests_at(activity, service, instances))
    measures = use_measures(activity, "disks", busy, queued, 1.0, "operations")
    return measures | {"wait": mean_wait("request", queued, arrivals, activity.lengths_s)}


def link_use(name: str, activity: Activity) -> Measures:
    (busy,), (queued,) = (activity.gauge("link", [name], column) for column in ("utilization", "queue"))
    return use_measures(activity, "links", busy, queued, 1.0, "messages", link_messages(activity, name))


def relay_use(flow: FlowName, activity: Activity) -> Measures:
    idle = np.zeros_like(activity.lengths_s)
    load = next((load for load in relay_loads(activity) if load.flow == str(flow)), None)
    backlog = outbox_backlogs(activity.run).get(flow, idle)
    busy, handled = (load.utilization, load.handled) if load else (idle, idle)
    arrivals = np.maximum(handled + np.diff(backlog, prepend=0.0), 0.0)
    return use_measures(activity, "relays", busy, between_ends(backlog) - busy, 1.0, "rows", arrivals)


def process_resource_use(resource: NamedResource, instances: Sequence[str], activity: Activity) -> Measures:
    """Return the use of the resource of a process. The wait is per request to its instance."""
    service, names = activity.outline.service(resource.service), list(map(resource.gauge_name, instances))
    units = activity.capacities(resource.kind, names, map(resource.gauge_name, service.all_instances))
    if not units.any():
        return _unused(activity, instances, "units", "tasks")
    busy, queued = (activity.gauge(resource.kind, names, column) for column in ("utilization", "queue"))
    capacity = units * running_shares(activity, service, instances)
    measures = use_measures(activity, "units", units * busy, queued, capacity, "tasks")
    return measures | {
        "wait": mean_wait("request", queued, requests_at(activity, service, instances), activity.lengths_s)
    }
