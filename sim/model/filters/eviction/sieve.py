"""`sieve`: evicts the first unvisited entry that its hand finds, moving from old to new."""

from __future__ import annotations

from sim.model.filters.eviction.eviction import Eviction, register


@register
class Sieve(Eviction):
    """SIEVE (Zhang et al., SIEVE is Simpler than LRU, NSDI 2024, algorithm 1).

    A hit only marks an entry. The hand passes over marked entries and clears their marks. It stays where it evicted,
    while new entries enter at the other end.
    """

    name = "sieve"

    def on_hit(entries, entry):
        entries[entry].visited = 1

    def evict(cache, entries):
        entry = cache.hand if cache.hand != 0 else cache.oldest
        while entries[entry].visited != 0:
            entries[entry].visited = 0
            entry = entries[entry].newer if entries[entry].newer != 0 else cache.oldest
        cache.hand = entry
        return entry
