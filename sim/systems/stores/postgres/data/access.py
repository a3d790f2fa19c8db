"""PostgreSQL for plain calls, `KeyValue` and invariants."""

from sim.engine.processes.host import Life
from sim.systems.data.direct import COLUMN, TABLE, TableAccess
from sim.systems.stores.postgres.data.client import Postgres


class PostgresAccess(TableAccess):
    plain_commands = "get", "put", "insert", "update", "delete", "nextval"
    client: Postgres

    def _connect(self, life: Life) -> None:
        self.client = Postgres(life, self._store)
        self._reader = Postgres(life, self._store, replica=True) if self._reads_at == "read_stale" else self.client

    @property
    def reader(self) -> Postgres:
        return self._reader

    async def cas(self, key: int, old: int | None, new: int) -> bool:
        if old is None:
            return await self.client.insert(TABLE, key, {COLUMN: new}, if_absent=True)
        return bool(await self.client.update(TABLE, key, {COLUMN: new}, where={COLUMN: old}))
