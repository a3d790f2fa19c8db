"""Redis for plain calls, `KeyValue` and invariants."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from sim.engine._processes.host import Life
from sim.systems._data.client import Encodable
from sim.systems._data.direct import DirectAccess
from sim.systems.stores.redis._data.client import Redis
from sim.systems.stores.redis._data.commands import Commands
from sim.systems.stores.redis._data.strings import ACCESS
from sim.systems.stores.redis.deployment import RedisStoreDeployment


def compare_and_set(redis: Commands, keys: list[str], args: list[str]) -> bool:
    return (redis.get(keys[0]) or "") == args[0] and bool(redis.set(keys[0], args[1]))


class RedisAccess(DirectAccess):
    plain_commands = ACCESS.keys()
    client: Redis

    def _connect(self, life: Life) -> None:
        self.client = Redis(life, self._store)

    async def get(self, key: str) -> str | None:
        return await self.client.get(key)

    async def put(self, key: str, value: Encodable, **options: Any) -> object:
        return await self.client.set(key, value, **options)

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        return bool(await self.client.register_script(compare_and_set)([key], ["" if old is None else old, new]))

    def _primaries(self, part: str) -> Sequence[str]:
        if self.client._connection.settings.shards == 1:
            return super()._primaries(part)
        deployment: RedisStoreDeployment = self._network.cluster.component(part)
        return [host for host, server in deployment.servers.items() if server.data.role["serves"]]
