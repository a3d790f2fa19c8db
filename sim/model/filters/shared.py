"""`shared`: caches successful responses in a store that all instances query over the network."""

from __future__ import annotations

from sim.core.distributions import Parameter
from sim.model.filters.filter import Filter, register


@register
class SharedCache(Filter):
    """A cache such as Redis, which is one of the `stores`, used as applications do (cache-aside).

    The caller asks the store first. On a miss, and where the store fails or does not answer in time, it calls the
    service, stores a good answer, and only then goes on (Rails' `Rails.cache.fetch` does the same). The calls to the
    store follow the caller's policy towards it. See `sim.model.steps.cached`.
    """

    name, stage = "shared", "cache"
    parameters = {
        "in": Parameter("name", "the name of the cache in `stores`", example="hot"),
        "ttl": Parameter("duration", "time to live of an entry", 0.0, above=0.0, words={"none": 0.0}, example="1min"),
    }
