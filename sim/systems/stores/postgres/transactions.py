"""Transactions of a PostgreSQL primary: their connections, row and table locks, deadlocks and optimistic conflicts.

A row lock (`SELECT … FOR UPDATE`) also takes its table's shared lock. `shared` and `exclusive` are ACCESS SHARE and
ACCESS EXCLUSIVE. A waiter looks for a deadlock once, after `deadlock_timeout`, and aborts itself if it is part of one
(`src/backend/storage/lmgr/README`, commit 1785acebf2).

Departures: BEGIN and the first lock are one round trip, which is counted at the commit, and further locks take none;
each `write` in a transaction waits for its own commit; the transaction of a client that dies is rolled back at once;
calls outside `lock` steps take no locks.
"""

from collections.abc import Generator
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Any, NamedTuple, NoReturn

import simpy

from sim.engine.behaviours import Request
from sim.engine.cluster import Cluster
from sim.engine.locks.lock_table import LockName, LockOwner, LockRequest, LockTable
from sim.engine.locks.lock_usage import LockUsage
from sim.engine.locks.tokens import LockTokens
from sim.engine.paths.named_waits import Task
from sim.kernel.state.codes import NONE
from sim.model.reasons import Reason
from sim.model.reporting.waits import LOCK, Wait
from sim.model.steps.lock import row_of
from sim.model.steps.transaction import Transaction

Steps = Generator[simpy.Event, Any, bool]
RETRIED = ("conflicts", "deadlocks")


class _Holding(NamedTuple):
    """A lock as a `guard` sees it. A database issues no fencing token, so late writes are counted but not refused."""

    key: str
    holder: str
    order: int
    token: None = None


@dataclass(eq=False)
class Server:
    """The locks of one server, and the open optimistic transactions that have read each row."""

    usage: LockUsage
    locks: LockTable
    readers: dict[LockName, dict[OpenTransaction, None]] = field(default_factory=dict)


@dataclass(eq=False)
class OpenTransaction:
    owner: LockOwner
    connected: simpy.Event
    ended: simpy.Event
    server: Server | None = None
    failure: str = ""
    """Why the transaction was aborted: `timeouts`, `deadlocks`, `conflicts` or `disconnected`."""
    entry: int = 0
    """Its entry in the effect log, if the model has effects."""
    changed_by_others: dict[LockName, bool] = field(default_factory=dict)
    """For each row that was read optimistically, whether another transaction has committed a change since."""
    homes: dict[LockName, Server] = field(default_factory=dict)
    """The server that has the lock of each row that can move between shards."""
    reason: Reason | None = None
    """Why its request fails, unless one of its steps or its connection has failed."""
    client_task: Task = NONE, 0
    """Its critical path goes to the server for the connection, and again for the commit."""


class Transactions:
    """The transactions of one database."""

    def __init__(self, cluster: Cluster, name: str, deadlock_timeout_s: float) -> None:
        self._cluster, self._name, self._deadlock_timeout_s = cluster, name, deadlock_timeout_s
        self._open = LockTokens(cluster.env.tables)
        self._servers: dict[str, Server] = {}
        self._grants = cluster.components.setdefault("order of database locks", count(1))  # rows move between shards
        cluster._failure_notes.queue_reasons[name] = Reason("connection_limit")  # its workers are its connections

    def server(self, instance: str) -> Server:
        if instance not in self._servers:
            usage = LockUsage(self._cluster.env, self._cluster.record, self._name, instance, self._cluster._lock_meters)
            self._servers[instance] = Server(usage, LockTable(usage))
        return self._servers[instance]

    def run_at_server(self, request: Request) -> Generator[simpy.Event, Any]:
        """Hold a connection until the caller's transaction ends. If the server dies first, so does the transaction."""
        transaction = request.token(self._open)
        if transaction is None or transaction.ended.triggered or transaction.server is not None:
            return  # the client has given up
        transaction.server = self.server(request.instance)
        transaction.connected.succeed()
        self._cluster._named_waits.continue_after(transaction.client_task, request._identity)
        try:
            yield transaction.ended
            self._cluster._named_waits.continue_after(request._identity, transaction.client_task)
        finally:
            if not request.is_run_over:
                self._end(transaction, "disconnected")

    def run_at_client(self, request: Request, step: Transaction) -> Generator[simpy.Event, Any]:
        if step.begin is None:
            if not (yield from self._lock_and_run(request, step, request.token(self._open))):
                request.fail()
            return
        for _ in range(step.attempts):
            transaction = OpenTransaction(LockOwner(step.endpoint), request.env.event(), request.env.event())
            if (yield from self._attempt(request, step, transaction)):
                return
            if transaction.failure not in RETRIED:
                break
        self._fail(request, transaction)

    def _fail(self, request: Request, transaction: OpenTransaction) -> NoReturn:
        """Fail a request whose transaction has not committed."""
        if transaction.reason:
            request._fail(transaction.reason)
        request._fail(Reason("rolled_back", store=self._name), is_passed_on=True)

    def _await_connection(
        self, request: Request, transaction: OpenTransaction, session: simpy.Event, timeout_s: float | None
    ) -> Steps:
        """Return whether the transaction has got its connection."""
        transaction.client_task = request._identity
        yield _first_of(request, timeout_s, transaction.connected, session)
        if transaction.server is None and not session.triggered:
            transaction.reason = Reason("pool_timeout", store=self._name)
        return transaction.server is not None

    def run_on_connection(self, request: Request, timeout_s: float | None) -> Generator[simpy.Event, Any]:
        """Run the steps of a `HeldConnection`. They commit by themselves, so only their outcome counts."""
        transaction = OpenTransaction(LockOwner(""), request.env.event(), request.env.event())
        request.set_token(self._open, transaction)
        try:
            session = request.run_operation("session")
            is_connected = yield from self._await_connection(request, transaction, session, timeout_s)
            is_done = is_connected and (yield request.run_body()) == "ok"
        finally:
            if not request.is_run_over:
                self._end(transaction, "")
        if transaction.server is not None:
            yield session
        if not is_done:
            self._fail(request, transaction)

    def _attempt(self, request: Request, step: Transaction, transaction: OpenTransaction) -> Steps:
        """Run a transaction once, and return whether it committed."""
        request.set_token(self._open, transaction)
        if step.block is not None:
            transaction.entry = self._cluster.effects.begin_transaction(request.task_row, step.block)
        try:
            session = request.run_operation("session")
            if not (yield from self._await_connection(request, transaction, session, step.timeout_s)):
                return False
            is_done = yield from self._lock_and_run(request, step, transaction)
            self._end(transaction, "" if is_done else "rolled back")
            return (yield session) == "ok" and not transaction.failure
        finally:
            if not request.is_run_over:
                self._end(transaction, "rolled back")

    def _lock_and_run(self, request: Request, step: Transaction, transaction: OpenTransaction) -> Steps:
        """Take the locks of one step and run its steps. Return whether all succeeded."""
        table, row = LockName(step.table), LockName(step.table, row_of(request, step.rows))
        if not (yield from self._lock(request, step, transaction, table, is_exclusive=step.mode == "exclusive")):
            return False
        server = self._server_of_row(step, transaction, row)
        if step.mode == "optimistic":
            server.readers.setdefault(row, {})[transaction] = None
            transaction.changed_by_others.setdefault(row, False)
        elif step.mode == "row" and not (yield from self._lock(request, step, transaction, row, is_exclusive=True)):
            return False
        if not (yield from self._run_body(request, step, row)):
            return False
        if step.mode == "optimistic":
            is_locked = yield from self._lock(request, step, transaction, row, is_exclusive=True)
            if is_locked and transaction.changed_by_others[row]:
                server.usage.count(row, "conflicts")
                transaction.reason = Reason("conflict", store=self._name)
                self._end(transaction, "conflicts")
        will_write = step.has_checked_write and not transaction.ended.triggered
        if will_write and (yield request.run_operation("write")) != "ok":
            return False
        return not transaction.ended.triggered

    def _run_body(self, request: Request, step: Transaction, row: LockName) -> Steps:
        """Run the steps under a lock. Their guards see an exclusive lock, unless the request already holds another."""
        is_holder = step.mode in ("row", "exclusive") and request.held is None
        if is_holder:
            key = f"{step.table}:{row.row}" if step.mode == "row" else step.table
            request.hold(_Holding(key, request.instance, next(self._grants)))
        try:
            return bool((yield request.run_body()) == "ok")
        finally:
            if is_holder and not request.is_run_over:
                request.hold(None)

    def _server_of_row(self, step: Transaction, transaction: OpenTransaction, row: LockName) -> Server:
        """Return the server that has a row's lock. After a resharding, that changes only once the lock is unused."""
        own = transaction.server
        assert own is not None
        if not step.moves_within or step.rows:
            return own
        servers = self._cluster.components.setdefault(f"row locks of {step.moves_within}", {})
        servers[self._name] = own
        home = next((one for one in servers.values() if row in one.locks or row in one.readers), own)
        return transaction.homes.setdefault(row, home)

    def _lock(
        self, request: Request, step: Transaction, transaction: OpenTransaction, name: LockName, *, is_exclusive: bool
    ) -> Steps:
        """Wait for a lock. Return False, and abort the transaction, after a timeout or a deadlock."""
        if transaction.ended.triggered or transaction.server is None:
            return False
        locks, granted = transaction.homes.get(name, transaction.server).locks, request.env.event()
        wanted = LockRequest(transaction.owner, name, is_exclusive, granted.succeed)
        if locks.acquire(wanted):
            return True

        def abort_if_waiting(reason: str) -> None:
            if wanted in transaction.owner.waits and (reason == "timeouts" or locks.is_deadlocked(wanted)):
                locks.cancel(wanted, reason)
                timeout, deadlock = Reason("lock_timeout", name.key, self._name), Reason("deadlock", store=self._name)
                transaction.reason = timeout if reason == "timeouts" else deadlock
                self._end(transaction, reason)

        limits_s = [limit_s for limit_s in (step.wait_s, step.timeout_s) if limit_s is not None]
        if limits_s:
            self._cluster.env.call_later(min(limits_s), abort_if_waiting, "timeouts")
        self._cluster.env.call_later(self._deadlock_timeout_s, abort_if_waiting, "deadlocks")
        with self._cluster._named_waits.waiting(request._identity, Wait(LOCK, name.key, self._name)):
            yield granted | transaction.ended
        return not transaction.ended.triggered

    def _end(self, transaction: OpenTransaction, failure: str) -> None:
        """Commit a transaction, or abort it with a `failure`, unless it has ended."""
        if transaction.ended.triggered:
            return
        transaction.failure = failure
        transaction.ended.succeed()
        release = partial(self._release, transaction)
        if not transaction.entry:
            release()
        elif not self._cluster.effects.end_transaction(transaction.entry, release, commits=not failure):
            transaction.failure = failure or "rolled back"

    def _release(self, transaction: OpenTransaction) -> None:
        if (server := transaction.server) is None:
            return
        for row in transaction.changed_by_others:
            readers = transaction.homes.get(row, server).readers
            del readers[row][transaction]
            if not readers[row]:
                del readers[row]
        for row in () if transaction.failure else transaction.owner.held:
            for reader in transaction.homes.get(row, server).readers.get(row, ()):
                reader.changed_by_others[row] = True
        server.locks.release_all(transaction.owner)


def _first_of(request: Request, timeout_s: float | None, *events: simpy.Event) -> simpy.Event:
    return request.env.any_of(events if timeout_s is None else (*events, request.timeout(timeout_s)))
