"""Use a store's client without a process: for `KeyValue` on a store, plain calls, initial data and invariants."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Generator, Hashable, Iterable, Sequence
from copy import deepcopy
from itertools import islice
from math import inf
from types import coroutine
from typing import Any, ClassVar, Protocol, cast, runtime_checkable

from sim.core.errors import DsimError
from sim.engine.inspection.values import SHOWN_KEYS
from sim.engine.processes.commands import Command, ExpiringData, StoreData
from sim.engine.processes.host import Life
from sim.engine.processes.network import MessageNetwork
from sim.model.forms import unknown
from sim.systems.data.client import Connected

TABLE, COLUMN = "key_value", "value"
"""Where a store with tables keeps the values that are written without naming a table."""


@runtime_checkable
class LeasedKeys(Protocol):
    """The `StoreData` of a store whose keys expire with a lease or a session."""

    def lease_end_at(self, host: str, name: str) -> float:
        """Return the simulated time in seconds at which an existing key expires unless it is renewed, or infinity."""


class _NoProcess:
    """Stands in for the life of a process. It sends nothing, but yields each call to whoever runs the coroutine."""

    def __init__(self, network: MessageNetwork) -> None:
        self.network = network

    @coroutine
    def call(
        self, to: str, endpoint: str, arguments: object, timeout_s: float | None, command: Command
    ) -> Generator[tuple[str, str, Command], object, object]:
        return (yield to, endpoint, command)


class DirectAccess(ABC):
    """Maps keys to values with the client of one kind of store. Each operation is a coroutine that yields its only
    call, and is then sent the reply."""

    plain_commands: ClassVar[Collection[str]]
    """The client's commands that a plain call can name. Each must always be one request."""
    client: Connected

    def __init__(self, network: MessageNetwork, store: str, reads_at: str = "") -> None:
        self._network, self._store, self._reads_at = network, store, reads_at
        self._last_leaders: dict[str, str] = {}
        # Commands of one request use only `network` and `call` of a life.
        self._connect(cast(Life, _NoProcess(network)))

    @abstractmethod
    def _connect(self, life: Life) -> None:
        """Create `client`."""

    @abstractmethod
    async def get(self, key: Any) -> Any:
        """Return the value of a key, or None."""

    @abstractmethod
    async def put(self, key: Any, value: Any, **options: Any) -> object:
        """Set the value of a key, and return the result of the client's command, which also gets the options."""

    def check_put(self, result: object) -> None:
        """Fail a plain call if the result of its `put` means that the store refused the value. Raises: CallError."""
        return

    # The operations of `KeyValue`

    async def read(self, key: int) -> int | None:
        return None if (found := await self.get(key)) is None else int(found)

    async def write(self, key: int, value: int) -> None:
        await self.put(key, value)

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        """Set a key if it has the value `old`, or is missing if that is None. Return whether it was set."""
        raise NotImplementedError

    # The data of the servers, which takes no simulated time

    def load(self) -> None:
        """Give the servers the store's initial data, and show its first keys in the event log."""
        commands = self._network.commands
        data = commands.stores[self._store]
        data.load()
        if commands.on_served:
            for host in data.hosts:
                for name in islice(data.names_at(host), SHOWN_KEYS):
                    commands.on_served(self._store, name)

    def contents(self, table: str | None, instance: str | None) -> dict[Any, Any]:
        """Return a copy of what one server has, or of what the primaries have."""
        if (table is None) == isinstance(self, TableAccess):
            raise DsimError(f"stored: {self._store} has " + ("tables; name one" if table is None else "no tables"))
        found = {}
        for data, host, names in self._copies(instance):
            for name in names:
                if (table is None or name[0] == table) and (value := data.value_at(host, name)) is not None:
                    found[name if table is None else name[1]] = value
        return deepcopy(found)

    def servers(self, instance: str | None) -> list[str]:
        """Return the servers that `contents` reads now, or none if it merges all replicas."""
        return [host for data, host, _ in self._copies(instance) if host in data.hosts]

    def ttls(self, instance: str | None) -> dict[Any, float | None]:
        """Return the remaining seconds of each key of one server or of the primaries, or None if it never expires."""
        expiries_s, now_s = dict[Hashable, float](), self._network.env.now
        for data, host, names in self._copies(instance):
            if not isinstance(data, ExpiringData | LeasedKeys):
                raise DsimError(f"stored: the keys of {self._store} do not expire; remove ttl=True")
            expiry_at = data.lease_end_at if isinstance(data, LeasedKeys) else data.expiry_at
            expiries_s |= {name: expiry_at(host, name) for name in names if data.value_at(host, name) is not None}
        return {name: None if time_s == inf else max(time_s - now_s, 0.0) for name, time_s in expiries_s.items()}

    def _copies(self, instance: str | None) -> list[tuple[StoreData, str, Iterable[Any]]]:
        """Return the data, the name and the keys of one server, or of each primary."""
        shards = {part: self._network.commands.stores[part] for part in self.client._connection.parts}
        if instance is None:
            primaries = ((data, host) for part, data in shards.items() for host in self._primaries(part))
            return [(data, host, self._current_names(data, host)) for data, host in primaries]
        servers = {host: data for data in shards.values() for host in data.hosts}
        if instance not in servers:
            raise DsimError(unknown("server", instance, servers))
        return [(servers[instance], instance, servers[instance].names_at(instance))]

    def _primaries(self, part: str) -> Sequence[str]:
        """Return the servers that together have the current values of a store or a shard. By default that is its
        leader; while it has none, its last one counts."""
        cluster = self._network.cluster
        leader = cluster.component(part).leader() or self._last_leaders.get(part, cluster.instances_of(part)[0])
        self._last_leaders[part] = leader
        return [leader]

    def _current_names(self, data: StoreData, primary: str) -> Iterable[Hashable]:
        """Return the keys of a primary that count as the store's."""
        return data.names_at(primary)


class TableClient(Connected, Protocol):
    async def get(self, table: str, key: Any) -> Any: ...

    async def put(self, table: str, key: Any, value: Any, /) -> object: ...


class TableAccess(DirectAccess):
    """The access to a store with tables. Its plain calls can also name a table, as its client's commands do."""

    client: TableClient

    @property
    def reader(self) -> TableClient:
        """The client for reads."""
        return self.client

    async def get(self, key: Any) -> Any:
        return (await self.reader.get(TABLE, key) or {}).get(COLUMN)

    async def put(self, key: Any, value: Any, **options: Any) -> object:
        return await self.client.put(TABLE, key, {COLUMN: value}, **options)
