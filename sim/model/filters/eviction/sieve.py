"""`sieve`: evicts the first unvisited entry that its hand finds, moving from old to new."""

from sim.model.filters.eviction.eviction import Eviction, register


@register
class Sieve(Eviction):
    """The SIEVE cache eviction policy.

    A hit only marks the entry as visited. To evict, a pointer (the hand) skips marked entries and clears their marks.
    The hand stays where it last evicted, while new entries enter at the other end of the queue.

    Source: Zhang et al., SIEVE is Simpler than LRU, NSDI 2024, algorithm 1.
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
