"""The server and client processes of a Redlock store."""

from collections.abc import Callable
from dataclasses import dataclass
from itertools import count
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.control.log_entries import State
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.registries.locks import HeldLock, Locks, Steps, lease_timers, lock_user_instances

if TYPE_CHECKING:
    from sim.systems.stores.redlock import Redlock


class SetIfAbsent(NamedTuple):
    """The command `SET key value NX PX ttl`. The reply says whether the key was set."""

    key: str
    value: str
    ttl_s: float


class DeleteIfEqual(NamedTuple):
    """A script that deletes a key if it still has this value. The reply says whether it was deleted."""

    key: str
    value: str


class RedlockServer(Daemon):
    """One Redis server of a Redlock store. It loses its keys when it crashes."""

    def __init__(self, cluster: Cluster, host: str, locks: Redlocks) -> None:
        super().__init__(cluster, host, locks.name)
        self._locks = locks
        self._wall = cluster.clock(cluster.node_of(host)).wall

    def started(self) -> None:
        self._keys: dict[str, tuple[str, float]] = {}

    def _visible_state(self) -> State:
        ahead_s = self._wall() - self.clock_s
        return {
            f"lock {key}": self._countdown(ends_s - ahead_s, holder) for key, (holder, ends_s) in self._keys.items()
        }

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        value, ends_s = self._keys.get(message.key, ("", 0.0))
        if value and ends_s <= self._wall():
            del self._keys[message.key]
            self._locks.on_key_expired(message.key, value, self.host)
            value = ""
        if isinstance(message, SetIfAbsent):
            if not value:
                self._keys[message.key] = message.value, self._wall() + message.ttl_s
            reply(not value)
        else:
            is_its = value == message.value
            if is_its:
                del self._keys[message.key]
            reply(is_its)


class Redlocks(Locks):
    """The locks of one Redlock store; also the store's runtime component."""

    def __init__(self, cluster: Cluster, redlock: Redlock) -> None:
        self.cluster, self.name, self.settings = cluster, redlock.name, redlock
        self.locks = self
        self.addresses = [f"{host}/{self.name}" for host in redlock.hosts]
        for host in redlock.hosts:
            RedlockServer(cluster, host, self)
        self._clients = {host: Daemon(cluster, host, self.name) for host in lock_user_instances(self.name, cluster)}
        self._tries = self._holders = 0
        self._held: dict[str, tuple[HeldRedlock, set[str]]] = {}
        """Each held lock and the servers that have its key, by the lock's unique value. They are tracked for the run's
        event log."""

    @property
    def majority(self) -> int:
        return len(self.addresses) // 2 + 1

    def acquire(self, host: str, key: str, lease_s: float, wait_s: float | None) -> Steps:
        client = self._clients[host]
        until_s = inf if wait_s is None else client.clock_s + wait_s
        limit = self.settings.retries(wait_s)
        for retries in count():
            self._tries += 1
            value = f"{host}#{self._tries}"
            begin_s = client.clock_s
            said_yes = []
            try:
                for address in self.addresses:
                    if (yield from self.send_lock_command(client, address, SetIfAbsent(key, value, lease_s))):
                        said_yes.append(address)
                valid_s = self.settings.validity_s(lease_s, client.clock_s - begin_s)
                if len(said_yes) >= self.majority and valid_s > 0.0:
                    return self._create_held_lock(client, key, value, said_yes)
            except GeneratorExit:
                client.after(0.0, self.release_without_waiting, client, key, value)
                raise
            for address in self.addresses:
                yield from self.send_lock_command(client, address, DeleteIfEqual(key, value))
            wait = self.settings.retry_delay_s + self.settings.retry_jitter_s * client.uniform()
            if client.clock_s + wait > until_s or retries == limit:
                return None
            event = self.cluster.env.event()
            client.after(wait, event.succeed)
            yield event

    def _create_held_lock(self, client: Daemon, key: str, value: str, servers: list[str]) -> HeldRedlock:
        self._holders += 1
        holding = HeldRedlock(client.host, key, self._holders, None, self, client, value)
        self._held[value] = holding, {address.partition("/")[0] for address in servers}
        self.record("acquired", holding)
        return holding

    def send_lock_command(self, client: Daemon, address: str, message: Any) -> Steps:
        """Send a command to one server and return whether it succeeded before the timeout."""
        event = self.cluster.env.event()

        def ended(answer: RpcResult) -> None:
            event.succeed(answer)

        client.ask(address, message, ended, self.settings.request_timeout_s)
        answer: RpcResult = yield event
        return answer.outcome == "ok" and answer.message

    def release_without_waiting(self, client: Daemon, key: str, value: str) -> None:
        """Release a lock at all servers without waiting for their responses."""
        if client.is_up:
            for address in self.addresses:
                client.ask(address, DeleteIfEqual(key, value), lambda _: None, self.settings.request_timeout_s)

    def released(self, holding: HeldRedlock) -> None:
        """Write a lock's release to the run's event log, or its loss if it had already expired."""
        self.record("released" if self._held.pop(holding.value, None) is not None else "lost", holding)

    def on_key_expired(self, key: str, value: str, server: str) -> None:
        """Note that a key has expired on one server. The lock expires when a majority no longer has it."""
        if value not in self._held:
            return
        holding, servers = self._held[value]
        servers.discard(server)
        if len(servers) < self.majority:
            del self._held[value]
            self.record("expired", holding)

    def record(self, event: str, holding: HeldRedlock) -> None:
        timed_by = lease_timers(event, holding.holder, self.name)
        self.cluster.record(self.name, event, holding.holder, f"{holding.key} {holding.order}", timed_by=timed_by)


@dataclass(slots=True)
class HeldRedlock(HeldLock):
    """A held Redlock lock: keys with the same value on a majority of servers."""

    locks: Redlocks
    client: Daemon
    value: str

    def released(self) -> Steps:
        self.is_over = True
        for address in self.locks.addresses:
            yield from self.locks.send_lock_command(self.client, address, DeleteIfEqual(self.key, self.value))
        self.locks.released(self)

    def abandon(self) -> None:
        if not self.is_over:
            self.is_over = True
            self.client.after(0.0, self.locks.release_without_waiting, self.client, self.key, self.value)
            self.locks.released(self)
