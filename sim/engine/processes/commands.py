"""Carry the commands of processes to the data of stores (see `sim.systems.data`), and their replies back.

A command is an ordinary call to one of a store's endpoints. There the step `ServeCommand` hands it to Python.

An event log follows the data. It finds changes, evictions and losses by itself, through `StoreData.value_at`. A store
tells it the rest, by calls that do nothing in an ordinary run:

- the keys of a command: `Command.subject`, and `Delivery.touch` for further ones;
- a request and its result as the user's code sees them: `client_calls.logged_call` in the client, or else
  `Command.label` and `Delivery.show_result`;
- when a key expires: `ExpiringData.expiry_at`;
- what a server sends without a request: `StoreCommands.log_push`.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import count
from typing import Any, NamedTuple, Protocol, runtime_checkable

import numpy as np

from sim.core.compiled.jit import KERNEL
from sim.core.user_files import user_error
from sim.engine.kernel_loop import loop as kernel
from sim.engine.processes.command_log import CommandLog
from sim.engine.processes.key_expiries import KeyExpiries
from sim.engine.processes.messages import CallError, Message
from sim.engine.processes.store_memory import StoreMemory
from sim.kernel.state import codes
from sim.kernel.state.tables import annex
from sim.model import Component
from sim.model.steps.commands import APPENDED, SERVE

IN_TRANSACTION = " in a transaction"
"""The suffix of an endpoint for calls on the connection of a process's own transaction."""


@dataclass(frozen=True)
class KeyRange:
    """All keys that start with a prefix, or all rows of the table with that name. `KeyRange("")` has all keys."""

    prefix: str

    def covers(self, key: Hashable) -> bool:
        if isinstance(key, tuple):
            return self.prefix in ("", key[0])
        return isinstance(key, str) and key.startswith(self.prefix)


@dataclass(frozen=True)
class Channel:
    """Something that commands share as they do a key, but that has no value, such as a channel or a lease."""

    name: str


class Command(NamedTuple):
    name: str
    shown: tuple[Any, ...]
    """Its arguments, for the event log and the size of the request."""
    key: int | None
    content: Any
    """What the store's data gets. It is not copied."""
    subject: Hashable = None
    """The name of the value that it concerns, if there is one."""
    label: str = ""
    """Its text in the event log, such as `set('a', 1, nx=True)`, if `name(*shown)` is not what the code wrote. It is
    only needed while `StoreCommands.log` is set."""
    transaction: Hashable = None
    """The same for all commands of a transaction that takes several requests. The first of them only opens it."""
    is_setup: bool = False
    """Whether it only prepares a connection or a script. The picture of a violation leaves it out."""


class Delivery:
    """One attempt of a command at a server. A retry delivers the command again."""

    __slots__ = (
        "_generation",
        "_is_answered",
        "_message",
        "_network",
        "_row",
        "command",
        "host",
        "on_appended",
        "on_confirmed",
    )
    on_appended: Callable[[int], object]
    """If set before the reply: called with the position of the write in the server's log."""
    on_confirmed: Callable[[], object]
    """Called next, when the server acknowledges that write."""

    def __init__(self, network: Any, message: Message, host: str, row: int, generation: int) -> None:
        self._network, self._message, self._row, self._generation = network, message, row, generation
        self.command: Command = message.command
        self.host, self._is_answered = host, False

    @property
    def is_alive(self) -> bool:
        """Whether the server still works on the request."""
        return bool(self._network.is_serving(self._row, self._generation))

    @property
    def _edge(self) -> Any:
        return self._network.env.tables.edges[self._network.columns.task_edge[self._row]]

    @property
    def endpoint(self) -> str:
        return str(self._edge.endpoint)

    @property
    def caller(self) -> str:
        """The calling endpoint, as `service.endpoint`."""
        return str(self._edge.caller)

    @property
    def version_read(self) -> int:
        return int(annex(self._network.env.tables.state)["task_payload"]["version"][self._row])

    def set_key(self, key: int) -> None:
        """Set the key with which the endpoint's later steps run."""
        self._network.columns.task_key[self._row] = key

    def call_hook(self, hook: int, key: Any, number: int, seconds: float, code: int) -> int:
        """Call a compiled function of the store with the request's task."""
        network = self._network
        return int(network.commands.call_hook(network.env.tables.entry, hook, self._row, key, number, seconds, code))

    def guarded(self, function: Callable[..., object], *args: Any) -> None:
        """Call a function that may run the user's code, such as a script. Raises: PluginError."""
        try:
            function(*args)
        except Exception as error:
            raise user_error(f"{self.command.name} of {self._message.sender}", error, self._network.env.now) from error

    def touch(self, *keys: Hashable) -> None:
        """Tell the event log that the command is about to read or write keys, besides its `subject`.

        Each is a name that `StoreData.value_at` accepts, a `KeyRange` or a `Channel`. Call this before the values
        change, and again when a blocked command continues. Repeating a key does no harm.
        """
        if log := self._network.commands.log:
            log.touch(self._message, self.host, keys)

    def show_result(self, value: object) -> None:
        """Before `reply`: give the event log what the client makes of the reply. An exception is shown as raised."""
        if log := self._network.commands.log:
            log.show_result(self._message, value)

    def reply(self, value: Any, *, skips_rest: bool = False) -> None:
        """Let the request go on with its endpoint's later steps, or end it now. It returns the value if it succeeds."""
        self._answer(value, None, skips_rest)

    def fail(self, error: CallError) -> None:
        self._answer(None, error, False)

    def _answer(self, value: Any, error: CallError | None, skips_rest: bool) -> None:
        if self._is_answered or not self.is_alive:
            return
        self._is_answered, network = True, self._network
        if error is not None:
            network.cluster._failure_notes.note_refusal(self._row, error)
        if skips_rest:
            network.columns.task_pc[self._row] = codes.OK_PC - 1
        if hasattr(self, "on_appended"):
            network.commands.writing[self._row] = self
        reply = network.keep_response(self._message, self.host, value, error)
        network.act(kernel.RETURN, self._row, self._generation, error is None, reply, network.size_of(value))


class StoreData(Protocol):
    @property
    def hosts(self) -> Sequence[str]:
        """The servers that keep values."""

    def serve(self, delivery: Delivery) -> None:
        """Run a command, and reply now or later."""

    def load(self) -> None:
        """Give all servers the store's initial data."""

    def names_at(self, host: str) -> Iterable[Any]:
        """Return the keys that a server may have, or pairs of a table and a key."""

    def value_at(self, host: str, name: Any) -> Any:
        """Return what a running server has now, or None. It changes nothing."""


@runtime_checkable
class ExpiringData(Protocol):
    """The `StoreData` of a cache. With this method, the event log can tell an expiry from an eviction."""

    def expiry_at(self, host: str, name: Any) -> float:
        """Return the simulated time in seconds at which an existing key expires, or infinity. It changes nothing."""


@runtime_checkable
class LeasingData(Protocol):
    """The `StoreData` of a store with leases or sessions, whose expiry the event log shows."""

    lease_noun: str
    revoking_command: str

    def leases_at(self, host: str) -> Collection[str]:
        """Return the ids of the leases that a server has."""


class StoreCommands:
    """The data of the stores and shards that processes use, by name."""

    def __init__(self, network: Any) -> None:
        self.stores: dict[str, StoreData] = {}
        self.memory = StoreMemory()
        self.accesses: dict[tuple[str, str], Any] = {}
        """The clients for plain calls, by destination and endpoint."""
        self.writing: dict[int, Delivery] = {}
        """The commands that wait for their server's log, by their task's row."""
        self.call_hook, self._network = KERNEL.callable(kernel.call_hook), network
        self.on_served: Callable[[str, Hashable], object] | None = None
        """Gets the store and the subject of each command."""
        self.expiries: KeyExpiries | None = None
        """Only set during a search for counterexamples."""
        self.log: CommandLog | None = None
        """Only set while an event log is recorded. Test it before you compute anything for the log."""
        self.ids, self._has_entry = count(1), KERNEL.callable(kernel.has_cache_entry)
        model = network.env.tables.model
        self._servers = [(service.name, one.name) for service in model.services for one in service.all_instances]

    @cached_property
    def destinations(self) -> dict[str, Component]:
        """The settings of each store that holds data, by its own name and by those of its shards and servers."""
        found = {}
        for one in self._network.env.tables.model.directories:
            if getattr(one.settings, "_holds_data", False):
                group = self._network.keys.unsharded_name(one.name)
                hosts = [host for store, host in self._servers if store == one.name]
                found.update(dict.fromkeys((group, one.name, *hosts), one.settings))
        return found

    def owns(self, part: str, key: int) -> bool:
        """Return whether a key now belongs to a shard, or True for a store without shards."""
        return all(one.shard_of(key) == part for one in self._network.keys.shard_maps.values() if part in one.shards)

    def call_hook_at(self, host: str, hook: int, key: Any, number: int, seconds: float, code: int) -> int:
        """Call a compiled function of a cache at one of its servers, without a request."""
        tables = self._network.env.tables
        return int(self.call_hook(tables.entry, hook, -1 - tables.instance_row[host], key, number, seconds, code))

    def is_cached(self, host: str, key: Any) -> bool:
        """Return whether the server of a cache has an unexpired entry. That does not count as a use."""
        env = self._network.env
        with np.errstate(over="ignore"):
            return bool(self._has_entry(env.tables.entry, env.tables.instance_row[host], key, env.now))

    def log_push(self, host: str, client: str, text: str, *keys: Hashable) -> Callable[[], None]:
        """Log a message that a server now sends to an instance without a request, such as one of a subscription.

        Call the result when it arrives; otherwise it is shown as not delivered. `keys` are as for `Delivery.touch`.
        """
        return self.log.push(host, client, text, keys) if self.log else lambda: None

    def soon(self, function: Callable[[], object]) -> None:
        """Call a function at this instant, but outside the code of any process."""
        self._network.env.call_later(0.0, function)

    def take_signal(self, row: int, generation: int, phase: int, position: int) -> None:
        if phase == SERVE:
            self._serve(row, generation)
        elif (delivery := self.writing.get(row)) and delivery._generation == generation:
            if phase == APPENDED:
                delivery.on_appended(position)
            else:
                self.writing.pop(row).on_confirmed()

    def _serve(self, row: int, generation: int) -> None:
        network = self._network
        message = network.messages.get(network.columns.task_message[row])
        store, host = self._servers[network.columns.task_instance[row]]
        if message is None or message.command is None:
            network.act(kernel.RETURN, row, generation, True, 0, 0.0)
            return
        message.served += 1
        if message.operation:
            message.operation.instance = host
        network.on_arrival(message, host)
        if self.on_served:
            self.on_served(store, message.command.subject)
        if self.log:
            self.log.on_served(message, host)
        delivery = Delivery(network, message, host, row, generation)
        delivery.guarded(self.stores[store].serve, delivery)
