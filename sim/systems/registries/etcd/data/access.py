"""etcd for plain calls, `KeyValue` and invariants."""

from typing import Any

from sim.engine.processes.host import Life
from sim.systems.data.client import Encodable
from sim.systems.data.direct import DirectAccess
from sim.systems.registries.etcd.data.client import Etcd


class EtcdAccess(DirectAccess):
    plain_commands = "get_prefix", "delete", "delete_prefix", "transaction", "compact"
    client: Etcd

    def _connect(self, life: Life) -> None:
        self.client = Etcd(life, self._store)

    async def get(self, key: str) -> str | None:
        entry = await self.client.get(key, serializable=self._reads_at == "get_stale")
        return entry.value if entry else None

    async def put(self, key: str, value: Encodable, **options: Any) -> int:
        return await self.client.put(key, value, **options)

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        condition = (key, "version", "==", 0) if old is None else (key, "value", "==", old)
        return bool(await self.client.transaction([condition], [("put", key, new)]))
