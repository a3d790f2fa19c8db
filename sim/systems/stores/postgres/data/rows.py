"""The versions of the rows on one timeline of a database: the commits of one primary, and all that it inherited."""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, field
from math import inf
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.engine.locks.lock_table import LockRequest

Row = dict[str, Any]
RowName = tuple[str, Any]
ALL_ROWS = object()
"""The key under which the readers of a whole table are listed."""
SCALARS = frozenset({bool, bytes, float, int, str, type(None)})


def copy_row(row: Row) -> Row:
    return dict(row) if SCALARS.issuperset(map(type, row.values())) else deepcopy(row)


@dataclass(eq=False, slots=True)
class Writer:
    """What others know of a transaction."""

    is_serializable: bool = False
    snapshot: float = inf
    """The number of commits that it sees."""
    number: float = inf
    """Its place in the order of commits."""
    position: float = inf
    """The index of its commit in the write-ahead log."""
    is_open: bool = True
    """Whether it still holds its locks. A commit becomes visible only when it is flushed and confirmed."""
    has_written: bool = False
    written: list[RowName] = field(default_factory=list)
    read: dict[RowName, None] = field(default_factory=dict)
    missed: dict[Writer, None] = field(default_factory=dict)
    """The concurrent transactions whose writes it did not see, although it read those rows."""
    missed_by: dict[Writer, None] = field(default_factory=dict)


class Version(NamedTuple):
    writer: Writer
    row: Row | None
    """None for a deletion."""


class Timeline:
    def __init__(self, rows: Mapping[str, Mapping[Hashable, Row]], sequences: Mapping[str, int]) -> None:
        first = Writer(number=0, position=0, is_open=False)
        self.tables = defaultdict[str, dict[Any, list[Version]]](dict)
        """The versions of each row, oldest first."""
        self.tables.update({name: {key: [Version(first, row)] for key, row in rows[name].items()} for name in rows})
        self.sequences = Counter(sequences)
        self.readers: dict[RowName, dict[Writer, None]] = {}
        self.open: dict[Writer, None] = {}
        self.waiters: dict[tuple[str, Any, bool], dict[LockRequest, None]] = {}
        """The requests for a row's lock that are needless once the row is known to exist (True) or to be deleted."""
        self.commits = 0
        self.unconfirmed: dict[Writer, None] = {}
        """The transactions whose commit waits for the disk or for replicas, in order."""
        self.ended = deque[Writer]()
        """The committed transactions whose old versions are still kept."""

    @property
    def snapshot(self) -> float:
        return next(iter(self.unconfirmed)).number - 1 if self.unconfirmed else self.commits

    def sorted_keys(self, table: str) -> list[Any]:
        try:
            return sorted(self.tables[table])
        except TypeError:
            raise DsimError(f"the keys of the table {table} cannot be ordered; give all of them one type") from None

    def row_at(self, table: str, key: Hashable, position: float) -> Row | None:
        """Return a row as a server has it whose log ends at `position`."""
        versions = reversed(self.tables[table].get(key, ()))
        return next((row for writer, row in versions if writer.position <= position), None)

    def rows_at(self, table: str, position: float) -> Iterator[tuple[Hashable, Row]]:
        return ((key, row) for key in self.tables[table] if (row := self.row_at(table, key, position)) is not None)

    def fork(self, position: float) -> Timeline:
        """Return the timeline of a new primary whose log ends at `position`."""
        return Timeline({table: dict(self.rows_at(table, position)) for table in self.tables}, self.sequences)

    def forget_reads(self, writer: Writer) -> None:
        for name in writer.read:
            del self.readers[name][writer]
            if not self.readers[name]:
                del self.readers[name]
        writer.read, writer.missed, writer.missed_by = {}, {}, {}

    def vacuum(self, oldest_position: Callable[[], float]) -> None:
        """Drop the versions that no transaction can read, and no server whose log reaches `oldest_position()`."""
        snapshot, position = min([self.snapshot, *(writer.snapshot for writer in self.open)]), oldest_position()
        while self.ended and (writer := self.ended[0]).number <= snapshot:
            if writer.written and writer.position > position:
                return
            self.forget_reads(self.ended.popleft())
            for table, key in dict.fromkeys(writer.written):
                versions = self.tables[table][key]
                while versions[0].writer is not writer or (len(versions) > 1 and versions[1].writer is writer):
                    del versions[0]
                if versions[0].row is None:
                    del versions[0]
                if not versions:
                    del self.tables[table][key]
            writer.written = []
