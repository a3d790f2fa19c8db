"""`lru`: evicts the least recently used entry."""

from sim.kernel.rpc.caches import link_entry, unlink_entry
from sim.model.filters.eviction.eviction import Eviction, register


@register
class Lru(Eviction):
    """Evicts the least recently used cache entry. For independent requests, the hit ratio is given by Che, Tung & Wang,
    Hierarchical Web Caching Systems (IEEE JSAC 20(7), 2002)."""

    name = "lru"

    def on_hit(cache, entries, entry):
        unlink_entry(cache, entries, entry)
        link_entry(cache, entries, entry)

    def evict(cache):
        return cache.oldest
