"""The remedies that only share the existing machines differently: placement, CPU shares and limits, and caps."""

import math
from collections.abc import Iterator, Sequence

from sim.accounting.account import Account
from sim.accounting.mechanisms.lifecycle import autoscaled, change_autoscaler
from sim.accounting.mechanisms.messaging import subscriptions
from sim.accounting.phrases import counted, names
from sim.accounting.resource import HELD, Changes, Relaxation
from sim.accounting.settings import Edge
from sim.answer.why.groups import UNREACHABLE, Group
from sim.model import Tcp

CAP_SHARES = (0.75, 0.25, 0.05)
"""The caps that are tried, as shares of a server's connection limit or, without one, of the caller's concurrency."""
HEALTH_CHECKS = {"haproxy": {"interval": "1s", "timeout": "1s", "fall": 2}}
NODE_SHARES = (0.5, 0.25)
"""The shares of a node's cores that are tried as a CPU request or limit."""


def _place_on(account: Account, name: str, groups: Sequence[str]) -> Changes:
    value = groups[0] if len(groups) == 1 else list(groups)
    if name in account.form.stores:
        return account.change_store(name, {"nodes": value})
    return {f"services.{name}.nodes": value} if name in account.form.services else {}


def _crowded_node(account: Account, name: str) -> tuple[str, str] | None:
    """Return a service's busiest node, and the other service that uses most of it; None unless that node is full."""
    nodes = sorted({at.node for at in account.services[name].all_instances}) if name in account.services else []
    busy = {node: account.during_harm("node", [node]) for node in nodes}
    node = max(busy, key=busy.__getitem__, default="")
    if busy.get(node, 0.0) < HELD:
        return None
    used_cores = {
        other: sum(
            account._highest_during_harm("instance", [at.name], "held") for at in one.all_instances if at.node == node
        )
        for other, one, _ in account.written_services()
        if other != name
    }
    return (node, max(used_cores, key=used_cores.__getitem__)) if any(used_cores.values()) else None


def placement(account: Account, group: Group) -> Iterator[Relaxation]:
    """Spread a service whose nodes are full or mostly down over further groups, or move a busy neighbour there."""
    name, groups = group.places[0], list(account.node_groups())
    own = [one for one, _, hosted in groups if name in hosted]
    busy = {one: account.during_harm("node", nodes) for one, nodes, hosted in groups if name not in hosted}
    spare = sorted((one for one in busy if busy[one] < HELD), key=busy.__getitem__)
    crowded = _crowded_node(account, name)
    count = len(account.instances(name))
    is_struck = group.how in UNREACHABLE and account.events(name, "down", "paused") > count / 2
    is_full = any(account.during_harm("node", nodes) >= HELD for one, nodes, _ in groups if one in own)
    for other in spare[:2] if own else ():
        if crowded:
            _, neighbour = crowded
            yield Relaxation(f"{neighbour} moved to the nodes of {other}", _place_on(account, neighbour, [other]))
        elif (is_struck or is_full) and count > 1:
            wider = [*own, other]
            spread = Relaxation(f"{name} spread over the nodes of {names(wider)}", _place_on(account, name, wider))
            yield spread
            unchecked = [edge for edge in account._edges_to(name) if not edge.policy.health]
            if is_struck and unchecked and name in account.form.services:  # callers must also avoid the dead instances
                checks = account.calls.change(unchecked, "health", HEALTH_CHECKS)
                yield Relaxation(f"{spread.text}, with health checks", {**spread.changes, **checks})


def cpu_shares(account: Account, group: Group) -> Iterator[Relaxation]:
    """Give a service on a full node a larger CPU request, or its busiest neighbour a CPU limit."""
    name = group.places[0]
    if not (crowded := _crowded_node(account, name)):
        return
    node, neighbour = crowded
    for share in NODE_SHARES:
        for service, key in ((name, "request"), (neighbour, "limit")):
            if service in account.form.services:
                yield from _cpu_setting(account, service, key, node, share)


def _cpu_setting(account: Account, name: str, key: str, node: str, share: float) -> Iterator[Relaxation]:
    """Yield a higher request or a lower limit, which gives all instances of a service on a node a share of it."""
    instances = [at for at in account.services[name].all_instances if at.node == node]
    cores, cgroup = min(share * account._nodes[node].cores / len(instances), instances[0].cores), instances[0].cgroup
    requested = cgroup.requested_cores if cgroup else 0.0
    value = _millicores(cores)
    if key == "request" and cores > requested:
        keys = {"request": value} | ({"limit": _millicores(cgroup.limit)} if cgroup and cgroup.limit else {})
    elif key == "limit" and cores < instances[0].cores:
        keys = {"request": _millicores(requested) if 0.0 < requested < cores else value, "limit": value}
    else:
        return
    yield Relaxation(f"a CPU {key} of {counted(cores, 'core')} for {name}", {f"services.{name}.cores": keys})


def _millicores(cores: float) -> str:
    return f"{max(round(1000 * cores), 1)}m"


def _smaller_pools(account: Account, edges: Sequence[Edge], size: int) -> Changes:
    changes: dict[str, object] = {}
    for edge in edges:
        tcp = edge.policy.transport
        if isinstance(tcp, Tcp) and (tcp.max_connections or math.inf) > size:
            keys = ["max_connections", *(["min_connections"] if tcp.min_connections > size else [])]
            changes |= account.calls.change_parameters([edge], "transport", dict.fromkeys(keys, size))
    return changes


def concurrency_cap(account: Account, group: Group) -> Iterator[Relaxation]:
    """Cap the instances, messages or connections of the callers of a service that is full."""
    name = group.places[0]
    edges = [edge for edge in account._edges_to(name) if edge.section == "services" and edge.client != name]
    refused = account.attempts(edges, "too_many", "no_session", "shed")
    if not edges or not (refused or account.saturation(name) >= HELD):
        return
    connections = account.services[name].accepting.max_connections if refused else None
    callers = {one for one in account.services if one != name and name in account.downstream(one)}
    # A cap on the harmed requests' own path only moves their queue, unless the server refuses the excess.
    callers -= set() if refused else set(group.paths[0])
    for share in CAP_SHARES:
        for caller, _, parameters, used in autoscaled(account):
            cap = max(int(share * min(connections or used, used)), parameters.get("min", 1), 1)
            if caller in callers and cap < used:
                text = f"at most {counted(cap, 'instance')} of {caller}"
                yield Relaxation(text, change_autoscaler(account, caller, {"max": cap}))
        for one in (one for one in subscriptions(account) if one.service in callers and not one.topic):
            each = connections / len(account.instances(one.service)) if connections else math.inf
            if 0 < (cap := int(share * min(each, one.settings.at_once))) < one.settings.at_once:
                yield Relaxation(f"a prefetch of {cap:,} in {one.service}", one.change(prefetch=cap))
        clients = list(dict.fromkeys(edge.client for edge in edges))
        if connections and (cap := int(share * connections / sum(len(account.instances(one)) for one in clients))):
            yield Relaxation(f"pools of {counted(cap, 'connection')} to {name}", _smaller_pools(account, edges, cap))


FREE_CHANGES = {"placement": placement, "CPU shares": cpu_shares, "concurrency cap": concurrency_cap}
"""The functions that yield the values of a remedy, the mildest first, by its name in the catalogue."""
