"""Load the declared `data` into the stores, before the first request or fault."""

from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Never

from sim.core.parameters import Settings
from sim.engine.processes.store_memory import held_bytes
from sim.model import Component
from sim.model.forms.initial_data import TABLE_KINDS, key_count
from sim.systems.data.value_store import open_access

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

KEY_BYTES = 200
"""A low estimate of the objects around each key at a server, such as its version and its place in an index."""


def initial_bytes(store: Settings) -> int:
    """Estimate the memory of a store's `data` and `tables` without creating them. Each key counts its whole value."""
    tables = getattr(store, "tables", None) or {}
    total: int = sum(table.rows * (KEY_BYTES + held_bytes(table.columns or {})) for table in tables.values())
    if data := getattr(store, "data", None):
        for entries in data.values() if store.parameters["data"].kind in TABLE_KINDS else [data]:
            total += sum(key_count(key) * (KEY_BYTES + len(key) + held_bytes(value)) for key, value in entries.items())
    return total


@dataclass(frozen=True)
class InitialData(Component):
    stores: tuple[str, ...]
    """The stores, shards and registries that start with values."""
    name: str = "initial data"

    def start(self, cluster: Cluster) -> None:
        cluster.env.process(self._load(cluster))  # it runs once the servers' daemons have started

    def _load(self, cluster: Cluster) -> Generator[Never]:
        network = cluster.component("processes").network
        for store in self.stores:
            open_access(network, store).load()
        yield from ()
