"""The note that names the parts which dsim has placed, and those which no outage reaches."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from sim.core.words import listed
from sim.model import Model, Node
from sim.scenario._infrastructure.unplaced_parts import unplaced_nodes
from sim.scenario._resolution.discovery import declared_registries
from sim.scenario._sections.document import ScenarioForm
from sim.scenario._sections.machines import DEFAULT_ZONE
from sim.scenario._variants.shards import group_of
from sim.scenario.notes import Caveat, _Clarification


def placement_notes(form: ScenarioForm, model: Model) -> Iterator[Caveat]:
    """Yield one note on all parts without a place, if the scenario has several zones.

    The file does not mention a store's auxiliary services, so these are named only if a zone or region fails.
    """
    zones = {node.zone for node in model.nodes if not (node._is_edge or node._is_managed)}
    zones |= form.network.region_by_zone.keys()
    zones |= {source.from_.zone for source in form.traffic.values() if source.from_ and source.from_.zone}
    if len(zones - {DEFAULT_ZONE}) < 2:
        return
    failing = {fault.target for fault in model.faults if fault.takes_down and fault.target_kind in ("zone", "region")}
    unplaced = set() if DEFAULT_ZONE in failing else unplaced_nodes(form, model.nodes)
    by_region: dict[str, list[str]] = {}
    near: dict[str, str] = {}
    for part, hosts in _hosts_by_part(form, model).items():
        if assumed := [node.region for node in hosts if node._has_assumed_region and node.region]:
            by_region.setdefault(assumed[0], []).append(part)
        elif outside := [node for node in hosts if node.name in unplaced]:
            near[part if len(outside) == len(hosts) else f"some of {part}"] = outside[0]._near
    keys = ["nodes", *(["region"] if form.network.regions else [])] if by_region or near else []
    for part, area, key in _unplaced_auxiliaries(form, model) if unplaced and failing else ():
        near[part] = area
        keys.append(key)
    clauses = [f"dsim placed {listed(parts)} in region {region}" for region, parts in by_region.items()]
    if near:
        parts = [f"{part} (near {area})" if area else part for part, area in near.items()]
        clauses.append(
            f"{listed(parts)} {'is' if len(parts) == 1 else 'are'} in no zone, so no outage reaches "
            f"{'it' if len(parts) == 1 else 'them'}"
        )
    if clauses:
        yield _Clarification("; ".join(clauses), "", f"To choose a place, write {listed(dict.fromkeys(keys), 'or')}")


def _hosts_by_part(form: ScenarioForm, model: Model) -> dict[str, list[Node]]:
    """Return the nodes of each service, store and declared registry. Shards count as one part."""
    nodes = {node.name: node for node in model.nodes}
    hosts = {service.name: [nodes[one.node] for one in service.all_instances] for service in model.services}
    registries = [registry.name for registry in declared_registries(form) if registry.written]
    found: dict[str, list[Node]] = {}
    for name in (*form.services, *form.stores, *registries):
        found.setdefault(group_of(form.given, name), []).extend(hosts.get(name, ()))
    return found


def _unplaced_auxiliaries(form: ScenarioForm, model: Model) -> Iterator[tuple[str, str, str]]:
    """Yield the auxiliary services, such as sentinels, that are in no zone although their store is placed.

    Each comes with the zone or region that it is near to, and with the key that places it.
    """
    nodes = {node.name: node for node in model.nodes}
    hosts = {one.name: nodes[one.instances[0].node] for one in model.services if one.instances}
    for name, store in form.stores.items():
        for auxiliary in replace(store, name=name)._auxiliary_services():
            key, host = f"{auxiliary.role}_nodes", hosts.get(auxiliary.name)
            if hasattr(store, key) and host and host.zone == DEFAULT_ZONE and hosts[name].zone != DEFAULT_ZONE:
                yield f"{group_of(form.given, name)}-{auxiliary.role}", host._near, key
