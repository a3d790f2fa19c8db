"""Run commands at a Redis server. The kernel's table says which keys exist, so expiry, eviction, crashes and the
snapshots of a failover all apply. Python keeps only their values."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from math import inf
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from sim.core.errors import DsimError
from sim.engine._processes.commands import Delivery, StoreCommands
from sim.engine._processes.messages import CallError
from sim.engine.cluster import Cluster
from sim.engine.observed._processes import COMPONENT, WARNING
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.model.forms._initial_data import initial_values
from sim.systems._data.client import entry_key
from sim.systems.registries.locks import lock_user_instances
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.redis import _entries as table
from sim.systems.stores.redis._data.commands import Commands
from sim.systems.stores.redis._data.errors import ErrorReply, ResponseError
from sim.systems.stores.redis._data.keyspace import Entry, hash_slot
from sim.systems.stores.redis._data.strings import GROWS, READS
from sim.systems.stores.redis.data import DatasetSnapshot
from sim.systems.stores.redis.deployment import RedisStoreDeployment, _shard_of

FEWEST_SWEPT = 1024


class Operation(NamedTuple):
    """A command or a script, with the keys that it declares."""

    name: str
    run: Callable[[Commands], Any]
    access: int
    keys: Sequence[str]
    shown: tuple[object, ...]


@dataclass(eq=False)
class Watch:
    """The keys that one connection watches, each with whether it existed then."""

    existed: dict[str, bool] = field(default_factory=dict)
    server: tuple[str, int] | None = None
    """The server, and the number of its crashes."""
    is_broken: bool = False


class Batch(NamedTuple):
    """What one request asks for. With a `watch`, it adds the keys `watched`, or else runs only if none has changed."""

    operations: Sequence[Operation]
    watch: Watch | None = None
    watched: Sequence[str] = ()
    is_atomic: bool = False
    is_single: bool = False
    """Whether the reply is that of its only operation, instead of a list."""


def _initial_entry(value: str | list[str] | dict[str, str]) -> Entry:
    if isinstance(value, str):
        return Entry("string", value)
    return Entry("list", deque(value)) if isinstance(value, list) else Entry("hash", dict(value))


class RedisData:
    """The values of one store. While it serves a request, it is the `Keyspace` of that request's server."""

    _delivery: Delivery
    _values: dict[str, Entry]
    _step_locks: dict[str, tuple[str, float]]
    """The keys of `lock` steps, each with its value and its expiry."""

    def __init__(self, cluster: Cluster, settings: RedisCache) -> None:
        self._cluster, self._settings, self._commands = cluster, settings, Commands(self)
        self.hosts = cluster.instances_of(settings.name)
        self._hook = compiled_hook_addresses(table.EntryHook)["enter"]
        self._watches = WeakKeyDictionary[Watch, None]()
        self._only_server: dict[str, Entry] = {}
        self._sweep_at = dict.fromkeys(settings.hosts, FEWEST_SWEPT)
        self._has_written = self._has_warned = False
        self._stores: StoreCommands = cluster.components["processes"].network.commands

    @cached_property
    def _model(self) -> RedisStoreDeployment:
        model: RedisStoreDeployment = self._cluster.component(self._settings.name)
        model.locks._value_at = self.value_at
        return model

    def serve(self, delivery: Delivery) -> None:
        batch: Batch = delivery.command.content
        self._delivery, self._values = delivery, self.names_at(delivery.host)
        self._step_locks = self._model.servers[delivery.host].data.locks if self._model.servers else {}
        access = max((one.access for one in batch.operations), default=READS)
        status = self._ask(table.BEGIN_READ if access == READS else table.BEGIN_WRITE)
        if status == table.REFUSED:
            delivery.fail(CallError(f"{delivery.host} is not a primary that takes this command", is_definite=True))
        elif batch.watch and not self._update_watch(batch.watch, batch.watched):
            delivery.reply(None)
        else:
            is_full = status == table.OUT_OF_MEMORY
            refused = [is_full and (access if batch.is_atomic else one.access) == GROWS for one in batch.operations]
            replies = list(map(self._run, batch.operations, refused))
            self._sweep()
            delivery.reply(replies[0] if batch.is_single else replies)

    def load(self) -> None:
        def ask(host: str, operation: int, name: str = "", size_bytes: int = 0) -> int:
            return int(self._stores.call_hook_at(host, self._hook, entry_key(name), size_bytes, inf, operation))

        hosts, shards = self._settings.hosts, self._settings.shards
        for name, value in initial_values(self._settings.data or {}).items():
            host = hosts[_shard_of(hash_slot(name), shards)]
            entry = self.names_at(host)[name] = _initial_entry(value)
            if not ask(host, table.PUT, name, entry.size_bytes) or ask(host, table.CHECK_MEMORY):
                raise DsimError(f"the initial data does not fit into {host}; raise its memory")

    def warn_about_step_locks(self) -> None:
        """In a cluster, `lock` steps select their shard by another hash."""
        if not self._has_warned and lock_user_instances(name := self._settings.name, self._cluster):
            text = f"{name} has shards, so its lock steps and the locks of processes may not exclude each other"
            self._cluster.record(COMPONENT, WARNING, text, "Take each lock only in steps, or only in processes")
        self._has_warned = True

    def _source(self, host: str) -> tuple[str, DatasetSnapshot | None]:
        """Return the server whose table has the keys of a server, and the snapshot of a replica that is out of sync."""
        server = self._model.servers.get(host)
        return (host, None) if server is None or server.is_primary else (server.primary.host, server.copy)

    def names_at(self, host: str) -> dict[str, Entry]:
        if not self._model.servers:
            return self._only_server
        source, snapshot = self._source(host)
        values: dict[str, Entry] = (snapshot or self._model.servers[source].data)._values
        return values

    def value_at(self, host: str, name: str) -> Any:
        if (entry := self.names_at(host).get(name)) is None or entry.expires_s <= self.now_s:
            return None
        (source, snapshot), key = self._source(host), entry_key(name)
        if not (key in snapshot.entries["key"] if snapshot else self._stores.is_cached(source, key)):
            return None
        return list(entry.value) if entry.kind in ("list", "set") else entry.value

    def _ask(self, operation: int, name: str = "", expires_s: float = 0.0, size_bytes: int = 0) -> int:
        if 0.0 < expires_s < inf:
            self._cluster.components["processes"].scheduler.note_lease(expires_s - self._cluster.env.now)
        return self._delivery.call_hook(self._hook, entry_key(name), size_bytes, expires_s, operation)

    def _run(self, operation: Operation, lacks_memory: bool) -> Any:
        if lacks_memory:
            return ErrorReply("command not allowed when used memory > 'maxmemory'.")
        self._has_written = False
        try:
            return operation.run(self._commands)
        except ResponseError as error:
            return ErrorReply(error.detail)
        finally:
            if self._has_written:
                self._ask(table.COUNT_WRITE)

    def _update_watch(self, watch: Watch, added: Sequence[str]) -> bool:
        """Watch more keys, or else return whether the watched ones are unchanged."""
        server = self._delivery.host, self._cluster.hosts.find_host(self._delivery.host).incarnation
        watch.is_broken |= watch.server not in (None, server)
        watch.server, self._watches[watch] = server, None
        for name in added:
            watch.existed.setdefault(name, self.find(name) is not None)
        if added:
            return True
        is_intact = not watch.is_broken and all(bool(self.find(name)) == was for name, was in watch.existed.items())
        del self._watches[watch]
        return is_intact

    def _sweep(self) -> None:
        """Drop the values of expired and evicted keys, whenever their number may have doubled."""
        if len(self._values) > self._sweep_at[self._delivery.host]:
            for name in [name for name in self._values if self.value_at(self._delivery.host, name) is None]:
                del self._values[name]
            self._sweep_at[self._delivery.host] = 2 * len(self._values) + FEWEST_SWEPT

    # Keyspace

    @property
    def now_s(self) -> float:
        return float(self._cluster.env.now)

    def find(self, name: str) -> Entry | None:
        self._check_slot(name)
        if (held := self._step_locks.get(name)) and held[1] > self.now_s:
            return Entry("string", *held)
        return self._values[name] if name in self._values and self._ask(table.FIND, name) else None

    def save(self, name: str, entry: Entry | None) -> None:
        self._check_slot(name)
        self._has_written = True
        if held := self._step_locks.pop(name, None):
            self._model.locks._record_lock_end("expired" if held[1] <= self.now_s else "lost", held[0])
        for watch in self._watches or ():
            watch.is_broken |= (
                name in watch.existed and watch.server is not None and watch.server[0] == self._delivery.host
            )
        if entry is None:
            self._values.pop(name, None)
            self._ask(table.REMOVE, name)
        elif self._ask(table.PUT, name, entry.expires_s, entry.size_bytes):
            self._values[name] = entry
        else:
            raise DsimError(f"{self._delivery.host} has no room for more than {len(self._values):,} keys; use fewer")

    def names(self) -> Iterable[str]:
        if self._settings.shards > 1:
            raise DsimError("the Redis command keys is not supported with shards; keep the names in a set")
        return list(self._values)

    def _check_slot(self, name: str) -> None:
        if self._settings.shards > 1 and hash_slot(name) != self._delivery.command.key:
            raise ResponseError("Script attempted to access keys that do not hash to the same slot")
