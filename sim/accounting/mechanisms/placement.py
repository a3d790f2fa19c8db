"""Where instances run: in one failure domain, on slow nodes, or far from their callers."""

from collections.abc import Iterator
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.detection import FAST_CHECKS
from sim.accounting.phrases import names
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, LIKELY, SOURCE_OF_LOAD, Relaxation, Resource
from sim.accounting.settings import unused_name
from sim.model import Node


def _hosts(account: Account, name: str) -> list[Node]:
    return [account._nodes[instance.node] for instance in account.services[name].instances]


def _spread(account: Account, name: str, domain: str, failed: str) -> dict[str, Any]:
    """Return the changes that spread a service over several nodes, racks or zones."""
    hosts = _hosts(account, name)
    others = dict.fromkeys(node.zone for node in account.model.nodes if node.zone != failed)
    zones = [failed, *others, f"{failed}2", f"{failed}3"][:3]
    keys: dict[str, dict[str, Any]] = {"node": {}, "rack": {"racks": len(hosts)}, "zone": {"zones": zones}}
    for group, nodes, _ in account.node_groups():
        if hosts[0].name in nodes:
            count = max(len(hosts), 3 if name in account.form.stores else 0)  # a failover needs a quorum
            more = {"count": count} if len(nodes) < count else {}
            return {f"nodes.{group}.{key}": value for key, value in (more | keys[domain]).items()}
    group, key = unused_name(account.tree, f"{name}_nodes"), f"services.{name}"
    added = {f"nodes.{group}": {"count": len(hosts), "cores": hosts[0].cores, **keys[domain]}}
    if name in account.form.stores:
        return {**added, **account.change_store(name, {"nodes": group})}
    unpinned = {f"{key}.zone": None} if "zone" in account.tree.get("services", {}).get(name, {}) else {}
    return {**added, **unpinned, f"{key}.nodes": group}


def _moves(account: Account, name: str, neighbour: str, zones: list[str]) -> Iterator[dict[str, Any]]:
    """Yield ways to move a service or store to a neighbour's zones. The network may still name those that it leaves."""
    groups = [group for group, _, hosted in account.node_groups() if name in hosted]
    if not groups and name in account.form.services:
        yield (moved := {f"services.{name}.zone": zones[0]})
        yield {**moved, f"nodes.{unused_name(account.tree, 'vacated')}": {"zones": [_hosts(account, name)[0].zone]}}
        return
    yield {f"nodes.{group}.zones": zones for group in groups}
    added, old = (
        unused_name(account.tree, f"near_{neighbour}"),
        account.tree["nodes"][groups[0]] if groups else {"count": len(_hosts(account, name))},
    )
    own = (
        account.change_store(name, {"nodes": added})
        if name in account.form.stores
        else {f"services.{name}.nodes": added}
    )
    yield {f"nodes.{added}": {**old, "zones": zones}, **own}


def colocations(account: Account, name: str) -> Iterator[Relaxation]:
    """Yield the changes that put a service where one of its callers is, or that caller where the service is."""
    callers = dict.fromkeys(edge.client for edge in account._edges_to(name) if edge.section == "services")
    zones = {one: list(dict.fromkeys(node.zone for node in _hosts(account, one))) for one in (name, *callers)}
    for caller in (caller for caller in callers if set(zones[caller]).isdisjoint(zones[name])):
        for moved, fixed in ((name, caller), (caller, name)) if zones[name] and zones[caller] else ():
            text = f"{moved} next to {fixed}, in {names(zones[fixed])}"
            yield from (Relaxation(text, changes) for changes in _moves(account, moved, fixed, zones[fixed]))


@mechanism("placement", "protection")
def failure_domains(account: Account) -> Iterator[Resource]:
    targets = {fault.target for fault in account.outline.faults}
    for name in account.services if targets else ():
        hosts = _hosts(account, name)
        for domain, attribute in (("node", "name"), ("rack", "rack"), ("zone", "zone")):
            places = [getattr(node, attribute) for node in hosts]
            failed = max(places, key=places.count, default="")
            if (count := places.count(failed)) < 2 or 2 * count <= len(places) or (domain, failed) not in targets:
                continue
            spread = Relaxation(f"{name} spread over more {domain}s", _spread(account, name, domain, failed))
            edges = [edge for edge in account._edges_to(name) if not edge.policy.health]
            checks = account.calls.change(edges, "health", {"haproxy": FAST_CHECKS})
            checked = Relaxation(f"{spread.text}, with health checks", {**spread.changes, **checks})
            needs_checks = checks and count == len(places) and name in account.form.services
            relaxations = [spread, checked] if needs_checks else [spread]
            yield MeasuredResource((name,), relaxations, SOURCE_OF_LOAD * count / len(places), contributes=True)


@mechanism("slow node", "condition")
def slow_nodes(account: Account) -> Iterator[Resource]:
    speeds = {node.name: node.speed for node in account.model.nodes}
    for group, nodes, hosted in account.node_groups():
        if hosted and speeds[nodes[0]] < 1.0:
            yield MeasuredResource(hosted, [Relaxation("normal nodes", {f"nodes.{group}.speed": 1})], CONTENDED, group)


@mechanism("cross-zone routing", "condition")
def distant_instances(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: not policy.filters.get("locality")):
        if (share := account.share([name], "way")) and len({node.zone for node in _hosts(account, name)}) > 1:
            local = Relaxation("locality: prefer_close", account.calls.change(edges, "locality", "prefer_close"))
            yield MeasuredResource((name,), [local], LIKELY * share, remedies=[local])
