"""Log the bytes that calls, stores and daemons have sent over each link and interface."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import numpy as np

from sim.engine.observed._link_usage import COMPONENT, LINK_USAGE
from sim.kernel.state._link_tables import CONTROL_PLANE
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine._tables.lowered import KernelTables
    from sim.engine.cluster import Cluster


def record_link_usage(cluster: Cluster) -> None:
    tables = cluster.env.tables
    rows = np.asarray(annex(tables.state)["usage"][1 : 1 + int(tables.state["network"]["usages"])])
    rows = rows[rows["bytes"] > 0.0]
    if tables.wires is None or not len(rows):
        return
    links = [f"{sender} → {receiver}" for sender, receiver in tables.wires.stations]
    owners = {owner: _kind_and_name(tables, owner) for owner in np.unique(rows["owner"]).tolist()}
    columns = (
        rows["resource"],
        rows["owner"],
        np.rint(rows["bytes"]).astype(np.int64),
        rows["messages"],
        rows["first_s"].round(6),
        rows["last_s"].round(6),
    )
    users = [
        (links[resource], *owners[owner], *counts)
        for resource, owner, *counts in zip(*(column.tolist() for column in columns), strict=True)
    ]
    cluster.record(COMPONENT, LINK_USAGE, "", json.dumps(users, ensure_ascii=False))


def _kind_and_name(tables: KernelTables, owner: int) -> tuple[str, str]:
    if owner > CONTROL_PLANE:
        return "call", tables.edges[owner].name
    if owner < CONTROL_PLANE:
        return "store", tables.model.services[CONTROL_PLANE - 1 - owner].name
    return "control plane", ""
