"""List the limited resources of a variant. Their names follow from the model, never from which member was busiest."""

__lazy_modules__ = [
    "sim.experiment.selection",
    "sim.experiment.selection.accept_queues",
    "sim.experiment.selection.consumer_use",
]

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from weakref import WeakKeyDictionary

from sim.core.names import BacklogName, Endpoint, NumberedName
from sim.core.recent import RecentValues
from sim.core.station_kinds import PROCESS_RESOURCE, ComputedLimit, resource_kind
from sim.engine.observed import more_windows as series
from sim.engine.observed.backlog_growth import outbox_backlogs
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.resources import named_resources
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Resource
from sim.experiment.metrics.outlooks import has_computed_limits
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection import limit_use, other_shares, served_shares
from sim.experiment.selection import resource_use as use
from sim.experiment.selection.accept_queues import accept_queue_use
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.consumer_use import busiest_consumer_use, consumer_use, has_busiest_consumer
from sim.experiment.selection.division import Divider
from sim.experiment.selection.family import Family, MembersReader
from sim.experiment.selection.logged_locks import LockName, logged_lock_use, logged_locks
from sim.experiment.selection.saturation import SATURATED
from sim.experiment.selection.windowed import Measures

Reader = Callable[[Activity], Measures]
Entries = Iterator[tuple[Resource, Reader]]

BUSIEST_CONSUMER = "busiest consumer"
LEAST_HELD_LOCK = 0.05
"""A distributed lock that is held for less of the time has a queue because its store fails, not because of its load."""
_FAMILIES = WeakKeyDictionary[Activity, dict[Resource, Family]]()
MOST_KEPT_LISTS = 8
_RECENT_FAMILIES = RecentValues[Sequence[Family]](MOST_KEPT_LISTS)


def limited_resources(runs: Sequence[Run], outline: Outline) -> Entries:
    """Yield each resource with the function that measures it in a run."""
    for family in measured_families(runs, outline):
        yield from _entries(family)


def computed_resources(results: Replications, variant: str) -> Entries:
    for family in computed_families(results, variant):
        yield from _entries(family)


def _entries(family: Family) -> Entries:
    if not family.is_of_nodes or len(family.members) > 1:
        yield family.key, partial(family.measure, list(family.members))
    yield from ((key, partial(family.measure, [name])) for name, key in family.members.items() if key is not family.key)


def measured_families(runs: Sequence[Run], outline: Outline) -> Sequence[Family]:
    """Return the measured resources of some runs of one variant. Each selection and each view asks for all of them."""
    if not runs:
        return list(_find_families(runs, outline))
    key = id(outline), *((id(run), run.replication) for run in runs)
    return _RECENT_FAMILIES.get(runs[0], key, lambda: list(_find_families(runs, outline)))


def _find_families(runs: Sequence[Run], outline: Outline) -> Iterator[Family]:
    for service in outline.services:
        yield from service_families(service)
    for run in runs[:1]:
        yield from _of_nodes(run, outline)
        yield from _of_links_and_queues(run, outline)
    yield from _of_processes(runs, outline)
    yield from _of_server_limits(runs, outline)
    yield from _of_clients(runs, outline)
    yield from list(_of_locks(runs, outline)) or _of_logged_locks(runs)


def families_by_key(activities: Sequence[Activity]) -> dict[Resource, Family]:
    """Return the measured resources of some runs of one variant."""
    if not activities:
        return {}
    if activities[0] not in _FAMILIES:  # views ask for one resource at a time
        families = measured_families([one.run for one in activities], activities[0].outline)
        _FAMILIES[activities[0]] = {family.key: family for family in families}
    return _FAMILIES[activities[0]]


def all_families(results: Replications, variant: str, runs: Sequence[Run]) -> list[Family]:
    """Return the resources of some runs of a variant. A limit is computed only if none of that name is measured."""
    measured = measured_families(runs, results.models[variant])
    keys = {family.key for family in measured}
    return [*measured, *(family for family in computed_families(results, variant) if family.key not in keys)]


def computed_families(results: Replications, variant: str) -> Iterator[Family]:
    """Yield the limits whose demand per request follows from the scenario, such as that of a partition."""
    if (
        variant not in results.outlooks
        and results.scenario
        and not has_computed_limits(results.scenario.resolve(variant))
    ):
        return  # the static analysis can take half as long as a run
    outlook = results.outlook(variant)
    for limit in outlook.limits if outlook else ():
        if limit.kind != "connections" and limit.endpoints and limit.rate_per_s > 0.0:
            yield computed_family(limit)


def computed_family(limit: ComputedLimit) -> Family:
    kind, service = resource_kind(limit.kind), Endpoint.parse(limit.endpoints[0]).service
    key, read = Resource(kind.noun, limit.name, kind.preposition), partial(limit_use.computed_use, limit)
    divide = partial(served_shares.by_attempts, service, endpoints=limit.endpoints)
    return replace(_single(key, limit.kind, read, service, divide=divide), is_computed=True)


def _single(key: Resource, kind: str, read: Reader, *services: str, divide: Divider | None = None) -> Family:
    return Family(key, kind, {key.owner: key}, lambda _, activity: read(activity), services, divide)


def _per_instance(
    noun: str, kind: str, service: ServiceOutline, read: MembersReader, divide: Divider | None = None
) -> Family:
    members = {name: Resource(noun, name) for name in service.all_instances}
    key = Resource(noun, service.name)
    return Family(key, kind, members, read, (service.name,), divide, cache_key=(kind, key))


def cpu_family(service: ServiceOutline) -> Family:
    read, divide = partial(use.cpu_use, service), partial(served_shares.by_cpu_time, service.name)
    return replace(_per_instance("CPU", "cpu", service, read, divide), can_saturate=not service.function_limit)


def worker_family(service: ServiceOutline) -> Family:
    """Return a service's workers. Without a pool, they are its requests in service, and have no capacity."""
    read, divide = partial(use.worker_use, service), partial(served_shares.by_time_in_service, service.name)
    family = _per_instance(f"{service.worker_noun}s", "workers", service, read, divide)
    return replace(family, can_saturate=not service.function_limit)  # a function starts another instance instead


def service_families(service: ServiceOutline) -> Iterator[Family]:
    """Yield the cores, the workers and the channel workers of a service, and its limit if it is a function."""
    yield cpu_family(service)
    if service.workers:
        yield worker_family(service)
    for pool, count in service.channel_workers:
        noun = "channel workers" if service.workers and pool == "workers" else pool
        read = partial(use.channel_worker_use, service, pool, count)
        divide = partial(other_shares.by_channel_jobs, f"{service.name}.{pool}")
        yield replace(_per_instance(noun, "workers", service, read, divide), channel_pool=pool)
    if service.function_limit:
        key = Resource("concurrency limit", service.name)
        divide = partial(served_shares.by_time_in_service, service.name)
        yield _single(key, "concurrency limit", partial(use.function_use, service), service.name, divide=divide)


def _of_server_limits(runs: Sequence[Run], outline: Outline) -> Iterator[Family]:
    adaptive = {line.subject for run in runs for line in run.logged("limit", "limits")}
    for service in outline.services:
        if service.rate_limit_per_s:
            read, divide = partial(limit_use.rate_limit_use, service), partial(served_shares.by_attempts, service.name)
            yield _per_instance("rate limit", "rate limit", service, read, divide)
        if not adaptive.isdisjoint(service.all_instances):
            read = partial(limit_use.adaptive_limit_use, service)
            divide = partial(served_shares.by_time_in_service, service.name)
            noun = "adaptive limit" if service.function_limit else "concurrency limit"
            yield _per_instance(noun, "concurrency limit", service, read, divide)
        if series.recorded(runs[0], series.ACCEPT_QUEUE, service.all_instances):
            read, divide = partial(accept_queue_use, service), partial(served_shares.by_attempts, service.name)
            yield _per_instance(series.ACCEPT_QUEUE, series.ACCEPT_QUEUE, service, read, divide)
        for noun in (series.CONNECTION_LIMIT, series.SESSIONS):
            # They apply only to clients whose connections are simulated.
            if any(series.recorded_total(run, noun, service.all_instances, "held").any() for run in runs):
                yield _per_instance(noun, "connections", service, partial(limit_use.connection_use, noun, service))


def _of_clients(runs: Sequence[Run], outline: Outline) -> Iterator[Family]:
    """Yield the client-side limits. A bulkhead is a `pool`, as in the other tables, unless the client has both."""
    for pool in outline.pools:
        limited: tuple[series.ClientLimitKind, ...] = ("rate",) if pool.bound.is_rate else ("connections", "calls")
        kinds = [series.client_limit_series(pool.scopes, one) for one in limited]
        metered = [kind for kind in kinds if series.recorded(runs[0], kind, [pool.name])]
        readers = [partial(limit_use.client_limit_use, kind, pool) for kind in metered]
        readers = readers or [partial(limit_use.estimated_client_limit_use, pool)]
        divide = partial(other_shares.by_limited_calls, pool)
        for noun, read in zip((pool.kind, "bulkhead"), readers, strict=False):
            family = _single(Resource(noun, pool.name), pool.kind, read, pool.service, divide=divide)
            yield replace(family, exhausted_at=SATURATED * pool.bound.most)


def _of_nodes(run: Run, outline: Outline) -> Iterator[Family]:
    taken = {name for service in outline.services for name in (service.name, *service.all_instances)}
    hosted: dict[str, list[str]] = {}
    for service in outline.services:
        for place in service.all_placed_instances:
            hosted.setdefault(place.node, []).append(service.name)
    pools: dict[str, list[str]] = {}
    for node in outline.nodes:
        pools.setdefault(NumberedName.parse(node.name).group or node.name, []).append(node.name)
    for pool, nodes in pools.items():
        services = tuple(dict.fromkeys(name for node in nodes for name in hosted.get(node, ())))
        cores = {node: Resource("CPU", f"node {node}" if node in taken else node) for node in nodes}
        yield node_family(Resource("CPU", f"the {pool} nodes"), cores, services)
        if disks := [node for node in nodes if ("disk", node) in run.gauge_of]:
            yield disk_family(Resource("disk", f"the {pool} nodes"), disks, services, outline)


def node_family(key: Resource, members: Mapping[str, Resource], services: tuple[str, ...]) -> Family:
    read, divide = partial(use.node_use, services), partial(served_shares.by_tenants, services)
    return Family(key, "node", members, read, services, divide, cache_key=("node", services))


def disk_family(key: Resource, nodes: Sequence[str], services: tuple[str, ...], outline: Outline) -> Family:
    """Return some disks. One that only logs use cannot saturate, because each flush commits all waiting writes."""
    working = tuple(name for name in services if outline.service(name).uses_disk)
    users, members = working or services, {node: Resource("disk", node) for node in nodes}
    read, divide = partial(use.disk_use, users), partial(served_shares.by_time_in_own_steps, users)
    return Family(
        key, "disk", members, read, services, divide, can_saturate=bool(working), cache_key=("disk", services)
    )


def _of_links_and_queues(run: Run, outline: Outline) -> Iterator[Family]:
    for gauge in run.gauges:
        if gauge.kind == "link":
            key, divide = Resource("link", gauge.name, preposition=""), partial(other_shares.by_bytes, gauge.name)
            yield replace(_single(key, "link", partial(use.link_use, gauge.name), divide=divide), cache_key=key)
        elif gauge.kind == "queue":
            yield from consumer_families(run, outline, gauge.name)
    for flow in outbox_backlogs(run):
        key, relay = Resource("concurrency limit", f"the relay {flow.handlers[0]}"), flow.handlers[0].service
        divide = partial(other_shares.by_relayed_rows, flow)
        yield _single(key, "concurrency limit", partial(use.relay_use, flow), relay, divide=divide)


def consumer_families(run: Run, outline: Outline, backlog: str) -> Iterator[Family]:
    """Yield all consumers of a backlog, if it has any, and then the busiest one, if they divide its partitions."""
    if not (services := [one.name for one in outline.consumers_of(backlog)]):
        return
    key = Resource("consumers" if BacklogName.parse(backlog).group else "prefetch", backlog)
    divide = partial(other_shares.by_deliveries, backlog)
    yield replace(_single(key, "queue", partial(consumer_use, backlog), *services, divide=divide), cache_key=key)
    if has_busiest_consumer(run, outline, backlog):
        key, read = Resource(BUSIEST_CONSUMER, backlog), partial(busiest_consumer_use, backlog)
        divide = partial(other_shares.by_deliveries_to_all, backlog)
        yield replace(_single(key, "queue", read, *services, divide=divide), is_computed=True)


def _of_processes(runs: Sequence[Run], outline: Outline) -> Iterator[Family]:
    for resource in named_resources(runs):
        if resource.kind == PROCESS_RESOURCE:
            read = partial(use.process_resource_use, resource)
            yield _per_instance(resource.name, PROCESS_RESOURCE, outline.service(resource.service), read)


def _of_locks(runs: Sequence[Run], outline: Outline) -> Iterator[Family]:
    """Yield each lock. A run has its series under `NAME at SERVICE`, and under `NAME at INSTANCE` for each server."""
    instances = {service.name: service.all_instances for service in outline.services}
    all_instances = {name for names in instances.values() for name in names}
    for kind in (series.LOCK, series.ROW_LOCKS):
        keys = {label: Resource("lock", label, preposition="on") for label in series.recorded_names(runs, kind)}
        for label, key in keys.items():
            name, _, owner = label.rpartition(" at ")
            if owner in instances or owner not in all_instances:
                lock = LockName(name, owner)
                members = {one: keys[own] for one in instances.get(owner, ()) if (own := lock.label_at(one)) in keys}
                yield _lock_family(kind, lock, key, members, outline.service(owner) if owner in instances else None)


def _lock_family(
    kind: str, lock: LockName, key: Resource, members: Mapping[str, Resource], service: ServiceOutline | None
) -> Family:
    """Return a lock at the instances in `members`. Without any, it is a distributed lock."""
    read = partial(limit_use.row_locks_use, lock)
    if kind == series.LOCK:
        read = partial(limit_use.lock_use, lock, service if members else None)
    services, divide = (service.name,) if service else (), partial(other_shares.by_lock_users, lock)
    family = Family(key, "lock", members or {lock.owner: key}, read, services, divide, lock_name=lock.name)
    return family if members else replace(family, exhausted_at=LEAST_HELD_LOCK)


def _of_logged_locks(runs: Sequence[Run]) -> Iterator[Family]:
    """Yield the most contended locks of each server, which are all that brief runs and old result folders have."""
    for lock, place in dict.fromkeys((lock, place) for lock, place, _ in logged_locks(runs)):
        yield logged_lock_family(lock, place)


def logged_lock_family(lock: LockName, place: str) -> Family:
    """Return a lock that has no meter of its own."""
    key, read = Resource("lock", lock.label_at(place), preposition="on"), partial(logged_lock_use, lock)
    divide = partial(other_shares.by_logged_holds, lock)
    return Family(key, "lock", {place: key}, read, (lock.owner,), divide, lock_name=lock.name)
