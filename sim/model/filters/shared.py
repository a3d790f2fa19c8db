"""`shared`: caches successful responses in a store that all instances query over the network."""

from collections.abc import Mapping
from typing import Any

from sim.core.distributions import Parameter
from sim.core.tuning import CACHE_TTL
from sim.model.filters.filter import Filter, register
from sim.model.policies.cache_protection import NGINX


def _lock_limit(meaning: str, *also: str) -> Parameter:
    return Parameter("duration", meaning, 5.0, above=0.0, words={"none": 0.0}, needs="single_flight", also=also)


def _stale_window(meaning: str) -> Parameter:
    return Parameter("duration", meaning, 0.0, above=0.0, words={"none": 0.0}, needs="ttl", example="30s")


@register
class SharedCache(Filter):
    """Caches responses in a shared store such as Redis (one of the `stores`), with the cache-aside pattern.

    The caller queries the store first. On a miss, a store failure or a timeout, it calls the service, stores a
    successful response, and only then continues (as Rails' `Rails.cache.fetch` does). Calls to the store use the
    caller's call policy for that store. See `sim.model.steps.cached`.

    The other keys protect the service against stampedes; see `sim.engine.locks.cache_locks`.
    """

    name, stage = "shared", "cache"
    parameters = {
        "in": Parameter("name", "the name of the cache in `stores`", example="hot"),
        "ttl": Parameter(
            "duration",
            "time to live of an entry",
            0.0,
            above=0.0,
            words={"none": 0.0},
            example="1min",
            tuning=CACHE_TTL,
        ),
        "single_flight": Parameter(
            "flag",
            "a lock lets only one request per key call the service, while the others wait; `nginx`: with the rules of "
            "`proxy_cache_lock`",
            False,
            words={NGINX: NGINX},
            example="true",
        ),
        "lock_timeout": _lock_limit(
            "how long a request waits for the lock before it calls the service itself", "proxy_cache_lock_timeout"
        ),
        "lock_age": _lock_limit("the age at which another request may take the lock over", "proxy_cache_lock_age"),
        "stale_while_revalidate": _stale_window(
            "how long after its `ttl` an entry is still served, while one request refreshes it in the background"
        ),
        "stale_if_error": _stale_window("how long after its `ttl` an entry is served if the call fails"),
        "jitter": Parameter(
            "percentage",
            "each entry's `ttl` is longer or shorter by a uniformly random share of up to this much",
            0.0,
            at_least=0.0,
            at_most=1.0,
            needs="ttl",
            also=("ttl_jitter",),
            example="10%",
        ),
    }
    shown = ("in", "ttl")

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        for key, rule in cls.parameters.items():
            if rule.needs in given and not given[rule.needs] and given.get(key, rule.default) != rule.default:
                return f"got {key}, which has no effect while {rule.needs} is switched off; remove one of the two"
        return ""
