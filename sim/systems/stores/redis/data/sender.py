"""Send the requests of `self.redis()`. Only those that watch keys or may block get a connection of their own."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Any

from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.systems.stores.redis.data.commands import Operation, hash_slot
from sim.systems.stores.redis.data.connection import Connection
from sim.systems.stores.redis.data.engine import CROSS_SLOT
from sim.systems.stores.redis.data.errors import connection_error, response_error
from sim.systems.stores.redis.data.replies import Reply
from sim.systems.stores.redis.data.requests import Blocked, build_command, open_store
from sim.systems.stores.redis.data.server import RedisData


class OwnConnection:
    """Collects the replies on one connection."""

    def __init__(self, life: Life, data: RedisData) -> None:
        self.connection = Connection(life, self, data.connections)
        self.keys: list[bytes] = []
        """All keys that it has used, which in a cluster must have one slot."""
        self.is_broken = False
        self._replies: list[Reply] = []
        self._changed = asyncio.Event()

    def receive(self, replies: list[Reply]) -> None:
        self._replies += replies
        self._changed.set()

    def on_reset(self) -> None:
        self.is_broken = True
        self._changed.set()

    def close(self) -> None:
        self.connection.close()

    async def replies(self, count: int) -> list[Reply]:
        while len(self._replies) < count:
            if self.is_broken:
                raise CallError(outcome="reset")
            self._changed.clear()
            await self._changed.wait()
        replies, self._replies = self._replies[:count], []
        return replies


class Sender:
    def __init__(self, life: Life, store: str) -> None:
        self.store, self.data = open_store(life, store)
        self._is_cluster = self.store.settings.shards > 1
        self._written_slot = 0

    def connect(self) -> OwnConnection:
        return OwnConnection(self.store.life, self.data)

    async def send(
        self,
        operations: Sequence[Operation],
        result: Callable[[list[Reply]], object],
        name: str = "",
        connection: OwnConnection | None = None,
    ) -> Any:
        """Send a request, and return the `result` of its replies, or raise it. Raises: CallError."""
        slot = self._slot(operations, connection) if self._is_cluster else 0
        may_block = any(one.kind.may_block for one in operations) if name else operations[0].kind.may_block
        try:
            if connection:
                replies = await self._send_on(connection, operations, slot, result, name)
            elif may_block:
                with closing(self.connect()) as own:
                    replies = await self._send_on(own, operations, slot, result, name)
            else:
                replies = await self.store.call(self.store.store, *build_command(operations, slot, None, result, name))
        except CallError as failure:
            raise connection_error(failure) from None
        if isinstance(value := result(replies), CallError):
            raise value
        return value

    async def _send_on(
        self,
        own: OwnConnection,
        operations: Sequence[Operation],
        slot: int,
        result: Callable[[list[Reply]], object],
        name: str,
    ) -> list[Reply]:
        def shown_result(replies: list[Reply]) -> object:
            return result(replies) if len(replies) == len(operations) else Blocked()

        call = build_command(operations, slot, own.connection, shown_result, name)
        own.connection.begin_request()
        own.connection.end_request(await self.store.call(self.store.store, *call))
        return await own.replies(len(operations))

    def _slot(self, operations: Sequence[Operation], connection: OwnConnection | None) -> int:
        keys = [key for operation in operations for key in operation.keys]
        if connection:
            keys = connection.keys = [*connection.keys, *keys]
        if len(slots := set(map(hash_slot, keys))) > 1:
            raise response_error(CROSS_SLOT)
        if slots and any(operation.may_write for operation in operations):
            self._written_slot = min(slots)
        return min(slots, default=self._written_slot if operations[0].name == "wait" else 0)
