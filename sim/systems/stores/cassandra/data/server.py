"""The values of Cassandra. The model decides which timestamp a read returns; this maps timestamps to values."""

from bisect import bisect_right
from collections.abc import Hashable
from dataclasses import dataclass, field
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from sim.engine.cluster import Cluster
from sim.engine.processes.commands import Delivery
from sim.engine.processes.keys import key_in_table
from sim.engine.processes.messages import freeze, stored_bytes, thaw
from sim.engine.processes.store_memory import held_bytes
from sim.model.forms.initial_data import initial_rows
from sim.systems.data.client import Refused, check_initial, store_memory
from sim.systems.stores.cassandra import Cassandra
from sim.systems.stores.cassandra.keyspace import partition_of

if TYPE_CHECKING:
    from sim.systems.stores.cassandra.compiled.deployment import CompiledDeployment

ALL_REPLICAS = ""
"""In place of a server's name: the newest value that any replica has."""
MAX_KEY_BYTES = 2**16 - 1
"""From `Validation.validateKey` (commit 17ad4b8cd8), which also refuses an empty key."""
MAX_MUTATION_BYTES = 2**24
"""The default of `max_mutation_size` in cassandra.yaml: half of a segment of the commit log."""


def statement_problem(key: object, value: object = None) -> str | None:
    """Return why Cassandra refuses a statement, or None."""
    if not 0 < (key_bytes := stored_bytes(key)) <= MAX_KEY_BYTES:
        return f"the key has {key_bytes:,} bytes; must have 1 to {MAX_KEY_BYTES:,}"
    if (size := key_bytes + stored_bytes(value)) > MAX_MUTATION_BYTES:
        return f"the mutation has {size:,} bytes; must have at most {MAX_MUTATION_BYTES:,}"
    return None


def row_key(table: str, key: Hashable) -> int:
    return key_in_table(key, table) >> 1  # control actions are signed


@dataclass(slots=True)
class Cell:
    row: int
    """Its row in the model's table."""
    writes: list[tuple[int, Any]] = field(default_factory=lambda: [(0, freeze(None))])
    oldest: int = 0
    """The oldest timestamp that a replica had at `noted_s`. Reads may still return older ones until they time out."""
    noted_s: float = 0.0

    def position(self, timestamp: int) -> int:
        return max(bisect_right(self.writes, timestamp, key=itemgetter(0)) - 1, 0)

    def value(self, timestamp: int) -> Any:
        return thaw(self.writes[self.position(timestamp)][1])


class CassandraData:
    def __init__(self, cluster: Cluster, settings: Cassandra) -> None:
        self._cluster, self._settings, self.hosts = cluster, settings, settings.data_hosts
        self._cells: dict[Hashable, Cell] = {}
        self._memory = store_memory(cluster)
        self._memory.add_store(settings.name, lambda: self._cells)

    @property
    def _model(self) -> CompiledDeployment:
        model: CompiledDeployment = self._cluster.component(self._settings.name)
        return model

    def load(self) -> None:
        for table, key, value in initial_rows(self._settings.data or {}):
            check_initial(self._settings.name, key, statement_problem(key, value))
            content = freeze(value)
            self._memory.note_write(held_bytes((key, content)))
            self._cell(table, key).writes = [(0, content)]

    def _cell(self, table: str, key: Hashable) -> Cell:
        if (table, key) not in self._cells:
            number = row_key(table, key)
            self._cells[table, key] = Cell(self._model.pin_row(number, partition_of(number, self._settings.partitions)))
        return self._cells[table, key]

    def serve(self, delivery: Delivery) -> None:
        command, now_s = delivery.command, self._cluster.env.now
        if isinstance(command.content, Refused):
            delivery.reply(command.content, skips_rest=True)
            return
        if command.name == "get":
            found = self._cells.get(command.subject)
            delivery.reply(found.value(delivery.version_read) if found else None)
            return
        self._memory.note_write(held_bytes(command.shown[1]) + held_bytes(command.content))
        cell = self._cell(*command.shown[:2])
        if now_s > cell.noted_s + 2.0 * self._settings.read_timeout_s:
            del cell.writes[: cell.position(cell.oldest)]
            cell.oldest, cell.noted_s = min(self._timestamps(cell).values()), now_s
        delivery.on_appended = lambda timestamp: cell.writes.append((timestamp, command.content))
        delivery.reply(None)

    def _timestamps(self, cell: Cell) -> dict[str, int]:
        arrays, count = self._model.arrays, self._model.store["replicas"]
        servers = arrays["placement"][arrays["row"][cell.row]["partition"] * count :][:count]
        return {self.hosts[server]: int(arrays["version"][cell.row * count + at]) for at, server in enumerate(servers)}

    def names_at(self, host: str) -> dict[Hashable, Cell]:
        return self._cells

    def value_at(self, host: str, name: Hashable) -> Any:
        if (cell := self._cells.get(name)) is None:
            return None
        timestamps = self._timestamps(cell)
        timestamp = max(timestamps.values()) if host == ALL_REPLICAS else timestamps.get(host)
        return None if timestamp is None else cell.value(timestamp)
