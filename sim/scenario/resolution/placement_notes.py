"""The notes on parts that dsim has placed, on those which no outage reaches, and on overbooked nodes."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.core.words import listed
from sim.model import Model, Node
from sim.model.machines import SLACK
from sim.scenario.infrastructure.unplaced_parts import unplaced_nodes
from sim.scenario.notes import Caveat, Clarification
from sim.scenario.resolution.discovery import declared_registries
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.scenario.variants.shards import group_of


class _AssumedPlace(NamedTuple):
    """What dsim assumes about one part that the file does not place."""

    part: str
    region: str
    """The region in which dsim has placed it, with its zone if it has only one; or "" if it is in no zone."""
    near: str
    key: str
    """The key that would place it."""


def placement_notes(variants: Mapping[str, tuple[ScenarioForm, Model]]) -> Iterator[Caveat]:
    """Yield one note on the parts without a place in all the variants that have several zones."""
    found = {name: list(_assumed_places(*variant)) for name, variant in variants.items()}
    by_region: dict[str, dict[str, dict[str, str]]] = {}
    for variant, places in found.items():
        for place in places:
            by_region.setdefault(place.region, {}).setdefault(place.part, {})[variant] = place.near
    labels = {
        region: [_part_label(part, near, len(variants)) for part, near in parts.items()]
        for region, parts in by_region.items()
    }
    clauses = [f"dsim placed {listed(parts)} in region {region}" for region, parts in labels.items() if region]
    if outside := labels.get(""):
        verb, pronoun = ("is", "it") if len(outside) == 1 else ("are", "them")
        clauses.append(f"{listed(outside)} {verb} in no zone, so no outage reaches {pronoun}")
    if clauses:
        keys = dict.fromkeys(place.key for places in found.values() for place in places)
        if "nodes" in keys and any(form.network.regions for form, _ in variants.values()):
            keys["region"] = None
        yield Clarification("; ".join(clauses), "", f"To choose a place, write {listed(keys, 'or')}")


def overbooked_nodes(model: Model) -> Iterator[Caveat]:
    """Yield a warning if the first pods under Kubernetes request more cores than their node has."""
    listed_services = {name for one in model.directories if one.kind == "kubernetes" for name in one.services}
    requested = defaultdict[str, float](float)
    for service in (one for one in model.services if one.name in listed_services or one.waits_for_room):
        for instance in service.instances:
            requested[instance.node] += service.request_cores
    if full := [node for node in model.nodes if node.is_worker and requested[node.name] > node.cores + SLACK]:
        first, more = full[0], f", and {len(full) - 1} more are overbooked" if len(full) > 1 else ""
        text = f"the pods on {first.name} request {requested[first.name]:g} of its {first.cores:g} cores{more}"
        advice = "Add nodes, or write smaller requests, such as cores: {request: 0.5, limit: 1}"
        yield Caveat(f"{text}; here they all run, but Kubernetes would leave some pending", "", advice)


def _part_label(part: str, near_by_variant: Mapping[str, str], variant_count: int) -> str:
    """Return a part's name, with what it is near to if the variants agree, and with its variants unless all are."""
    areas = set(near_by_variant.values())
    details = [f"near {area}" for area in areas if area and len(areas) == 1]
    if len(near_by_variant) < variant_count:
        details.append(f"in variant{'s' if len(near_by_variant) > 1 else ''} {listed(near_by_variant)}")
    return f"{part} ({', '.join(details)})" if details else part


def _assumed_places(form: ScenarioForm, model: Model) -> Iterator[_AssumedPlace]:
    """Yield the parts without a place, if the variant has several zones.

    The file does not mention a store's auxiliary services, so these are included only if a zone or region fails.
    """
    zones = {node.zone for node in model.nodes if not (node.is_edge or node.is_managed)}
    zones |= form.network.region_by_zone.keys()
    zones |= {source.from_.zone for source in form.traffic.values() if source.from_ and source.from_.zone}
    if len(zones - {DEFAULT_ZONE}) < 2:
        return
    failing = {fault.target for fault in model.faults if fault.takes_down and fault.target_kind in ("zone", "region")}
    unplaced = set() if DEFAULT_ZONE in failing else unplaced_nodes(form, model.nodes)
    for part, hosts in _hosts_by_part(form, model).items():
        if assumed := [node for node in hosts if node.has_assumed_region and node.region]:
            yield _AssumedPlace(part, _region_label(assumed), "", "nodes")
        elif outside := [node for node in hosts if node.name in unplaced]:
            near = outside[0].near or ("every region" if len(form.network.regions) > 1 else "")
            yield _AssumedPlace(part if len(outside) == len(hosts) else f"some of {part}", "", near, "nodes")
    if unplaced and failing:
        yield from _unplaced_auxiliaries(form, model)


def _region_label(nodes: Sequence[Node]) -> str:
    """Return the region of some nodes, with their zone if they share one, since its outage would stop them all."""
    is_in_one_zone = len({node.zone for node in nodes}) == 1 and not nodes[0].is_managed
    return f"{nodes[0].region} (zone {nodes[0].zone})" if is_in_one_zone else str(nodes[0].region)


def _hosts_by_part(form: ScenarioForm, model: Model) -> dict[str, list[Node]]:
    """Return the nodes of each service, store and declared registry. Shards count as one part."""
    nodes = {node.name: node for node in model.nodes}
    hosts = {service.name: [nodes[one.node] for one in service.all_instances] for service in model.services}
    registries = [registry.name for registry in declared_registries(form) if registry.written]
    found: dict[str, list[Node]] = {}
    for name in (*form.services, *form.stores, *registries):
        found.setdefault(group_of(form.given, name), []).extend(hosts.get(name, ()))
    return found


def _unplaced_auxiliaries(form: ScenarioForm, model: Model) -> Iterator[_AssumedPlace]:
    """Yield the auxiliary services, such as sentinels, that are in no zone although their store is placed."""
    nodes = {node.name: node for node in model.nodes}
    hosts = {one.name: nodes[one.instances[0].node] for one in model.services if one.instances}
    for name, store in form.stores.items():
        for auxiliary in replace(store, name=name)._auxiliary_services():
            key, host = f"{auxiliary.role}_nodes", hosts.get(auxiliary.name)
            if hasattr(store, key) and host and host.zone == DEFAULT_ZONE and hosts[name].zone != DEFAULT_ZONE:
                yield _AssumedPlace(f"{group_of(form.given, name)}-{auxiliary.role}", "", host.near, key)
