"""The client of Cassandra."""

from typing import Any

from sim.core.errors import DsimError
from sim.engine.processes.client_calls import logs_calls
from sim.engine.processes.commands import Command
from sim.engine.processes.host import Life
from sim.engine.processes.keys import key_number
from sim.engine.processes.messages import freeze
from sim.systems.data.client import Client, Refused, StoreConnection, accepted
from sim.systems.stores.cassandra import Cassandra as CassandraSettings
from sim.systems.stores.cassandra.data.server import CassandraData, row_key, statement_problem


@logs_calls
class Cassandra(Client):
    """A client of a Cassandra store, at the store's consistency levels. The last write of a key wins."""

    _connection: StoreConnection[CassandraSettings]

    def __init__(self, life: Life, store: str) -> None:
        self._connection = StoreConnection(life, store, CassandraSettings, CassandraData)

    async def get(self, table: str, key: Any) -> Any:
        """Return a copy of the value, or None."""
        return await self._send("get", "read", table, key)

    async def put(self, table: str, key: Any, value: Any) -> None:
        await self._send("put", "write", table, key, value)

    async def delete(self, table: str, key: Any) -> None:
        await self._send("delete", "write", table, key)

    async def _send(self, name: str, endpoint: str, table: str, key: Any, *value: Any) -> Any:
        if not isinstance(table, str) or key_number(key) is None:
            raise DsimError(f"{name}: got {table!r:.40}, {key!r:.40}; must be a table's name and an immutable key")
        content, number = freeze(value[0] if value else None), row_key(table, key)
        if problem := statement_problem(key, *value):
            content = Refused(problem)
        command = Command(name, (table, key, *value), number, content, (table, key))
        return accepted(await self._connection.call(self._connection.store, endpoint, command))
