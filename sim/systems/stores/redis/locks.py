"""A Redis lock as one key: `SET key value NX PX lease`, and a script that deletes it only for its holder.

Source: redis.io, "Distributed Locks with Redis", "Correct Implementation with a Single Instance"; clients retry like
redis-py 5's `Lock`. The key is replicated like any write, so two clients may hold the lock after a failover. There is
no fencing token.
"""

import zlib
from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.daemons import RpcResult
from sim.systems.registries.locks import HeldLock, Locks, Steps, lease_timers
from sim.systems.registries.redis.server import NAME

if TYPE_CHECKING:
    from sim.systems.stores.redis.deployment import RedisClient, RedisStoreDeployment
    from sim.systems.stores.redis.server import RedisStoreServer

SLEEP_S, TIMEOUT_S = 0.1, 1.0
"""Seconds between attempts to acquire a lock, and timeout of one request."""


class SetLockCommand(NamedTuple):
    key: str
    value: str
    lease_s: float


class ReleaseLockCommand(NamedTuple):
    key: str
    value: str


class KeyLocks(Locks):
    def __init__(self, running: RedisStoreDeployment) -> None:
        self.running = running
        self._tries = self._holders = 0
        self._held: dict[str, HeldRedisLock] = {}
        """The locks that are currently held, by their unique value. They are tracked for the run's event log."""
        self.value_at: Callable[[str, str], Any] = lambda host, key: None
        """Returns the value that a process has stored at a server."""

    def execute(self, server: RedisStoreServer, command: Any) -> bool:
        """Execute a lock command at a server and return whether it succeeded. Any other message is a ping."""
        if not isinstance(command, SetLockCommand | ReleaseLockCommand):
            return True
        role, locks = server.data.role, server.data.locks
        if not (role["serves"] and role["takes_writes"]) or self.value_at(server.host, command.key) is not None:
            return False
        value, ends_s = locks.get(command.key, ("", inf))
        if ends_s <= server.now:
            self.record_lock_end("expired", value)
            value = ""
            del locks[command.key]
        if isinstance(command, SetLockCommand) and value in ("", command.value):
            server.data.before_lock_change(command.key, server.now)
            locks[command.key] = command.value, server.now + command.lease_s
            return bool(role["confirms"])
        if isinstance(command, SetLockCommand) or value != command.value:
            return False
        server.data.before_lock_change(command.key, server.now)
        del locks[command.key]
        return True

    def acquire(self, host: str, key: str, lease_s: float, wait_s: float | None) -> Steps:
        client, self._tries = self.running.clients[host], self._tries + 1
        value, until_s = f"{host}#{self._tries}", inf if wait_s is None else client.clock_s + wait_s
        try:
            while not (yield from self.send_lock_command(client, SetLockCommand(key, value, lease_s))):
                if client.clock_s + SLEEP_S > until_s:
                    self.release_without_waiting(client, key, value)
                    return None
                event = self.running.cluster.env.event()
                client.after(SLEEP_S, event.succeed)
                yield event
        except GeneratorExit:
            client.after(0.0, self.release_without_waiting, client, key, value)
            raise
        self._holders += 1
        self._held[value] = holding = HeldRedisLock(host, key, self._holders, None, self, client, value)
        self._record("acquired", holding)
        return holding

    def _address(self, client: RedisClient, key: str) -> str:
        return f"{client.primaries[zlib.crc32(key.encode()) % len(client.primaries)][1]}/{NAME}"

    def send_lock_command(self, client: RedisClient, command: SetLockCommand | ReleaseLockCommand) -> Steps:
        event = self.running.cluster.env.event()

        def ended(answer: RpcResult) -> None:
            event.succeed(answer.outcome == "ok" and answer.message)

        client.ask(self._address(client, command.key), command, ended, TIMEOUT_S)
        return (yield event)

    def release_without_waiting(self, client: RedisClient, key: str, value: str) -> None:
        """Release a lock without waiting for the response."""
        client.ask(self._address(client, key), ReleaseLockCommand(key, value), lambda _: None, TIMEOUT_S)

    def record_lock_end(self, event: str, value: str) -> None:
        if holding := self._held.pop(value, None):
            self._record(event, holding)

    def _record(self, event: str, holding: HeldRedisLock) -> None:
        store, detail = self.running.settings.name, f"{holding.key} {holding.order}"
        self.running.cluster.record(
            store, event, holding.holder, detail, timed_by=lease_timers(event, holding.holder, store)
        )


@dataclass(slots=True)
class HeldRedisLock(HeldLock):
    locks: KeyLocks
    client: RedisClient
    value: str

    def released(self) -> Steps:
        self.is_over = True
        was_its = yield from self.locks.send_lock_command(self.client, ReleaseLockCommand(self.key, self.value))
        self.locks.record_lock_end("released" if was_its else "lost", self.value)

    def abandon(self) -> None:
        if not self.is_over:
            self.is_over = True
            self.client.after(0.0, self.locks.release_without_waiting, self.client, self.key, self.value)
            self.locks.record_lock_end("released", self.value)
