"""Locks as implemented by etcd's concurrency package: the owner of the oldest key holds the lock.

Source: `client/v3/concurrency` of 3.5 (`clientv3/concurrency` of 3.4), key.go, mutex.go, session.go. Each acquisition
has its own session, a lease that is kept alive. Its key is created under the lock's prefix, in a transaction that also
returns the oldest key. Each waiter watches only the key before its own until that is deleted (by its owner, or with its
lease), so a release wakes one waiter. The key's create revision is the fencing token. The holder learns that its
session has ended only if it checks `Session.Done`.
"""

from collections.abc import Callable, Mapping
from typing import Any

from sim.engine.cluster import Cluster
from sim.model.checks.events import UNKNOWN, LockLease
from sim.systems.registries.etcd.client import ClientWatch, EtcdClient, Session
from sim.systems.registries.etcd.server import RangeResponse
from sim.systems.registries.etcd.state import CommandResult, CreateKey, DeleteKey, KeyEvent, KeyValue
from sim.systems.registries.locks import LockAttempt, SessionLocks

PREFIX = "locks"


class EtcdLocks(SessionLocks):
    def __init__(self, cluster: Cluster, store: str, clients: Mapping[str, EtcdClient]) -> None:
        super().__init__(cluster, store)
        self._clients = clients
        self.taken: set[int] = set()
        """Fencing tokens of the keys whose owners know that they acquired the lock."""

    def attempt(self, host: str, name: str, lease_s: float) -> EtcdAttempt:
        return EtcdAttempt(self, self._clients[host], name, lease_s)

    def on_key_deleted(self, event: KeyEvent, is_over: bool) -> None:
        """Write the deletion of an etcd lock key to the run's event log, if the key's owner held the lock."""
        before = event.before
        if before is not None and before.create_revision in self.taken:
            self.taken.discard(before.create_revision)
            name = before.key.removeprefix(f"{PREFIX}/").partition("/")[0]
            self.record("expired" if is_over else "released", before.value, name, before.create_revision)


class EtcdAttempt(LockAttempt):
    """An attempt to take an etcd lock: creates a key under the lock's prefix and waits for all older keys to go."""

    def __init__(self, locks: EtcdLocks, client: EtcdClient, name: str, lease_s: float) -> None:
        super().__init__(locks, client, name)
        self.locks, self.client = locks, client
        self.session = Session(client, lease_s, self._on_session_opened, lambda _: self.lose(), self._on_lease_renewed)
        self.prefix = f"{PREFIX}/{name}/"
        self.key = self.prefix + self.session.lease
        self.token = 0
        self._confirmed_s = 0.0
        self._watched: ClientWatch | None = None

    def open(self) -> None:
        self.session.open(self.renewal_phase)

    def close(self) -> None:
        if self.client.is_up and self.client.life == self.session.life:
            self.client.after(0.0, self._close)

    def release(self, then: Callable[[Any], object]) -> None:
        def answered(result: Any) -> None:
            then(result.deleted > 0 if isinstance(result, CommandResult) else UNKNOWN)

        self.client.write(DeleteKey(self.key), answered)

    def lease(self) -> LockLease:
        session = self.session
        return LockLease(session.lease, session.min_ttl_s, max(session.asked_s, self._confirmed_s))

    def _close(self) -> None:
        self._stop_watching()
        self.session.close()

    def _on_session_opened(self, session: Session) -> None:
        self.called_s = self.client.now
        self.client.write(CreateKey(self.key, self.client.host, session.lease, self.prefix), self._on_key_created)

    def _on_key_created(self, result: Any) -> None:
        if not isinstance(result, CommandResult) or result.key_value is None or result.first is None:
            self.fail()
            return
        self.token = result.key_value.create_revision
        if result.first.key == self.key:
            self.acquire()
        else:
            self._read()

    def _read(self) -> None:
        if not self.is_over:
            self.client.read(self.prefix, self._on_read_result, is_serializable=False)

    def _on_read_result(self, answer: Any) -> None:
        if self.is_over:
            return
        if not isinstance(answer, RangeResponse) or not any(found.key == self.key for found in answer.key_values):
            self.has_lost_lease = isinstance(answer, RangeResponse)
            self.fail()  # no answer, or our own key is gone: the session has expired
            return
        before = [found for found in answer.key_values if found.create_revision < self.token]
        if before:
            self._wait_for_predecessor(max(before, key=lambda found: found.create_revision), answer.revision)
        else:
            self.acquire()

    def _wait_for_predecessor(self, before: KeyValue, revision: int) -> None:
        def heard(events: tuple[KeyEvent, ...]) -> None:
            if not events or any(event.key == before.key and event.after is None for event in events):
                self._stop_watching()
                self._read()

        self._watched = self.client.watch(before.key, revision + 1, heard)

    def _stop_watching(self) -> None:
        if self._watched is not None:
            self.client.unwatch(self._watched)
            self._watched = None

    def acquire(self) -> None:
        if self.is_over:
            return
        self.locks.taken.add(self.token)
        self._stop_watching()
        self.succeed(self.token)

    def _on_lease_renewed(self, asked_s: float) -> None:
        self._confirmed_s = asked_s
        if self.holding is not None and not self.holding.is_over:  # then the lease may well outlive the key
            self.observe("renew", True, asked_s)
