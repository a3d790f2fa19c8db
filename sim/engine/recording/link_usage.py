"""What calls, stores and daemons have sent over each link and interface, and what still waits there."""

__lazy_modules__ = ["sim.engine.observed.link_usage"]

import json
from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING

import numpy as np

from sim.engine.observed.link_usage import COMPONENT, LINK_USAGE
from sim.kernel.state.link_tables import CONTROL_PLANE
from sim.kernel.state.tables import annex
from sim.model import Service
from sim.model.steps.replicate import Replicate
from sim.model.steps.step import walk_steps

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.engine.tables.lowered import KernelTables


def record_link_usage(cluster: Cluster) -> None:
    tables = cluster.env.tables
    rows = np.asarray(annex(tables.state)["usage"][1 : 1 + int(tables.state["network"]["usages"])])
    rows = rows[rows["bytes"] > 0.0]
    if tables.wires is None or not len(rows):
        return
    links = [f"{sender} → {receiver}" for sender, receiver in tables.wires.stations]
    owners = {owner: _users_of_owner(tables, owner) for owner in np.unique(rows["owner"]).tolist()}
    columns = [rows[name] for name in ("resource", "owner", "bytes", "messages")]
    columns += [rows[name].round(6) for name in ("first_s", "last_s")]
    users = [
        (links[resource], kind, name, round(share * size_bytes), round(share * messages), first_s, last_s)
        for resource, owner, size_bytes, messages, first_s, last_s in zip(*map(np.ndarray.tolist, columns), strict=True)
        for kind, name, share in owners[owner]
    ]
    cluster.record(COMPONENT, LINK_USAGE, "", json.dumps(users, ensure_ascii=False))


def messages_on_links(tables: KernelTables) -> Iterator[tuple[int, int]]:
    """Yield the instance row of each fairly shared link and interface, and about how many messages are there now."""
    state = tables.state
    for link in np.asarray(annex(state)["resource"][: int(state["network"]["fixed_resources"])]):
        if not link["is_first_come"]:
            backlog_bytes = link["backlog"] + (link["load"] - link["capacity"]) * (state["now"] - link["settled"])
            buffered = round(max(backlog_bytes, 0.0) / max(link["packet_bytes"], 1.0))
            yield int(link["station"]), max(int(link["count"]), buffered)


def _users_of_owner(tables: KernelTables, owner: int) -> list[tuple[str, str, float]]:
    """Return the calls, stores or daemons that one row of byte counts is charged to, each as (kind, name, share)."""
    if owner > CONTROL_PLANE:
        return [("call", tables.edges[owner].name, 1.0)]
    if owner == CONTROL_PLANE:
        return [("control plane", "", 1.0)]
    store = tables.model.services[CONTROL_PLANE - 1 - owner]
    written = _written_bytes_by_call(tables, store)
    total = sum(written.values())
    return [("call", name, size / total) for name, size in written.items()] or [("store", store.name, 1.0)]


def _written_bytes_by_call(tables: KernelTables, store: Service) -> dict[str, float]:
    """Return what the calls to a store have added to its replicated log, or to its topics if it has no log. One message
    between its servers carries many of their writes."""
    sizes = {
        endpoint.name: sum(step.bytes or 0.0 for step in walk_steps(endpoint.steps) if isinstance(step, Replicate))
        if store.log
        else endpoint.request_bytes
        for endpoint in store.endpoints
    }
    attempts, written = tables.state["edge"]["started"], Counter[str]()
    for row, edge in enumerate(tables.edges):
        if edge.service == store.name and not edge.counts and attempts[row] and sizes.get(edge.endpoint):
            written[edge.name] += int(attempts[row]) * int(sizes[edge.endpoint])
    return dict(written)
