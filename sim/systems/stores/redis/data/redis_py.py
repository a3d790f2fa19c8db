"""What redis-py needs to repeat exactly, and to be shared by processes. It is not imported here."""

import asyncio
from collections.abc import Callable, Iterator
from copy import copy
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.libraries import BLOCKING_CLIENT
from sim.engine.processes.sources import LIBRARIES, Library, Refusal


class SortedMembers[Member: str | bytes](set[Member]):
    """A set that iterates in sorted order, so that a run does not depend on Python's hash seed."""

    def __iter__(self) -> Iterator[Member]:
        return iter(sorted(super().__iter__()))

    def __repr__(self) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"

    def pop(self) -> Member:
        if not self:
            raise KeyError("pop from an empty set")
        self.remove(first := min(self))
        return first


async def _sort_result(loop: ProcessLoop, original: Callable[..., Any], /, *args: object, **kwargs: object) -> object:
    result = await original(*args, **kwargs)
    return SortedMembers(result) if type(result) is set else result


async def _sort_results(loop: ProcessLoop, original: Callable[..., Any], /, *args: object, **kwargs: object) -> object:
    return [SortedMembers(result) if type(result) is set else result for result in await original(*args, **kwargs)]


_USED_POOLS = WeakSet[Any]()


def _on_own_pool(
    loop: ProcessLoop, original: Callable[..., Any], pool: Any, /, *args: object, **kwargs: object
) -> object:
    """Call a method of a redis-py pool, or of this process's copy if another process has used that pool.

    Programs and libraries keep their client in a module or a class, which all instances and runs here share.
    """
    if (copies := loop.library_state.get("redis pools")) is None:
        copies = loop.library_state["redis pools"] = WeakKeyDictionary()
    if pool not in copies:
        copies[pool] = own = _empty_copy(pool) if pool in _USED_POOLS else None
        _USED_POOLS.add(pool)
        if own is not None:
            copies[own] = None
    return original(copies[pool] or pool, *args, **kwargs)


def _empty_copy(pool: Any) -> object:
    own = copy(pool)
    own._available_connections, own._in_use_connections = [], set()
    for name, value in vars(pool).items():
        if isinstance(value, asyncio.Lock | asyncio.Condition):
            setattr(own, name, type(value)())
    return own


LIBRARIES["redis"] = Library(
    [
        ("redis.asyncio:ConnectionPool", "get_connection release disconnect", _on_own_pool),
        ("redis.asyncio:BlockingConnectionPool", "get_connection release", _on_own_pool),
        ("redis.asyncio:Redis", "parse_response", _sort_result),
        ("redis.asyncio.client:Pipeline", "execute", _sort_results),
        ("redis:Connection", "_connect", Refusal(BLOCKING_CLIENT, "use redis.asyncio")),
    ],
    failures=("ConnectionError", "TimeoutError", "ResponseError", "WatchError", "exceptions.LockError"),
)
