"""Treat the same resource of all shards as one, since shards are configured together and often saturate together."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from sim.accounting.account import Account
from sim.accounting.registry import Candidate
from sim.accounting.resource import Changes, Relaxation, Resource
from sim.accounting.settings import with_parameters
from sim.model.forms.sharding import MAX_SHARDS
from sim.systems.sharding.maps import ShardMap
from sim.systems.sharding.router import maps_by_shard


def change_sharding(account: Account, name: str, **settings: object) -> Changes:
    """Return the changes that set keys under `shards` of a service or store."""
    is_service = name in account.tree.get("services", {})
    (entry,) = (
        [account.tree["services"][name]] if is_service else with_parameters(account.tree["stores"][name], {}).values()
    )
    value = (entry["shards"] if isinstance(entry["shards"], dict) else {"count": entry["shards"]}) | settings
    return {f"services.{name}.shards": value} if is_service else account.change_store(name, {"shards": value})


def merge_shards(account: Account, ranked: list[Candidate]) -> list[Candidate]:
    """Keep the first of the candidates that differ only in their shard, and let its changes apply to all shards."""
    written = {*account.tree.get("services", ()), *account.tree.get("stores", ())}
    maps = {shard: one for shard, one in maps_by_shard(account.model).items() if shard not in written}
    if not maps:
        return ranked
    pattern = re.compile(rf"(?<![\w-])({'|'.join(map(re.escape, maps))})(?![\w-])")

    def widen(text: str) -> str:
        return pattern.sub(lambda match: maps[match[1]].name, text)

    def widened(options: Sequence[Relaxation]) -> list[Relaxation]:
        return [Relaxation(widen(one.text), {widen(key): to for key, to in one.changes.items()}) for one in options]

    def narrowed(own: Callable[[Sequence[str]], Resource], name: str, keys: Sequence[str]) -> Resource:
        return replace(part := own(keys), name=name, relaxations=widened(part.relaxations))

    merged: dict[object, Candidate] = {}
    for candidate in ranked:
        resource, name = candidate.resource, widen(candidate.identity[1])
        key = (candidate.mechanism.name, name) if maps.keys() & resource.services else id(candidate)
        if first := merged.get(key):
            services = tuple(dict.fromkeys((*first.resource.services, *resource.services)))
            failures = {**resource.failures, **first.resource.failures}
            merged[key] = first._replace(resource=replace(first.resource, services=services, failures=failures))
            continue
        remedies = widened(resource.remedies)
        if candidate.mechanism.name == "CPU saturation" and resource.services[0] in maps:
            remedies += _more_shards(account, maps[resource.services[0]])
        resource = replace(resource, name=name, relaxations=widened(resource.relaxations), remedies=remedies)
        resource = replace(resource, narrowed=partial(narrowed, resource.narrowed, name) if resource.narrowed else None)
        merged[key] = candidate._replace(resource=resource)
    return list(merged.values())


def _more_shards(account: Account, shard_map: ShardMap) -> list[Relaxation]:
    name, count = shard_map.name, 2 * shard_map.stages[0].count
    is_possible = count <= MAX_SHARDS and len(shard_map.stages) == 1
    return [Relaxation(f"{count} shards of {name}", change_sharding(account, name, count=count))] if is_possible else []
