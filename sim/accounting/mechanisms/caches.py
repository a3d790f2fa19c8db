"""Caches: misses for lack of space or by expiry, and stampedes."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    INHERENT,
    LIKELY,
    POSSIBLE,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, WrittenStep, with_parameters
from sim.core.units import ascii_duration, format_size, parse_duration, parse_size
from sim.engine.observed.amplifiers import BlockOutline, CacheOutline


def cached_calls(account: Account) -> Iterator[tuple[CacheOutline, list[Edge], tuple[str, ...]]]:
    """Yield each cache with its calls and the services that it shields."""
    for cache in (one for one in account.outline.caches if not isinstance(one, BlockOutline)):
        edges = account._edges_between(cache.client, cache.service)
        if edges := [edge for edge in edges if isinstance(account.calls.written(edge, "cache"), Mapping)]:
            yield cache, edges, (cache.service, *sorted(account.downstream(cache.service) - {cache.service}))


@mechanism("cache misses", keys="call.cache step.cached store.memory store.evict store.growth store.largest_item")
def misses(account: Account) -> Iterator[Resource]:
    yield from _block_misses(account)
    for cache, edges, shielded in cached_calls(account):
        lookups, missed = cache.lookup_and_miss_rates(account.runs[0])
        if not lookups:
            continue
        (written,) = with_parameters(account.calls.written(edges[0], "cache"), {}).values()
        limits, smaller = {}, []
        if cache.ttl_s < account.outline.run.duration_s:
            ttl = ascii_duration(max(20 * cache.ttl_s, 60.0))
            longer = Relaxation(f"a ttl of {ttl}", account.calls.change_parameters(edges, "cache", {"ttl": ttl}))
            limits["ttl"] = longer
        if size := getattr(account.form.stores.get(cache.store), "memory_bytes", None):
            changes = account.change_store(cache.store, {"memory": format_size(10 * size, 3)})
            response = (
                max(one.response_bytes for one in account.services[cache.service].endpoints)
                if cache.service in account.services
                else 0.0
            )
            if missed * account.outline.run.duration_s * response > size / 10:
                limits["size"] = Relaxation("a larger cache", changes)
        elif not cache.store:
            key = "entries" if "entries" in written else "memory"
            sizes = (
                int(factor * cache.entries) if key == "entries" else format_size(factor * parse_size(written[key]), 3)
                for factor in (3, 10, 100)
            )
            *smaller, ample = (
                Relaxation("a larger cache", account.calls.change_parameters(edges, "cache", {key: one}))
                for one in sizes
            )
            limits["size"] = ample
        largest = getattr(account.form.stores.get(cache.store), "largest_item_bytes", None)
        endpoints = account.services[cache.service].endpoints if cache.service in account.services else ()
        if size and largest and any(one.response_bytes > largest / 2 for one in endpoints):
            keys = {"largest_item": format_size(8 * largest, 3), "memory": format_size(max(size, 20 * largest), 3)}
            raised = Relaxation("a higher item size limit", account.change_store(cache.store, keys))
            limits["item size"] = raised
        priority = max(SOURCE_OF_LOAD * pressure(account.saturation(*shielded)), STRUCTURAL) * min(
            4 * missed / lookups, 1.0
        )
        for limit, relaxation in limits.items():
            name = f"{limit} of {cache.client} → {cache.service}"
            yield MeasuredResource(shielded, [relaxation], priority, name, remedies=smaller if limit == "size" else ())


def cached_blocks(account: Account) -> Iterator[tuple[WrittenStep, list[BlockOutline]]]:
    """Yield each `cached` step with its outlines: one for each handler, shard of the cache and called service."""
    blocks = [cache for cache in account.outline.caches if isinstance(cache, BlockOutline)]
    for client, step in account.steps("cached"):
        section, handler = step.key.split(".")[2:4]
        ttl = step.body.get("ttl", "none")
        settings = client, math.inf if ttl in (None, "none") else parse_duration(ttl), "hits" in step.body
        alike = (one for one in blocks if (one.client, one.ttl_s, one.has_known_hits) == settings)
        if own := [one for one in alike if section == "steps" or one.handler == handler]:
            yield step, own


def _block_misses(account: Account) -> Iterator[Resource]:
    """Yield what limits the hit ratio of each cached block: its stated hits, its TTL, or the memory of its store."""
    for step, caches in cached_blocks(account):
        rates = {(one.handler, one.store): one.lookup_and_miss_rates(account.runs[0]) for one in caches}
        lookups, missed = map(sum, zip(*rates.values(), strict=True))
        if not lookups:
            continue
        shielded = tuple(sorted({name for one in caches for name in account.downstream(one.service)}))
        priority = max(SOURCE_OF_LOAD * pressure(account.saturation(*shielded)), STRUCTURAL)
        priority *= min(4 * missed / lookups, 1.0)
        place = f"{caches[0].client}.{caches[0].handler}".removesuffix(".main")
        for limit, relaxation in _block_limits(account, step, caches[0], missed):
            yield MeasuredResource(shielded, [relaxation], priority, f"{limit} of {place}")


def _block_limits(
    account: Account, step: WrittenStep, cache: BlockOutline, misses_per_s: float
) -> Iterator[tuple[str, Relaxation]]:
    """Yield the name and the relaxation of each limit on the hit ratio of a block."""
    key, store, duration_s = f"{step.key}.cached", step.body["in"], account.outline.run.duration_s
    if cache.has_known_hits:
        yield "hits", Relaxation("no misses", {f"{key}.hits": "100%"})
        return
    if cache.ttl_s < duration_s:
        ttl = ascii_duration(max(20 * cache.ttl_s, 60.0))
        longer = Relaxation(f"a ttl of {ttl}", {f"{key}.ttl": ttl})
        yield "ttl", longer
    size = getattr(account.form.stores.get(store), "memory_bytes", None)
    if size and misses_per_s * duration_s * cache.entry_bytes > size / 10:
        larger = Relaxation("a larger cache", account.change_store(store, {"memory": format_size(10 * size, 3)}))
        yield "size", larger


@mechanism("cache eviction", "condition")
def evictions(account: Account) -> Iterator[Resource]:
    duration_s = account.outline.run.duration_s
    repeats = {
        one.name: one.hottest_key_share * account.rate_per_s(one.name) * duration_s for one in account.outline.sources
    }
    scans = [name for name, count in repeats.items() if 0.0 < count < 1.0]
    for cache, edges, shielded in cached_calls(account):
        (written,) = with_parameters(account.calls.written(edges[0], "cache"), {}).values()
        if not cache.store:
            policy, better = written.get("evict", "lru"), "sieve"
            changes = account.calls.change_parameters(edges, "cache", {"evict": better})
        elif policy := getattr(account.form.stores[cache.store], "evict", ""):
            better = "allkeys-lfu"
            changes = account.change_store(cache.store, {"evict": better})
        if policy and policy != better and (scans or "evict" in written or cache.store):
            resistant = Relaxation(f"evict: {better}", changes)
            yield MeasuredResource(
                shielded,
                [resistant],
                SOURCE_OF_LOAD if scans else INHERENT,
                f"{cache.client} → {cache.service}",
                remedies=[resistant],
            )


@mechanism("cache fragmentation", "condition")
def scattered_keys(account: Account) -> Iterator[Resource]:
    for cache, _, shielded in cached_calls(account):
        from sim.scenario.analysis.spread import is_hashed  # a plain run does not load the analysis

        edges = [one for one in account._edges_to(cache.client) if not is_hashed(one.policy.balance)]
        if edges and not cache.store and cache.copies > 1:
            hashed = Relaxation("balance: maglev", account.calls.change(edges, "balance", "maglev"))
            yield MeasuredResource(shielded, [hashed], STRUCTURAL, f"{cache.client} → {cache.service}")


@mechanism("cache stampede")
def stampedes(account: Account) -> Iterator[Resource]:
    for cache, edges, shielded in cached_calls(account):
        if not cache.store or cache.is_protected:
            continue
        culprit, parameters = account.culprit(cache.service), dict[str, Any](single_flight=True)
        if cache.ttl_s < account.outline.run.duration_s:
            parameters["stale_while_revalidate"] = ascii_duration(cache.ttl_s)
        once = Relaxation(
            "one refill at a time" + (", and stale entries served meanwhile" if len(parameters) > 1 else ""),
            account.calls.change_parameters(edges, "cache", parameters),
        )
        single = Relaxation(
            "one call per key at a time", account.calls.change_parameters(edges, "cache", {"single_flight": True})
        )
        is_likely = account.share(shielded) and culprit is not None and culprit.stampeding_cache == cache
        priority = SOURCE_OF_LOAD + POSSIBLE if is_likely else INHERENT * pressure(account.saturation(*shielded))
        yield MeasuredResource(shielded, [once], priority, f"{cache.client} → {cache.service}", remedies=[single])


@mechanism("cache lock")
def _cache_locks(account: Account) -> Iterator[Resource]:
    for cache, edges, shielded in cached_calls(account):
        (written,) = with_parameters(account.calls.written(edges[0], "cache"), {}).values()
        if written.get("single_flight") == "nginx":
            changes = account.calls.change_parameters(edges, "cache", {"single_flight": True})
            woken = Relaxation("waiters that continue as soon as the entry is filled", changes)
            priority = LIKELY * account.share([cache.client], "work")
            yield MeasuredResource((cache.client, *shielded), [woken], priority, f"{cache.client} → {cache.service}")


@mechanism("synchronized expiry", "condition")
def expiry_waves(account: Account) -> Iterator[Resource]:
    for cache, edges, shielded in cached_calls(account):
        if cache.store and cache.ttl_s < account.outline.run.duration_s and account.share(shielded):
            spread = Relaxation(
                "a ttl jitter of 50 %", account.calls.change_parameters(edges, "cache", {"jitter": "50%"})
            )
            yield MeasuredResource(
                shielded, [spread], STRUCTURAL, f"{cache.client} → {cache.service}", remedies=[spread]
            )
