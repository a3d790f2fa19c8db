"""What the clients of all stores share."""

from collections.abc import Awaitable, Callable
from functools import lru_cache
from typing import Any, Final, NamedTuple, Protocol

import numpy as np

from sim.core.compiled.draws import name_hash
from sim.core.errors import DsimError
from sim.engine.cluster import Cluster
from sim.engine.processes.commands import Command, StoreData
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.engine.processes.store_memory import StoreMemory
from sim.engine.processes.unsupported import StrictCommands, end_run
from sim.model.forms import unknown
from sim.systems.base import System

Encodable = str | bytes | int | float
"""What a store of strings accepts as a key or a value."""


class StoreConnection[Settings: System]:
    """A process's access to a store or to its shards. `create` makes the data of one, given cluster and settings."""

    def __init__(
        self, life: Life, store: str, kind: type[Settings], create: Callable[[Cluster, Settings], StoreData] | None
    ) -> None:
        network = life.network
        store = life.local_name(store) if isinstance(life, Life) and isinstance(store, str) else store
        model = network.env.tables.model
        components = *(one.settings for one in model.directories), *model.components
        known = {one.name: one for one in components if isinstance(one, kind)}
        self.life, self.store, self.shard_map = life, store, network.keys.shard_maps.get(store)
        self.parts: tuple[str, ...] = self.shard_map.shards if self.shard_map else (store,)
        if self.parts[0] not in known:
            names = set(map(network.keys.unsharded_name, known))
            advice = f"add stores: {{{store}: {kind.kind}}}"
            end_run(DsimError(unknown(f"{kind.kind} store", str(store), names, advice)))
        if self.shard_map and self.shard_map.is_resharded and not kind._has_client_while_resharded:
            advice = "remove the resharding, or use calls without values"
            end_run(DsimError(f"{store} is resharded, but dsim cannot move the {kind.keeps} of processes; {advice}"))
        if isinstance(life, Life) and life.background.routes.caches(self.parts[0]):
            end_run(DsimError(f"the calls to {store} have a cache, which keeps no data; write cache: none"))
        self.settings: Final[Settings] = known[self.parts[0]]
        for part in self.parts:
            if create and part not in network.commands.stores:
                network.commands.stores[part] = create(network.cluster, known[part])

    def part_with(self, key: int) -> str:
        """Return the shard that has a key, or the store if it has no shards."""
        return str(self.shard_map.shard_of(key)) if self.shard_map else self.store

    def call(self, to: str, endpoint: str, command: Command, timeout_s: float | None = None) -> Awaitable[Any]:
        """Send a command to the store, or to one of its shards or servers, and return the reply. Raises: CallError."""
        return self.life.call(to, endpoint, (command.shown, {}), timeout_s, command)

    def new_id(self) -> str:
        """Return a name for a lease or a session."""
        return f"{self.life.name}#{next(self.life.network.commands.ids)}"

    def soon(self, function: Callable[[], object]) -> None:
        """Call a function at this instant but outside the process's code, unless the process has died."""
        self.life.network.commands.soon(lambda: self.life.loop.is_closed() or function())

    def callback[Value](self, function: Callable[[Value], object]) -> Callable[[Value], None]:
        """Return a function by which a daemon has `function` called in the process."""

        def then(value: Value) -> None:
            self.life.loop.call_soon(function, value)
            self.soon(self.life.network.scheduler.run)

        return then


class Connected(Protocol):
    """The client of any store."""

    @property
    def _connection(self) -> StoreConnection[System]: ...


class Client(StrictCommands):
    """Base class of the clients whose commands are their methods. An unsupported command or argument ends the run.

    A client that finds its commands in another way calls `refuse_attribute` and `end_run` itself
    (`sim.engine.processes.unsupported`).
    """

    _connection: StoreConnection[System]


def store_memory(cluster: Cluster) -> StoreMemory:
    """Return the memory limit of a run. A store's data calls its `add_store` once, and `note_write` at each write."""
    memory: StoreMemory = cluster.components["processes"].network.commands.memory
    return memory


def encode(value: object) -> str:
    """Return the string that a client sends for a key or a value."""
    if isinstance(value, str):
        return value
    if isinstance(value, bytes):
        return value.decode(errors="surrogateescape")
    if isinstance(value, int | float) and not isinstance(value, bool):
        return str(value)
    raise DsimError(f"got {value!r:.40}; must be a string, bytes or a number; convert it, e.g. with json.dumps")


@lru_cache(maxsize=1 << 14)
def entry_key(name: str) -> np.uint64:
    """Return the kernel's key for an entry of a cache."""
    return name_hash(ascii(name))


class Refused(NamedTuple):
    """A server's reply to a command that it does not accept. The call itself has succeeded, so it is not retried."""

    reason: str

    def __repr__(self) -> str:
        return f"refused: {self.reason}"


def accepted[Value](reply: Value | Refused, kind: type[CallError] = CallError) -> Value:
    """Return a server's reply, or raise its refusal."""
    if isinstance(reply, Refused):
        raise refusal(kind, reply.reason)
    return reply


def check_initial(store: str, key: object, problem: str | None) -> None:
    """Raise DsimError if a store has a reason to refuse an entry of its initial data."""
    if problem:
        raise DsimError(f"{store} refuses its initial data at the key {key!r:.40}: {problem}")


def refusal(kind: type[CallError], text: str) -> CallError:
    """Return the error for a command that a store has answered, and has not run."""
    error = kind(text, is_definite=True)
    error._is_received = True
    return error
