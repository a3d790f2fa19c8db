"""Run a plain `self.call(store, name, arguments…)` as a command of the store's client, if the arguments fit one.

At the store's endpoints for reads and writes, a key maps to any value. Other names are the client's own commands.
"""

from collections.abc import Coroutine, Mapping, Sequence
from contextlib import closing
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.core.names import Endpoint
from sim.engine.processes.client_calls import logged_call
from sim.engine.processes.commands import Command
from sim.engine.processes.event_loop import ACTIVITY
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError, freeze, thaw
from sim.engine.processes.unsupported import HAS_FALLBACK
from sim.systems.data.client import encode
from sim.systems.data.direct import DirectAccess, TableAccess
from sim.systems.data.value_store import ValueEndpoints, ValueStore, open_access


class TypedText(str):
    """What a store of strings keeps for another value. Clients read the text, and plain calls the value."""

    snapshot: object


def _as_text(value: object) -> str:
    if type(value) is str:
        return value
    text = TypedText(encode(value) if isinstance(value, bytes) else value)
    text.snapshot = freeze(value)
    return text


class PlainCall(NamedTuple):
    """`rest` is the client's code, which waits for the reply."""

    to: str
    endpoint: str
    command: Command
    rest: Coroutine[Any, Any, Any]

    async def call(self, life: Life, timeout_s: float | None) -> Any:
        with closing(self.rest):
            reply = await life.call(self.to, self.endpoint, (self.command.shown, {}), timeout_s, self.command)
            try:
                self.rest.send(reply)
            except StopIteration as stop:
                return stop.value

    def send(self, life: Life) -> None:
        with closing(self.rest):
            life.send(self.to, self.endpoint, (self.command.shown, {}), None, self.command)


def as_command(
    life: Life, to: str, name: str | None, args: Sequence[Any], kwargs: Mapping[str, Any]
) -> PlainCall | None:
    """Return the command for a call, or None if the call carries no data."""
    if not (args or kwargs) or not isinstance(to, str):
        return None
    to, name = Endpoint.parse(to) if name is None else (to, name)
    commands = life.network.commands
    if not isinstance(settings := commands.destinations.get(to), ValueStore) or not isinstance(name, str):
        return None
    endpoints = settings._value_endpoints
    is_endpoint = endpoints.serves(name)
    if not (is_endpoint or name in settings._access_class().plain_commands):
        return None
    if is_endpoint and len(args) + len(kwargs) == 1 and settings.name not in commands.stores:
        return None  # without any values, the key means what it does in a `call` step
    routes, is_server = ACTIVITY.get(life.background).routes, to in life.network.env.tables.instance_row
    if routes.caches(settings.name) or (routes.is_in_transaction and settings.has_transactions):
        return None
    fallback = HAS_FALLBACK.set(is_endpoint)
    try:
        if (access := commands.accesses.get((to, name))) is None:
            access = commands.accesses[to, name] = open_access(life.network, settings.name if is_server else to, name)
        rest = logged_call(name, args, kwargs, _run(access, endpoints, name, args, dict(kwargs)))
        part, endpoint, command = rest.send(None)
    except TypeError, DsimError, CallError:
        if is_endpoint:
            return None  # it still costs its time, and the run warns about its arguments
        raise
    finally:
        HAS_FALLBACK.reset(fallback)
    return PlainCall(to if is_server else part, endpoint, command, rest)


async def _run(
    access: DirectAccess, endpoints: ValueEndpoints, name: str, args: Sequence[Any], options: dict[str, Any]
) -> Any:
    writes_at, reads_at = endpoints.write, endpoints.reads
    if name != writes_at and name not in reads_at:
        return await getattr(access.client, name)(*args, **options)
    if "key" in options:  # it comes before the value
        at = max(len(args) - (name == writes_at and "value" not in options), 0)
        args = *args[:at], options.pop("key"), *args[at:]
    args = (*args, options.pop("value")) if "value" in options else args
    has_tables = isinstance(access, TableAccess)
    if args and not has_tables:
        args = encode(args[0]), *args[1:]
    match args:
        case (key,) if name in reads_at and not options:
            found = await access.get(key)
            return thaw(found.snapshot) if isinstance(found, TypedText) else found
        case (key, value) if name == writes_at:
            result = await access.put(key, value if has_tables else _as_text(value), **options)
            access.check_put(result)
            return result if options else None
    if not isinstance(access, TableAccess):
        raise TypeError(f"{name} takes a key, and a value if it writes")
    return await (access.client.put if name == writes_at else access.reader.get)(*args, **options)
