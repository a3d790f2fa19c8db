"""`fifo`: evicts the oldest entry, however often it was used."""

from sim.model.filters.eviction.eviction import Eviction, register


@register
class Fifo(Eviction):
    """Evicts the oldest cache entry (first in, first out). For independent requests, the hit ratio equals that of
    random eviction (Gelenbe, A Unified Approach to the Evaluation of a Class of Replacement Algorithms, IEEE
    Transactions on Computers C-22(6), 1973)."""

    name = "fifo"

    def evict(cache):
        return cache.oldest
