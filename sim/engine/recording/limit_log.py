"""Record adaptive concurrency limits in the run's event log, sampled a hundred times per run.

The limits are only read, so sampling does not affect the results.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np

from sim.engine.cluster import Cluster
from sim.model.limits.limit import LIMITS

SAMPLES = 100


def record_adaptive_limits(cluster: Cluster) -> None:
    """Record each adaptive limit at the start, and whenever a sample shows that it has changed."""
    found, env = list(_adaptive_limits(cluster.env.tables)), cluster.env
    known: dict[str, int] = {}

    def look() -> None:
        for name, value in found:
            limit = int(value[0])  # 0: none yet
            if limit not in (0, known.get(name)):
                known[name] = limit
                cluster.record("limits", "limit", name, str(limit))

    if found:
        for number in range(SAMPLES + 1):
            env.call_later(number / SAMPLES * env.tables.model.run.duration_s, look)


def _adaptive_limits(tables: Any) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the name of each instance with an adaptive limit, and a view of that limit in the kernel's tables."""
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
