"""A leader election among the instances of a service, as a component of a model."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import Component

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class Election(Component):
    """Leader election: all instances of `service` compete for a lock in `store` that is named after the service."""

    name: str
    service: str
    store: str
    lease_s: float

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.candidate import ElectionCandidate

        instances = cluster.instances_of(self.service)
        cluster.components[self.name] = {host: ElectionCandidate(cluster, host, self) for host in instances}
