"""Redis for plain calls, `KeyValue` and invariants."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from sim.engine.processes.host import Life
from sim.systems.data.client import Encodable
from sim.systems.data.direct import DirectAccess
from sim.systems.data.plain import TypedText
from sim.systems.stores.redis.data.calls import method_call
from sim.systems.stores.redis.data.client import Redis
from sim.systems.stores.redis.data.commands import GROUPS, Operation, ServerSide, command_kind
from sim.systems.stores.redis.data.python_scripts import ScriptCommands
from sim.systems.stores.redis.data.replies import PythonReply, Reply, bytes_of
from sim.systems.stores.redis.data.values import TypedBytes
from sim.systems.stores.redis.deployment import RedisStoreDeployment


def compare_and_set(redis: ScriptCommands, keys: list[str], args: list[str]) -> bool:
    return (redis.get(keys[0]) or "") == args[0] and bool(redis.set(keys[0], args[1]))


def _get_with_type(get: Operation, server: ServerSide) -> Reply:
    reply, entry = server.call(get), server.entry(get.args[0])
    return PythonReply(entry.typed.text) if entry and entry.typed is not None and entry.typed == reply else reply


def _single_requests() -> frozenset[str]:
    names = (name for group in ("keys", "strings", "hashes", "lists", "sets", "sorted sets") for name in GROUPS[group])
    return frozenset({"delete", "ping", *(name for name in names if not command_kind(name).may_block)} - {"del"})


class RedisAccess(DirectAccess):
    plain_commands = _single_requests()
    client: Redis

    def _connect(self, life: Life) -> None:
        self.client = Redis(life, self._store)

    async def get(self, key: str) -> str | None:
        call = method_call(("GET", key), {})
        call.operation = replace(call.operation, function=partial(_get_with_type, call.operation))
        value: str | None = await self.client._submit(call)
        return value

    async def put(self, key: str, value: Encodable, **options: Any) -> object:
        if isinstance(value, TypedText):
            typed = TypedBytes(bytes_of(value))
            typed.text, value = value, typed
        return await self.client.set(key, value, **options)

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        return bool(await self.client.register_script(compare_and_set)([key], ["" if old is None else old, new]))

    def _primaries(self, part: str) -> Sequence[str]:
        if self.client._connection.settings.shards == 1:
            return super()._primaries(part)
        deployment: RedisStoreDeployment = self._network.cluster.component(part)
        return [host for host, server in deployment.servers.items() if server.data.role["serves"]]
