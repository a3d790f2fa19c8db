"""Consul for plain calls, `KeyValue` and invariants."""

from typing import Any

from sim.engine.processes.host import Life
from sim.systems.data.client import Encodable
from sim.systems.data.direct import DirectAccess
from sim.systems.registries.consul.data.client import ENDPOINTS, Consul

CONSISTENCY_BY_ENDPOINT = {endpoint: consistency for consistency, endpoint in ENDPOINTS.items()}


class ConsulAccess(DirectAccess):
    plain_commands = "delete", "delete_prefix"
    client: Consul

    def _connect(self, life: Life) -> None:
        self.client = Consul(life, self._store)

    async def get(self, key: str) -> str | None:
        _, entry = await self.client.get(key, consistency=CONSISTENCY_BY_ENDPOINT[self._reads_at])
        return entry.value if entry else None

    async def put(self, key: str, value: Encodable, **options: Any) -> bool:
        return await self.client.put(key, value, **options)
