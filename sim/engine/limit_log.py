"""The log's lines about adaptive limits: how many requests an instance takes, a hundred times a run.

They are only read here, so the simulation stays the same to the last bit.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np

from sim.engine.cluster import Cluster
from sim.model.limits.limit import LIMITS

LOOKS = 100


def log_limits(cluster: Cluster) -> None:
    """Write down each limit that adapts, at the start and whenever a look finds it changed."""
    found, env = list(_limits(cluster.env.tables)), cluster.env
    known: dict[str, int] = {}

    def look() -> None:
        for name, value in found:
            limit = int(value[0])  # 0: none yet
            if limit not in (0, known.get(name)):
                known[name] = limit
                cluster.record("limits", "limit", name, str(limit))

    if found:
        for number in range(LOOKS + 1):
            env.call_later(number / LOOKS * env.tables.model.run.duration_s, look)


def _limits(tables: Any) -> Iterator[tuple[str, np.ndarray]]:
    """An instance's name, and a view of its limit in the kernel's tables."""
    S = tables.state
    for service in tables.model.services:
        for number, limit in enumerate(service.limits):
            fields = LIMITS[limit.name].client_type().fields
            if fields and "limit" in fields:
                kind, offset = fields["limit"][:2]
                for instance in service.all_instances:
                    row = S["instance"][tables.instance_row[instance.name]]
                    word = int(S["cell"][row["cells"] + row["limit"] + number]["client"]) + offset // 8
                    yield instance.name, S["arena"][word : word + 1].view(kind)
