"""The caches with a given hit ratio, which refill after a server has started empty (`sim.model.steps.refill`)."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import Component
from sim.model.steps.refill import Refill

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

NAME = "refills of caches"


@dataclass(frozen=True)
class CacheRefills(Component):
    """The component of a model that has such caches."""

    refills: tuple[Refill, ...]
    name: str = NAME

    def start(self, cluster: Cluster) -> None:
        from sim.engine.lifecycle.cache_contents import CacheContents  # reading a scenario must not import the engine

        cluster.components[self.name] = CacheContents(cluster, self.refills)
