"""The client of Redis, with the names and results of `redis.asyncio` 8.2 (`decode_responses=True`)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator, Iterator, Mapping, Sequence
from functools import cache, partial
from inspect import isawaitable, iscoroutinefunction, signature
from operator import methodcaller
from typing import TYPE_CHECKING, Any, Self

from sim.core.errors import DsimError
from sim.engine._processes.commands import Command
from sim.engine._processes.host import Life
from sim.systems._data.client import Encodable, StoreConnection, encode
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.redis._data.commands import Commands, Script
from sim.systems.stores.redis._data.errors import ErrorReply, ResponseError, WatchError, redis_error
from sim.systems.stores.redis._data.keyspace import hash_slot, listed
from sim.systems.stores.redis._data.lock import RedisLock
from sim.systems.stores.redis._data.methods import CommandMethods
from sim.systems.stores.redis._data.server import Batch, Operation, RedisData, Watch
from sim.systems.stores.redis._data.strings import ACCESS, GROWS, READS, refuse

KEY_ARGUMENTS = {"ping": 0, "keys": 0, "lmove": 2} | dict.fromkeys(
    ("exists", "delete", "unlink", "mget", "sinter", "sunion", "sdiff")
)
"""How many arguments of a command are keys, unless it is one; None means all."""


@cache
def _check_signature(name: str, count: int, keywords: tuple[str, ...]) -> list[str]:
    """Return the keywords in the order of the command's parameters."""
    try:
        bound = signature(getattr(Commands, name)).bind(*range(1 + count), **dict.fromkeys(keywords))
    except TypeError as error:
        raise DsimError(f"the Redis command {name} is not supported with these arguments: {error}") from None
    return [keyword for keyword in bound.arguments if keyword in keywords]


def _snapshot(argument: Any) -> Any:
    if isinstance(argument, str | int):
        return argument
    if isinstance(argument, Mapping):
        return dict(argument)
    return list(argument) if isinstance(argument, list | set | Iterator) else argument


def _operation(command: str, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Operation:
    args = tuple(map(_snapshot, args))
    kwargs = {keyword: _snapshot(kwargs[keyword]) for keyword in _check_signature(command, len(args), tuple(kwargs))}
    names = (*args, *kwargs.values())[: KEY_ARGUMENTS.get(command, 1)]
    keys, shown = listed(names[0], names[1:]) if names else [], (*args, kwargs) if kwargs else args
    return Operation(command, methodcaller(command, *args, **kwargs), ACCESS[command], keys, shown)


def _result(reply: Any) -> Any:
    return redis_error(ResponseError, reply.text) if type(reply) is ErrorReply else reply


class Redis(CommandMethods):
    """A client of a Redis store. Each command is a coroutine, as in `await client.set("a", 1, ex=60)`."""

    def __init__(self, life: Life, store: str) -> None:
        self._connection = StoreConnection(life, store, RedisCache, RedisData)

    if not TYPE_CHECKING:  # type checkers would accept every misspelled name

        def __getattr__(self, command):
            refuse(command)

    async def _execute(self, command: str, args: Sequence[object], kwargs: Mapping[str, object]) -> Any:
        return await self._run(_operation(command, args, kwargs))

    def pipeline(self, transaction: bool = True) -> Pipeline:
        """Return a buffer of commands that are sent together, by default in MULTI and EXEC."""
        return Pipeline(self, transaction)

    async def transaction(
        self, func: Callable[[Pipeline], Any], *watches: str, value_from_callable: bool = False
    ) -> Any:
        """Call `func(pipeline)` while watching keys, and execute its commands. Repeat that if a key has changed."""
        while True:
            try:
                async with self.pipeline() as pipeline:
                    await pipeline.watch(*watches)
                    value = await returned if isawaitable(returned := func(pipeline)) else returned
                    results = await pipeline.execute()
                    return value if value_from_callable else results
            except WatchError:
                continue

    def register_script(self, script: Callable[[Any, list[str], list[str]], Any]) -> Callable[..., Awaitable[Any]]:
        """Return `run(keys, args)`, which calls `script(redis, keys, args)` atomically at the server.

        There `redis` has the same commands, without `await`. As in Lua, `keys` and `args` are lists of strings.
        """
        if not callable(script) or iscoroutinefunction(script):
            raise DsimError(f"register_script: got {script!r:.40}; must be a plain function of (redis, keys, args)")
        return partial(self._run_script, script, GROWS)

    def lock(
        self,
        name: str,
        timeout: float | None = None,
        sleep: float = 0.1,
        blocking: bool = True,
        blocking_timeout: float | None = None,
    ) -> RedisLock:
        """Return a lock that expires after `timeout` seconds. Use it with `async with`, or `acquire` and `release`."""
        if self._connection.settings.shards > 1:
            data = self._connection.life.network.commands.stores[self._connection.store]
            assert isinstance(data, RedisData)
            data.warn_about_step_locks()
        return RedisLock(self, name, timeout, sleep, blocking, blocking_timeout)

    async def _run_script(
        self, script: Script, access: int, keys: Sequence[Encodable] = (), args: Sequence[Encodable] = ()
    ) -> Any:
        names, values, label = list(map(encode, keys)), list(map(encode, args)), getattr(script, "__name__", "script")
        return await self._run(
            Operation(label, lambda redis: script(redis, names[:], values[:]), access, names, (*names, *values))
        )

    async def _run(self, operation: Operation) -> Any:
        reply = await self._send(operation.name, operation.shown, Batch([operation], is_single=True))
        if type(reply) is ErrorReply:
            raise _result(reply)
        return reply

    def _send(self, label: str, shown: tuple[object, ...], batch: Batch) -> Awaitable[Any]:
        connection, names = self._connection, [name for one in batch.operations for name in one.keys]
        if batch.watch:
            names += *batch.watched, *batch.watch.existed
        slots = set(map(hash_slot, names)) if connection.settings.shards > 1 else set()
        if len(slots) > 1:
            raise redis_error(ResponseError, "Keys in request don't hash to the same slot")
        endpoint = "set" if any(one.access != READS for one in batch.operations) else "get"
        return connection.call(
            connection.store, endpoint, Command(label, shown, min(slots, default=0), batch, names[0] if names else None)
        )


class Pipeline:
    """Commands that are sent together by `execute`. Between `watch` and `multi` they are sent at once instead."""

    def __init__(self, client: Redis, transaction: bool) -> None:
        self._client, self._is_transaction = client, transaction
        self._clear()

    def _clear(self) -> None:
        self._queued: list[Operation] = []
        self._watch: Watch | None = None
        self._is_in_multi = False

    def __getattr__(self, command: str) -> Callable[..., Any]:
        if command not in ACCESS:
            refuse(command)
        at_once = getattr(self._client, command)

        def queue(*args: Any, **kwargs: Any) -> Any:
            if self._watch and not self._is_in_multi:
                return at_once(*args, **kwargs)
            self._queued.append(_operation(command, args, kwargs))
            return self

        return queue

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self._clear()

    async def watch(self, *names: str) -> bool:
        if self._is_in_multi:
            raise DsimError("watch must come before multi")
        if keys := tuple(map(encode, names)):
            self._watch = self._watch or Watch()
            await self._client._send("watch", keys, Batch((), self._watch, keys))
        return True

    async def unwatch(self) -> bool:
        self._watch = None
        return True

    async def reset(self) -> None:
        self._clear()

    def multi(self) -> None:
        self._is_in_multi = True

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        """Send the commands, and return their results. Raises: WatchError, or the first ResponseError."""
        batch = Batch(self._queued, self._watch, is_atomic=self._is_transaction or self._is_in_multi)
        self._clear()
        if not batch.operations and not batch.watch:
            return []
        shown = tuple((one.name, *one.shown) for one in batch.operations)
        if (replies := await self._client._send("exec" if batch.is_atomic else "pipeline", shown, batch)) is None:
            raise redis_error(WatchError, "Watched variable changed.")
        results = list(map(_result, replies))
        if raise_on_error and (error := next((one for one in results if isinstance(one, ResponseError)), None)):
            error.is_definite = False  # the other commands have run
            raise error
        return results
