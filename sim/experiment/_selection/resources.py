"""List the limited resources of a variant. Their names follow from the model, never from which member was busiest."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from sim.core.names import BacklogName
from sim.core.station_kinds import _PROCESS_RESOURCE, resource_kind
from sim.engine.observed import _more_windows as series
from sim.engine.observed._resources import named_resources
from sim.engine.observed._subjects import Resource
from sim.engine.observed.backlog_growth import _outbox_backlogs
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Run
from sim.experiment._metrics.outlooks import has_computed_limits
from sim.experiment._metrics.replications import Replications
from sim.experiment._selection import limit_use
from sim.experiment._selection import resource_use as use
from sim.experiment._selection.windowed import Measures
from sim.experiment.bottleneck._activity import Activity

Entries = Iterator[tuple[Resource, Callable[[Activity], Measures]]]


def limited_resources(runs: Sequence[Run], outline: Outline) -> Entries:
    """Yield each resource with the function that measures it in a run."""
    for service in outline.services:
        yield from _of_service(service)
    yield from _of_nodes(outline)
    for run in runs[:1]:
        yield from _of_devices_and_queues(run, outline)
    yield from _of_processes(runs, outline)
    yield from _of_server_limits(runs, outline)
    yield from _of_clients(runs, outline)
    for kind in (series.LOCK, series.ROW_LOCKS):
        for label in series.recorded_names(runs, kind):
            yield Resource("lock", label, preposition="on"), partial(limit_use.lock_use, kind, label)


def computed_resources(results: Replications, variant: str) -> Entries:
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
            kind = resource_kind(limit.kind)
            yield Resource(kind.noun, limit.name, kind.preposition), partial(limit_use.computed_use, limit)


def _groups(service: ServiceOutline) -> Iterator[tuple[str, Sequence[str]]]:
    """Yield the name and the instances of the whole service, and then of each instance."""
    yield service.name, service.all_instances
    yield from ((name, [name]) for name in service.all_instances)


def _of_service(service: ServiceOutline) -> Entries:
    for owner, instances in _groups(service):
        yield Resource("CPU", owner), partial(use.cpu_use, service, instances)
        if service.workers:
            yield Resource(f"{service.worker_noun}s", owner), partial(use.worker_use, service, instances)
        for pool, count in service.channel_workers:
            kind = "channel workers" if service.workers and pool == "workers" else pool
            yield Resource(kind, owner), partial(use.channel_worker_use, service, instances, pool, count)
    if service.function_limit:
        yield Resource("concurrency limit", service.name), partial(use.function_use, service)


def _of_server_limits(runs: Sequence[Run], outline: Outline) -> Entries:
    adaptive = {line.subject for run in runs for line in run.logged("limit", "limits")}
    for service in outline.services:
        is_adaptive = not adaptive.isdisjoint(service.all_instances)
        connection_limits = [  # they apply only to clients whose connections are simulated
            kind
            for kind in (series.CONNECTION_LIMIT, series.SESSIONS)
            if any(series.recorded_total(run, kind, service.all_instances, "held").any() for run in runs)
        ]
        for owner, instances in _groups(service):
            if service.rate_limit_per_s and runs[0]._more_windows:
                yield Resource("rate limit", owner), partial(limit_use.rate_limit_use, service, instances)
            if is_adaptive:
                yield Resource("concurrency limit", owner), partial(limit_use.adaptive_limit_use, service, instances)
            for kind in connection_limits:
                yield Resource(kind, owner), partial(limit_use.connection_use, kind, service, instances)


def _of_clients(runs: Sequence[Run], outline: Outline) -> Entries:
    """Yield the client-side limits. A bulkhead is a `pool`, as in the other tables, unless the client has both."""
    for pool in outline.pools:
        limited: tuple[series.ClientLimitKind, ...] = ("rate",) if pool.bound.is_rate else ("connections", "calls")
        kinds = [series.client_limit_series(pool.scopes, one) for one in limited]
        metered = [kind for kind in kinds if series.recorded(runs[0], kind, [pool.name])]
        for noun, kind in zip((pool.kind, "bulkhead"), metered, strict=False):
            yield Resource(noun, pool.name), partial(limit_use.client_limit_use, kind, pool)
        if not metered:
            yield Resource(pool.kind, pool.name), partial(limit_use.estimated_client_limit_use, pool)


def _of_nodes(outline: Outline) -> Entries:
    taken = {owner for service in outline.services for owner, _ in _groups(service)}
    for node in outline.nodes:
        owner = f"node {node.name}" if node.name in taken else node.name
        yield Resource("CPU", owner), partial(use.node_use, node.name)


def _of_devices_and_queues(run: Run, outline: Outline) -> Entries:
    for gauge in run.gauges:
        if gauge.kind == "disk":
            yield Resource("disk", gauge.name), partial(use.device_use, gauge.kind, gauge.name)
        elif gauge.kind == "link":
            yield Resource("link", gauge.name, preposition=""), partial(use.device_use, gauge.kind, gauge.name)
        elif gauge.kind == "queue" and outline.consumers_of(gauge.name):
            kind = "consumers" if BacklogName.parse(gauge.name).group else "prefetch"
            yield Resource(kind, gauge.name), partial(use.consumer_use, gauge.name)
    for flow in _outbox_backlogs(run):
        yield Resource("concurrency limit", f"the relay {flow.handlers[0]}"), partial(use.relay_use, flow)


def _of_processes(runs: Sequence[Run], outline: Outline) -> Entries:
    for resource in named_resources(runs):
        if resource.kind == _PROCESS_RESOURCE:
            for owner, instances in _groups(outline.service(resource.service)):
                yield Resource(resource.name, owner), partial(use.process_resource_use, resource, instances)
