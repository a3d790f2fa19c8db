"""The asyncio transport through which an unmodified client, such as `redis.asyncio`, reaches a Redis store.

The store's name acts as the endpoint of a managed service: it leads to the current primary, or to the shard of each
command's keys. All that the client writes at once is one call, and a connection has one call in flight.
"""

import asyncio
import errno
from collections import deque
from collections.abc import Iterable, Sequence
from contextvars import Context, copy_context
from functools import partial

from sim.core.errors import DsimError
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.engine.processes.unsupported import end_run
from sim.systems.stores.redis.data import resp
from sim.systems.stores.redis.data.commands import Operation, hash_slot, parse_operation
from sim.systems.stores.redis.data.connection import Connection
from sim.systems.stores.redis.data.errors import response_error
from sim.systems.stores.redis.data.replies import ErrorReply, Reply, readable
from sim.systems.stores.redis.data.requests import Blocked, build_command, open_store

PORT = 6379


async def connect(life: Life, store: str, protocol: asyncio.Protocol) -> RedisTransport:
    """Open a connection, which takes one round trip. Raises: OSError."""
    transport = RedisTransport(life, store, protocol)
    endpoint, command = build_command((), 0, transport.connection, lambda replies: "OK", "connect")
    try:
        await life.call(store, endpoint, ((), {}), None, command)
    except BaseException as error:
        transport.connection.close()
        if isinstance(error, CallError):
            raise _os_error(error) from error
        raise
    protocol.connection_made(transport)
    return transport


class RedisTransport(asyncio.Transport):
    def __init__(self, life: Life, store: str, protocol: asyncio.Protocol) -> None:
        super().__init__({"peername": (store, PORT)})
        access, data = open_store(life, store)
        self._life, self._store, self._protocol = life, store, protocol
        self.connection = Connection(life, self, data.connections)
        self._is_cluster, self._is_closing, self._version = access.settings.shards > 1, False, 2
        self._unparsed, self._unsent = b"", deque[Operation]()
        self._call: int | None = None
        """The number of the message in flight; 0 while one is about to be sent."""
        self._writer_context = Context()
        """That of the last writer. Its request is the one for which the calls are made."""
        self._last_slot = 0
        self._transaction_slot: int | None = None

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if asyncio.get_running_loop() is not self._life.loop:
            owner = "an earlier life or run" if self._life.loop.is_closed() else self._life.name
            end_run(DsimError(f"this connection to {self._store} belongs to {owner}; create its client in on_start"))
        try:
            commands, self._unparsed = resp.parse_commands(self._unparsed + data)
        except ValueError:
            end_run(DsimError(f"what was sent to {self._store} is not a Redis command; raw sockets are not simulated"))
        self._unsent += map(parse_operation, commands)
        self._writer_context = copy_context()
        self._send_soon()

    def writelines(self, list_of_data: Iterable[bytes | bytearray | memoryview]) -> None:
        self.write(b"".join(list_of_data))

    def _send_soon(self) -> None:
        """Send at this instant, once the process has nothing more to write."""
        if self._call is None and self._unsent:
            self._call = 0
            self._life.network.commands.soon(self._send_in_process)

    def _send_in_process(self) -> None:
        self._life.loop.call_soon(self._send, context=self._writer_context)
        self._life.network.scheduler.run()

    def _send(self) -> None:
        if self._is_closing:
            return
        operations = self._take_for_one_shard() if self._is_cluster else list(self._unsent)
        for _ in operations:
            self._unsent.popleft()
        for operation in operations:
            if operation.name == "hello" and operation.args[:1] in ([b"2"], [b"3"]):
                self._version = int(operation.args[0])
        name = "exec" if operations[-1].name == "exec" else "pipeline" if len(operations) > 1 else ""
        result = partial(_shown_result, name)
        endpoint, command = build_command(operations, self._last_slot, self.connection, result, name)
        self.connection.begin_request()
        on_end = partial(self._life.loop.call_soon, self._on_call_end)
        self._call = self._life.send(self._store, endpoint, (command.shown, {}), on_end, command)

    def _take_for_one_shard(self) -> Sequence[Operation]:
        """Return the next operations that go to the same slot, and set `_last_slot`. A transaction stays together."""
        unsent = list(self._unsent)
        first, names = unsent[0], [operation.name for operation in unsent]
        if first.name == "multi":
            if "exec" not in names:
                end_run(DsimError("with shards, MULTI and EXEC must be sent together; use a pipeline"))
            taken = unsent[: names.index("exec") + 1]
        else:
            taken = unsent[:1]
        keys = [key for operation in taken for key in operation.keys]
        if first.name in ("multi", "unwatch", "watch") and self._transaction_slot is not None:
            self._last_slot = self._transaction_slot
        elif first.name != "wait":  # WAIT concerns the shard of the last command
            self._last_slot = hash_slot(keys[0]) if keys else 0
        if first.name in ("multi", "unwatch", "watch"):
            self._transaction_slot = self._last_slot if first.name == "watch" else None
        return taken

    def _on_call_end(self, replies: list[Reply], error: CallError | None) -> None:
        self._call = None
        if error:
            # redis-py takes a TimeoutError of the socket for its own, so a subscriber would read again without end.
            reason = _os_error(error)
            self._lose(ConnectionResetError(str(error)) if isinstance(reason, TimeoutError) else reason)
        else:
            self.connection.end_request(replies)
            self._send_soon()

    def receive(self, replies: list[Reply]) -> None:
        if not self._is_closing:
            self._protocol.data_received(b"".join([resp.serialize(reply, self._version) for reply in replies]))

    def on_reset(self) -> None:
        self._lose(None)  # the client reads the end of the stream

    def close(self) -> None:
        self._lose(None)

    abort = close

    def _lose(self, error: OSError | None) -> None:
        if self._is_closing or self._life.loop.is_closed():  # a finalizer may close it after the run
            return
        self._is_closing = True
        self.connection.close()
        if self._call:
            self._life.network.give_up(self._call, "cancelled")
        self._life.loop.call_soon(self._protocol.connection_lost, error)

    def is_closing(self) -> bool:
        return self._is_closing

    def pause_reading(self) -> None:
        """The client's buffer has no limit."""

    resume_reading = pause_reading


def _os_error(failure: CallError) -> OSError:
    if failure.outcome == "timeout":
        error: OSError = TimeoutError("timed out")
    elif failure.outcome in ("refused", "unavailable"):
        error = ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused")
    else:
        error = ConnectionResetError(errno.ECONNRESET, "Connection reset by peer")
    error.__cause__ = failure
    return error


def _shown_result(name: str, replies: list[Reply]) -> object:
    if not replies:
        return Blocked()
    if name == "pipeline":
        return readable(replies)
    last = replies[-1]
    return response_error(last.text) if isinstance(last, ErrorReply) else readable(last)
