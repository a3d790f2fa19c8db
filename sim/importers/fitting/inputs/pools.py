"""Merge the services of a manifest that are replicas: the servers of a proxy's pool, and those joined by `--same`."""

from collections import defaultdict
from collections.abc import Container, Mapping
from dataclasses import replace

from sim.core.words import listed, truncate_names
from sim.importers.known import Fact, SystemFacts, SystemPart


def merge_replicas(source: SystemFacts, same: Mapping[str, str], measured: Container[str]) -> SystemFacts:
    """Return a copy with one part for each group of replicas. Servers that were measured separately stay apart."""
    merged = replace(source, parts=dict(source.parts), notes=list(source.notes))
    groups, names = defaultdict[str, list[str]](list), {name: name for name in source.parts}
    for name in sorted((name for name, part in source.parts.items() if part.program), key=same.__contains__):
        groups[f"--same {same.get(name, name)}"].append(name)
    for link in source.links:
        if link.pool and source.parts[link.callee].role != "split":
            groups[f"the pool at {link.pool}"].append(link.callee)
    for why, group in groups.items():
        members = [merged.parts[name] for name in dict.fromkeys(names[name] for name in group)]
        if len(members := [part for part in members if part.role != "tool"]) < 2:
            continue
        text = listed(truncate_names([part.name for part in members], 4))
        if sum(part.name in measured and part.name not in same for part in members) > 1:
            merged.notes.append(f"{text} were measured separately, so {why} does not fail over; --same joins them.")
            continue
        first, *others = members
        merged.parts[first.name] = _combine(members, why)
        merged.notes.append(f"{text} are the instances of {first.name} ({why}).")
        if any(_settings(source, part) != _settings(source, first) for part in others):
            merged.notes.append(f"Their images or settings differ; those of {first.name} were used.")
        gone = {merged.parts.pop(part.name).name for part in others}
        names = {name: first.name if target in gone else target for name, target in names.items()}
    # Replicas are called with the settings of the first, and not with a mixture of everyone's.
    kept = {(link.caller, link.callee) for link in source.links if link.pool}
    merged.links = [
        replace(link, caller=names[link.caller], callee=names[link.callee])
        for link in source.links
        if names[link.callee] == link.callee or not link.pool or (link.caller, names[link.callee]) not in kept
    ]
    for name, part in merged.parts.items():
        weights = dict[str, float]()
        for target, weight in part.weights.items():
            weights[names[target]] = weights.get(names[target], 0) + weight
        merged.parts[name] = replace(part, weights=weights) if weights else part
    return merged


def _combine(members: list[SystemPart], why: str) -> SystemPart:
    keys = members[0].keys | {"instances": Fact(sum(part.instance_count for part in members), why)}
    aliases = [name for part in members for name in (part.name, *part.also)]
    return replace(members[0], keys=keys, also=aliases, is_entry=any(part.is_entry for part in members))


def _settings(source: SystemFacts, part: SystemPart) -> tuple[str, dict[str, object]]:
    """Return a part's program, and the values of its own keys and of those of the calls to it."""
    tables = [part.keys, *(link.keys for link in source.links if link.callee == part.name)]
    return part.program, {key: fact.value for keys in tables for key, fact in keys.items() if key != "instances"}
