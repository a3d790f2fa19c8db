"""The data of a Redis store: it hands requests to the engine of their server, and shows the values to checks."""

from functools import cached_property
from math import inf

from sim.core.errors import DsimError
from sim.engine.cluster import Cluster
from sim.engine.observed.processes import COMPONENT, WARNING
from sim.engine.processes.commands import Delivery
from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.messages import CallError
from sim.engine.processes.network import MessageNetwork
from sim.model.forms.initial_data import initial_values
from sim.systems.data.client import entry_key
from sim.systems.registries.locks import lock_user_instances
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.redis import entries as table
from sim.systems.stores.redis.data.commands import hash_slot
from sim.systems.stores.redis.data.connection import Connection, Request
from sim.systems.stores.redis.data.engine import Engine
from sim.systems.stores.redis.data.replies import Reply, bytes_of
from sim.systems.stores.redis.data.values import Entry, initial_value, plain_value, size_bytes
from sim.systems.stores.redis.dataset import DatasetSnapshot
from sim.systems.stores.redis.deployment import RedisStoreDeployment, shard_of


class RedisData:
    def __init__(self, cluster: Cluster, settings: RedisCache) -> None:
        self._cluster, self._settings = cluster, settings
        self.hosts = cluster.instances_of(settings.name)
        self.connections: dict[Connection, None] = {}
        self._network: MessageNetwork = cluster.components["processes"].network
        self._stores = self._network.commands
        self._engines: dict[str, Engine] = {}
        self._only_server: dict[str, Entry] = {}
        self._cluster_scripts: dict[bytes, bytes] = {}
        """A client of a cluster loads its scripts into all shards."""
        self._has_warned = False
        self._stores.memory.add_store(settings.name, self._containers)
        cluster.quiescence.listeners.append(lambda: self.connections and self._stores.soon(self._check_connections))

    @cached_property
    def _model(self) -> RedisStoreDeployment:
        model: RedisStoreDeployment = self._cluster.component(self._settings.name)
        model.locks.value_at, model.on_change = self.value_at, self._check_connections
        return model

    def _engine_at(self, host: str) -> Engine | None:
        """Return the engine of a primary, or None for a replica."""
        if (engine := self._engines.get(host)) and engine.is_running:
            return engine
        if self._model.servers and not self._model.servers[host].is_primary:
            return None
        self._only_server = {}
        engine = self._engines[host] = Engine(self._network, self._model, host, self.names_at(host))
        if self._settings.shards > 1:
            engine.script_cache = self._cluster_scripts
        return engine

    def serve(self, delivery: Delivery) -> None:
        request: Request = delivery.command.content
        if (replies := self._replies(request, delivery)) is None:
            delivery.fail(CallError(f"{delivery.host} is not a primary that takes this command", is_definite=True))
            return
        if self._stores.log:
            delivery.show_result(request.result(replies))
        delivery.reply(replies)

    def _replies(self, request: Request, delivery: Delivery) -> list[Reply] | None:
        if (engine := self._engine_at(delivery.host)) is None:
            return None
        is_admitted = engine.admit(delivery, request.may_write)
        if request.connection is None:
            return engine.serve(request.operations, None) if is_admitted else None
        if not is_admitted and not self._model.servers[delivery.host].is_serving:
            return None
        shard = self._settings.hosts.index(delivery.host) % self._settings.shards
        return request.connection.serve(engine, shard, request)

    def _check_connections(self) -> None:
        """Break the connections to servers that have ended, or that their client no longer takes for primaries."""
        for connection in list(self.connections):
            client = self._model.clients.get(connection.client_name)
            for shard, (engine, _) in connection.ends.items():
                if client and client.primaries[shard][1] != engine.host.name and not connection.is_closed:
                    connection.reset()
                if not engine.is_running and engine.host.node_up:
                    connection.on_server_end(engine)
                    break

    def load(self) -> None:
        hosts, shards = self._settings.hosts, self._settings.shards
        for name, value in initial_values(self._settings.data or {}).items():
            engine = self._engine_at(host := hosts[shard_of(hash_slot(bytes_of(name)), shards)])
            assert engine is not None
            keyspace = engine.keyspace
            entry = keyspace.entries[name] = Entry(initial_value(value))
            size = size_bytes(entry.value)
            if not keyspace.ask_kernel(table.PUT, name, inf, size) or keyspace.ask_kernel(table.CHECK_MEMORY):
                raise DsimError(f"the initial data does not fit into {host}; raise its memory")
            self._stores.memory.note_write(size)

    def warn_about_step_locks(self) -> None:
        """In a cluster, `lock` steps select their shard by another hash."""
        if not self._has_warned and lock_user_instances(name := self._settings.name, self._cluster):
            text = f"{name} has shards, so its lock steps and the locks of processes may not exclude each other"
            self._cluster.record(COMPONENT, WARNING, text, "Take each lock only in steps, or only in processes")
        self._has_warned = True

    def _containers(self) -> object:
        engines = [engine for engine in self._engines.values() if engine.is_running]
        for engine in engines:
            engine.keyspace.sweep()
        histories = [engine.history.periods for engine in engines if engine.history]
        return list(map(self.names_at, self.hosts)), histories

    # What the servers have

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

    def value_at(self, host: str, name: str) -> object:
        if (entry := self.names_at(host).get(name)) is None or self.expiry_at(host, name) <= self._cluster.env.now:
            return None
        (source, snapshot), key = self._source(host), entry_key(name)
        if not (key in snapshot.entries["key"] if snapshot else self._stores.is_cached(source, key)):
            return None
        return plain_value(entry.value)

    def expiry_at(self, host: str, name: str) -> float:
        if (entry := self.names_at(host).get(name)) is None or entry.expireat is None:
            return inf
        wall_s = ProcessLoop.epoch_s + self._cluster.hosts.find_host(host).clock.wall()
        return min(entry.expires_s, self._cluster.env.now) if entry.expireat < wall_s else entry.expires_s
