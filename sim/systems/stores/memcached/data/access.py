"""memcached for plain calls, `KeyValue` and invariants."""

from collections.abc import Iterable, Sequence
from typing import Any

from sim.engine.processes.commands import StoreData
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.systems.data.client import Encodable, refusal
from sim.systems.data.direct import DirectAccess
from sim.systems.stores.memcached.data.client import Memcached
from sim.systems.stores.memcached.data.server import MemcachedData


class MemcachedAccess(DirectAccess):
    plain_commands = "add", "delete"
    client: Memcached

    def _connect(self, life: Life) -> None:
        self.client = Memcached(life, self._store)

    async def get(self, key: str) -> str | None:
        return await self.client.get(key)

    async def put(self, key: str, value: Encodable, **options: Any) -> bool:
        return await self.client.set(key, value, **options)

    def check_put(self, result: object) -> None:
        if result is False:
            raise refusal(CallError, "the value is too large for the cache")

    def _primaries(self, part: str) -> Sequence[str]:
        return self._network.cluster.instances_of(part)

    def _current_names(self, data: StoreData, primary: str) -> Iterable[str]:
        """A resharding leaves the moved keys behind at their old server."""
        assert isinstance(data, MemcachedData)
        return filter(data.owns, data.names_at(primary))
