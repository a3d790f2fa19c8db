"""Build the call that carries some operations to a Redis store. Both clients use this."""

from collections.abc import Callable, Sequence

from sim.engine.processes.commands import Command
from sim.engine.processes.host import Life
from sim.systems.data.client import StoreConnection
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.redis.data.commands import GROUPS, Operation
from sim.systems.stores.redis.data.connection import Connection, Request
from sim.systems.stores.redis.data.replies import Reply, text_of
from sim.systems.stores.redis.data.server import RedisData

SETUP_COMMANDS = frozenset({*GROUPS["connections"], "script exists", "script load"})


class Blocked:
    """What the event log shows as the result of a request whose reply comes later."""

    def __repr__(self) -> str:
        return "nothing yet, and blocks"


def open_store(life: Life, store: str) -> tuple[StoreConnection[RedisCache], RedisData]:
    access = StoreConnection(life, store, RedisCache, RedisData)
    data = life.network.commands.stores[access.store]
    assert isinstance(data, RedisData)
    return access, data


def build_command(
    operations: Sequence[Operation],
    slot: int,
    connection: Connection | None,
    result: Callable[[list[Reply]], object],
    name: str = "",
) -> tuple[str, Command]:
    """Return the store's endpoint and the command. Without a `name`, it is that of the only operation."""
    if name:
        keys: Sequence[bytes] = [key for operation in operations for key in operation.keys]
        shown: tuple[object, ...] = tuple((one.name, *one.shown) for one in operations if not one.is_frame)
        may_write = any(operation.may_write for operation in operations)
    else:
        [only] = operations
        name, keys, shown, may_write = only.name, only.keys, only.shown, only.may_write
    request = Request(operations, may_write, connection, result)
    if keys:
        command = Command(name, shown, slot, request, text_of(keys[0]))
    else:
        command = Command(name, shown, slot, request, is_setup=all(one.name in SETUP_COMMANDS for one in operations))
    return "set" if may_write else "get", command
