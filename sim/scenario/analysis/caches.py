"""Estimate the steady-state hit ratio of the caches in front of calls."""

from collections.abc import Container
from typing import NamedTuple

import numpy as np

from sim.core.traffic.keys import mixed_ranges
from sim.model import Model
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock, entries_name
from sim.model.steps.effects.reach import KeysInUse
from sim.model.steps.step import EndpointName, calls_in, walk_steps
from sim.scenario.analysis.handlers import AnalysedCallEdge, Hits
from sim.scenario.analysis.traffic import TrafficFlows
from sim.systems.sharding.maps import ShardMap
from sim.systems.sharding.router import maps_by_shard
from sim.systems.stores import CacheStore

ROUNDS = 100
FOREVER = 1e18
"""A very large cache entry lifetime, measured in requests, that stands for entries which never expire."""


class CacheSize(NamedTuple):
    """The size of a cache in front of a call: its number of entries, their TTL (0 means no expiry), and the number of
    processes that each have such a cache."""

    entries: float
    ttl_s: float
    owners: int


def cache_hit_ratios(model: Model, traffic: TrafficFlows, rates_per_s: np.ndarray) -> Hits:
    """Return the hit ratio of each cache that has a known size and whose requests have keys.
    `rates_per_s` holds the request rate of each traffic source."""
    instances = {service.name: len(service.instances) for service in model.services}
    shared, maps = _shared_caches(model), maps_by_shard(model)
    found, in_use, blocks = {}, KeysInUse(model), _blocks(model)
    for number, edge in enumerate(traffic.edges):
        name = _cache_name(edge, blocks)
        cache = shared.get(name)
        if (block := blocks.get(name[1])) and block.hits is None:
            cache = CacheSize(
                _entry_count(model, edge.service, block.size_bytes),
                block.ttl_s or 0.0,
                _copy_count(model, edge.service),
            )
        for use in edge.policy.filters.get("cache", ()):
            if use.params.get("entries"):
                cache = CacheSize(use.params["entries"], use.params["ttl"], instances.get(edge.client, 1))
        if cache is None:
            continue
        asked = np.nan_to_num(traffic.calls_per_request(number) * rates_per_s, posinf=0.0)
        keyed = [
            (keys, rate)
            for keys, rate in zip(in_use.at((edge.caller, edge.callee)), asked, strict=True)
            if keys and rate
        ]
        if keyed:
            per_s = sum(rate for _, rate in keyed)
            ranges, entries = mixed_ranges(keyed), cache.entries
            if shard_map := maps.get(edge.service):
                ranges = _ranges_of_shard(ranges, shard_map, edge.service)
                entries /= shard_map.stages[0].count if block or name in shared else 1
            share = min(_che_hit_ratio(ranges, entries, cache.ttl_s * per_s / cache.owners or FOREVER), 1.0)
            found[name] = share * per_s / asked.sum()
    return found


def _blocks(model: Model) -> dict[EndpointName, CachedBlock]:
    """Return the cached blocks by the name of their entries."""
    steps = (step for service in model.services for step in walk_steps(service.steps))
    return {step.entries: step for step in steps if isinstance(step, CachedBlock)}


def _cache_name(edge: AnalysedCallEdge, known: Container[EndpointName]) -> tuple[str, EndpointName]:
    """Return the key of an edge in `Hits`: the caller and the callee, or the entries if it reads a `known` block's."""
    entries = entries_name(edge.service, edge.policy.table)
    return edge.caller, entries if edge.endpoint == "get" and entries in known else edge.callee


def hit_ratio_of(edge: AnalysedCallEdge, hits: Hits) -> float:
    """Return the share of an edge's calls that hit: in the cache in front of them, or as the reads of a block."""
    return hits.get(_cache_name(edge, {callee for _, callee in hits}), 0.0)


def _ranges_of_shard(ranges: np.ndarray, shard_map: ShardMap, shard: str) -> np.ndarray:
    """Return the distribution of the keys that one shard has; all keys if it has none of them."""
    own = shard_map.shares_by_range(ranges)[:, shard_map.shards.index(shard)]
    if not (total := ranges[:, 0] @ own):
        return ranges
    return np.asarray(np.column_stack([ranges[:, 0] * own / total, ranges[:, 1], ranges[:, 2] * own])[own > 0.0])


def behind_other_caches(alone: Hits, uncached: TrafficFlows, cached: TrafficFlows, rates_per_s: np.ndarray) -> Hits:
    """Return the hit ratios of caches that see only the misses of others, given those that each would have `alone`.

    The caches in front take the popular keys, so the misses per second stay about the same. With inherited TTLs and
    enough room, that is exact.
    """

    def lookups_per_s(flows: TrafficFlows, call: tuple[str, EndpointName]) -> float:
        numbers = [number for number, edge in enumerate(flows.edges) if _cache_name(edge, call[1:]) == call]
        return float(sum(np.nan_to_num(flows.calls_per_request(n) * rates_per_s, posinf=0.0).sum() for n in numbers))

    hits = dict(alone)
    for call, share in alone.items():
        before, after = lookups_per_s(uncached, call), lookups_per_s(cached, call)
        if 0.0 < after < before and not np.isclose(after, before):
            hits[call] = max(1.0 - (1.0 - share) * before / after, 0.0)
    return hits


def _shared_caches(model: Model) -> dict[tuple[str, EndpointName], CacheSize]:
    """Return the sizes of the shared caches, by caller and called endpoint. If several callers share a cache, each is
    assumed to have its full capacity."""
    sizes = {(s.name, e.name): e.response_bytes for s in model.services for e in s.endpoints}
    return {
        (f"{service.name}.{endpoint.name}", step.call.callee): CacheSize(
            _entry_count(model, step.ask.service, sizes[step.call.callee]),
            0.0 if step.ttl_s is None else step.ttl_s,
            _copy_count(model, step.ask.service),
        )
        for service in model.services
        for endpoint in service.endpoints
        for step in walk_steps(endpoint.steps)
        if isinstance(step, Cached)
    }


def _copy_count(model: Model, store: str) -> int:
    """Return how many independent copies of a shared cache are filled. Each is assumed to get an equal share."""
    servers = next(service for service in model.services if service.name == store)
    if not servers.is_per_region:
        return 1
    region_of = {node.name: node.region for node in model.nodes}
    callers = (one for one in model.services if any(call.service == store for call in calls_in(one.steps)))
    return len({region_of[instance.node] for caller in callers for instance in caller.instances}) or 1


def _entry_count(model: Model, store: str, size_bytes: float) -> float:
    """Return how many values of one size fit into a shared cache, with all its shards."""
    settings = next((one.settings for one in model.directories if one.name == store), None)
    if not isinstance(settings, CacheStore):
        return next(one.cache_bytes or 0.0 for one in model.services if one.name == store) / size_bytes
    shard_map = maps_by_shard(model).get(store)
    return (shard_map.stages[0].count if shard_map else 1) * settings.answers(size_bytes)


def _che_hit_ratio(ranges: np.ndarray, entries: float, life: float) -> float:
    """Return the hit ratio of an LRU cache by Che's approximation (Che, Tung & Wang, IEEE JSAC 20(7), 2002).

    A key is cached if it was requested within the time in which `entries` other keys are. `life` is the TTL of an
    entry, measured in requests.
    """
    probability, _, count = ranges.T
    each = probability / count
    low, high = 0.0, 1.0
    while (held := count @ -np.expm1(-each * high)) < entries and high < FOREVER:
        low, high = high, 2.0 * high
    for _ in range(ROUNDS if held >= entries else 0):
        middle = (low + high) / 2.0
        low, high = (middle, high) if count @ -np.expm1(-each * middle) < entries else (low, middle)
    young = each * life / (1.0 + each * life)
    return float(probability @ np.minimum(-np.expm1(-each * high), young))
