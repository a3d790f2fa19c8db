"""Find where requests waited for a thread of a service, or for a connection pool of its callers.

Waits that a limit explains are subtracted from the recording, because the simulation reproduces them.
"""

from collections.abc import Callable, Container
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.importers.fitting.limits import limits
from sim.importers.fitting.limits.capacities import MIN_STARTS, ObservedCapacity, ObservedLimits
from sim.importers.fitting.limits.instances import count_instances
from sim.importers.fitting.limits.limits import DetectedLimit, Parts
from sim.importers.fitting.limits.pools import find_pools, gaps_before_attempts
from sim.importers.fitting.spans import clocks
from sim.importers.fitting.spans.recording import Recording, group_rows, rows_by_group

MIN_IMPROVEMENT = 1.15
"""Factor by which callers' pools must explain more waiting than the server's threads in order to be preferred."""


def find_limits(
    recording: Recording, length_s: float, is_sampled: bool, event_loops: Container[str] = ()
) -> ObservedLimits:
    """Find concurrency limits and subtract their queueing time from the recording. Sampled traces show no concurrency.

    `event_loops` are services without threads: their requests wait for the loop, which looks like a single worker.
    """
    return _LimitSearch(recording, length_s).find_observed_limits(is_sampled, event_loops)


def time_outside_server_s(recording: Recording) -> np.ndarray:
    """Return how much longer each call attempt took at the client than at the server. Clock skew does not affect this.

    The result is NaN if there is no visit, or if the caller gave up before its end.
    """
    attempts, visits = recording.attempts, recording.visits
    more_s = attempts.duration_s - visits.duration_s[attempts.served]
    is_known = (attempts.served >= 0) & ~(attempts.failed & ~visits.failed[attempts.served]) & (more_s > -1e-3)
    return np.where(is_known & (visits.instance[attempts.served] >= 0), np.maximum(more_s, 0.0), np.nan)


class _ConnectionPool(NamedTuple):
    """A connection pool whose waiting time is included in the caller's spans."""

    caller: int
    calls: np.ndarray
    limit: DetectedLimit
    is_per_server: bool


class _LimitSearch:
    def __init__(self, recording: Recording, length_s: float) -> None:
        self.recording, self.length_s, self.found = recording, length_s, ObservedLimits(length_s)
        self.names, self.service_of = recording.service_names_and_indices()
        visits, attempts = recording.visits, recording.attempts
        self.excess_s = time_outside_server_s(recording)
        """For each attempt, its time outside the server beyond that of the fastest attempts of its kind."""
        for _, rows in group_rows(visits.endpoint[attempts.visit], attempts.callee, among=~np.isnan(self.excess_s)):
            self.excess_s[rows] -= np.quantile(self.excess_s[rows], 0.1) if self.excess_s[rows].any() else np.nan
        self.made_by = np.full(len(visits) + 1, -1)
        self.made_by[attempts.served] = np.arange(len(attempts))
        self.into: dict[int, list[tuple[int, np.ndarray]]] = {}
        """The callers of each service, each with its attempts."""
        is_call = np.array([endpoint.role != "consumes" for endpoint in recording.endpoints])[attempts.callee] & (
            attempts.visit >= 0
        )
        ends = self.service_of[visits.endpoint[attempts.visit]], self.service_of[attempts.callee]
        for (caller, callee), rows in group_rows(*ends, among=is_call):
            self.into.setdefault(callee, []).append((caller, rows))
        self.slacks_s = dict.fromkeys(self.names, clocks.FINE_S)
        """The resolution of the clocks that timed each service's spans, in seconds."""
        for (service,), rows in group_rows(self.service_of[visits.endpoint], among=visits.instance >= 0):
            self.slacks_s[self.names[service]] = clocks.clock_resolution_s(visits.start_s[rows])
        for service, callers in self.into.items():
            if self._is_callee_untraced(callers[0][1]):
                self.slacks_s[self.names[service]] = max(self.slacks_s[self.names[caller]] for caller, _ in callers)
        self.slack_s = clocks.FINE_S
        """The clock resolution of the service that is being searched."""

    def find_observed_limits(self, is_sampled: bool, event_loops: Container[str]) -> ObservedLimits:
        recording, visits = self.recording, self.recording.visits
        served = dict(group_rows(self.service_of[visits.endpoint], among=visits.instance >= 0))
        for (service,), rows in served.items():
            count = count_instances(recording, [rows[part] for part in rows_by_group(visits.instance[rows])])
            self.found.capacities[self.names[service]] = ObservedCapacity(count, 0, 0.0)
        callers = {caller for incoming in self.into.values() for caller, _ in incoming}
        for (service,), rows in served.items():
            parts, capacity = rows_by_group(visits.instance[rows]), self.found.capacities[self.names[service]]
            role = recording.endpoints[visits.endpoint[rows[0]]].role
            self.slack_s = self.slacks_s[self.names[service]]
            if not is_sampled and role != "job" and self.names[service] not in event_loops:
                is_found = role != "untraced" and self._search_before_spans(service, rows, parts, capacity)
                if not is_found and role != "consumes" and service not in callers:
                    self._search_inside_spans(service, rows, parts, capacity)
            capacity.most = int(
                limits.concurrency_at_starts(visits.start_s[rows], visits.end_s[rows], parts, self.slack_s)[0].max()
            )
            capacity.mean = float((visits.duration_s[rows] + capacity.lag_s).sum()) / self.length_s / capacity.instances
        if not is_sampled:
            find_pools(recording, self.found, self.slacks_s)
        self.found.slacks_s = self.slacks_s
        return self.found

    def _search_before_spans(self, service: int, rows: np.ndarray, parts: Parts, capacity: ObservedCapacity) -> bool:
        """Search for a thread or connection limit for which requests queue before their server span starts. Return
        whether one was found."""
        visits, excess_s = self.recording.visits, np.append(self.excess_s, np.nan)[self.made_by[rows]]
        times, gap_s = (visits.start_s[rows], visits.end_s[rows]), np.maximum(np.nan_to_num(excess_s), 0.0)
        is_unknown = np.isnan(excess_s)
        limit = _keep_limit_if_waits_significant(
            limits.limit_from_delayed_starts(*times, gap_s, 1 * is_unknown, parts, self.slack_s), gap_s
        )
        if pools := self._detect_pools(service, self._detect_connection_limit, limit):
            for pool in pools:
                visits.waited_s[self.recording.attempts.served[pool.calls]] = pool.limit.waited_s
                self._add_pool(service, pool)
            return True
        if limit is None and np.mean(is_unknown & (self.made_by[rows] >= 0)) > 0.5:
            limit = self._detect_limit_without_client_spans(rows, parts)
        if (
            limit is None
            and is_unknown.mean() > 0.2
            and (limit := limits.limit_from_immediate_starts(*times, parts, self.slack_s))
        ):
            is_served = self.recording.endpoints[visits.endpoint[rows[0]]].role == "serves"
            capacity.is_always_full = is_served and limit.waits > 0.9 * len(rows)
        if limit is not None and not capacity.is_always_full:
            capacity.workers, capacity.waits, capacity.lag_s = limit.size, limit.waits, limit.lag_s
            visits.waited_s[rows] = limit.waited_s
        return limit is not None

    @cached_property
    def _gaps_before_attempts(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        return gaps_before_attempts(self.recording)

    def _detect_limit_without_client_spans(self, rows: np.ndarray, parts: Parts) -> DetectedLimit | None:
        """Detect a server's thread limit if its callers write no client spans. The wait for a thread then looks like
        the caller's self time, and is moved into the call."""
        visits, calls = self.recording.visits, self.made_by[rows]
        gap_s, kind = (np.where(calls >= 0, column[calls], 0) for column in self._gaps_before_attempts[:2])
        if limit := limits.limit_from_delayed_starts(
            visits.start_s[rows], visits.end_s[rows], gap_s, kind, parts, self.slack_s
        ):
            self.recording.attempts.start_s[calls[calls >= 0]] -= limit.waited_s[calls >= 0]
        return limit

    def _detect_connection_limit(self, calls: np.ndarray, parts: Parts) -> DetectedLimit | None:
        attempts, excess_s = self.recording.attempts, self.excess_s[calls]
        gap_s = np.maximum(excess_s, 0.0)
        slack_s = max(
            clocks.clock_resolution_s(attempts.start_s[calls]),
            2.0 * float(np.abs(np.quantile(excess_s, [0.01, 0.3])).max()),
        )
        times = attempts.start_s[calls] + gap_s, attempts.end_s[calls]
        return _keep_limit_if_waits_significant(
            limits.limit_from_delayed_starts(*times, gap_s, 0 * calls, parts, slack_s), gap_s
        )

    def _search_inside_spans(self, service: int, rows: np.ndarray, parts: Parts, capacity: ObservedCapacity) -> None:
        """Search for queueing within the spans of a service that calls no other. If the service is untraced, the waits
        may be for its callers' connection pools."""
        visits, served = self.recording.visits, self.recording.attempts.served

        def search(rows: np.ndarray, parts: Parts) -> DetectedLimit | None:
            times = visits.start_s[rows], visits.end_s[rows]
            return limits.limit_from_queueing(*times, visits.endpoint[rows], parts, self.slack_s)

        def take_out(rows: np.ndarray, limit: DetectedLimit) -> None:
            visits.waited_s[rows] = limit.waited_s
            visits.start_s[rows] += limit.waited_s

        limit, pools = search(rows, parts), []
        if self.recording.endpoints[visits.endpoint[rows[0]]].role == "untraced":
            pools = self._detect_pools(service, lambda calls, parts: search(served[calls], parts), limit)
        for pool in pools:
            take_out(served[pool.calls], pool.limit)
            self._add_pool(service, pool)
        if limit is not None and not pools:
            take_out(rows, limit)
            capacity.workers, capacity.waits, capacity.is_inside = limit.size, limit.waits, True
            capacity.lag_s = limit.lag_s if service in self.into else 0.0

    def _detect_pools(
        self, service: int, search: Callable[[np.ndarray, Parts], DetectedLimit | None], threads: DetectedLimit | None
    ) -> list[_ConnectionPool]:
        """Return the connection pool of each caller (shared, or per server), or an empty list if the server's thread
        limit explains as much of the queueing."""
        visits, attempts, found = self.recording.visits, self.recording.attempts, []
        for caller, calls in self.into.get(service, ()):
            calls = calls[~np.isnan(self.excess_s[calls]) | self._is_callee_untraced(calls)]
            ends, best = (visits.instance[attempts.visit[calls]], visits.instance[attempts.served[calls]]), None
            for count in range(1, 2 + bool(np.ptp(ends[1]))) if len(calls) >= MIN_STARTS else ():
                limit = search(calls, rows_by_group(*ends[:count]))
                if limit and limit.explains > (MIN_IMPROVEMENT * best.limit.explains if best else 0.0):
                    best = _ConnectionPool(caller, calls, limit, count == 2)
            found += [best] if best else []
        return (
            found
            if sum(pool.limit.explains for pool in found) > (MIN_IMPROVEMENT * threads.explains if threads else 0.0)
            else []
        )

    def _is_callee_untraced(self, calls: np.ndarray) -> bool:
        return self.recording.endpoints[int(self.recording.attempts.callee[calls[0]])].role == "untraced"

    def _add_pool(self, service: int, pool: _ConnectionPool) -> None:
        held_s = float(self.recording.visits.duration_s[self.recording.attempts.served[pool.calls]].sum())
        self.found.add_pool(self.names[pool.caller], self.names[service], pool.limit, held_s, pool.is_per_server)


def _keep_limit_if_waits_significant(limit: DetectedLimit | None, gap_s: np.ndarray) -> DetectedLimit | None:
    """Return a detected concurrency limit only if the waits for it exceed nearly all other gaps before requests, and
    else None. A slow response path also looks like such a wait."""
    if limit is None or not (waited := limit.waited_s > 0.0).any():
        return None
    is_longer = np.median(gap_s[waited]) > np.quantile(gap_s[~waited], 0.9) if not waited.all() else True
    return limit if is_longer else None
