"""Count a store's stale reads by traffic class, and log the counts when the run ends."""

from typing import TYPE_CHECKING

import numpy as np

from sim.engine.observed.stale_reads import STALE_READS, ReadCounts
from sim.engine.tables.devices import check_table_capacity
from sim.kernel.state.tables import annex
from sim.kernel.state.version_tables import COLUMNS, READS, UNCHECKED_HITS, WRITES

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class StaleReadLog:
    """The counts of one store, for the measured interval and for each interval that a claim names.

    They include the cache hits on the store's data (`sim.kernel.rpc.versions`). Without `is_checked` they stay 0.
    """

    def __init__(self, cluster: Cluster, store: str, *, is_checked: bool = True) -> None:
        self._cluster, self._store = cluster, store
        model, state = cluster.env.tables.model, cluster.env.tables.state
        self.number, size = int(state["versioned_stores"]), len(model.client_groups) * COLUMNS
        """The store's number in the kernel."""
        check_table_capacity("read_counts", (self.number + 1) * size)
        state["versioned_stores"], state["client_groups"] = self.number + 1, len(model.client_groups)
        state["carries_versions"] |= is_checked and state["caches"] > 0
        state["has_payloads"] |= is_checked  # they tell to which flow a read belongs
        self._intervals = dict.fromkeys([(model.run.warmup_s, model.run.duration_s), *model.run.spans])
        self._counters = slice(self.number * size, (self.number + 1) * size)
        self._counts_at: dict[float, np.ndarray] = {}
        for time_s in sorted({time_s for interval in self._intervals for time_s in interval}):
            cluster.env.call_at(time_s, 0, self._take_snapshot, time_s)
        cluster.on_run_end += [self._log_example, self._log_counts]

    @property
    def _counts(self) -> np.ndarray:
        """The store's part of the kernel's counters: int64 (client groups, COLUMNS)."""
        counters: np.ndarray = self._cluster.env.tables.state["read_counts"][self._counters]
        return counters.reshape(-1, COLUMNS)

    def _take_snapshot(self, time_s: float) -> None:
        self._counts_at[time_s] = self._counts.copy()

    def _log_example(self) -> None:
        """Log the latest stale cache hit, and what led to it."""
        store, written_s, stored_s, hit_s = annex(self._cluster.env.tables.state)["stale_hit"][0].item()
        if hit_s and store == self.number:
            for event, time_s in (("overwritten", written_s), ("stale_stored", stored_s), ("stale_hit", hit_s)):
                if time_s >= written_s:
                    self._cluster.record(self._store, event, self._store, at_s=time_s)

    def _log_counts(self) -> None:
        model, totals = self._cluster.env.tables.model, self._counts
        groups = [np.array([of == number for _, of in model.client_groups]) for number in range(len(model.sources))]
        shares_keys = self._readers_and_writers_have_keys()
        for from_s, to_s in self._intervals:
            counts = self._counts_at.get(to_s, totals) - self._counts_at.get(from_s, totals)
            for source, own in zip(model.sources, groups, strict=True):
                logged = ReadCounts(from_s, to_s, *counts[own, :WRITES].sum(axis=0).tolist())
                if not shares_keys and totals[:, WRITES].any() and not totals[own, WRITES].any():
                    unchecked_hits = int(counts[own, UNCHECKED_HITS].sum())
                    logged = ReadCounts(from_s, to_s, 0, 0, 0, 0, 0, unchecked_hits, unmatched_reads=logged.reads)
                self._cluster.record(self._store, STALE_READS, source.name, logged.to_json())

    def _readers_and_writers_have_keys(self) -> bool:
        """Return whether traffic with keys has both read and written. If not, no request can miss another's write."""
        model, processes = self._cluster.env.tables.model, self._cluster.components.get("processes")
        is_given = processes is not None and (
            processes.network.keys.has_found_any or self._store in processes.network.commands.stores
        )
        keyed = self._counts[[is_given or model.sources[number].has_keys for _, number in model.client_groups]]
        return bool(keyed[:, READS].any() and keyed[:, WRITES].any())
