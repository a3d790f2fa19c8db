"""Shared and exclusive locks with FIFO queues and deadlock detection, for database servers and in-process mutexes.

Follows PostgreSQL's lock manager (`src/backend/storage/lmgr/README`, commit 1785acebf2). A request waits if it
conflicts with a holder or with an earlier waiter, so a waiting exclusive request blocks all later shared ones.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import NamedTuple

from sim.engine.locks.lock_usage import LockUsage


class LockName(NamedTuple):
    """What is locked: a table or mutex, or one row of a table."""

    key: str
    row: Hashable = None

    def __str__(self) -> str:
        return self.key if self.row is None else f"row {self.row} of {self.key}"


@dataclass(eq=False)
class LockOwner:
    """A transaction or a request that holds locks. `endpoint` is the handler that runs it, as `service.endpoint`."""

    endpoint: str
    held: dict[LockName, LockTable] = field(default_factory=dict)
    waits: dict[LockRequest, LockTable] = field(default_factory=dict)


@dataclass(eq=False)
class LockRequest:
    owner: LockOwner
    name: LockName
    is_exclusive: bool
    on_grant: Callable[[], object]
    since_s: float = 0.0
    blocker: str = ""
    """The endpoint that held the lock when this request began to wait."""


@dataclass
class _Lock:
    holders: dict[LockOwner, bool] = field(default_factory=dict)
    """Whether each holder has the lock exclusively."""
    queue: dict[LockRequest, None] = field(default_factory=dict)
    exclusive_since_s: float = 0.0

    def conflicting_holders(self, request: LockRequest) -> Iterator[LockOwner]:
        # An exclusive holder is the only one, so a shared request need not look further.
        for owner, is_exclusive in islice(self.holders.items(), None if request.is_exclusive else 1):
            if owner is not request.owner and (is_exclusive or request.is_exclusive):
                yield owner

    def conflicting_waiters(self, request: LockRequest) -> Iterator[LockOwner]:
        for earlier in self.queue:
            if earlier is request:
                return
            if earlier.owner is not request.owner and (earlier.is_exclusive or request.is_exclusive):
                yield earlier.owner


def _lock_of(waiting: LockRequest) -> _Lock:
    return waiting.owner.waits[waiting]._locks[waiting.name]


class LockTable:
    """The locks of one process."""

    def __init__(self, usage: LockUsage) -> None:
        self._usage = usage
        self._locks: dict[LockName, _Lock] = {}

    def __contains__(self, name: LockName) -> bool:
        """Return whether a lock is held."""
        return name in self._locks

    def acquire(self, request: LockRequest) -> bool:
        """Grant a lock and return True, or queue the request; then `on_grant` is called when it is granted.

        An owner that already holds the lock goes ahead of the waiters, which wait for that owner anyway.
        """
        lock = self._locks.setdefault(request.name, _Lock())
        is_holder = request.owner in lock.holders
        self._usage.meter(*request.name).count_use(request.owner.endpoint)
        if not any(lock.conflicting_holders(request)) and (is_holder or not lock.queue):
            self._grant(lock, request)
            return True
        request.since_s, request.blocker = self._usage.now, next(iter(lock.holders)).endpoint
        request.owner.waits[request] = self
        if is_holder:
            lock.queue = {request: None} | lock.queue
        else:
            lock.queue[request] = None
        self._usage.begin_wait(request)
        return False

    def cancel(self, request: LockRequest, reason: str = "") -> None:
        """Withdraw a request if it still waits. `reason` is counted: `timeouts` or `deadlocks`."""
        if request in request.owner.waits:
            self._dequeue(request, reason)
            self._grant_to_waiters(request.name)

    def release_all(self, owner: LockOwner) -> None:
        """Withdraw an owner's requests and release its locks, also those in other tables."""
        for request, table in list(owner.waits.items()):
            table.cancel(request)
        for name, table in list(owner.held.items()):
            table.release(owner, name)

    def release(self, owner: LockOwner, name: LockName) -> None:
        lock = self._locks[name]
        del owner.held[name]
        if lock.holders.pop(owner):
            self._usage.add_exclusive_hold(name, lock.exclusive_since_s, owner.endpoint)
            self._usage.meter(*name).release(name.row, owner.endpoint)
        self._grant_to_waiters(name)

    def is_deadlocked(self, request: LockRequest) -> bool:
        """Return whether a waiting request is part of a cycle of owners that wait for each other's locks.

        A cycle that exists only because of a queue's order is resolved instead, by letting a waiter go first.
        """
        if self._find_cycle(request.owner, through_queues=False):
            return True
        while cycle := self._find_cycle(request.owner, through_queues=True):
            movable = [wait for wait in cycle if not any(_lock_of(wait).conflicting_holders(wait))]
            if not movable:
                return True
            movable[0].owner.waits[movable[0]]._wake(movable[0])
        return False

    def _find_cycle(self, start: LockOwner, *, through_queues: bool) -> list[LockRequest]:
        """Return the waiting requests of a cycle through `start`, or an empty list."""
        paths: list[tuple[LockOwner, list[LockRequest]]] = [(start, [])] if start.held else []
        seen = {start}
        while paths:
            owner, path = paths.pop()
            for wait in owner.waits:
                lock = _lock_of(wait)
                waiters = lock.conflicting_waiters(wait) if through_queues else ()
                for blocker in (*lock.conflicting_holders(wait), *waiters):
                    if blocker is start:
                        return [*path, wait]
                    if blocker not in seen:
                        seen.add(blocker)
                        paths.append((blocker, [*path, wait]))
        return []

    def _grant_to_waiters(self, name: LockName) -> None:
        lock = self._locks[name]
        while lock.queue and not any(lock.conflicting_holders(first := next(iter(lock.queue)))):
            self._wake(first)
        if not lock.holders:
            del self._locks[name]

    def _wake(self, request: LockRequest) -> None:
        self._dequeue(request)
        self._grant(self._locks[request.name], request)
        self._usage.count_grant_after_wait(request)
        request.on_grant()

    def _dequeue(self, request: LockRequest, reason: str = "") -> None:
        del self._locks[request.name].queue[request], request.owner.waits[request]
        self._usage.end_wait(request, reason)

    def _grant(self, lock: _Lock, request: LockRequest) -> None:
        was_exclusive = lock.holders.get(request.owner, False)
        if request.is_exclusive and not was_exclusive:
            lock.exclusive_since_s = self._usage.now
            self._usage.meter(*request.name).acquire(request.name.row, request.owner.endpoint)
        lock.holders[request.owner] = was_exclusive or request.is_exclusive
        request.owner.held[request.name] = self
