"""Load the declared `data` into the stores, before the first request or fault."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Never

from sim.model import Component
from sim.systems._data.value_store import open_access

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class InitialData(Component):
    stores: tuple[str, ...]
    """The stores, shards and registries that start with values."""
    name: str = "initial data"

    def start(self, cluster: Cluster) -> None:
        cluster.env.process(self._load(cluster))  # it runs once the servers' daemons have started

    def _load(self, cluster: Cluster) -> Generator[Never, None, None]:
        network = cluster.component("processes").network
        for store in self.stores:
            open_access(network, store).load()
        yield from ()
