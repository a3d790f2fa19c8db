"""Count the lookups and hits of each cache by period, to find those that are still filling. This changes no result."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from typing import TYPE_CHECKING

import numpy as np

from sim.core.timer_names import timer_names
from sim.engine.observed.cache_periods import COMPONENT, HITS_BY_PERIOD, PERIODS, CachePeriods
from sim.engine.observed.journal import CACHE_FULL
from sim.engine.tables.lowered import CallEdge
from sim.kernel.state.codes import COHORT, NONE

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class CachePeriodRecorder:
    """Reads the counters of the caches at the end of each period, and logs their differences when the run ends.

    A cache whose entries do not outlive the warm-up is as full as it gets by then, and is left out.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, tables = cluster, cluster.env.tables
        plan = tables.model.run
        self._caches = defaultdict[str, dict[int, float]](dict)
        """The TTL of each edge that reads a cache, by the cache's description and the edge's row."""
        for name, row, ttl_s in _cache_reads(tables.edges):
            if ttl_s > plan.warmup_s:
                self._caches[name][row] = ttl_s
        self._totals = [np.zeros((2, len(tables.edges)), np.int64)]
        """The lookups and hits of each edge so far, at the start of each period."""
        self._edge_of: dict[int, int] = {}
        """An edge that uses each local cache, by the cache's row."""
        self._filling = dict(self._local_caches())
        """The instance and the called service of each local cache that is not yet full, by the cache's row."""
        if self._caches:
            for time_s in np.linspace(plan.warmup_s, plan.duration_s, PERIODS + 1)[1:].tolist():
                cluster.env.call_at(time_s, 0, self._read_counters)
            cluster.on_run_end.append(self._log_counts)

    def _read_counters(self) -> None:
        tables = self._cluster.env.tables
        edges = tables.state["edge"][: len(tables.edges)]
        self._totals.append(np.array([tables.state["stat"]["offered"][edges["stat"], COHORT], edges["hits"]]))
        for row, (instance, callee) in () if self._cluster.env.skipped_s else list(self._filling.items()):
            cache = tables.state["cache"][row]
            size = tables.state["edge"][self._edge_of[row]]["response_bytes"] if cache["weighs"] else 1.0
            if cache["held"] + size > cache["limit"]:
                timed_by = timer_names(instance, "cache.memory" if cache["weighs"] else "cache.entries", callee=callee)
                self._cluster.record(COMPONENT, CACHE_FULL, instance, callee, timed_by=timed_by)
                del self._filling[row]

    def _local_caches(self) -> Iterator[tuple[int, tuple[str, str]]]:
        tables = self._cluster.env.tables
        for edge_row in (row for rows in self._caches.values() for row in rows):
            edge, first = tables.edges[edge_row], int(tables.state["edge"][edge_row]["cache"])
            if first != NONE and edge.client in tables.services:
                for row, instance in enumerate(tables.services[edge.client].all_instances, first):
                    self._edge_of[row] = edge_row
                    yield row, (instance.name, edge.service)

    def _log_counts(self) -> None:
        if len(self._totals) <= PERIODS:  # the run has stopped early
            return
        by_period = np.diff(self._totals, axis=0)
        for name, ttls_s in self._caches.items():
            lookups, hits = by_period[:, :, list(ttls_s)].sum(axis=2).T.tolist()
            ttl_s = max(ttls_s.values())
            counts = CachePeriods(None if ttl_s == inf else ttl_s, lookups, hits)
            self._cluster.record(COMPONENT, HITS_BY_PERIOD, name, counts.to_json())


def _cache_reads(edges: Sequence[CallEdge]) -> Iterator[tuple[str, int, float]]:
    """Yield the description of the cache, the row and the TTL for each edge that reads one."""
    shared_ttl_s = {edge.about: edge.ttl_s for edge in edges if not edge.asks}
    for row, edge in enumerate(edges):
        if edge.asks and edge.block_bytes:
            yield f"the cached block of {edge.caller}", row, edges[edge.about].ttl_s
        elif edge.asks:
            yield f"the cache of {edges[edge.about].callee_endpoint} in {edge.service}", row, shared_ttl_s[edge.about]
        for use in edge.policy.filters.get("cache", ()):
            yield f"the cache of {edge.callee_endpoint} in {edge.caller.client}", row, use.params["ttl"] or inf
