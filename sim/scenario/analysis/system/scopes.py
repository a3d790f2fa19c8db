"""The scope of each lock and cache: which requests exclude each other, and which share entries."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Literal

import numpy as np

from sim.core.traffic import Keys
from sim.model import Source
from sim.model.steps.by_region import callers_region
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.effects.reach import KeysInUse
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock
from sim.model.steps.mutex import Mutex
from sim.model.steps.refill import CacheName
from sim.model.steps.step import EndpointName, Step, calls_in
from sim.model.steps.transaction import Transaction
from sim.scenario.analysis.system.context import Variant
from sim.scenario.analysis.system_summary import CacheSummary, LockSummary
from sim.systems.stores import CacheStore
from sim.systems.stores.refills import CacheRefills

KeyedSources = list[tuple[Source, Keys | None]]
"""The traffic classes that reach a step, each with the keys that its requests have there."""


def _steps(variant: Variant) -> Iterator[tuple[EndpointName, Step]]:
    for endpoint, handler in variant.analysis.handlers.items():
        yield from ((endpoint, step) for _, step in handler.executions)


def _reaching(variant: Variant, reaches: np.ndarray, keys: list[Keys | None]) -> KeyedSources:
    return [pair for pair, does in zip(zip(variant.model.sources, keys, strict=True), reaches, strict=True) if does]


def _without_keys(sources: KeyedSources) -> tuple[str, ...]:
    return tuple(source.name for source, keys in sources if keys is None and not source.has_keys)


def describe_locks(variant: Variant) -> list[LockSummary]:
    in_use, found = KeysInUse(variant.analysis.model), []
    for endpoint, step in _steps(variant):
        if isinstance(step, Mutex):
            found.append(_describe_mutex(variant, endpoint[0], step))
        elif isinstance(step, Lock | Transaction | Leads):
            sources = _reaching(variant, variant.sources_reaching(endpoint), in_use.at(step))
            found.append(_describe_lock(variant, endpoint[0], step, sources))
    # The shards of a store differ only in their distance.
    return list({replace(lock, round_trip_s=None): lock for lock in found}.values())


def _describe_mutex(variant: Variant, service: str, step: Mutex) -> LockSummary:
    name = variant.written_name(service)
    count = sum(len(shard.instances) for shard in variant.shards[name])
    mode = "exclusive" if step.is_exclusive else "shared"
    return LockSummary(step.key, "", name, "instance", mode, count, (), None, step.wait_s, None)


def _describe_lock(
    variant: Variant, service: str, step: Lock | Transaction | Leads, sources: KeyedSources
) -> LockSummary:
    scope: Literal["global", "key", "leader"] = "leader"
    rows, mode = None, "exclusive"
    if isinstance(step, Lock):
        scope, rows = "key" if step.is_per_key else "global", step._rows
    elif isinstance(step, Transaction):
        scope, rows = "global" if step.mode in ("shared", "exclusive") else "key", step.rows
        mode = "exclusive" if step.mode == "row" else step.mode
    uses_keys = scope == "key" and rows is None
    key_count = max((keys.keys for _, keys in sources if keys), default=None)
    return LockSummary(
        name=step.table if isinstance(step, Transaction) else step.key,
        store=variant.written_name(step.store),
        service=variant.written_name(service),
        scope=scope,
        mode=mode,
        count=key_count if uses_keys else rows or 1,
        sources_without_keys=_without_keys(sources) if uses_keys else (),
        lease_s=None if isinstance(step, Transaction) else step.lease_s,
        wait_s=None if isinstance(step, Leads) else step.wait_s,
        round_trip_s=None if isinstance(step, Transaction) else _round_trip_s(variant, service, step),
        is_per_region=bool(variant.copy_region(step.store)),
    )


def _round_trip_s(variant: Variant, service: str, step: Lock | Leads) -> float | None:
    """Return the mean round-trip time to the store of a lock, from the instances that take it."""
    times = variant.analysis.times
    if step.store not in times.locations:
        return None
    callers = times.callers_in(service, callers_region(variant.services[service], step))
    return float(times.round_trips_s(service, step.store)[callers].mean())


def describe_caches(variant: Variant) -> list[CacheSummary]:
    in_use = KeysInUse(variant.analysis.model)
    found = [*_origin_caches(variant), *_local_caches(variant, in_use), *_shared_caches(variant, in_use)]
    used = {cache.store for cache in found}
    for directory in variant.model.directories:
        if isinstance(directory.settings, CacheStore) and (store := variant.written_name(directory.name)) not in used:
            is_called = any(edge.service == directory.name for edge in variant.analysis.traffic.edges)
            if is_called or variant.services[directory.name].is_per_region:  # otherwise it may only hold locks
                found.append(CacheSummary(store, "", "", *_store_scope(variant, store), None, None, False, None, ()))
    return list({(one.store, one.caller, one.cached, one.ttl_s): one for one in found}.values())


def _store_scope(variant: Variant, store: str) -> tuple[Literal["global", "region"], int]:
    shards = variant.shards[store]
    servers = sum(len(shard.instances) - shard.replicas for shard in shards)
    return "region" if shards[0].is_per_region or variant.copy_count(store) > 1 else "global", servers


def _origin_caches(variant: Variant) -> Iterator[CacheSummary]:
    """Yield the services that answer a given share of their requests themselves."""
    for name, shards in variant.shards.items():
        if (form := variant.form.services.get(shards[0].name)) and form.origin and form.hits is not None:
            servers = sum(len(shard.instances) for shard in shards)
            summary = CacheSummary(name, "", form.origin, "instance", servers, None, form.hits, True, 0.0, ())
            yield _with_refill(summary, variant, CacheName(shards[0].name, "", form.refills_in))


def _with_refill(summary: CacheSummary, variant: Variant, cache: CacheName) -> CacheSummary:
    """Add how a cache with a given hit ratio refills, if it can lose its entries."""
    refills = (refill for one in variant.model.components if isinstance(one, CacheRefills) for refill in one.refills)
    if (refill := next((refill for refill in refills if refill.cache == cache), None)) is None:
        return summary
    return replace(summary, refill_s=refill.duration_s, is_refill_assumed=refill.is_assumed)


def _local_caches(variant: Variant, in_use: KeysInUse) -> Iterator[CacheSummary]:
    traffic = variant.analysis.traffic
    for number, edge in enumerate(traffic.edges):
        for use in edge.policy.filters.get("cache", ()):
            sources = _reaching(
                variant, traffic.calls_per_request(number) != 0.0, in_use.at((edge.caller, edge.callee))
            )
            shards = variant.shards.get(variant.written_name(edge.client), ())
            yield CacheSummary(
                store="",
                caller=variant.written_caller(edge),
                cached=variant.written_endpoint(edge.callee),
                scope="instance",
                servers=sum(len(shard.instances) for shard in shards) or 1,
                ttl_s=use.params.get("ttl") or None,
                hits=variant.analysis.hits.get((edge.caller, edge.callee)),
                is_hits_given=False,
                refill_s=None,
                sources_without_keys=_without_keys(sources),
            )


def _shared_caches(variant: Variant, in_use: KeysInUse) -> Iterator[CacheSummary]:
    for endpoint, step in _steps(variant):
        if isinstance(step, Cached):
            entries, callees, given = step.call.callee, [step.call.callee], None
        elif isinstance(step, CachedBlock):
            entries, given = step.entries, step.hits
            callees = [call.callee for call in calls_in(step.steps)]
        else:
            continue
        store = variant.written_name(step.ask.service)
        sources = _reaching(variant, variant.sources_reaching(endpoint), in_use.at(step))
        summary = CacheSummary(
            store,
            variant.written_endpoint(endpoint),
            ", ".join(dict.fromkeys(map(variant.written_endpoint, callees))),
            *_store_scope(variant, store),
            ttl_s=step.ttl_s,
            hits=variant.analysis.hits.get((".".join(endpoint), entries)) if given is None else given,
            is_hits_given=given is not None,
            refill_s=None if given is None else 0.0,
            sources_without_keys=_without_keys(sources) if given is None else (),
        )
        yield _with_refill(summary, variant, step.cache) if isinstance(step, CachedBlock) else summary
