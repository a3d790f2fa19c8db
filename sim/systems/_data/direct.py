"""Use a store's client without a process: for `KeyValue` on a store, plain calls, initial data and invariants."""

from __future__ import annotations

from collections.abc import Generator
from copy import deepcopy
from itertools import islice
from types import coroutine
from typing import Any

from sim.core.errors import DsimError
from sim.core.names import _ShardName
from sim.engine._inspection.values import SHOWN_KEYS
from sim.engine._processes.commands import Command
from sim.model.forms import unknown
from sim.systems.registries.consul._data.client import ENDPOINTS, Consul
from sim.systems.registries.etcd._data.client import Etcd
from sim.systems.stores.cassandra._data.client import Cassandra
from sim.systems.stores.memcached._data.client import Memcached
from sim.systems.stores.postgres._data.client import Postgres
from sim.systems.stores.redis._data.client import Redis

TABLE, TABLE_KINDS = "key_value", ("postgres", "cassandra")
CLIENTS: dict[str, Any] = {one.__name__.lower(): one for one in (Cassandra, Consul, Etcd, Memcached, Postgres, Redis)}


class DirectAccess:
    """It stands in for the life of a process. Each operation is a coroutine that yields its only call.

    `reads_at` is the endpoint for reads.
    """

    def __init__(self, network: Any, store: str, reads_at: str = "") -> None:
        self.network, self._store, self._reads_at, self._leaders = network, store, reads_at, dict[str, str]()
        kinds = {one.name: one.kind for one in network.env.tables.model.directories if one.kind in CLIENTS}
        kinds |= {shard.group: kind for name, kind in kinds.items() if (shard := _ShardName.parse(name))}
        if store not in kinds:
            raise DsimError(unknown("store with values", store, kinds))
        self.kind, self.client = kinds[store], CLIENTS[kinds[store]](self, store)
        self.reader = CLIENTS["postgres"](self, store, True) if reads_at == "read_stale" else self.client

    def load(self) -> None:
        commands, data = self.network.commands, self.network.commands.stores[self._store]
        data.load()
        if commands.on_served:
            for host in getattr(data, "hosts", None) or self.network.cluster.instances_of(self._store):
                for name in islice(data.names_at(host), SHOWN_KEYS):
                    commands.on_served(self._store, name)

    @coroutine
    def call(self, to: str, endpoint: str, arguments: Any, timeout: Any, command: Command) -> Generator[Any, Any, Any]:
        return (yield to, endpoint, command)

    async def read(self, key: int) -> int | None:
        return None if (found := await self.get(key)) is None else int(found)

    async def write(self, key: int, value: int) -> None:
        await self.put(key, value)

    async def get(self, key: Any) -> Any:
        if self.kind == "etcd":
            found = await self.client.get(key, serializable=self._reads_at == "get_stale")
        elif self.kind == "consul":
            _, found = await self.client.get(
                key, consistency={at: mode for mode, at in ENDPOINTS.items()}[self._reads_at]
            )
        elif self.kind in TABLE_KINDS:
            return (await self.reader.get(TABLE, key) or {}).get("value")
        else:
            return await self.client.get(key)
        return found and found.value

    async def put(self, key: Any, value: Any, **options: Any) -> Any:
        if self.kind in TABLE_KINDS:
            return await self.client.put(TABLE, key, {"value": value}, **options)
        return await (self.client.set if self.kind == "redis" else self.client.put)(key, value, **options)

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        if self.kind == "etcd":
            condition = (key, "version", "==", 0) if old is None else (key, "value", "==", old)
            return bool(await self.client.transaction([condition], [("put", key, new)]))
        if self.kind == "redis":
            return bool(await self.client.register_script(compare_and_set)([key], ["" if old is None else old, new]))
        if old is None:
            return bool(await self.client.insert(TABLE, key, {"value": new}, if_absent=True))
        return bool(await self.client.update(TABLE, key, {"value": new}, where={"value": old}))

    def contents(self, table: str | None, instance: str | None) -> dict[Any, Any]:
        """Return a copy of what one server has, or of what the primaries have."""
        if (table is None) == (self.kind in TABLE_KINDS):
            raise DsimError(f"stored: {self._store} has " + ("tables; name one" if table is None else "no tables"))
        cluster, found = self.network.cluster, {}
        stores = {part: self.network.commands.stores[part] for part in self.client._connection.parts}
        hosts = {part: getattr(data, "hosts", None) or cluster.instances_of(part) for part, data in stores.items()}
        if instance is not None and instance not in (known := [host for own in hosts.values() for host in own]):
            raise DsimError(unknown("server", instance, known))
        for part, data in stores.items():
            for host in ([instance] if instance in hosts[part] else []) if instance else self._primaries(part):
                for name in data.names_at(host):
                    if self.kind == "memcached" and not instance and not data.owns(name):
                        continue  # a resharding has left it behind
                    if (table is None or name[0] == table) and (value := data.value_at(host, name)) is not None:
                        found[name if table is None else name[1]] = value
        return deepcopy(found)

    def _primaries(self, part: str) -> list[str]:
        """While a store has no leader, its last one counts."""
        cluster = self.network.cluster
        if self.kind in ("cassandra", "memcached"):
            return [""] if self.kind == "cassandra" else list(cluster.instances_of(part))
        model = cluster.component(part)
        leader = self._leaders[part] = model.leader() or self._leaders.get(part, cluster.instances_of(part)[0])
        if self.kind == "redis" and self.client._connection.settings.shards > 1:
            return [host for host, server in model.servers.items() if server.data.role["serves"]]
        return [leader]


def compare_and_set(redis: Any, keys: list[str], args: list[str]) -> bool:
    return (redis.get(keys[0]) or "") == args[0] and bool(redis.set(keys[0], args[1]))
