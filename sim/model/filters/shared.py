"""`shared`: caches successful responses in a store that all instances query over the network."""

from __future__ import annotations

from sim.core.distributions import Parameter
from sim.model.filters.filter import Filter, register


@register
class SharedCache(Filter):
    """Caches responses in a shared store such as Redis (one of the `stores`), with the cache-aside pattern.

    The caller queries the store first. On a miss, a store failure or a timeout, it calls the service, stores a
    successful response, and only then continues (as Rails' `Rails.cache.fetch` does). Calls to the store use the
    caller's call policy for that store. See `sim.model.steps.cached`.
    """

    name, stage = "shared", "cache"
    parameters = {
        "in": Parameter("name", "the name of the cache in `stores`", example="hot"),
        "ttl": Parameter("duration", "time to live of an entry", 0.0, above=0.0, words={"none": 0.0}, example="1min"),
    }
