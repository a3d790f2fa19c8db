"""Run statements at the servers of one database or shard.

A commit gets its position when the model appends it to the write-ahead log, and a server has the commits that its log
contains. So a failover needs no undo: the new primary's timeline starts from the rows at the end of its log.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.compiled.draws import stream_key
from sim.core.distributions import draw_many
from sim.core.errors import DsimError
from sim.engine.cluster import Cluster
from sim.engine.locks.lock_table import LockOwner, LockRequest
from sim.engine.processes.commands import Delivery
from sim.engine.processes.messages import CallError
from sim.kernel.state.codes import NONE
from sim.model.forms.initial_data import initial_rows
from sim.model.steps.step import walk_steps
from sim.model.steps.transaction import Transaction
from sim.systems.data.client import check_initial, store_memory
from sim.systems.data.initial import initial_bytes
from sim.systems.stores.postgres import Postgres
from sim.systems.stores.postgres.data.errors import DatabaseError, DeadlockDetected
from sim.systems.stores.postgres.data.limits import check_row
from sim.systems.stores.postgres.data.rows import Row, Timeline
from sim.systems.stores.postgres.data.statements import READ_COMMITTED, ServerTransaction, Statement, index_name

if TYPE_CHECKING:
    from sim.systems.stores.postgres.patroni import Database

CHECK_S, VACUUM_EVERY = 0.05, 32
"""How often a waiting statement checks that its request is alive, and after how many commits old versions go."""


class ErrorReply(NamedTuple):
    """A `DatabaseError` on its way to the client. The call itself has succeeded, so it is not retried."""

    kind: type[DatabaseError]
    text: str

    def __repr__(self) -> str:
        return self.kind.__name__


@dataclass(eq=False)
class Session:
    """A client's transaction. `connection` is the request that holds its connection until it ends."""

    level: str
    on_connected: Callable[[str], object]
    connection: Delivery | None = None
    transaction: ServerTransaction | None = None
    statement: Delivery | None = None
    is_closed: bool = False

    def close(self) -> None:
        """Give the connection back. The transaction is rolled back, unless its commit has begun."""
        self.is_closed = True
        if self.transaction and self.transaction.writer.number == inf:
            self.transaction.end(is_committed=False)
            if self.statement:
                self.statement.fail(CallError("the connection is closed"))
        if self.connection:
            self.connection.reply(None, skips_rest=True)


class Query(NamedTuple):
    """A statement. One without a `session` commits by itself. `on_replica` reads the rows up to a log position."""

    run: Callable[[ServerTransaction], Statement[Any]] | None
    session: Session | None = None
    commits: bool = True
    on_replica: Callable[[Timeline, float], Any] | None = None
    row_key: int | None = None
    """The key by which the kernel counts stale reads."""
    subject: tuple[str, Any] | None = None


class PostgresData:
    """`has_key` says whether a row of the initial data belongs to this shard."""

    def __init__(self, has_key: Callable[[str, object], bool], cluster: Cluster, settings: Postgres) -> None:
        self._cluster, self._env, self._settings = cluster, cluster.env, settings
        self.hosts = cluster.instances_of(settings.name)
        self._unique = {name: table.unique or () for name, table in (settings.tables or {}).items()}
        self._timelines = {NONE: Timeline(self._initial_rows(partial(has_key, settings.name)), {})}
        self._memory = store_memory(cluster)
        self._memory.add_store(settings.name, lambda: [rows.tables for rows in self._timelines.values()])
        self._memory.note_write(initial_bytes(settings))
        self._primaries: dict[int, str] = {}
        """The server that has written each epoch."""
        self._delayed = deque[tuple[float, int, int]]()
        """The commits that `lag` still hides at replicas: until when, their epoch and their position."""
        self._watched = deque[tuple[float, Delivery, ServerTransaction, bool]]()
        """The next check of each transaction, in order. They share a timer, since most end before their first."""
        tables = cluster.env.tables
        steps = (
            step for one in tables.model.services for step in walk_steps(one.steps) if isinstance(step, Transaction)
        )
        self._locked_tables = {step.table for step in steps if step.store == settings.name}
        """The tables that `lock` steps name. Only these need table locks."""
        service = tables.state["instance"]["service"][tables.instance_row[settings.hosts[0]]]
        self._group = int(tables.state["service"]["group"][service])
        first = int(tables.state["group"]["first"][self._group])
        self._replica_rows = {host: first + number for number, host in enumerate(settings.hosts)}

    def load(self) -> None:
        """The first timeline already has the initial rows, so they are only checked."""
        for _, key, row in initial_rows(self._settings.data or {}):
            try:
                check_row(key, row)
            except DatabaseError as error:
                check_initial(self._settings.name, key, error.detail)

    def _initial_rows(self, has_key: Callable[[object], bool]) -> dict[str, dict[Any, Row]]:
        tables: dict[str, dict[Any, Row]] = {
            name: table.initial_rows() for name, table in (self._settings.tables or {}).items()
        }
        for name, key, row in initial_rows(self._settings.data or {}):
            tables.setdefault(name, {})[key] = row
        tables = {name: {key: row for key, row in rows.items() if has_key(key)} for name, rows in tables.items()}
        for name, column in ((name, column) for name, columns in self._unique.items() for column in columns):
            index = tables[index_name(name, column)] = {}
            for value in (row[column] for row in tables[name].values() if row.get(column) is not None):
                if isinstance(value, list | dict) or value in index:
                    where = f"the initial data of {self._settings.name} has {value!r:.40} in {index_name(name, column)}"
                    raise DsimError(f"{where}; a unique column needs a different number or text in each row")
                index[value] = {}
        return tables

    def _replica(self, host: str) -> Any:
        return self._env.tables.state["replica"][self._replica_rows[host]]

    def _timeline(self, epoch: int) -> Timeline:
        if epoch not in self._timelines:
            origin = self._env.tables.state["epoch"][epoch]["origin"]
            parent = int(origin["epoch"]) if origin["index"] else NONE
            self._timelines[epoch] = self._timeline(parent).fork(int(origin["index"]))
        return self._timelines[epoch]

    def _led_timeline(self, host: str) -> Timeline | None:
        """Return the timeline of a server that is a primary."""
        columns, row = self._env.tables.columns, self._replica_rows[host]
        return self._timeline(columns.replica_epoch[row]) if columns.replica_leading[row] else None

    def _shown_at(self, host: str) -> tuple[Timeline, float]:
        rows = self._led_timeline(host)
        return (rows, int(self._replica(host)["last"]["index"])) if rows else self._replayed(host)

    def names_at(self, host: str) -> list[tuple[str, Any]]:
        return [(table, key) for table, rows in self._shown_at(host)[0].tables.items() for key in rows]

    def value_at(self, host: str, name: tuple[str, Any]) -> Row | None:
        rows, position = self._shown_at(host)
        return rows.row_at(*name, position)

    def serve(self, delivery: Delivery) -> None:
        query, rows = delivery.command.content, self._led_timeline(delivery.host)
        if isinstance(query, Query) and query.row_key is not None:
            delivery.set_key(query.row_key)
        if rows is None and isinstance(query, Query) and query.on_replica:
            delivery.reply(query.on_replica(*self._replayed(delivery.host)))
        elif rows is None:
            delivery.fail(CallError(f"{delivery.host} is not the primary", is_definite=True))
        elif isinstance(query, Session):
            self._connect(delivery, query, rows)
        elif query.session is None:
            self._start(delivery, query, self._begin(delivery, rows, READ_COMMITTED))
        elif (transaction := query.session.transaction).rows is rows and transaction.writer.is_open:
            query.session.statement = delivery
            self._start(delivery, query, transaction)
        else:
            delivery.fail(CallError("the connection is closed", is_definite=True))

    def _begin(self, delivery: Delivery, rows: Timeline, level: str) -> ServerTransaction:
        database: Database = self._cluster.component(self._settings.name)
        locks = database.transactions.server(delivery.host).locks
        return ServerTransaction(rows, locks, level, LockOwner(delivery.caller), self._unique, self._memory)

    def _connect(self, delivery: Delivery, session: Session, rows: Timeline) -> None:
        if session.is_closed:
            delivery.reply(None, skips_rest=True)
            return
        session.connection, session.transaction = delivery, self._begin(delivery, rows, session.level)
        session.on_connected(delivery.host)
        self._watch(delivery, session.transaction, is_connection=True)

    def _start(self, delivery: Delivery, query: Query, transaction: ServerTransaction) -> None:
        def statement() -> Statement[Any]:
            if query.run and (table := delivery.command.shown[0]) in self._locked_tables:
                yield from transaction.share_table(table)
            result = (yield from query.run(transaction)) if query.run else None
            if query.commits:
                transaction.prepare_commit()
            return result

        advance = partial(self._advance, delivery, query, transaction, statement())
        transaction.on_grant = partial(self._env.call_later, 0.0, delivery.guarded, advance)
        advance()
        if transaction.writer.is_open and query.commits:
            self._watch(delivery, transaction)

    def _advance(
        self, delivery: Delivery, query: Query, transaction: ServerTransaction, statement: Statement[Any]
    ) -> None:
        """Run a statement until it ends or waits for a lock."""
        if not (delivery.is_alive and transaction.writer.is_open):
            transaction.end(is_committed=False)
            return
        try:
            request = next(statement)
        except DatabaseError as error:
            self._abort(delivery, transaction, error)
        except StopIteration as stop:
            is_logged = query.commits and transaction.writer.has_written
            if is_logged:
                delivery.on_appended = partial(self._on_appended, delivery, transaction)
                delivery.on_confirmed = partial(self._commit, transaction)
            elif query.commits:
                self._commit(transaction)
            delivery.reply(stop.value, skips_rest=not is_logged and delivery.endpoint == "write")
        else:
            wait_s = self._settings.deadlock_timeout_s
            self._env.call_later(wait_s, self._check_deadlock, delivery, transaction, request)

    def _abort(self, delivery: Delivery, transaction: ServerTransaction, error: DatabaseError) -> None:
        transaction.end(is_committed=False)
        delivery.show_result(error)
        delivery.reply(ErrorReply(type(error), error.detail), skips_rest=True)

    def _check_deadlock(self, delivery: Delivery, transaction: ServerTransaction, request: LockRequest) -> None:
        if request in transaction.owner.waits and transaction.locks.is_deadlocked(request):
            transaction.locks.cancel(request, "deadlocks")
            self._abort(delivery, transaction, DeadlockDetected("deadlock detected"))

    def _watch(self, delivery: Delivery, transaction: ServerTransaction, is_connection: bool = False) -> None:
        """End a transaction once its request has been cancelled, or has died with its server."""
        writer = transaction.writer
        if not writer.is_open or (is_connection and writer.number < inf):
            return
        if delivery.is_alive or (writer.position < inf and self._is_unconfirmed(delivery.host, transaction)):
            if not self._watched:
                self._env.call_later(CHECK_S, self._check_first)
            self._watched.append((self._env.now + CHECK_S, delivery, transaction, is_connection))
        else:
            transaction.end(is_committed=writer.position < inf)

    def _check_first(self) -> None:
        watched = self._watched
        self._watch(*watched[0][1:])
        watched.popleft()
        while watched and not watched[0][2].writer.is_open:
            watched.popleft()
        if watched:
            self._env.call_later(max(watched[0][0] - self._env.now, 0.0), self._check_first)

    def _is_unconfirmed(self, host: str, transaction: ServerTransaction) -> bool:
        if not self._cluster.is_up(host) or self._led_timeline(host) is not transaction.rows:
            return False
        group, replica = self._env.tables.state["group"][self._group], self._replica(host)
        is_own = group["committed"]["epoch"] == replica["last"]["epoch"]
        return not (is_own and group["committed"]["index"] >= transaction.writer.position)

    def _on_appended(self, delivery: Delivery, transaction: ServerTransaction, position: int) -> None:
        if self._led_timeline(delivery.host) is not transaction.rows:
            transaction.end(is_committed=False)
            return
        transaction.writer.position = position
        self._primaries[self._env.tables.columns.replica_epoch[self._replica_rows[delivery.host]]] = delivery.host
        if self._settings.lag is not None and self._settings.synchronous != "remote_apply":
            tables = self._env.tables
            stream = stream_key(tables.model.run.seed, tables.replication, f"lag:{self._settings.name}")
            until_s = self._env.now + float(draw_many(self._settings.lag, stream, 1, position)[0])
            self._delayed.append((until_s, int(self._replica(delivery.host)["last"]["epoch"]), position))

    def _commit(self, transaction: ServerTransaction) -> None:
        transaction.end(is_committed=True)
        if transaction.writer.number % VACUUM_EVERY == 0:
            transaction.rows.vacuum(partial(self._oldest_position, transaction.rows))

    def _replayed(self, host: str) -> tuple[Timeline, float]:
        """Return the rows that a standby shows. A commit that `lag` hides also hides all later ones."""
        while self._delayed and self._delayed[0][0] <= self._env.now:
            self._delayed.popleft()
        replica = self._replica(host)
        # A primary that has restarted as a standby has recovered all that it had flushed.
        was_primary = self._primaries.get(int(replica["stable"]["epoch"])) == host
        end = replica["stable" if was_primary else "commit"]
        epoch, position = int(end["epoch"]) if end["index"] else NONE, int(end["index"])
        hidden = next((first for _, own, first in self._delayed if own == epoch), inf)
        return self._timeline(epoch), min(position, hidden - 1)

    def _oldest_position(self, rows: Timeline) -> float:
        """Return the position of the oldest state of a timeline that any server may yet show, or be promoted with."""
        positions = []
        for host in self._settings.hosts:
            if (led := self._led_timeline(host)) is None:
                led, position = self._replayed(host)
            else:
                position = int(self._replica(host)["stable"]["index"])
            positions.append(position if led is rows else 0)
        return min(positions)
