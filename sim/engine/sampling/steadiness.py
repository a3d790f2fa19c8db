"""Judge from a running simulation how steady the system is, and so how much of the time to come may be skipped.

A sample represents a period only if the system forgets its state within the sample. So each sign of a slow process (a
backlog, high utilization, a filling cache, an autoscaler that is about to act) lowers the weight.
"""

from bisect import bisect_right
from dataclasses import dataclass

import numpy as np

from sim.engine.cluster import Cluster
from sim.engine.observed.incidents import OUT_OF_MEMORY
from sim.engine.observed.journal import RESTARTED
from sim.engine.recording.observe import MetricsObserver
from sim.kernel.state.codes import ALL, CANCELLED, OK, OUTCOMES, THREADS

MOST_WEIGHT, BUSY_WEIGHT = 20, 5
BUSY_UTILIZATION, FULL_UTILIZATION = 0.7, 0.9
BUSY_DELAY_S, FULL_DELAY_S = 0.25, 1.0
"""Above the BUSY limits the weight is at most BUSY_WEIGHT, and above the FULL limits nothing is skipped. A delay is the
mean latency of a call, endpoint or queue above its lowest so far."""
FEWEST_REQUESTS = 20
"""Fewer requests than this give no mean latency, and are no backlog."""
MOST_REJECTED, MOST_ERRORS, FEWEST_FAILURES = 0.01, 0.1, 5
"""The shares of a call's attempts that may time out or be rejected, and that may return an error, when steady."""
CALM_CHECKS = 2
"""The number of consecutive checks without a sign of change after which a system counts as steady."""
CACHE_GROWTH = 1.05
"""A cache is still filling if it grew by more than this factor in the second half of the time since the last event."""
MOST_LAG_S = 1800.0
"""The longest time of the scenario over which the lifetime of a cache entry may be stretched."""
AFTER_FAULT_S, AFTER_PERMANENT_CRASH_S = 300.0, 900.0
"""The time that is simulated in full after a fault or rollout has ended, and after a crash that never ends."""
ERROR = OUTCOMES.index("error")


@dataclass(frozen=True)
class _Snapshot:
    """The unweighted counters at one check."""

    time_s: float
    scenario_time_s: float
    outcomes: np.ndarray
    """Shape (statistics rows, outcomes)."""
    latency_s: np.ndarray
    attempts: np.ndarray
    """Shape (edges, outcomes)."""
    areas: dict[str, np.ndarray]


class SteadinessMonitor:
    """Compares the system's counters between checks, which come about every half a minute of simulated time."""

    def __init__(self, cluster: Cluster, observer: MetricsObserver) -> None:
        self._cluster, self._observer, self._env = cluster, observer, cluster.env
        tables = self._env.tables
        self._stats = tables.state["stat"][: len(tables.endpoint_rows) + len(tables.edges)]
        self._edges = tables.state["edge"][: len(tables.edges)]
        self._snapshots = [self._take_snapshot()]
        self._lowest_latency_s = np.full(len(self._stats), np.inf)
        self._journal_length, self._calm_checks, self._has_crashed = 0, 0, False
        self._cache_sizes: list[tuple[float, np.ndarray]] = []
        """The time of each check since the last control-plane event, with the size of each cache."""
        self._crashes = {fault.name for fault in tables.model.faults if fault.takes_down}
        self._delay_s = self._utilization = self.rate_per_s = 0.0
        self.measured_at_s = 0.0
        """The scenario's time in the middle of the last two checks' interval, to which the utilization refers."""

    def check(self) -> None:
        """Examine the time since the previous check."""
        self._snapshots = [*self._snapshots[-2:], self._take_snapshot()]
        first, before, now = self._snapshots[0], *self._snapshots[-2:]
        self._delay_s, self._utilization = self._longest_delay_s(before, now), self._highest_utilization(first, now)
        self.measured_at_s = 0.5 * (first.scenario_time_s + now.scenario_time_s)
        ended = (now.outcomes - before.outcomes)[self._observer.roots[:, 1]].sum()
        self.rate_per_s = float(ended) / (now.time_s - before.time_s)
        signs = self._has_new_events(), self._has_filling_cache(), _has_failures(now.attempts - before.attempts)
        self._calm_checks = 0 if any(signs) or self._delay_s > FULL_DELAY_S else self._calm_checks + 1

    def highest_weight(self, load_growth: float) -> int:
        """Return the highest weight that the system's state allows, if the load may grow by this factor."""
        utilization = self._utilization * load_growth
        is_settled = all(getattr(component, "is_settled", True) for component in self._cluster.components.values())
        if self._calm_checks < CALM_CHECKS or self._has_crashed or self._is_disturbed() or not is_settled:
            return 1
        if utilization > FULL_UTILIZATION:
            return 1
        weight = BUSY_WEIGHT if utilization > BUSY_UTILIZATION or self._delay_s > BUSY_DELAY_S else MOST_WEIGHT
        ttls_s = self._cache_ttls_s()
        return max(int(min(weight, MOST_LAG_S / ttls_s[np.isfinite(ttls_s)].max(initial=1.0))), 1)

    def _take_snapshot(self) -> _Snapshot:
        totals, env = self._observer.read_totals(), self._env
        latency_s, attempts = self._stats["flow_total"].copy(), self._edges["attempt"].copy()
        return _Snapshot(env.now, env.scenario_time_s, totals.flow["outcome"], latency_s, attempts, totals.areas)

    def _longest_delay_s(self, before: _Snapshot, now: _Snapshot) -> float:
        """Return the longest delay of any call, endpoint or queue. Unfinished requests count by Little's law."""
        ended = now.outcomes - before.outcomes
        is_known = ended[:, OK] >= FEWEST_REQUESTS
        latency_s = np.where(is_known, (now.latency_s - before.latency_s) / np.maximum(ended[:, OK], 1), np.nan)
        self._lowest_latency_s = np.fmin(self._lowest_latency_s, latency_s)
        backlog = self._stats["offered"][:, ALL] - now.outcomes.sum(axis=1) - FEWEST_REQUESTS
        backlog_s = 0.5 * backlog * (now.time_s - before.time_s) / np.maximum(ended.sum(axis=1), 1)  # half is noise
        usual_s = np.where(np.isfinite(self._lowest_latency_s), self._lowest_latency_s, 0.0)
        return float((np.fmax(latency_s, backlog_s) - usual_s).max(initial=0.0))

    def _highest_utilization(self, before: _Snapshot, now: _Snapshot) -> float:
        """Return the highest utilization of any CPU, thread pool, worker pool or link. Disks are left to the delays,
        because a log with group commit is always busy."""
        places = len(self._observer.place_groupings[0][0].group)
        mean = {
            name: (now.areas[name][:places] - before.areas[name][:places]) / (now.time_s - before.time_s)
            for name in ("in_system", "queue", "busy")
        }
        found = [
            (grouping.sum_by_scope(mean["busy"]) / capacity).max(initial=0.0)
            for grouping, capacity in self._observer.place_groupings
            if grouping.kind not in ("queue", "disk")
        ]
        instances = self._env.tables.state["instance"][: len(self._env.tables.instance_row)]
        pools = np.flatnonzero((instances["model"] == THREADS) & (instances["workers"] > 0))
        found.append(((mean["in_system"] - mean["queue"])[pools] / instances["workers"][pools]).max(initial=0.0))
        return float(max(found))

    def _has_new_events(self) -> bool:
        """Return whether the control plane has acted. Once a process has died on its own, nothing more is skipped,
        because a sample would miss most of the later deaths."""
        journal = self._cluster.journal
        events = [entry for entry in journal[self._journal_length :] if entry.component != "limits"]
        self._journal_length = len(journal)
        if not self._is_disturbed():
            self._has_crashed |= any(entry.event == RESTARTED for entry in events)
        self._has_crashed |= any(name.endswith(OUT_OF_MEMORY) for name, _, _ in self._cluster.episodes)
        if events:
            self._cache_sizes.clear()
        return bool(events)

    def _is_disturbed(self) -> bool:
        """Return whether a fault or rollout is in progress or has just ended."""
        now_s = self._env.now
        return any(
            now_s < start_s + AFTER_PERMANENT_CRASH_S
            if end_s == np.inf and name in self._crashes
            else now_s < end_s + AFTER_FAULT_S
            for name, start_s, end_s in self._cluster.episodes
        )

    def _cache_ttls_s(self) -> np.ndarray:
        """Return the lifetime of each cache's entries. In a shared cache it is set by the calls that write them."""
        state = self._env.tables.state
        own_s, written_s = state["cache"]["ttl"][: int(state["caches"])], self._edges["ttl"]
        written_s = written_s[np.isfinite(written_s) & (written_s > 0.0)]
        return np.where(np.isfinite(own_s), own_s, written_s.max() if len(written_s) else np.inf)

    def _has_filling_cache(self) -> bool:
        state, now_s = self._env.tables.state, self._env.now
        self._cache_sizes.append((now_s, state["cache"]["held"][: int(state["caches"])].copy()))
        (first_s, _), (_, sizes) = self._cache_sizes[0], self._cache_sizes[-1]
        middle = bisect_right(self._cache_sizes, 0.5 * (first_s + now_s), key=lambda entry: entry[0]) - 1
        has_grown = sizes > CACHE_GROWTH * self._cache_sizes[middle][1]
        return bool((has_grown & (now_s - first_s < self._cache_ttls_s())).any())


def _has_failures(attempts: np.ndarray) -> bool:
    """Return whether too many attempts of some call failed; `attempts` has the shape (edges, outcomes)."""
    total, errors = attempts.sum(axis=1), attempts[:, ERROR]
    rejected = total - errors - attempts[:, OK] - attempts[:, CANCELLED]
    limits = (rejected, MOST_REJECTED), (errors, MOST_ERRORS)
    return any((failed > np.maximum(share * total, FEWEST_FAILURES)).any() for failed, share in limits)
