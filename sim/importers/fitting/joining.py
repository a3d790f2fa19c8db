"""What several sources know, as one `SystemFacts` whose parts have their names in the scenario."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.numbers import write
from sim.core.words import bare
from sim.importers.fitting.names import identifier, unique
from sim.importers.known import Fact, Keys, ServerRuntime, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.containers import OWN_STORE
from sim.importers.monitoring.spelling import are_alike
from sim.systems.stores.store import is_cache, store_named

UNNAMED = "web"
"""The service of measurements that name none."""
UPSTREAM = "upstream"
"""What the reader of access logs calls an upstream that has only an address."""


def joined(
    sources: Sequence[SystemFacts],
    traced: Collection[str],
    same: Mapping[str, str],
    stores: Mapping[str, str] | None = None,
) -> SystemFacts:
    """Join the parts of all sources by name.

    Args:
        traced: the services that traces have, entry points first; their names hold.
        same: other names for some.
        stores: the kind of each traced service that is a database.
    """
    found, links = SystemFacts(), dict[tuple[str, str], ServiceLink]()
    same = _store_names(sources, traced, stores or {}) | _upstream_name(sources, traced) | dict(same)
    for source in sources:
        names = _names(source, found, traced, same)
        found.warnings += _misspelt(source, names, [*traced, *found.parts])
        for name, part in source.parts.items():
            own = replace(part, name=names[name], also=[name, *part.also])
            own.weights = {names[target]: weight for target, weight in part.weights.items()}
            found.warnings += _apart(found.parts[own.name], own) if own.name in found.parts else []
            found.parts[own.name] = _both(found.parts[own.name], own) if own.name in found.parts else own
        for link in source.links:
            pair = names[link.caller], names[link.callee]
            new = replace(link, caller=pair[0], callee=pair[1])
            low, high = sorted([new, links.get(pair, new)], key=lambda of: of.basis)
            links[pair] = replace(high, keys=best(low.keys, high.keys), load=high.load or low.load)
        found.sections = source.sections | found.sections
        found.busy_cores |= {names.get(of, same.get(of, of)): fact for of, fact in source.busy_cores.items()}
        found.cpu_series |= {
            names.get(name, same.get(name, name)): series for name, series in source.cpu_series.items()
        }
        found.machine_cores = found.machine_cores or source.machine_cores
        found.read += source.read
        found.warnings += source.warnings
        found.notes += source.notes
    found.links = [link for (caller, callee), link in links.items() if caller != callee]
    for name in traced:
        if name in found.parts and found.parts[name].role == "split":
            _as_one(found, found.parts[name], traced)
    return found


def _store_names(sources: Sequence[SystemFacts], traced: Collection[str], stores: Mapping[str, str]) -> dict[str, str]:
    """Match databases by their kind. Spans call them `postgresql` or by an address, and manifests call them `db`."""
    parts = {name: part for source in reversed(sources) for name, part in source.parts.items()}
    kinds = {name: next(iter(part.store.value)) if part.store else "" for name, part in parts.items()}
    kinds = {name: kind for name, kind in kinds.items() if parts[name].role == "database"}
    workloads = (name for source in sources for name in source.busy_cores if name not in parts)
    kinds |= {name: re.sub("^(db|database)$", "", name) for name in workloads if OWN_STORE.fullmatch(name)}
    named, known = {bare(name) for name in traced}, {bare(name) for name in (*parts, *kinds)}
    kinds = {name: kind for name, kind in kinds.items() if bare(name) not in named}
    unmatched, found = {name: kind for name, kind in stores.items() if bare(name) not in known}, {}
    for name, kind in list(unmatched.items()):
        alike = [
            other
            for other in kinds
            if kinds[other] and (store_named(kind) or kind) == (store_named(kinds[other]) or kinds[other])
        ]
        if len(alike) == 1 and list(unmatched.values()).count(kind) == 1:
            found[alike[0]] = name
    unmatched = {name: kind for name, kind in unmatched.items() if name not in found.values() and not is_cache(kind)}
    others = [name for name in kinds if not kinds[name]]
    return found | ({others[0]: next(iter(unmatched))} if len(others) == len(unmatched) == 1 else {})


def _upstream_name(sources: Sequence[SystemFacts], traced: Collection[str]) -> dict[str, str]:
    """Name the upstream of a log that does not name it: the only service that users or a proxy can be calling."""
    others = [source for source in sources if UPSTREAM not in source.parts]
    if len(others) == len(sources):
        return {}
    links = [(source.parts[link.caller].role, link.callee) for source in others for link in source.links]
    services = [name for source in others for name, part in source.parts.items() if part.role == "service"]
    behind_proxy = {callee for role, callee in links if role == "proxy" and callee in services}
    candidates = behind_proxy or set(list(traced)[:1]) or set(services) - {callee for _, callee in links}
    return {UPSTREAM: candidates.pop() or UNNAMED} if len(candidates) == 1 else {}


def best(*keys: Keys) -> Keys:
    """Of each key the fact with the best basis; of equal ones, the last."""
    found: Keys = {}
    for key, fact in (item for of in keys for item in of.items()):
        if key not in found or fact.basis >= found[key].basis:
            found[key] = fact
    return found


def _names(
    source: SystemFacts, before: SystemFacts, traced: Collection[str], same: Mapping[str, str]
) -> dict[str, str]:
    """A part is one that was there before if they share a name; else if one name ends with the other, `shop-cart` with
    `cart`, and no other does."""
    there = {name: [name] for name in traced} | {name: [name, *of.also] for name, of in before.parts.items()}
    by_name = {bare(other): name for name, others in there.items() for other in others} | {bare(of): of for of in there}
    found = {name: by_name.get(bare(same[name]), identifier(same[name])) for name in source.parts if name in same}
    for others in (lambda part: [part.name], lambda part: part.also):
        for name, part in source.parts.items():
            free = [by_name[bare(of)] for of in others(part) if bare(of) in by_name]
            if name not in found and (free := [of for of in free if of not in found.values()]):
                found[name] = free[0]
    left, taken = [name for name in source.parts if name not in found], {*there, *found.values()}
    open_ = [name for name in there if name not in found.values()]
    for name in left:
        near = [of for of in open_ if _ends_alike(name, of)] if name else _doors(before, traced)
        if is_door := bool(name and not near and source.parts[name].role == "proxy" and source.parts[name].routes):
            near = [of for of in open_ if of in before.parts and before.parts[of].role == "proxy"]
        if len(near) == 1 and (not name or is_door or sum(_ends_alike(of, near[0]) for of in left) == 1):
            found[name] = near[0]
            source.notes += [f"{name} was taken for {near[0]}."] * bool(name)
        else:
            taken.add(found.setdefault(name, unique(identifier(name or UNNAMED), taken)))
    return found


def _misspelt(source: SystemFacts, names: Mapping[str, str], before: Sequence[str]) -> Iterator[str]:
    """Measured services that are new, with nearly the name of another. The less busy one is taken for the mistake."""
    calls = {frozenset((of.caller, of.callee)) for of in source.links}
    measured = {name for of in source.links if of.load for name in (of.caller, of.callee)}
    sizes = {name: sum(of.count for of in part.routes.values()) for name, part in source.parts.items()}
    own = [name for name in sizes if name and (sizes[name] or name in measured)]
    right = [name for name in own if names[name] in before] + list(before)
    for name in sorted((of for of in own if names[of] not in before), key=lambda of: -sizes[of]):
        if meant := next((of for of in right if are_alike(name, of) and {name, of} not in calls), None):
            hint = f"If they are one, say so: --same {shlex.quote(f'{name}={meant}')}."
            yield f"{name} ({source.parts[name].origin}) and {meant} became two services. {hint}"
        else:
            right.append(name)


def _ends_alike(one: str, other: str) -> bool:
    short, long = sorted((one.lower().replace("_", "-"), other.lower().replace("_", "-")), key=len)
    return long.endswith(f"-{short}")


def _doors(known: SystemFacts, traced: Iterable[str]) -> list[str]:
    """Where users come in."""
    called = {link.callee for link in known.links if known.parts[link.caller].role != "load"}
    serving = [of for of in known.parts.values() if of.role in ("service", "proxy", "split") and of.name not in called]
    return [of.name for of in serving if of.is_entry] or [of.name for of in serving] or list(traced)[:1]


def _apart(old: SystemPart, new: SystemPart) -> list[str]:
    """Where a log and metrics count the requests of one service."""
    rates = [sum(load.per_s or 0.0 for load in part.routes.values()) for part in (old, new)]
    if not min(rates) or max(rates) < 1.3 * min(rates):
        return []
    one, other = (
        f"{write(rate, 'rate')} in {next(iter(of.routes.values())).why}"
        for rate, of in zip(rates, (old, new), strict=True)
    )
    return [f"{old.name}: {one}, {other}. The scenario has the first."]


def _both(old: SystemPart, new: SystemPart) -> SystemPart:
    found: dict[str, Any] = {key: best(getattr(new, key), getattr(old, key)) for key in ("keys", "called", "calling")}
    for key in ("store", "rollout", "cpu_s", "routes", "outside", "weights", "is_entry", "host"):
        found[key] = getattr(old, key) or getattr(new, key)
    found["server"] = new.server if old.server == ServerRuntime() else old.server
    role = new.role if old.role == "service" else old.role
    return replace(old, role=role, also=old.also + new.also, remarks=old.remarks + new.remarks, **found)


def _as_one(known: SystemFacts, split: SystemPart, traced: Collection[str]) -> None:
    """Traces know several versions under one name: so they are one service, with the instances of all."""
    versions = [known.parts[name] for name in split.weights if name not in traced]
    if len(versions) < len(split.weights) or not versions:
        return
    whole = _both(replace(split, role="service"), max(versions, key=lambda of: split.weights[of.name]))
    counts = [of.keys["instances"] for of in versions if "instances" in of.keys]
    if counts:
        whole.keys["instances"] = Fact(sum(of.value for of in counts), "; ".join(of.why for of in counts))
    known.parts[split.name] = replace(whole, weights={}, origin=versions[0].origin)
    for version in versions:
        version.role = "tool"
    known.links += [replace(link, caller=split.name) for link in known.links if link.caller in split.weights]
