"""The base class of stores that keep a value for each key, and what shared code derives from their declarations."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.model.forms import unknown
from sim.systems.base import STORES, System

if TYPE_CHECKING:
    from sim.engine.processes.network import MessageNetwork
    from sim.systems.data.direct import DirectAccess


class ValueEndpoints(NamedTuple):
    """The endpoints at which plain calls and the workload `KeyValue` use the value of a key."""

    write: str
    reads: tuple[str, ...]
    """The first is the default."""
    commands: tuple[str, ...] = ()
    """Further endpoints, at which a plain call runs the client's command of the same name."""

    def serves(self, name: str) -> bool:
        return name == self.write or name in self.reads or name in self.commands


class ValueStore(System):
    """Base class of the stores that keep values, which plain calls, workloads and initial data can use."""

    _holds_data = True
    _value_endpoints: ClassVar[ValueEndpoints]
    _has_compare_and_set: ClassVar[bool] = False
    """Whether one command can compare a value and set it. If so, the store's access implements `cas`."""

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        """Return the class that uses this store's client without a process. Import it only here, because reading a
        scenario needs no engine."""
        raise NotImplementedError


def value_stores() -> dict[str, type[ValueStore]]:
    """Return the kinds of store that keep values, by name, in alphabetical order."""
    return {name: kind for name, kind in sorted(STORES.items()) if issubclass(kind, ValueStore)}


def open_access(network: MessageNetwork, store: str, reads_at: str = "") -> DirectAccess:
    """Return the access to a store or a shard, which reads at the endpoint `reads_at`. Raises: DsimError."""
    known = {
        name: directory.settings
        for directory in network.env.tables.model.directories
        if isinstance(directory.settings, ValueStore)
        for name in (directory.name, network.keys.unsharded_name(directory.name))
    }
    if store not in known:
        raise DsimError(unknown("store with values", store, known))
    return known[store]._access_class()(network, store, reads_at)


def store_mix(store: System, mix: Mapping[str, float], reads_at: str, is_key_value: bool) -> dict[str, float]:
    """Return the weights of the endpoints at which a store serves `KeyValue`, with that for reads first."""
    if not isinstance(store, ValueStore) or not is_key_value or mix.keys() - {"read", "write", "cas"}:
        raise DsimError(f"only key_value runs directly on a store, and only on {listed(value_stores(), 'or')}")
    writes_at, reads = store._value_endpoints.write, store._value_endpoints.reads
    if reads_at not in ("", *reads):
        raise DsimError(f"got the endpoint {reads_at}; must be one for reads: {listed(reads, 'or')}")
    if "cas" in mix and not store._has_compare_and_set:
        raise DsimError(f"{store.kind} cannot compare a value and set it in one command; remove cas")
    return {reads_at or reads[0]: mix.get("read", 0.0), writes_at: mix.get("write", 0.0) + mix.get("cas", 0.0)}
