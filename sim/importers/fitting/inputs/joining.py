"""Merge the facts from several inputs (manifests, metrics, logs) into one `SystemFacts`, under the services' scenario
names."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.names import unique_name
from sim.core.numbers import format_quantity
from sim.core.shell import quote_argument
from sim.core.words import service_name_stem
from sim.importers.fitting.inputs.pools import merge_replicas
from sim.importers.fitting.inputs.reconciliation import main_unmatched_workload, reconcile_cpu_counters
from sim.importers.fitting.inputs.runtimes import apply_exported_runtimes
from sim.importers.fitting.writing.names import to_valid_identifier
from sim.importers.known import Fact, Keys, ServerRuntime, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.roles.containers import OWN_STORE
from sim.importers.manifests.roles.store_settings import QUORUM_STORE, is_quorum_product
from sim.importers.monitoring.spelling import SimilarNames
from sim.systems.stores.store import is_cache, store_named

UNNAMED = "web"
"""Service name for measurements that do not name a service."""
UPSTREAM = "upstream"
"""The name that the access-log reader gives to an upstream that has only an address."""


def join_sources(
    sources: Sequence[SystemFacts],
    traced: Collection[str],
    same: Mapping[str, str],
    stores: Mapping[str, str] | None = None,
) -> SystemFacts:
    """Merge the services and stores that the inputs (manifests, metrics, logs) describe, matching them by name.

    Args:
        traced: the traced services, entry points first. Their names take precedence.
        same: services to rename or merge.
        stores: the kind of each traced service that is a database.
    """
    found, links = SystemFacts(), dict[tuple[str, str], ServiceLink]()
    same = _store_names(sources, traced, stores or {}) | _upstream_name(sources, traced) | dict(same)
    for given in sources:
        elsewhere = {*traced, *(name for other in sources if other is not given for name in other.parts)}
        source = merge_replicas(given, same, elsewhere)
        names = _match_names(source, found, traced, same)
        found.warnings += _misspelling_warnings(source, names, [*traced, *found.parts])
        for name, part in source.parts.items():
            own = replace(part, name=names[name], also=[name, *part.also])
            own.weights = {names[target]: weight for target, weight in part.weights.items()}
            if own.name in found.parts:
                _compare_rates(found, found.parts[own.name], own)
            found.parts[own.name] = _merge_system_parts(found.parts[own.name], own) if own.name in found.parts else own
        for link in source.links:
            pair = names[link.caller], names[link.callee]
            new = replace(link, caller=pair[0], callee=pair[1])
            low, high = sorted([new, links.get(pair, new)], key=lambda candidate: candidate.basis)
            high = replace(high, is_doubtful=low.is_doubtful and high.is_doubtful)
            links[pair] = replace(
                high,
                keys=merge_by_strongest_evidence(low.keys, high.keys),
                load=high.load or low.load,
                cache=high.cache or low.cache,
            )
        found.sections = source.sections | found.sections
        found.registry = found.registry or source.registry
        found.busy_cores |= {names.get(name, same.get(name, name)): fact for name, fact in source.busy_cores.items()}
        found.runtimes |= {names.get(name, same.get(name, name)): fact for name, fact in source.runtimes.items()}
        found.cpu_series |= {
            names.get(name, same.get(name, name)): series for name, series in source.cpu_series.items()
        }
        found.cpu_counters += [
            replace(counter, workload=names.get(counter.workload, same.get(counter.workload, counter.workload)))
            for counter in source.cpu_counters
        ]
        if source.logged_at_s is not None:
            found.logged_at_s, found.requests = source.logged_at_s, source.requests
        found.machine_cores = found.machine_cores or source.machine_cores
        found.read += source.read
        found.warnings += source.warnings
        found.notes += source.notes
    found.links = [link for (caller, callee), link in links.items() if caller != callee]
    for name in traced:
        if name in found.parts and found.parts[name].role == "split":
            _merge_versions(found, found.parts[name], traced)
    _attribute_unnamed_cpu(found, traced)
    apply_exported_runtimes(found, traced)
    reconcile_cpu_counters(found)
    return found


def _attribute_unnamed_cpu(known: SystemFacts, traced: Collection[str]) -> None:
    """Match a CPU counter with the only application, if the counter or the application has no name."""
    services = [name for name, part in known.parts.items() if part.role == "service"] or list(traced)
    if len(services) != 1:
        return
    if "" in known.busy_cores:
        del known.busy_cores[""]
        known.cpu_counters = [replace(one, workload=one.workload or services[0]) for one in known.cpu_counters]
    part = known.parts.get(services[0])
    if part and not traced and set(part.also) <= {"", UPSTREAM} and (workload := main_unmatched_workload(known)):
        part.also.append(workload)
        known.notes.append(f"{part.name} is assumed to be {workload}, the busiest workload; --same corrects this.")


def _store_names(sources: Sequence[SystemFacts], traced: Collection[str], stores: Mapping[str, str]) -> dict[str, str]:
    """Match databases by their kind. Spans call them `postgresql` or by an address, and manifests call them `db`."""
    parts = {name: part for source in reversed(sources) for name, part in source.parts.items()}
    kinds = {name: next(iter(part.store.value)) if part.store else "" for name, part in parts.items()}
    kinds = {name: kind for name, kind in kinds.items() if parts[name].role == "database"}
    workloads = (name for source in sources for name in source.busy_cores if name not in parts)
    kinds |= {name: re.sub("^(db|database)$", "", name) for name in workloads if OWN_STORE.fullmatch(name)}
    named, known = {service_name_stem(name) for name in traced}, {service_name_stem(name) for name in (*parts, *kinds)}
    kinds = {name: kind for name, kind in kinds.items() if service_name_stem(name) not in named}
    unmatched, found = {name: kind for name, kind in stores.items() if service_name_stem(name) not in known}, {}
    for name, kind in list(unmatched.items()):
        alike = [other for other in kinds if kinds[other] and _store_identity(kind) == _store_identity(kinds[other])]
        if len(alike) == 1 and list(unmatched.values()).count(kind) == 1:
            found[alike[0]] = name
    unmatched = {name: kind for name, kind in unmatched.items() if name not in found.values() and not is_cache(kind)}
    others = [name for name in kinds if not kinds[name]]
    return found | ({others[0]: next(iter(unmatched))} if len(others) == len(unmatched) == 1 else {})


def _store_identity(product: str) -> object:
    """Return a value that is equal for all names of one kind of store."""
    return store_named(QUORUM_STORE if is_quorum_product(product) else product) or product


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


def merge_by_strongest_evidence(*keys: Keys) -> Keys:
    """Merge settings, keeping for each key the value with the strongest evidence. The last one wins a tie."""
    found: Keys = {}
    for key, fact in (item for settings in keys for item in settings.items()):
        if key not in found or fact.basis >= found[key].basis:
            found[key] = fact
    return found


def _match_names(
    source: SystemFacts, before: SystemFacts, traced: Collection[str], same: Mapping[str, str]
) -> dict[str, str]:
    """Map the names of the services and stores in one input, such as a manifest, to their names in the scenario.

    A part matches an earlier one if they share a name or, failing that, if exactly one name is a suffix of the other
    (`cart` and `shop-cart`).
    """
    existing = {name: [name] for name in traced} | {name: [name, *part.also] for name, part in before.parts.items()}
    by_name = {service_name_stem(other): name for name, others in existing.items() for other in others} | {
        service_name_stem(candidate): candidate for candidate in existing
    }
    found = {
        name: by_name.get(service_name_stem(same[name]), to_valid_identifier(same[name]))
        for name in source.parts
        if name in same
    }
    found |= {name: found[old] for old, name in same.items() if old in found and name in source.parts.keys() - same}
    for others in (lambda part: [part.name], lambda part: part.also):
        for name, part in source.parts.items():
            free = [
                by_name[service_name_stem(candidate)]
                for candidate in others(part)
                if service_name_stem(candidate) in by_name
            ]
            if name not in found and (free := [candidate for candidate in free if candidate not in found.values()]):
                found[name] = free[0]
    left, taken = [name for name in source.parts if name not in found], {*existing, *found.values()}
    open_ = [name for name in existing if name not in found.values()]
    for name in left:
        near = (
            [candidate for candidate in open_ if _is_name_suffix(name, candidate)]
            if name
            else _entry_points(before, traced)
        )
        if is_gateway := bool(name and not near and source.parts[name].role == "proxy" and source.parts[name].routes):
            near = [
                candidate
                for candidate in open_
                if candidate in before.parts and before.parts[candidate].role == "proxy"
            ]
        if len(near) == 1 and (
            not name or is_gateway or sum(_is_name_suffix(candidate, near[0]) for candidate in left) == 1
        ):
            found[name] = near[0]
            source.notes += [f"{name} was matched to {near[0]}."] if name else []
        else:
            taken.add(found.setdefault(name, unique_name(to_valid_identifier(name or UNNAMED), taken)))
    return found


def _misspelling_warnings(source: SystemFacts, names: Mapping[str, str], before: Sequence[str]) -> Iterator[str]:
    """Warn of new measured services whose name nearly equals another's. The less busy one is treated as the
    misspelling."""
    calls = {frozenset((link.caller, link.callee)) for link in source.links}
    measured = {name for link in source.links if link.load for name in (link.caller, link.callee)}
    sizes = {name: sum(load.count for load in part.routes.values()) for name, part in source.parts.items()}
    own = [name for name in sizes if name and (sizes[name] or name in measured)]
    right = SimilarNames([*(name for name in own if names[name] in before), *before])
    for name in sorted((other for other in own if names[other] not in before), key=lambda other: -sizes[other]):
        if meant := next((other for other in right.alike(name) if {name, other} not in calls), None):
            hint = f"If they are the same service, add --same {quote_argument(f'{name}={meant}')}."
            yield f"{name} ({source.parts[name].origin}) and {meant} became two services. {hint}"
        else:
            right.add(name)


def _is_name_suffix(one: str, other: str) -> bool:
    short, long = sorted((one.lower().replace("_", "-"), other.lower().replace("_", "-")), key=len)
    return long.endswith(f"-{short}")


def _entry_points(known: SystemFacts, traced: Iterable[str]) -> list[str]:
    """Return the names of the services that receive requests from users."""
    called = {link.callee for link in known.links if known.parts[link.caller].role != "load"}
    serving = [
        part for part in known.parts.values() if part.role in ("service", "proxy", "split") and part.name not in called
    ]
    return [part.name for part in serving if part.is_entry] or [part.name for part in serving] or list(traced)[:1]


def _compare_rates(known: SystemFacts, old: SystemPart, new: SystemPart) -> None:
    """Record a conflict if two sources, such as a log and metrics, disagree on a service's request rate."""
    rates = [sum(load.per_s or 0.0 for load in part.routes.values()) for part in (old, new)]
    if not min(rates) or max(rates) < 1.3 * min(rates):
        return
    one, other = (
        f"{format_quantity(rate, 'rate')} in {next(iter(part.routes.values())).why}"
        for rate, part in zip(rates, (old, new), strict=True)
    )
    known.warnings.append(f"{old.name}: {one}, {other}. The scenario uses the first.")
    known.cpu_conflicts.setdefault(old.name, []).append(rates[1] / rates[0] if new.cpu_s else rates[0] / rates[1])


def _merge_system_parts(old: SystemPart, new: SystemPart) -> SystemPart:
    found: dict[str, Any] = {
        key: merge_by_strongest_evidence(getattr(new, key), getattr(old, key))
        for key in ("keys", "called", "mesh_policy", "calling")
    }
    for key in ("store", "rollout", "cpu_s", "routes", "outside", "weights", "is_entry", "host", "lock_timeout"):
        found[key] = getattr(old, key) or getattr(new, key)
    found["max_connections"] = old.max_connections or new.max_connections
    found["is_outside_mesh"] = old.is_outside_mesh or new.is_outside_mesh
    found["is_behind_gateway"] = old.is_behind_gateway or new.is_behind_gateway
    found["server"] = new.server if old.server == ServerRuntime() else old.server
    role = new.role if old.role == "service" else old.role
    return replace(old, role=role, also=old.also + new.also, remarks=old.remarks + new.remarks, **found)


def _merge_versions(known: SystemFacts, split: SystemPart, traced: Collection[str]) -> None:
    """Merge the versions behind a traffic split into one service, because the traces give them one name."""
    versions = [known.parts[name] for name in split.weights if name not in traced]
    if len(versions) < len(split.weights) or not versions:
        return
    whole = _merge_system_parts(
        replace(split, role="service"), max(versions, key=lambda version: split.weights[version.name])
    )
    counts = [version.keys["instances"] for version in versions if "instances" in version.keys]
    if counts:
        whole.keys["instances"] = Fact(sum(count.value for count in counts), "; ".join(count.why for count in counts))
    known.parts[split.name] = replace(whole, weights={}, origin=versions[0].origin)
    for version in versions:
        version.role = "tool"
    known.links += [replace(link, caller=split.name) for link in known.links if link.caller in split.weights]
