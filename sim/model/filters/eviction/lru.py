"""`lru`: gives up the entry that has not been used for the longest time."""

from __future__ import annotations

from sim.kernel.rpc.caches import link, unlink
from sim.model.filters.eviction.eviction import Eviction, register


@register
class Lru(Eviction):
    """Least recently used. For independent requests its hit ratio is known: Che, Tung & Wang, Hierarchical Web Caching
    Systems (IEEE JSAC 20(7), 2002)."""

    name = "lru"

    def on_hit(cache, entries, entry):
        unlink(cache, entries, entry)
        link(cache, entries, entry)

    def evict(cache):
        return cache.oldest
