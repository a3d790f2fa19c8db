"""Latencies that come from a map or a matrix, cache purges, and stale cache entries."""

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.caches import cached_blocks, cached_calls
from sim.accounting.mechanisms.network import DISTANT_S, delayed_services
from sim.accounting.mechanisms.placement import colocations
from sim.accounting.registry import mechanism
from sim.accounting.resource import INHERENT, LIKELY, POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.core.units import ascii_duration
from sim.model.steps.purge import SELF


@mechanism("geographic distance")
def distances(account: Account) -> Iterator[Resource]:
    network, links = account.form.network, account.model.network.links
    if not (derived := {pair: link for pair, link in links.items() if link.estimated_range_s or network.matrix}):
        return
    longest = max(derived.values(), key=lambda link: link.latency.mean())
    places = {end for pair in derived for end in pair}
    if network.topology is None:
        places |= {*network.regions, *(node.zone for node in account.model.nodes)}
        places |= {region for source in account.model.sources for region, _ in source.regions}
        places = set(filter(network.has_place, places))
    changes: dict[str, Any] = {"network.locations": {place: [0, 0] for place in sorted(places)}}
    changes |= {"network.matrix": None} if network.matrix else {}
    delayed = delayed_services(account)
    waiting_s = account.waiting_s(delayed or account.services)
    plausible = min(10.0 * longest.latency.mean() / waiting_s, 1.0) if waiting_s else 0.0
    yield MeasuredResource(
        delayed,
        [Relaxation("everything in one place", changes)],
        (INHERENT + POSSIBLE * account.share(None, "way")) * plausible,
        contributes=longest.latency.mean() >= DISTANT_S,
        remedies=[move for name in delayed for move in colocations(account, name)],
    )


@mechanism("cache purges", keys="step.purge")
def purges(account: Account) -> Iterator[Resource]:
    steps = [
        (name if step.body == SELF else step.body, step.key)
        for name, step in account.steps("purge")
        if isinstance(step.body, str)
    ]
    for cache, _, shielded in cached_calls(account) if steps else ():
        removed = {key: {"io": "0s"} for target, key in steps if target == cache.client and not cache.store}
        lookups, missed = cache.lookup_and_miss_rates(account.runs[0])
        if removed and missed and lookups:
            kept = Relaxation("no purges (outdated entries are served until they expire)", removed)
            priority = max(SOURCE_OF_LOAD * pressure(account.saturation(*shielded)), LIKELY) * min(
                4 * missed / lookups, 1.0
            )
            yield MeasuredResource(shielded, [kept], priority, f"{cache.client} → {cache.service}")


@mechanism("stale cache entries")
def stale_entries(account: Account) -> Iterator[Resource]:
    """Report all caches together, because an outdated entry in any tier keeps the others outdated."""
    if not account.share(None, "stale_read_share"):
        return
    calls = list(cached_calls(account))
    blocks = [(step, one) for step, own in cached_blocks(account) for one in own if one.can_be_stale]
    if not (caches := [*(cache for cache, _, _ in calls), *(cache for _, cache in blocks)]):
        return
    longest_s, changes = max(cache.ttl_s for cache in caches), dict[str, Any]()
    shorter_s = min(longest_s, account.outline.run.duration_s) / 20
    for step, block in blocks:
        if block.ttl_s > shorter_s:
            changes[f"{step.key}.cached.ttl"] = ascii_duration(shorter_s, 2)
    for cache, edges, _ in calls:
        if cache.ttl_s > shorter_s:
            changes |= account.calls.change_parameters(edges, "cache", {"ttl": ascii_duration(shorter_s, 2)})
    shorter = Relaxation(f"a ttl of {ascii_duration(shorter_s, 2)} (more calls miss the cache)", changes)
    yield MeasuredResource(tuple(dict.fromkeys(cache.service for cache in caches)), [shorter], SOURCE_OF_LOAD)
