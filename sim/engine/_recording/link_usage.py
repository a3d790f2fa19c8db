"""Log the bytes that calls, stores and daemons have sent over each link and interface."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from sim.engine.observed._link_usage import COMPONENT, LINK_USAGE, LinkUser, users_to_json
from sim.kernel.state._link_tables import CONTROL_PLANE
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def record_link_usage(cluster: Cluster) -> None:
    tables = cluster.env.tables
    if tables.wires is None or not tables.wires.stations:
        return
    rows = annex(tables.state)["usage"][1 : 1 + int(tables.state["network"]["usages"])]
    users = defaultdict[int, list[LinkUser]](list)
    columns = (rows[name].tolist() for name in ("resource", "owner", "bytes", "messages", "first_s", "last_s"))
    for resource, owner, size_bytes, *counted in zip(*columns, strict=True):
        if size_bytes <= 0.0:
            continue
        if owner > CONTROL_PLANE:
            user = LinkUser("call", tables.edges[owner].name, round(size_bytes), *counted)
        elif owner < CONTROL_PLANE:
            user = LinkUser("store", tables.model.services[CONTROL_PLANE - 1 - owner].name, round(size_bytes), *counted)
        else:
            user = LinkUser("control plane", "", round(size_bytes), *counted)
        users[resource].append(user)
    for resource, (sender, receiver) in enumerate(tables.wires.stations):
        if resource in users:
            cluster.record(COMPONENT, LINK_USAGE, f"{sender} → {receiver}", users_to_json(users[resource]))
