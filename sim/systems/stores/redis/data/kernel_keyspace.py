"""The keys of a running primary. The kernel's table says which exist, so its expiry, eviction and memory limit apply,
and built-in steps compete for the same memory. Python keeps only the values."""

from collections.abc import Callable
from math import inf

from sim.core.errors import DsimError
from sim.engine.processes.commands import Delivery
from sim.engine.processes.network import MessageNetwork
from sim.engine.processes.unsupported import end_run
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.systems.data.client import entry_key
from sim.systems.stores.redis import entries as table
from sim.systems.stores.redis.data.keyspace import Keyspace
from sim.systems.stores.redis.data.replies import bytes_of
from sim.systems.stores.redis.data.values import Entry, size_bytes
from sim.systems.stores.redis.deployment import RedisStoreDeployment

FEWEST_SWEPT = 1024


class ServerKeyspace(Keyspace):
    def __init__(
        self, network: MessageNetwork, deployment: RedisStoreDeployment, host: str, entries: dict[str, Entry]
    ) -> None:
        super().__init__(entries)
        self._store = deployment.settings.name
        self._stores, self._host, self._locks = network.commands, host, deployment.locks
        self._hook = compiled_hook_addresses(table.EntryHook)["enter"]
        self._step_locks = deployment.servers[host].data.locks if deployment.servers else {}
        """The keys of `lock` steps, each with its value and its expiry."""
        self._sweep_at, self._evicts = FEWEST_SWEPT, deployment.settings.evict != "noeviction"
        self.saved_bytes = 0
        """The size of the value that was saved last."""
        self.delivery: Delivery | None = None
        """The request that is being served, if any."""
        self.on_gone: Callable[[str], None] = lambda name: None
        """Gets each key that turns out to have expired or been evicted."""

    def ask_kernel(self, operation: int, name: str = "", expires_s: float = 0.0, size: int = 0) -> int:
        if self.delivery:
            return self.delivery.call_hook(self._hook, entry_key(name), size, expires_s, operation)
        return self._stores.call_hook_at(self._host, self._hook, entry_key(name), size, expires_s, operation)

    def find(self, name: str) -> Entry | None:
        if self._stores.log and self.delivery:
            self.delivery.touch(name)
        if self._step_locks and (lock := self._step_lock(name)):
            return lock
        if (entry := self.entries.get(name)) is None:
            return None
        is_surely_in_table = not self._evicts and entry.expires_s > self.now_s
        return self._unless_gone(name, is_surely_in_table or self.ask_kernel(table.FIND, name))

    def exists(self, name: str) -> bool:
        if self._step_lock(name):
            return True
        return name in self.entries and bool(
            self._unless_gone(name, self._stores.is_cached(self._host, entry_key(name)))
        )

    def _step_lock(self, name: str) -> Entry | None:
        holder, expires_s = self._step_locks.get(name, ("", -inf))
        return Entry(bytes_of(holder), self.wall_s + expires_s - self.now_s) if expires_s > self.now_s else None

    def _unless_gone(self, name: str, is_in_table: int) -> Entry | None:
        entry = self.entries[name]
        if is_in_table and (entry.expireat is None or entry.expireat >= self.wall_s):
            if entry.expireat is not None and (expiries := self._stores.expiries):
                expiries.note_found(self._store, name, self.now_s)
            return entry
        if is_in_table:  # the wall clock has jumped
            self.ask_kernel(table.REMOVE, name)
        del self.entries[name]
        self.on_gone(name)
        return None

    def save(self, name: str, entry: Entry | None) -> None:
        if self._stores.log and self.delivery and entry is None:  # FLUSHDB deletes keys without finding them
            self.delivery.touch(name)
        super().save(name, entry)
        if expiries := self._stores.expiries:
            expiries.note_write(self._store, name, self.now_s, inf if entry is None else entry.expires_s)
        if held := self._step_locks.pop(name, None):
            self._locks.record_lock_end("expired" if held[1] <= self.now_s else "lost", held[0])
        if entry is None:
            self.ask_kernel(table.REMOVE, name)
            return
        self.saved_bytes = size_bytes(entry.value)
        if not self.ask_kernel(table.PUT, name, entry.expires_s, self.saved_bytes):
            end_run(DsimError(f"{self._host} has no room for more than {len(self.entries) - 1:,} keys; use fewer"))

    def sweep_if_grown(self) -> None:
        if len(self.entries) > self._sweep_at:
            self.sweep()

    def sweep(self) -> None:
        """Drop the values of expired and evicted keys."""
        for name in list(self.entries):
            self.exists(name)
        self._sweep_at = 2 * len(self.entries) + FEWEST_SWEPT
