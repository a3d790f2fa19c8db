"""Locks as implemented by Consul's client library: a key held by a session.

Source: Consul 1.17, `api/lock.go` and `api/session.go`. A session is renewed every half TTL; the servers destroy it
after twice its TTL, or immediately when its node fails. A contender waits for the key with blocking queries of 15 s.
After a session is destroyed, its keys cannot be acquired during the lock delay; a contender sees a refusal without a
holder, and retries after 5 s. The key's LockIndex is the fencing token. Consul refuses a TTL below 10 s.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.model.checks.events import UNKNOWN, LockLease
from sim.systems.registries.consul.calls import RpcFailed, Then
from sim.systems.registries.consul.catalog import AcquireLock, CreateSession, DestroySession, ReleaseLock
from sim.systems.registries.consul.server import CatalogWrite, KeyQuery, KeyQueryResult, RenewSession
from sim.systems.registries.locks import LockAttempt, SessionLocks

if TYPE_CHECKING:
    from sim.systems.registries.consul import Consul

LOCK_DELAY_S = 15.0
LOCK_WAIT_S = 15.0
LOCK_RETRY_S = 5.0
RENEW_RETRY_S = 1.0


class SessionClient(Daemon, ABC):
    """A process that can hold Consul sessions."""

    @abstractmethod
    def new_session(self) -> str: ...

    @abstractmethod
    def owns_session(self, session: str) -> bool: ...

    @abstractmethod
    def request(self, message: Any, then: Then, wait_s: float = 0.0) -> None: ...


class _ClientDirectory(Protocol):
    """The part of a datacenter that locks use."""

    cluster: Cluster
    consul: Consul

    @property
    def clients(self) -> Mapping[str, SessionClient]: ...


class ConsulLocks(SessionLocks):
    def __init__(self, datacenter: _ClientDirectory) -> None:
        super().__init__(datacenter.cluster, datacenter.consul.name)
        self.datacenter = datacenter

    def attempt(self, host: str, name: str, lease_s: float) -> ConsulAttempt:
        return ConsulAttempt(self, self.datacenter.clients[host], name, lease_s)


class ConsulAttempt(LockAttempt):
    """An attempt to take a Consul lock: waits until the key is free, then acquires it."""

    def __init__(self, locks: ConsulLocks, client: SessionClient, name: str, ttl_s: float) -> None:
        super().__init__(locks, client, name)
        self.client = client
        self.session = client.new_session()
        self._node = locks.cluster.node_of(client.host)
        self._ttl_s = ttl_s
        self._has_session = False
        self._renewed_s = client.clock_s

    def open(self) -> None:
        create = CreateSession(self.session, self._node, self._ttl_s, LOCK_DELAY_S)
        self.client.request(CatalogWrite(create), self._on_session_created)

    def close(self) -> None:
        self._has_session = False
        if self.client.is_up and self.client.owns_session(self.session):
            self.client.after(0.0, self.client.request, CatalogWrite(DestroySession(self.session)), lambda _: None)

    def release(self, then: Callable[[Any], object]) -> None:
        def answered(answer: Any) -> None:
            then(UNKNOWN if isinstance(answer, RpcFailed) else answer)

        self.client.request(CatalogWrite(ReleaseLock(self.name, self.session)), answered)

    def lease(self) -> LockLease:
        """Return a lease with no guaranteed duration, since a session may end with its node before its TTL."""
        return LockLease(self.session, 0.0, self.called_s)

    def lose(self) -> None:
        self._has_session = False
        super().lose()

    def _on_session_created(self, answer: Any) -> None:
        if answer is not True:
            self.fail()
            return
        self._has_session, self._renewed_s = True, self.client.clock_s
        self.client.after(self._ttl_s / 2 * (1.0 - self.renewal_phase), self._renew)
        self._wait_for_key(0)

    def _renew(self) -> None:
        if self._has_session:
            self.client.request(RenewSession(self.session), self._on_renew_reply)

    def _on_renew_reply(self, answer: Any) -> None:
        if not self._has_session:
            return
        if answer is True:
            self._renewed_s = self.client.clock_s
            self.client.after(self._ttl_s / 2, self._renew)
        elif answer is False or self.client.clock_s - self._renewed_s > self._ttl_s:
            self.lose()
        else:
            self.client.after(RENEW_RETRY_S, self._renew)

    def _wait_for_key(self, index: int) -> None:
        """Send a blocking query that returns when the key changes."""
        if not self.is_over:
            self.client.request(KeyQuery(self.name, index, LOCK_WAIT_S), self._on_key_state, LOCK_WAIT_S)

    def _on_key_state(self, found: Any) -> None:
        if self.is_over:
            return
        if not isinstance(found, KeyQueryResult):
            self.fail()
        elif found.holder is not None and found.holder != self.session:
            self._wait_for_key(found.last_index)
        else:
            self.called_s = self.client.now
            self.client.request(CatalogWrite(AcquireLock(self.name, self.session)), self._on_acquire_reply)

    def _on_acquire_reply(self, answer: Any) -> None:
        if self.is_over:
            return
        if isinstance(answer, RpcFailed):
            self.fail()
        elif answer is None:
            self.client.request(KeyQuery(self.name, 0, LOCK_WAIT_S), self._on_refusal)
        else:
            self.succeed(answer)
            self._monitor_lock(0)

    def _on_refusal(self, found: Any) -> None:
        if isinstance(found, KeyQueryResult) and found.holder is None:
            self.client.after(LOCK_RETRY_S, self._wait_for_key, 0)
        else:
            self._on_key_state(found)

    def _monitor_lock(self, index: int) -> None:
        """Watch the key to detect the loss of the lock (`monitorLock`)."""
        if self._has_session:
            self.client.request(KeyQuery(self.name, index, LOCK_WAIT_S), self._on_watch_result, LOCK_WAIT_S)

    def _on_watch_result(self, found: Any) -> None:
        if not self._has_session:
            return
        if isinstance(found, KeyQueryResult) and found.holder == self.session:
            self._monitor_lock(found.last_index)
        else:
            self.lose()
