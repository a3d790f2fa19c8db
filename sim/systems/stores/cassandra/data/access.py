"""Cassandra for plain calls, `KeyValue` and invariants."""

from collections.abc import Sequence

from sim.engine.processes.host import Life
from sim.systems.data.direct import TableAccess
from sim.systems.stores.cassandra.data.client import Cassandra
from sim.systems.stores.cassandra.data.server import ALL_REPLICAS


class CassandraAccess(TableAccess):
    plain_commands = "get", "put", "delete"

    def _connect(self, life: Life) -> None:
        self.client = Cassandra(life, self._store)

    def _primaries(self, part: str) -> Sequence[str]:
        """There is no leader, so the newest value of each key counts."""
        return [ALL_REPLICAS]
