"""A Redis server's dataset: its entries in the kernel's table, its locks, and the role state that commands read.

Only primaries maintain their tables. When a replica's link breaks, it gets a snapshot of its primary without the writes
that had not arrived (`replication`). That is loaded into the table when the replica is promoted.
"""

from collections import deque
from copy import deepcopy
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

import numpy as np

from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.draws import GOLDEN
from sim.kernel.state.service_tables import ENTRY
from sim.systems.stores.redis.commands import FREE, LOGGED_WRITES, ROLE, RedisGet, entry_bytes_used
from sim.systems.stores.redis.replication import WriteLog

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

_HALF = np.uint64(32)


@dataclass
class DatasetSnapshot:
    """A snapshot of a server's dataset. `offset` is the number of writes in its replication history."""

    offset: int = 0
    entries: np.ndarray = field(default_factory=lambda: np.zeros(0, ENTRY))
    locks: dict[str, tuple[str, float]] = field(default_factory=dict)
    _values: dict[str, Any] = field(default_factory=dict)


class _ValueHistory(Protocol):
    def rewind(self, snapshot: DatasetSnapshot, time_s: float) -> None:
        """Undo in a snapshot what processes have written at or after a time."""


class _LockChange(NamedTuple):
    time_s: float
    key: str
    previous: tuple[str, float] | None


class Dataset:
    """The dataset of one server. `locks` maps each key to its holder and expiry time."""

    def __init__(self, cluster: Cluster, host: str) -> None:
        self.role: Any = np.zeros(1, ROLE)[0]
        self.locks: dict[str, tuple[str, float]] = {}
        self._values: dict[str, Any] = {}
        """The values that processes have stored. One counts only while the kernel's table has its key."""
        self._writes: WriteLog | None = None
        """Only a server that has had replicas logs its writes."""
        self.value_history: _ValueHistory | None = None
        self._lock_changes = deque[_LockChange](maxlen=LOGGED_WRITES)
        tables = cluster.env.tables
        self._state, row = tables.state, tables.instance_row[host]
        self._entries, self._buckets = tables.kept[:2]
        tables.on_release.append(self._drop_views)
        instance = self._state["instance"][row]
        service = self._state["service"][instance["service"]]
        self._cache = None
        """The server's row in the kernel's cache table, or None if no service uses it as a cache."""
        if tables.model.services[instance["service"]].cache_bytes is not None:
            self._cache = self._state["cache"][service["cache"] + row - service["first_instance"]]
            word, kind = int(self._state["cell"][instance["cells"]]["client"]), RedisGet.client_type()
            self._memory: Any = self._state["arena"][word : word + kind.itemsize // 8].view(kind, np.recarray)[0]
            self._empty = self._memory.copy()

    def _drop_views(self) -> None:
        self._state = self._cache = self._memory = None
        self._entries = self._buckets = np.empty(0)

    def copy(self) -> DatasetSnapshot:
        """Return a snapshot of the dataset. This also works right after a crash, which leaves the entry rows intact."""
        found = DatasetSnapshot(int(self.role["offset"]), locks=dict(self.locks), _values=deepcopy(self._values))
        if self._cache is not None:
            rows = self._entries[self._cache["first"] :][: self.role["touched"]]
            found.entries = np.array(rows[rows["visited"] != FREE], ENTRY)
        return found

    def copy_before(self, time_s: float) -> DatasetSnapshot:
        """Return a snapshot without the writes at or after a time.

        The entries of built-in steps have no values: one that a lost write had replaced or deleted is missing.
        """
        snapshot = self.copy()
        if self._writes is None or not len(lost := self._writes.since(time_s)):
            return snapshot
        snapshot.offset = int(lost["offset"][0])
        snapshot.entries = snapshot.entries[~np.isin(snapshot.entries["key"], lost["key"])]
        for change in reversed(self._lock_changes):
            if change.time_s < time_s:
                break
            snapshot.locks.pop(change.key, None)
            if change.previous:
                snapshot.locks[change.key] = change.previous
        if self.value_history:
            self.value_history.rewind(snapshot, time_s)
        return snapshot

    def write_log(self) -> WriteLog:
        self._writes = self._writes or WriteLog(self.role)
        return self._writes

    def before_lock_change(self, key: str, now_s: float) -> None:
        if self._writes:
            self._writes.append(now_s)
            self._lock_changes.append(_LockChange(now_s, key, self.locks.get(key)))

    def restore_snapshot(self, copy: DatasetSnapshot) -> None:
        """Replace the dataset with a snapshot."""
        self.locks, self._values = dict(copy.locks), copy._values
        self.value_history = None
        self.role["offset"] = self.role["confirmed"] = copy.offset
        self.role["touched"] = len(copy.entries)
        if self._cache is not None:
            self._rebuild_table(copy.entries)
            self._recompute_memory_use(copy.entries)

    def _rebuild_table(self, entries: np.ndarray) -> None:
        """Rebuild the recency list and hash chains of `sim.kernel.rpc.caches` from `entries`."""
        cache, count = self._cache, len(entries)
        assert cache is not None
        first, buckets = int(cache["first"]), self._buckets
        if cache["touched"]:
            buckets[first : first + cache["buckets"]] = 0
        rows = np.arange(first, first + count)
        table = self._entries[first : first + count]
        table[:] = entries
        table["older"], table["newer"], table["next"] = rows - 1, rows + 1, 0
        table["older"][:1] = table["newer"][-1:] = 0
        bucket = first + ((entries["key"] * GOLDEN >> _HALF) * np.uint64(cache["buckets"]) >> _HALF).astype(np.int64)
        order = np.argsort(bucket, kind="stable")
        follows = np.flatnonzero(np.diff(bucket[order]) == 0)
        table["next"][order[follows]] = rows[order[follows + 1]]
        used, heads = np.unique(bucket, return_index=True)
        buckets[used] = rows[heads]
        cache["touched"], cache["free"], cache["hand"], cache["held"] = count, 0, 0, entries["size"].sum()
        cache["oldest"], cache["newest"] = (first, first + count - 1) if count else (0, 0)

    def _recompute_memory_use(self, entries: np.ndarray) -> None:
        """Recompute the memory used by `entries`, as `RedisSet` would have counted it."""
        memory = self._memory
        for name in memory.dtype.names:
            memory[name] = self._empty[name]
        memory["role"] = address_in_python(self.role)
        expires = np.isfinite(entries["expires"])
        for subset, ends_s in ((entries[expires], 0.0), (entries[~expires], np.inf)):
            sizes, counts = np.unique(subset["size"], return_counts=True)
            memory["used"] += sum(
                entry_bytes_used(memory, size, ends_s) * n for size, n in zip(sizes, counts, strict=True)
            )
        memory["count"], memory["expiring"] = len(entries), expires.sum()
        for keys, table in (("count", "buckets"), ("expiring", "expiring_buckets")):
            while memory[keys] > memory[table]:
                memory["used"] += 8.0 * memory[table]
                memory[table] *= 2
