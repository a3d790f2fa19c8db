"""The client of PostgreSQL. A table maps keys to rows, which are dicts; there is no SQL."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from itertools import islice
from math import inf
from operator import methodcaller
from typing import Any, Self

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.processes.client_calls import log_keys, logs_calls
from sim.engine.processes.commands import IN_TRANSACTION, Command, KeyRange
from sim.engine.processes.event_loop import ACTIVITY
from sim.engine.processes.host import Life
from sim.engine.processes.keys import key_in_table, key_number
from sim.engine.processes.messages import CallError
from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import CONNECTION, Wait
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.systems.data.client import Client, StoreConnection, refusal
from sim.systems.stores.postgres import Postgres as PostgresSettings
from sim.systems.stores.postgres.data.errors import DatabaseError
from sim.systems.stores.postgres.data.rows import ALL_ROWS, Row, Timeline, copy_row
from sim.systems.stores.postgres.data.server import ErrorReply, PostgresData, Query, Session
from sim.systems.stores.postgres.data.statements import LEVELS, READ_COMMITTED, Predicate

Where = Mapping[str, Any] | Predicate | None


def shard_key(key: object) -> int:
    """Return the number that selects a row's shard. Of a tuple, only the first item counts."""
    if (number := key_number(key[0] if isinstance(key, tuple) and key else key)) is None:
        raise DsimError(f"got the key {key!r:.40}; must be a number, a string or a tuple")
    return number


def _copied_row(row: object) -> Row:
    if not isinstance(row, Mapping):
        raise DsimError(f"got the row {row!r:.40}; must be a dict of columns, such as {{'cents': 100}}")
    return copy_row(dict(row))


def _predicate(where: Where) -> Predicate | None:
    if where is None or callable(where):
        return where
    if not isinstance(where, Mapping):
        raise DsimError(f"where: got {where!r:.40}; must be a function of a row, or a dict of required values")
    wanted = _copied_row(where)
    return lambda row: all(row.get(column) == value for column, value in wanted.items())


def _read_replica(
    table: str, key: Any, where: Predicate | None, limit: int | None, rows: Timeline, position: float
) -> dict[Any, Row]:
    found = (
        (one, rows.row_at(table, one, position)) for one in (rows.sorted_keys(table) if key is ALL_ROWS else [key])
    )
    return dict(
        islice(((one, row) for one, row in found if row is not None and (not where or where(copy_row(row)))), limit)
    )


def _checked(reply: Any) -> Any:
    if type(reply) is not ErrorReply:
        return reply
    raise refusal(reply.kind, reply.text)


@logs_calls
class Statements(Client, ABC):
    """The statements of a client and of a transaction. `where` is a function of a row, or a dict of required values."""

    async def get(self, table: str, key: Any, *, for_update: bool = False, skip_locked: bool = False) -> Row | None:
        """Return the row with a key, or None."""
        return (await self._select("get", table, key, None, None, for_update, skip_locked)).get(key)

    async def scan(
        self,
        table: str,
        where: Where = None,
        *,
        limit: int | None = None,
        for_update: bool = False,
        skip_locked: bool = False,
    ) -> dict[Any, Row]:
        """Return the matching rows by key, in the order of their keys."""
        if not (limit is None or (isinstance(limit, int) and limit >= 0)):
            raise DsimError(f"scan: got limit={limit!r:.40}; must be an integer of at least 0")
        found = await self._select("scan", table, ALL_ROWS, where, limit, for_update, skip_locked)
        return dict(islice(found.items(), limit))

    async def insert(self, table: str, key: Any, row: Row, *, if_absent: bool = False) -> bool:
        """Insert a row. If the key exists, raise UniqueViolation, or return False with `if_absent`."""
        run = methodcaller("insert", table, key, row := _copied_row(row), "skip" if if_absent else "fail")
        return bool(await self._statement("insert", "write", table, key, (row,), Query(run)))

    async def put(self, table: str, key: Any, row: Row) -> None:
        """Insert or replace a row."""
        run = methodcaller("insert", table, key, row := _copied_row(row), "replace")
        await self._statement("put", "write", table, key, (row,), Query(run))

    async def update(
        self, table: str, key: Any, changes: Row | Callable[[Row], Row], *, where: Where = None
    ) -> dict[Any, Row]:
        """Set columns of a row, or with the key `...` of all matching rows, and return the changed rows by key.

        A function computes `changes` from the locked row, as `SET n = n - 1` does.
        """
        given = changes if callable(changes) else _copied_row(changes)

        def change(row: Row) -> Row:
            return row | _copied_row(given(dict(row)) if callable(given) else given)

        return await self._change("update", table, key, where, change, () if callable(given) else (given,))

    async def delete(self, table: str, key: Any, *, where: Where = None) -> dict[Any, Row]:
        """Delete a row, or with the key `...` all matching rows, and return them by key."""
        return await self._change("delete", table, key, where, lambda row: None, ())

    async def nextval(self, sequence: str) -> int:
        """Return the next number of a sequence, from 1. A rollback does not give it back."""
        return int(await self._send("nextval", "read", (sequence,), None, Query(methodcaller("next_value", sequence))))

    async def _select(
        self, name: str, table: str, key: Any, where: Where, limit: int | None, for_update: bool, skip_locked: bool
    ) -> dict[Any, Row]:
        if skip_locked and not for_update:
            raise DsimError(f"{name}: skip_locked needs for_update=True")
        matches, most = _predicate(where), inf if limit is None else limit
        run = methodcaller("select", table, key, matches, limit=most, for_update=for_update, skip_locked=skip_locked)
        query = Query(run, on_replica=None if for_update else partial(_read_replica, table, key, matches, limit))
        return dict(await self._statement(name, "read", table, key, ("for update",) if for_update else (), query))

    async def _change(
        self,
        name: str,
        table: str,
        key: Any,
        where: Where,
        change: Callable[[Row], Row | None],
        shown: tuple[object, ...],
    ) -> dict[Any, Row]:
        key = ALL_ROWS if key is ... else key
        query = Query(methodcaller("select", table, key, _predicate(where), change=change))
        return dict(await self._statement(name, "write", table, key, shown, query))

    def _statement(
        self, name: str, endpoint: str, table: str, key: Any, shown: tuple[object, ...], query: Query
    ) -> Awaitable[Any]:
        if not isinstance(table, str):
            raise DsimError(f"{name}: got the table {table!r:.40}; must be its name")
        if key is ALL_ROWS:
            log_keys(self._connection.store, KeyRange(table))
            return self._send(
                name, endpoint, (table, *shown), ALL_ROWS, query._replace(row_key=key_in_table("", table))
            )
        number = shard_key(key)
        return self._send(
            name,
            endpoint,
            (table, key, *shown),
            number,
            query._replace(row_key=key_in_table(key, table), subject=(table, key)),
        )

    @abstractmethod
    async def _send(self, name: str, endpoint: str, shown: tuple[object, ...], key: object, query: Query) -> Any:
        """Send a query to the shard of `key`, which is a number, ALL_ROWS, or None for the first shard."""


class Postgres(Statements):
    """A client of a PostgreSQL store. Outside a transaction, each statement commits by itself."""

    _connection: StoreConnection[PostgresSettings]

    def __init__(self, life: Life, store: str, replica: bool = False) -> None:
        def has_key(part: str, key: object) -> bool:
            return life.network.commands.owns(part, shard_key(key))

        self._connection = StoreConnection(life, store, PostgresSettings, partial(PostgresData, has_key))
        self._reads_replica = replica

    def transaction(self, isolation: str = READ_COMMITTED) -> Transaction:
        """Return a transaction for `async with`, at `read_committed`, `repeatable_read` or `serializable`.

        It commits at the end of the block, and is rolled back by an exception.
        """
        if (level := str(isolation).lower().replace(" ", "_")) not in LEVELS:
            raise DsimError(f"got the isolation level {isolation!r}; must be {listed(LEVELS, 'or')}")
        self._require_primary("a transaction")
        return Transaction(self, level)

    def _require_primary(self, what: str) -> None:
        if self._reads_replica:
            raise DsimError(f"{what} needs the primary; use a client without replica=True")

    async def _send(self, name: str, endpoint: str, shown: tuple[object, ...], key: object, query: Query) -> Any:
        connection = self._connection
        if query.on_replica is None:
            self._require_primary(f"this {name}")
        endpoint = "read_stale" if self._reads_replica else endpoint
        command = Command(name, shown, key if type(key) is int else 0, query, query.subject)
        if key is ALL_ROWS and len(connection.parts) > 1:
            replies = await asyncio.gather(*(connection.call(part, endpoint, command) for part in connection.parts))
            return dict(sorted(pair for reply in replies for pair in _checked(reply).items()))
        part = connection.part_with(key) if type(key) is int else connection.parts[0]
        return _checked(await connection.call(part, endpoint, command))


class Transaction(Statements):
    """A transaction of PostgreSQL. It holds a connection from its first statement, whose key selects its shard."""

    def __init__(self, client: Postgres, level: str) -> None:
        self._client, self._connection, self._life = client, client._connection, client._connection.life
        self._connected: asyncio.Future[str] = self._life.loop.create_future()
        self._session = Session(level, lambda host: self._life.loop.resolve(self._connected, host, None))
        self._turn, self._is_entered, self._part = asyncio.Lock(), False, ""
        self._written_key: int | None = None

    async def __aenter__(self) -> Self:
        self._is_entered = True
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        try:
            if kind is None and self._part and self._is_entered:
                endpoint = "read" if self._written_key is None else "write"
                await self._execute("commit", endpoint, (), Query(None, row_key=self._written_key))
        finally:
            await self.rollback()

    async def rollback(self) -> None:
        """Undo the transaction now, so that the end of its block does not commit."""
        self._is_entered = False
        self._close()

    def _close(self) -> None:
        if self._life.on_crash.pop(self, None):
            self._life.network.commands.soon(self._session.close)
        self._session.is_closed = True

    async def _send(self, name: str, endpoint: str, shown: tuple[object, ...], key: object, query: Query) -> Any:
        parts = self._connection.parts
        if key is None and len(parts) > 1:
            return await self._client._send(name, endpoint, shown, key, query)
        if key is ALL_ROWS and len(parts) > 1:
            raise DsimError(f"{name} needs all shards, but a transaction has one; use a client of e.g. {parts[0]}")
        part = self._connection.part_with(key) if type(key) is int else parts[0]
        if self._part not in ("", part):
            advice = "give rows that change together keys with the same first item, such as (user, order)"
            raise DsimError(f"{name}{shown[:2]} needs {part}, but the transaction is on {self._part}; {advice}")
        if endpoint == "write":
            self._written_key = query.row_key
        return await self._execute(name, endpoint, shown, query._replace(commits=False), part)

    async def _execute(self, name: str, endpoint: str, shown: Sequence[object], query: Query, part: str = "") -> Any:
        if not self._is_entered:
            raise DsimError(f"{name}: the transaction is not open; use it within `async with db.transaction()`")
        is_first, self._part = not self._part, self._part or part
        async with self._turn:
            if self._session.is_closed:
                raise DatabaseError("current transaction is aborted")
            try:
                host = await self._connect() if is_first else self._connected.result()
                command = Command(
                    name,
                    tuple(shown),
                    0,
                    query._replace(session=self._session, on_replica=None),
                    query.subject,
                    transaction=self._session,
                )
                return _checked(await self._connection.call(host, endpoint + IN_TRANSACTION, command))
            except BaseException:
                self._close()
                raise

    async def _connect(self) -> str:
        """Wait for a connection, at most for the timeout of a write, and return its server."""
        life, level = self._life, self._session.level

        def on_end(result: object, error: CallError | None) -> None:
            life.loop.resolve(self._connected, None, error or CallError("the connection is closed"))

        life.on_crash[self] = self._close
        command = Command("begin", (level,), 0, self._session, transaction=self._session)
        number = life.send(self._part, TRANSACTION_ENDPOINT + IN_TRANSACTION, ((level,), {}), on_end, command)
        timeout_s = ACTIVITY.get(life.background).routes.timeout_s(self._part, "write")
        timer = life.loop.call_later(timeout_s, life.network.give_up, number, "timeout") if timeout_s else None
        try:
            with charged_to(life.loop, Wait(CONNECTION, place=self._connection.store)):
                return await self._connected
        finally:
            if timer:
                timer.cancel()
