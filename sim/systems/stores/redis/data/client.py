"""`self.redis()`: redis-py's commands, sent as plain calls. The scenario's pools, timeouts and retries apply to them.

It skips redis-py's connections and parser, and is several times faster to simulate than `redis.asyncio.Redis`.
"""

import asyncio
from collections.abc import Awaitable, Callable, Generator, Iterable, Sequence
from functools import cached_property, partial
from inspect import isawaitable, iscoroutinefunction
from typing import TYPE_CHECKING, Any, Literal, Self

import redis.asyncio
from redis.commands.core import AsyncCoreCommands

from sim.core.errors import DsimError
from sim.engine.processes.host import Life
from sim.engine.processes.unsupported import end_run, refuse_attribute, strict_command
from sim.model.forms import suggestion
from sim.systems.data.client import refusal
from sim.systems.stores.redis.data.calls import MethodCall, method_call
from sim.systems.stores.redis.data.commands import SUPPORTED, Operation, parse_operation, refuse
from sim.systems.stores.redis.data.errors import ResponseError, WatchError, response_error, with_call_errors
from sim.systems.stores.redis.data.lock import RedisLock
from sim.systems.stores.redis.data.python_scripts import Script, script_call
from sim.systems.stores.redis.data.replies import ErrorReply, Reply
from sim.systems.stores.redis.data.sender import OwnConnection, Sender

MULTI, EXEC = parse_operation([b"multi"]), parse_operation([b"exec"])


@with_call_errors
class Commands(AsyncCoreCommands):
    """What a client and its pipelines share. Each of redis-py's commands ends in `execute_command`."""

    _is_async_client: Literal[True] = True
    _event_dispatcher: Any = None
    """redis-py's base class declares these two."""

    if not TYPE_CHECKING:  # type checkers would accept every misspelled name

        def __getattr__(self, name):
            refuse_attribute(name, f"the Redis command {name} is not supported{suggestion(name, sorted(SUPPORTED))}")

    def execute_command(self, *args: object, **options: object) -> Any:
        call = method_call(args, options)
        if call.operation.kind.is_stateful:
            refuse(f"{call.operation.name} on self.redis()", "use its pipeline() or pubsub(), or redis.asyncio.Redis")
        return self._submit(call)

    def _submit(self, call: MethodCall) -> Any:
        raise NotImplementedError

    # The fault `intercept` knows these two by their own names, although redis-py sends INCRBY and DECRBY.

    def incr(self, name: str | bytes, amount: int = 1) -> Any:  # type: ignore[override]
        return self.execute_command("INCRBY", name, amount, label="incr")

    def decr(self, name: str | bytes, amount: int = 1) -> Any:  # type: ignore[override]
        return self.execute_command("DECRBY", name, amount, label="decr")

    def register_script(self, script: Script | str | bytes) -> Callable[..., Awaitable[Any]]:  # type: ignore[override]
        """Return `run(keys, args)`, which runs a script atomically at the server.

        The script is Lua, or a function `script(redis, keys, args)`. There `redis` has the same commands, without
        `await`, and `keys` and `args` are lists of strings.
        """
        if not isinstance(script, str | bytes) and (not callable(script) or iscoroutinefunction(script)):
            allowed = "Lua, or a plain function of (redis, keys, args)"
            end_run(DsimError(f"register_script: got {script!r:.40}; must be {allowed}"))
        # redis-py's Lock keeps its scripts in class attributes, where Python 3.14 binds a bare `partial` like a method.
        return staticmethod(partial(self._run_script, script))

    async def _run_script(
        self,
        script: Script | str | bytes,
        keys: Iterable[object] | None = None,
        args: Iterable[object] | None = None,
        client: Any = None,
    ) -> Any:
        client, keys, args = self if client is None else client, list(keys or ()), args or ()
        if isinstance(script, str | bytes):
            return await client.eval(script, len(keys), *keys, *args)
        return await client._submit(script_call(script, keys, args))


class Redis(Commands):
    """A client of a Redis store. Each command is a coroutine, as in `await client.set("a", 1, ex=60)`."""

    def __init__(self, life: Life, store: str, decode_responses: bool = True) -> None:
        self._sender, self._decodes = Sender(life, store), decode_responses
        self._connection = self._sender.store

    def _submit(self, call: MethodCall) -> Awaitable[Any]:
        return self._sender.send([call.operation], lambda replies: call.result(replies[0], self._decodes))

    def pipeline(self, transaction: bool = True, shard_hint: str | None = None) -> Pipeline:
        """Return a buffer of commands that are sent together, by default in MULTI and EXEC."""
        return Pipeline(self._sender, self._decodes, transaction)

    async def transaction(
        self,
        func: Callable[[Pipeline], Any],
        *watches: str,
        value_from_callable: bool = False,
        watch_delay: float | None = None,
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
                if watch_delay:
                    await asyncio.sleep(watch_delay)

    def lock(
        self,
        name: str,
        timeout: float | None = None,
        sleep: float = 0.1,
        blocking: bool = True,
        blocking_timeout: float | None = None,
        *,
        thread_local: bool = True,
        raise_on_release_error: bool = True,
    ) -> RedisLock:
        """Return a lock that expires after `timeout` seconds. Use it with `async with`, or `acquire` and `release`.

        A process has one thread, so `thread_local` makes no difference.
        """
        if self._connection.settings.shards > 1:
            self._sender.data.warn_about_step_locks()
        return RedisLock(self, name, timeout, sleep, blocking, blocking_timeout, raise_on_release_error)

    @cached_property
    def connection_pool(self) -> redis.asyncio.ConnectionPool:
        """A pool of redis-py for the same store, which subscriptions use."""
        return redis.asyncio.ConnectionPool(host=self._connection.store, decode_responses=self._decodes, protocol=2)

    def get_encoder(self) -> Any:
        """Return redis-py's converter between strings and bytes."""
        return self.connection_pool.get_encoder()

    def pubsub(self, ignore_subscribe_messages: bool = False) -> redis.asyncio.client.PubSub:
        """Return redis-py's object for subscriptions, which has a connection of its own."""
        return redis.asyncio.client.PubSub(self.connection_pool, ignore_subscribe_messages=ignore_subscribe_messages)

    async def aclose(self, close_connection_pool: bool | None = None) -> None:
        """Close the connections of subscriptions. Commands can still be sent afterwards, as in redis-py."""
        if "connection_pool" in vars(self) and close_connection_pool is not False:
            await self.connection_pool.disconnect()

    close = aclose

    if not TYPE_CHECKING:  # redis-py has further arguments for these
        lock, pubsub = strict_command(lock, "lock"), strict_command(pubsub, "pubsub")

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()


class Pipeline(Commands):
    """Commands that are sent together by `execute`. Between `watch` and `multi` they are sent at once instead."""

    def __init__(self, sender: Sender, decodes: bool, transaction: bool) -> None:
        self._sender, self._decodes, self._is_transaction = sender, decodes, transaction
        self._queued: list[MethodCall] = []
        self._watching: OwnConnection | None = None
        self._is_in_multi = False

    def _submit(self, call: MethodCall) -> Any:
        if self._watching and not self._is_in_multi:
            return self._sender.send([call.operation], lambda replies: call.result(replies[0], self._decodes))
        self._queued.append(call)
        return self

    def __len__(self) -> int:
        return len(self._queued)

    def __bool__(self) -> bool:
        return True

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.reset()

    async def watch(self, *names: str) -> bool:  # type: ignore[override]
        if self._is_in_multi:
            end_run(DsimError("watch must come before multi"))
        if names:
            self._watching = self._watching or self._sender.connect()
            operation = method_call(("WATCH", *names), {}).operation
            await self._sender.send([operation], lambda replies: True, connection=self._watching)
        return True

    async def unwatch(self) -> bool:  # type: ignore[override]
        if self._watching:
            self._watching.close()
        self._watching = None
        return True

    async def reset(self) -> None:  # type: ignore[override]
        self._queued, self._is_in_multi = [], False
        await self.unwatch()

    aclose = discard = reset

    def multi(self) -> None:
        self._is_in_multi = True

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        """Send the commands, and return their results. Raises: WatchError, or the first ResponseError."""
        calls, watching = self._queued, self._watching
        is_atomic = self._is_transaction or self._is_in_multi or watching is not None
        self._queued, self._watching, self._is_in_multi = [], None, False
        if not calls and not watching:
            return []
        if watching and watching.is_broken:
            raise refusal(WatchError, "A ConnectionError occurred while watching one or more keys")
        operations: list[Operation] = [call.operation for call in calls]
        name, operations = ("exec", [MULTI, *operations, EXEC]) if is_atomic else ("pipeline", operations)
        result = partial(self._transaction_results if is_atomic else self._results, calls, raise_on_error)
        try:
            results: list[Any] = await self._sender.send(operations, result, name, watching)
        finally:
            if watching:
                watching.close()
        return results

    def _transaction_results(self, calls: Sequence[MethodCall], raises: bool, replies: list[Reply]) -> object:
        _, *queued, executed = replies
        if executed is None:
            return refusal(WatchError, "Watched variable changed.")
        if isinstance(executed, list):
            return self._results(calls, raises, executed)
        return next(response_error(reply.text) for reply in queued if isinstance(reply, ErrorReply))

    def _results(self, calls: Sequence[MethodCall], raises: bool, replies: list[Reply]) -> object:
        results = [call.result(reply, self._decodes) for call, reply in zip(calls, replies, strict=True)]
        if raises and (error := next((one for one in results if isinstance(one, ResponseError)), None)):
            error.is_definite = False  # the other commands have run
            return error
        return results
