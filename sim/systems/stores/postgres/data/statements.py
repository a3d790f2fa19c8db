"""The statements of one transaction, at PostgreSQL's three isolation levels. Each is a generator that yields the lock
for which it waits. `tests/validation/real/test_postgres_rows.py` compares them with a real server.

`serializable` tracks reads by key, and by table for scans. PostgreSQL tracks index pages too, and aborts more.
"""

from collections.abc import Callable, Generator, Hashable, Mapping, Sequence
from itertools import takewhile
from math import inf
from typing import Any

from sim.core.errors import DsimError
from sim.engine.locks.lock_table import LockName, LockOwner, LockRequest, LockTable
from sim.engine.processes.store_memory import StoreMemory, held_bytes
from sim.systems.stores.postgres.data.errors import SerializationFailure, UniqueViolation
from sim.systems.stores.postgres.data.limits import check_row, check_texts
from sim.systems.stores.postgres.data.rows import ALL_ROWS, Row, Timeline, Version, Writer, copy_row

type Statement[Result] = Generator[LockRequest, None, Result]
Predicate = Callable[[Row], object]
Change = Callable[[Row], Row | None]
LEVELS = READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE = "read_committed", "repeatable_read", "serializable"


def index_name(table: str, column: str) -> str:
    """Return the name of the hidden table whose keys are the values of a unique column."""
    return f"{table} ({column})"


class ServerTransaction:
    """`on_grant` is called when the lock that a statement has yielded is granted."""

    def __init__(
        self,
        rows: Timeline,
        locks: LockTable,
        level: str,
        owner: LockOwner,
        unique: Mapping[str, Sequence[str]],
        memory: StoreMemory,
    ) -> None:
        self.rows, self.locks, self.owner, self.writer = rows, locks, owner, Writer(level == SERIALIZABLE)
        self._level, self._unique, self._memory = level, unique, memory
        self.on_grant: Callable[[], object] = lambda: None
        self._awaited: tuple[tuple[str, Any, bool], LockRequest] | None = None
        rows.open[self.writer] = None

    def select(
        self,
        table: str,
        key: Any,
        where: Predicate | None = None,
        *,
        limit: float = inf,
        for_update: bool = False,
        skip_locked: bool = False,
        change: Change | None = None,
    ) -> Statement[dict[Hashable, Row]]:
        """Return the matching rows of one key or of ALL_ROWS. `change` returns a row's new value, or None to delete."""
        self._begin_statement()
        check_texts([key])
        self._note_read(table, key)
        found: dict[Hashable, Row] = {}
        for one in self.rows.sorted_keys(table) if key is ALL_ROWS else [key]:
            if len(found) >= limit:
                break
            if (row := self._visible_row(table, one)) is None or (where and not where(copy_row(row))):
                continue
            if for_update or change:
                self._refuse_outdated(table, one)
                if skip_locked and self._is_locked_by_another(table, one):
                    continue
                if (row := (yield from self._lock_latest(table, one))) is None or (where and not where(copy_row(row))):
                    continue
            new = change(copy_row(row)) if change else None
            if change:
                yield from self._write(table, one, new)
            found[one] = row if new is None else new
        self._check_serializable()
        return found

    def insert(self, table: str, key: Hashable, row: Row, on_conflict: str = "fail") -> Statement[bool]:
        """Insert a row, and return whether it is stored. If the key exists, `fail`, `skip` the row, or `replace` it."""
        self._begin_statement()
        if on_conflict == "replace":
            had_row = self._is_settled_row(table, key)
            yield from self._lock(table, key)
            if had_row and key in self.rows.tables[table]:
                self._refuse_unseen(table, key)
        exists = yield from self._claim(table, key)
        if exists and on_conflict == "fail":
            raise self._duplicate(table, key)
        if exists:
            self._refuse_unseen(table, key)
        if is_stored := not (exists and on_conflict == "skip"):
            yield from self._write(table, key, row)
        else:
            self._note_read(table, key)
        self._check_serializable()
        return is_stored

    def next_value(self, sequence: str) -> Statement[int]:
        yield from ()
        self.rows.sequences[sequence] += 1
        return self.rows.sequences[sequence]

    def prepare_commit(self) -> None:
        """Take the next place in the order of commits. Raises: SerializationFailure."""
        self._check_serializable()
        self.rows.commits += 1
        self.writer.number = self.rows.commits
        self.rows.unconfirmed[self.writer] = None

    def end(self, is_committed: bool) -> None:
        """Show a prepared commit to others, or roll back, and release the locks."""
        rows, writer = self.rows, self.writer
        if not writer.is_open:
            return
        writer.is_open = False
        del rows.open[writer]
        rows.unconfirmed.pop(writer, None)
        if is_committed:
            rows.ended.append(writer)
        else:
            writer.number = inf
            rows.forget_reads(writer)
            for table, key in writer.written:
                rows.tables[table][key].pop()
                if not rows.tables[table][key]:
                    del rows.tables[table][key]
        if rows.waiters:
            self._stop_waiting()
            self._dismiss_waiters()
        self.locks.release_all(self.owner)

    def _dismiss_waiters(self) -> None:
        """Wake the statements that have only waited for this transaction's outcome, wherever they are in a queue."""
        for table, key in self.writer.written:
            versions = self.rows.tables[table].get(key, ())
            own = takewhile(lambda version: version.writer is self.writer, reversed(versions))
            outcomes = {True: self._latest_row(table, key) is not None, False: any(row is None for _, row in own)}
            for exists in filter(outcomes.get, outcomes):
                for request in self.rows.waiters.get((table, key, exists), ()):
                    if request in request.owner.waits:
                        self.locks.cancel(request)
                        request.on_grant()

    # Snapshots

    def _begin_statement(self) -> None:
        if self.writer.snapshot == inf or self._level == READ_COMMITTED:
            self.writer.snapshot = self.rows.snapshot
        self._check_serializable()

    def _sees(self, other: Writer) -> bool:
        return other is self.writer or other.number <= self.writer.snapshot

    def _visible_row(self, table: str, key: Hashable) -> Row | None:
        for writer, row in reversed(self.rows.tables[table].get(key, ())):
            if self._sees(writer):
                return row
            _add_conflict(self.writer, writer)
        return None

    def _refuse_unseen(self, table: str, key: Hashable) -> None:
        """Fail if the transaction's snapshot is fixed, and lacks the latest version of a row."""
        if self._level != READ_COMMITTED and not self._sees(self.rows.tables[table][key][-1].writer):
            raise SerializationFailure("could not serialize access due to concurrent update")

    def _refuse_outdated(self, table: str, key: Hashable) -> None:
        """Fail if the row in a fixed snapshot has a later commit, even if its key has been inserted again since."""
        if self._level == READ_COMMITTED:
            return
        has_newer = False
        for writer, row in reversed(self.rows.tables[table][key]):
            if not writer.is_open and self._sees(writer):
                if has_newer and row is not None:
                    raise SerializationFailure("could not serialize access due to concurrent update")
                return
            has_newer |= not writer.is_open

    # Locks and writes

    def _is_settled_row(self, table: str, key: Hashable) -> bool:
        """Return whether a row exists, and no open transaction has written it."""
        versions = self.rows.tables[table].get(key)
        return bool(versions and versions[-1].row is not None and not versions[-1].writer.is_open)

    def _is_locked_by_another(self, table: str, key: Any) -> bool:
        return (name := LockName(table, key)) in self.locks and name not in self.owner.held

    def share_table(self, table: str) -> Statement[None]:
        if not self.locks.acquire(request := LockRequest(self.owner, LockName(table), False, self.on_grant)):
            yield request

    def _lock(self, table: str, key: Any) -> Statement[None]:
        if not self.locks.acquire(request := LockRequest(self.owner, LockName(table, key), True, self.on_grant)):
            yield request

    def _lock_unless(self, table: str, key: Any, exists: bool) -> Statement[None]:
        """Lock a row, but stop waiting once a holder has left it existing, or else deleted."""
        if not self.locks.acquire(request := LockRequest(self.owner, LockName(table, key), True, self.on_grant)):
            self._awaited = (table, key, exists), request
            self.rows.waiters.setdefault((table, key, exists), {})[request] = None
            yield request
            self._stop_waiting()

    def _stop_waiting(self) -> None:
        if self._awaited:
            (name, request), self._awaited = self._awaited, None
            del self.rows.waiters[name][request]
            if not self.rows.waiters[name]:
                del self.rows.waiters[name]

    def _lock_latest(self, table: str, key: Any) -> Statement[Row | None]:
        """Lock a visible row, and return its latest version, or None if it was deleted meanwhile."""
        versions = self.rows.tables[table][key]
        if None not in self._newer_commits(versions):
            yield from self._lock_unless(table, key, exists=False)
        self._refuse_unseen(table, key)
        return None if None in self._newer_commits(versions) else versions[-1].row

    def _newer_commits(self, versions: Sequence[Version]) -> list[Row | None]:
        unseen = takewhile(lambda version: not self._sees(version.writer), reversed(versions))
        return [row for writer, row in unseen if not writer.is_open]

    def _claim(self, table: str, key: Any) -> Statement[bool]:
        """Wait until it is certain whether a key exists, and return that. A free key stays locked."""
        if self._is_settled_row(table, key):
            return True
        was_held = LockName(table, key) in self.owner.held
        yield from self._lock_unless(table, key, exists=True)
        if LockName(table, key) not in self.owner.held:
            return True
        if (exists := self._latest_row(table, key) is not None) and not was_held:
            self.locks.release(self.owner, LockName(table, key))
        return exists

    def _latest_row(self, table: str, key: Hashable) -> Row | None:
        return versions[-1].row if (versions := self.rows.tables[table].get(key)) else None

    def _duplicate(self, table: str, key: Hashable) -> Exception:
        has_looked = (table, key) in self.writer.read
        if has_looked and not self._sees(self.rows.tables[table][key][-1].writer):
            return SerializationFailure("could not serialize access due to read/write dependencies among transactions")
        return UniqueViolation(f"duplicate key value {key!r} violates the unique constraint of {table}")

    def _write(self, table: str, key: Hashable, row: Row | None) -> Statement[None]:
        """Write a locked row, and the entries of its unique columns."""
        old = self._latest_row(table, key)
        self._add_version(table, key, row)
        for column in self._unique.get(table, ()):
            index, before, after = index_name(table, column), (old or {}).get(column), (row or {}).get(column)
            if not isinstance(after, Hashable):
                raise DsimError(f"got {after!r:.40} in the unique column {index}; must be a number, text or tuple")
            if before is not None and before != after:
                yield from self._lock(index, before)
                self._add_version(index, before, None)
            if after is not None and before != after:
                if (yield from self._claim(index, after)):
                    raise self._duplicate(index, after)
                self._add_version(index, after, {})

    def _add_version(self, table: str, key: Hashable, row: Row | None) -> None:
        writer, readers = self.writer, self.rows.readers
        self.rows.tables[table].setdefault(key, []).append(Version(writer, row))
        if row is not None:
            check_row(key, row)
        self._memory.note_write(held_bytes(key) + held_bytes(row))
        writer.has_written = True
        writer.written.append((table, key))
        for reader in (*readers.get((table, key), ()), *readers.get((table, ALL_ROWS), ())):
            if not self._sees(reader):
                _add_conflict(reader, writer)

    # Serializable snapshot isolation

    def _note_read(self, table: str, key: Any) -> None:
        if self.writer.is_serializable:
            self.writer.read[table, key] = self.rows.readers.setdefault((table, key), {})[self.writer] = None

    def _check_serializable(self) -> None:
        """Fail if `reader` has missed a write of `pivot`, which has missed one of `first`, and that committed before
        both. The pivot fails if it still can."""
        if not (own := self.writer).missed:
            return
        chains = [(reader, own, first) for reader in own.missed_by for first in own.missed]
        chains += [(own, pivot, first) for pivot in own.missed if pivot.number < inf for first in pivot.missed]
        for reader, pivot, first in chains:
            latest = reader.number if reader.is_open or reader.has_written else reader.snapshot
            if (reader.is_open or reader.number < inf) and first.number < pivot.number and first.number <= latest:
                text = "could not serialize access due to read/write dependencies among transactions"
                raise SerializationFailure(text)


def _add_conflict(reader: Writer, writer: Writer) -> None:
    if reader.is_serializable and writer.is_serializable:
        reader.missed[writer] = writer.missed_by[reader] = None
