"""The client of Consul. Requests are ordinary calls; blocking queries go through the node's agent, if it has one."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.processes.client_calls import LeaseHandle, log_keys, logs_calls
from sim.engine.processes.commands import Command, KeyRange
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.engine.processes.unsupported import StrictCommands
from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import STORE, Wait
from sim.systems.data.client import Client, Encodable, Refused, StoreConnection, accepted, encode, refusal
from sim.systems.registries.consul import MAX_WAIT_S
from sim.systems.registries.consul import Consul as ConsulSettings
from sim.systems.registries.consul.calls import RPC_TIMEOUT_S, RpcFailed
from sim.systems.registries.consul.catalog import Catalog, CreateDeletingSession, CreateSession, DestroySession
from sim.systems.registries.consul.data import limits, values
from sim.systems.registries.consul.datacenter import ConsulClient, Datacenter
from sim.systems.registries.consul.locks import LOCK_DELAY_S
from sim.systems.registries.consul.server import CatalogWrite, RenewSession, ValueQuery

ENDPOINTS = {"default": "get", "consistent": "get_consistent", "stale": "get_stale"}
BEHAVIORS = {"release": CreateSession, "delete": CreateDeletingSession}
MAX_LOCK_DELAY_S = 60.0
"""Consul accepts a longer lock delay, but applies only so much."""
DEFAULT_WAIT_S = 300.0


class ConsulError(CallError):
    """Consul has refused a request, for example because its session has ended."""


@dataclass(frozen=True)
@logs_calls
class Session(StrictCommands, LeaseHandle):
    id: str
    _client: Consul = field(repr=False)

    async def renew(self) -> None:
        """Raises: ConsulError if the session has ended."""
        if not await self._client._send("renew", (self.id,), "put", RenewSession(self.id)):
            raise refusal(ConsulError, values.INVALID_SESSION)

    async def destroy(self) -> None:
        await self._client._write("destroy", (self.id,), DestroySession(self.id))


@logs_calls
class Consul(Client):
    """A client of a Consul store or registry. Keys and values are strings.

    Reads return an index and a result. Given that `index`, a read waits for a change, at most for about `wait` seconds.
    A `wait` of 0 means the default. `consistency` is `default`, `consistent` or `stale`.
    """

    _connection: StoreConnection[ConsulSettings]

    def __init__(self, life: Life, store: str) -> None:
        self._connection, self._life = StoreConnection(life, store, ConsulSettings, values.ConsulData), life

    async def get(
        self, key: str, *, index: int | None = None, wait: float = 300, consistency: str = "default"
    ) -> tuple[int, values.ConsulEntry | None]:
        """Return the index, and the key's entry or None."""
        return await self._read("get", values.read_key, encode(key), index, wait, consistency)

    async def get_prefix(
        self, prefix: str, *, index: int | None = None, wait: float = 300, consistency: str = "default"
    ) -> tuple[int, list[values.ConsulEntry]]:
        """Return the index, and a list of entries."""
        return await self._read("get_prefix", values.read_prefix, encode(prefix), index, wait, consistency)

    async def service(
        self, name: str, *, index: int | None = None, wait: float = 300, consistency: str = "default"
    ) -> tuple[int, list[str]]:
        """Return the index, and the names of a service's passing instances."""
        return await self._read("service", values.read_service, encode(name), index, wait, consistency)

    async def put(
        self,
        key: str,
        value: Encodable,
        *,
        cas: int | None = None,
        acquire: Session | None = None,
        release: Session | None = None,
    ) -> bool:
        """Return whether the value was written. `cas` is the required modify index; 0 means that the key is missing."""
        key, value = encode(key), encode(value)
        if [cas, acquire, release].count(None) < 2 or not isinstance(acquire or release, Session | None):
            raise DsimError("put: give at most one of cas=INDEX, acquire=SESSION and release=SESSION")
        await self._check("put", (key, value), limits.entry_problem(key, value) or limits.index_problem(cas))
        command: Any = values.Put(key, value, cas, release.id if release else None)
        if acquire:
            command = values.Acquire(key, acquire.id)
            command.value = value
        return await self._write("acquire" if acquire else "release" if release else "put", (key, value), command)

    async def delete(self, key: str, *, cas: int | None = None) -> bool:
        """Return False if the key has another modify index than `cas`."""
        await self._check("delete", (key,), limits.key_problem(encode(key)) or limits.index_problem(cas))
        return await self._write("delete", (key,), values.Delete(encode(key), cas))

    async def delete_prefix(self, prefix: str) -> bool:
        log_keys(self._connection.store, KeyRange(encode(prefix)))
        await self._check("delete_prefix", (prefix,), limits.key_problem(encode(prefix), is_prefix=True))
        return await self._write("delete_prefix", (prefix,), values.Delete(encode(prefix), is_prefix=True))

    async def session(
        self, ttl: float | None = None, lock_delay: float = LOCK_DELAY_S, behavior: str = "release"
    ) -> Session:
        """Return a session with `renew()`, `destroy()` and `id`. It ends after twice its TTL, or if its node fails."""
        await self._check("session", (ttl,), limits.session_problem(ttl, behavior))
        lock_delay = min(max(0.0, lock_delay), MAX_LOCK_DELAY_S)
        session, node = Session(self._connection.new_id(), self), self._life.network.cluster.node_of(self._life.name)
        self._life.network.scheduler.note_lease(2 * (ttl or 0.0) + lock_delay)
        if not await self._write("session", (ttl,), BEHAVIORS[behavior](session.id, node, ttl or 0.0, lock_delay)):
            raise refusal(ConsulError, f"the node {node} is critical")
        return session

    async def register(self) -> None:
        """Ask the agent to register this instance again, as each of its starts does."""
        self._connection.soon(self._registered_client()._register)

    async def deregister(self) -> None:
        """Ask the agent to remove this instance, so that callers stop using it."""
        self._connection.soon(self._registered_client().stopping)

    @property
    def _datacenter(self) -> Datacenter:
        datacenter: Datacenter = self._life.network.cluster.component(self._connection.store)
        return datacenter

    def _registered_client(self) -> ConsulClient:
        client = self._datacenter.clients.get(self._life.name)
        if client is None or client.entry is None:
            raise DsimError(f"{self._connection.store} is not the registry of this service; write registry: consul")
        return client

    async def _send(
        self, name: str, shown: tuple[object, ...], endpoint: str, content: object, key: str | None = None
    ) -> Any:
        command = Command(name, shown, None, content, key)
        reply = await self._connection.call(self._connection.store, endpoint, command, RPC_TIMEOUT_S)
        return accepted(reply, ConsulError)

    async def _check(self, name: str, shown: tuple[object, ...], problem: str | None) -> None:
        """If a request has a problem, let a server refuse it, for which that needs no leader. Raises: CallError."""
        if problem:
            await self._send(name, shown, ENDPOINTS["stale"], lambda server: Refused(problem))

    async def _write(self, name: str, shown: tuple[object, ...], command: Any) -> bool:
        return bool(await self._send(name, shown, "put", CatalogWrite(command), getattr(command, "key", None)))

    async def _read[Found](
        self, name: str, read: Callable[[str, Catalog], Found], key: str, index: int | None, wait_s: float, mode: str
    ) -> Found:
        if mode not in ENDPOINTS:
            raise DsimError(f"got the consistency {mode!r}; must be {listed(ENDPOINTS, 'or')}")
        log_keys(self._connection.store, KeyRange(key) if name == "get_prefix" else key)
        problem = limits.key_problem(key, is_prefix=read is values.read_prefix) or limits.index_problem(index)
        await self._check(name, (key,), problem)
        if not index:
            found: Found = await self._send(
                name, (key,), ENDPOINTS[mode], lambda server: read(key, server.catalog), key
            )
            return found
        wait_s = min(wait_s, MAX_WAIT_S) if wait_s > 0 else DEFAULT_WAIT_S
        query, replies = ValueQuery(key, index, wait_s), asyncio.Queue[Found | RpcFailed]()
        query.read, query.consistency = partial(read, key), mode
        model, then = self._datacenter, self._connection.callback(replies.put_nowait)
        self._connection.soon(lambda: model.client_at(self._life.name).request(query, then, query.wait_s))
        with charged_to(self._life.loop, Wait(STORE, "blocking query", self._connection.store)):
            reply = await replies.get()
        if isinstance(reply, RpcFailed):
            raise CallError(reply.why)
        return reply
