"""Find how each cache with a given hit ratio refills after it has lost its entries."""

__lazy_modules__ = ["sim.systems.stores.refills"]

import math
from collections import defaultdict
from collections.abc import Sequence

from sim.core.traffic import Keys
from sim.model import Component, Service, Source
from sim.model.balancing import POLICIES
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.effects.reach import handlers_of, steps_with_keys
from sim.model.steps.origin_cache import OriginCache
from sim.model.steps.refill import CacheName, Refill
from sim.model.steps.step import Step, walk_steps
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.systems.stores.refills import CacheRefills


def resolve_refills(
    callees: EndpointDirectory, services: Sequence[Service], sources: Sequence[Source], duration_s: float
) -> list[Component]:
    """Return the component that refills the caches, if there are any."""
    steps = (step for service in services for step in walk_steps(service.steps))
    caches = dict.fromkeys(filter(None, map(_volatile_cache, steps)))
    if not caches or len(callees.findings):
        return []
    keys, handlers = defaultdict[CacheName, dict[Keys, float]](lambda: defaultdict(float)), handlers_of(services)
    for source in sources:
        rate_per_s = source.arrivals.mean_rate(duration_s)
        for _, step, used in steps_with_keys(source, handlers):
            if (cache := _volatile_cache(step)) and used and not _are_unique(used):
                keys[cache][used] += rate_per_s if 0.0 < rate_per_s < math.inf else 1.0
    refills = (Refill(cache, tuple(keys[cache].items()), _parts(cache, callees, services, sources)) for cache in caches)
    return [CacheRefills(tuple(refills))]


def _volatile_cache(step: Step) -> CacheName | None:
    if isinstance(step, OriginCache) or (isinstance(step, CachedBlock) and step.is_refilled):
        return step.cache
    return None


def _are_unique(keys: Keys) -> bool:
    """Return whether the keys shift with every request, so that they cannot explain any hit."""
    return keys.moves()[0] == 1


def _parts(cache: CacheName, callees: EndpointDirectory, services: Sequence[Service], sources: Sequence[Source]) -> int:
    """Return among how many independent caches the callers divide the keys. Each is taken to get an equal share."""
    shard_map = callees.shard_maps.get(callees.written_name(cache.service))
    shards = shard_map.stages[0].count if shard_map else 1
    if cache.service in callees.stores:
        return shards
    inbound = (policy for _, (name, _), policy in iter_calls_with_policies(services, sources) if name == cache.service)
    is_hashed = all(POLICIES[policy.balance.policy].goes_by_key() for policy in inbound)
    return shards * callees.running[cache.service] if is_hashed else shards
