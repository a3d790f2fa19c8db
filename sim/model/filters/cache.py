"""`local`: caches successful responses in the caller's own process."""

from __future__ import annotations

from sim.core.distributions import Parameter
from sim.core.parameters import SIZE, words
from sim.model.filters.eviction import EVICTIONS
from sim.model.filters.filter import Filter, register


@register
class LocalCache(Filter):
    """A cache in the memory of the calling process, as Go's groupcache or Java's Caffeine are used.

    It keeps one answer for each key. Calls that miss the same key at the same time share one call to the servers and
    its outcome, also where it fails (`golang.org/x/sync/singleflight`). An answer whose time to live is over stays
    until its key is asked for again, or it is evicted (npm's `lru-cache` by default). With `memory` it takes the bytes
    that the trace (`size`) or the endpoint (`response`) says. See `sim.kernel.rpc.caches`.
    """

    name, stage = "local", "cache"
    parameters = {
        "entries": Parameter("integer", "maximum number of entries", 0, at_least=1, at_most=10_000_000, example="10k"),
        "memory": Parameter("size", "maximum size, instead of `entries`", 0.0, **SIZE, example="128MB"),
        "ttl": Parameter("duration", "time to live of an entry", 0.0, above=0.0, words={"none": 0.0}, example="1min"),
        "evict": Parameter("word", "the eviction policy", "lru", words=words(*EVICTIONS)),
    }
    one_of = ("entries", "memory")
