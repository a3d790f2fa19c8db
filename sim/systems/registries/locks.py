"""Distributed locks with leases, which stores offer to applications for mutual exclusion and leader election.

A store's runtime object (`cluster.component(name)`) has an attribute `locks`. A task acquires a lock through a
generator of SimPy events (`sim.model.steps.lock`), and knows only what the store's client in its own process has
received.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any

from sim.core.timer_names import TimerNames, timer_names
from sim.model.checks.events import UNKNOWN, LockLease, Operation

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.engine.daemons import Daemon

Steps = Generator[Any, Any, Any]


@dataclass(slots=True)
class HeldLock(ABC):
    """A lock that a process has acquired. The process may have lost the lock without knowing.

    `order` numbers the holders of a key in the order in which the store granted the lock. If the store issues fencing
    tokens, `order` equals `token`. Otherwise `token` is None, and `order` is used only in the journal.
    """

    holder: str
    key: str
    order: int
    token: int | None
    is_over: bool = field(default=False, init=False)
    """True once the process has begun to release the lock."""
    _is_lost: bool = field(default=False, init=False)
    _on_lost: Callable[[], object] | None = field(default=None, init=False)

    def when_lost(self, then: Callable[[], object]) -> None:
        """Call `then` when the process learns that it has lost the lock; immediately if it already knows."""
        self._on_lost = then
        if self._is_lost:
            then()

    def lose(self) -> None:
        """Notify the process that it has lost the lock (only in stores with keep-alives)."""
        self._is_lost = True
        if self._on_lost is not None:
            self._on_lost()

    @abstractmethod
    def released(self) -> Steps:
        """Release the lock. The generator ends when the store replies or the request times out."""

    @abstractmethod
    def abandon(self) -> None:
        """Release the lock without waiting, because its task ended early; only if the process is alive and holds it."""


class Locks(ABC):
    has_lost_lease = False
    """Whether the `acquire` that has just returned None failed because its lease had expired."""

    @abstractmethod
    def acquire(self, host: str, key: str, lease_s: float, wait_s: float | None) -> Steps:
        """Wait for a lock, at most `wait_s` of the node's clock (None: for ever). Returns a Holding, or None if the
        process did not get the lock."""

    def campaign(self, host: str, key: str, lease_s: float, renewal_phase: float) -> Steps:
        """Wait without a time limit for the lock of an election, as `acquire` does.

        `renewal_phase` is the share of the lease's first renewal interval that counts as elapsed, from 0 to 1. It is
        random for a process that was running before time 0.
        """
        return self.acquire(host, key, lease_s, None)


class SessionLocks(Locks):
    """Distributed locks that are released when their owner's session ends. `store` is the store's name in the run's
    event log."""

    def __init__(self, cluster: Cluster, store: str) -> None:
        self.cluster, self.store = cluster, store

    @abstractmethod
    def attempt(self, host: str, name: str, lease_s: float) -> LockAttempt:
        """Create an attempt by the process `host` to acquire the lock `name`."""

    def acquire(self, host: str, key: str, lease_s: float, wait_s: float | None) -> Steps:
        return self._wait_for(self.attempt(host, key, lease_s), wait_s)

    def campaign(self, host: str, key: str, lease_s: float, renewal_phase: float) -> Steps:
        attempt = self.attempt(host, key, lease_s)
        attempt.renewal_phase = renewal_phase
        return self._wait_for(attempt, None)

    def _wait_for(self, attempt: LockAttempt, wait_s: float | None) -> Steps:
        try:
            attempt.begin(wait_s)
            holding = yield attempt.done
            self.has_lost_lease = attempt.has_lost_lease
            return holding
        finally:
            if not attempt.done.triggered:
                attempt.give_up()

    def record(self, event: str, holder: str, name: str, token: int) -> None:
        self.cluster.record(
            self.store, event, holder, f"{name} {token}", timed_by=lease_timers(event, holder, self.store)
        )


class LockAttempt(ABC):
    """One process's attempt to acquire the lock `name`, in a session of its own. The callback `done` receives a
    Holding, or None on failure."""

    def __init__(self, locks: SessionLocks, host: Daemon, name: str) -> None:
        self.name = name
        self.done = locks.cluster.env.event()
        self.holding: SessionHeldLock | None = None
        self.is_over = self.has_lost_lease = False
        self.called_s = host.now
        """Send time of the request that may acquire the lock; used by the invariant checkers."""
        self.renewal_phase = 0.0
        """The share of the session's first renewal interval that counts as elapsed."""
        self._locks, self._host = locks, host

    @abstractmethod
    def open(self) -> None:
        """Open the session with the lock store that this attempt uses."""

    @abstractmethod
    def close(self) -> None:
        """End the session, which deletes its key, if the process that created it is still alive."""

    @abstractmethod
    def release(self, then: Callable[[Any], object]) -> None:
        """Release the key. `then` receives whether the session held it, or UNKNOWN."""

    @abstractmethod
    def lease(self) -> LockLease:
        """Return the session's lease, as known to its holder."""

    def begin(self, wait_s: float | None) -> None:
        if wait_s is not None:
            self._host.after(wait_s, self.fail)
        self.open()

    def succeed(self, token: int) -> None:
        self.record("acquired", token)
        self.holding = SessionHeldLock(self._host.host, self.name, token, token, self)
        self._end(self.holding)

    def fail(self) -> None:
        if not self.is_over:
            self.give_up()

    def give_up(self) -> None:
        """Abandon the attempt to acquire the lock, because it timed out, or its task was cancelled or died with its
        process."""
        self._end(None)
        self.close()

    def lose(self) -> None:
        """Handle the expiry of the lock's session. The holder learns of the loss only if it asks, so the steps inside a
        `lock` step keep running."""
        if self.holding is None:
            self.has_lost_lease = not self.is_over
            self.fail()
        elif not self.holding.is_over:
            self.record("lost", self.holding.order)
            self.holding.lose()

    def _end(self, holding: SessionHeldLock | None) -> None:
        if self.is_over:
            return
        self.is_over = True
        self.observe("acquire", UNKNOWN if holding is None else holding.token, self.called_s)
        self.done.succeed(holding)

    def record(self, event: str, token: int) -> None:
        self._locks.record(event, self._host.host, self.name, token)

    def observe(self, kind: str, output: Any, called_s: float) -> None:
        cluster = self._locks.cluster
        if cluster.checks:
            lease, key = self.lease(), f"{self._locks.store}/{self.name}"
            returned_s = inf if output is UNKNOWN else self._host.now
            cluster.observe(Operation(lease.name, key, kind, lease, output, called_s, returned_s))

    def released(self) -> Steps:
        released, called_s = self._locks.cluster.env.event(), self._host.now
        self.release(released.succeed)
        outcome: Any = UNKNOWN
        try:
            outcome = yield released
        finally:
            self.observe("release", outcome, called_s)  # a process that dies meanwhile may still have released it
        self.close()


@dataclass(slots=True)
class SessionHeldLock(HeldLock):
    """A held lock whose key is deleted when its session ends."""

    attempt: LockAttempt | None
    """None once the lock has been released. Its token is remembered for long, and must not keep the session alive."""

    def released(self) -> Steps:
        self.is_over = True
        if self.attempt is not None:
            yield from self.attempt.released()
            self.attempt = None

    def abandon(self) -> None:
        if not self.is_over and self.attempt is not None:
            self.is_over = True
            self.attempt.close()


def lock_user_instances(store: str, cluster: Cluster) -> list[str]:
    """Return the instances that take locks in `store` (in any version of their service) or elect a leader with it."""
    users = cluster.env.tables.lock_users.get(store, ())
    return [instance.name for service in users for instance in service.all_instances]


def lease_timers(event: str, holder: str, store: str) -> TimerNames:
    """Return the timers of a logged event of a lock."""
    return timer_names(holder, "lock.lease", callee=store) if event == "expired" else ()
