"""Record when the servers of caches restart, for the `cached` blocks that have `refills_in`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from sim.model import Component
from sim.model.steps._refill import refill_hook_address

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class CacheRefills(Component):
    """The component of a model in which caches with a known hit ratio refill after a restart."""

    servers: tuple[str, ...]
    name: str = "refills of caches"

    def start(self, cluster: Cluster) -> None:
        from sim.engine._restart_times import RestartRecorder
        from sim.engine._tables.devices import store_in_arena  # reading a scenario must not import the engine

        tables = cluster.env.tables
        offset = store_in_arena(tables.state, np.zeros(len(tables.instance_row), np.int64))
        tables.steps["b"][tables.steps["hook"] == refill_hook_address()] = offset
        for server in self.servers:
            RestartRecorder(cluster, server, offset + tables.instance_row[server])
