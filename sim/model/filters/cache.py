"""`local`: caches successful responses in the caller's own process."""

from sim.core.distributions import Parameter
from sim.core.parameters import SIZE, words
from sim.core.tuning import CACHE_TTL
from sim.model.filters.eviction import EVICTIONS
from sim.model.filters.filter import Filter, register


@register
class LocalCache(Filter):
    """A response cache in the memory of the calling process, like Go's groupcache or Java's Caffeine.

    The cache keeps one response per key. Concurrent misses of the same key share one call to the servers and its
    outcome, even a failure (`golang.org/x/sync/singleflight`). An expired entry stays until its key is requested again
    or it is evicted (the default of npm's `lru-cache`). With `memory`, an entry takes the number of bytes given by the
    trace (`size`) or the endpoint (`response`). See `sim.kernel.rpc.caches`.
    """

    name, stage = "local", "cache"
    parameters = {
        "entries": Parameter("integer", "maximum number of entries", 0, at_least=1, at_most=10_000_000, example="10k"),
        "memory": Parameter("size", "maximum size, instead of `entries`", 0.0, **SIZE, example="128MB"),
        "ttl": Parameter(
            "duration",
            "time to live of an entry",
            0.0,
            above=0.0,
            words={"none": 0.0},
            example="1min",
            tuning=CACHE_TTL,
        ),
        "evict": Parameter("word", "the eviction policy", "lru", words=words(*EVICTIONS)),
        "inherit_ttl": Parameter("flag", "expire no later than the server's cached copy, as in HTTP", default=False),
    }
    one_of = ("entries", "memory")
