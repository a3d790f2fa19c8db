"""Decide whether one service can model both its own work and that of a consumer or of its jobs.

All endpoints of a service have the same instances, threads, call policies and CPU share.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

import numpy as np

from sim.importers.fitting.cpu.contention import MIN_INTERVALS, earliest_intervals
from sim.importers.fitting.cpu.cpu_metrics import entry_for_part
from sim.importers.fitting.cpu.replicas import ReplicaPlacement
from sim.importers.fitting.cpu.segments import SelfTimeSegments
from sim.importers.fitting.cpu.slowdown import Intervals, SlowdownEstimator, estimate_exclusive_time_share
from sim.importers.fitting.limits.capacities import ObservedLimits
from sim.importers.fitting.limits.instances import MIN_VISITS
from sim.importers.fitting.limits.policies import infer_policies
from sim.importers.fitting.spans.recording import Recording, group_rows
from sim.importers.fitting.spans.traffic import TracedTraffic
from sim.importers.known import SystemFacts, SystemPart

LOW_CPU_SHARE = 0.1
"""A thread pool is ample if the cores would saturate first even with this CPU share of the self time."""
SIMILAR_SHARE = 0.6
"""The smallest ratio at which two CPU shares count as the same."""


class MergeConflicts:
    """Compares a service (`owner`) with the one that stands for its consumer or jobs (`name`), before any merge."""

    def __init__(
        self,
        recording: Recording,
        traffic: TracedTraffic,
        limits: ObservedLimits,
        known: SystemFacts,
        replicas: Mapping[str, ReplicaPlacement],
        process: np.ndarray,
    ) -> None:
        self.recording, self.traffic, self.limits, self.known = recording, traffic, limits, known
        self.replicas, self.process = replicas, process
        visits, (names, service_of) = recording.visits, recording.service_names_and_indices()
        self.rows = {
            names[n]: rows for (n,), rows in group_rows(service_of[visits.endpoint], among=visits.instance >= 0)
        }
        self._roles = {endpoint.service: endpoint.role for endpoint in recording.endpoints}
        self._called = {names[number] for number in np.unique(service_of[recording.attempts.callee])}
        self._segments, self._policies = SelfTimeSegments(recording), infer_policies(recording).by_call
        self._self_s = np.bincount(self._segments.visit, self._segments.intervals.duration_s, len(visits))

    def self_time_s(self, *names: str) -> float:
        """Return the total recorded self time of these services."""
        return sum(float(self._self_s[self.rows[name]].sum()) for name in names)

    def shares_processes(self, owner: str, name: str) -> bool:
        """Return whether a process runs both. Without instance ids it does, unless a manifest has a worker for it."""
        if name in self.known.parts:
            return False
        if owner in self.recording.nameless:
            return not any(part.consumer and part.name not in self.rows for part in self.known.parts.values())
        return bool(np.isin(self.process[self.rows[name]], self.process[self.rows[owner]]).any())

    def differs_in_cpu_share(self, owner: str, name: str) -> bool:
        """Return whether one of the two seems to wait where the other computes."""
        part, per_s = self._part(owner), self.traffic.scale / self.traffic.length_s
        if busy := entry_for_part(self.known.busy_cores, part):
            is_minor = self.self_time_s(name) < LOW_CPU_SHARE * self.self_time_s(owner)
            return not is_minor and busy.value < SIMILAR_SHARE * self.self_time_s(owner, name) * per_s
        cores = self._cores(owner) * self._instance_count(owner)
        if (
            len(self.rows[name]) >= MIN_VISITS
            and self.self_time_s(name) * per_s > cores > self.self_time_s(owner) * per_s
        ):
            return True
        return not self.traffic.is_sampled and self._hides_contention(owner, name)

    def settings(self, owner: str, name: str) -> Iterator[str]:
        """Yield the settings that the two cannot share."""
        scaler, count = self._part(owner).keys.get("autoscale"), self._instance_count(owner)
        if owner in self.recording.functions or (scaler and scaler.value.keys() & {"knative", "lambda"}):
            yield "autoscaling"
        is_on_fewer = self.limits.instance_count(name) < self.limits.instance_count(owner)
        if f"{owner}-slow" in self.rows or (is_on_fewer and len(self.rows[name]) >= MIN_VISITS * count):
            yield "instances"
        is_per_instance = count == self.limits.instance_count(owner)
        limited = [one for one in (owner, name) if self.limits.capacities[one].workers]
        fits_prefetch = all(
            self._roles[one] == "consumes" and one in self._called and is_per_instance for one in limited
        )
        if not fits_prefetch or (self._roles[owner] == "serves" and not self._has_ample_threads(owner, name)):
            yield "thread limits"
        if self._has_own_call_policy(owner, name) or self._has_own_call_policy(name, owner):
            yield "call policies"

    def _part(self, name: str) -> SystemPart:
        return self.known.parts.get(name, SystemPart(name, ""))

    def _cores(self, name: str) -> float:
        return float(limit.value) if (limit := self._part(name).cpu_limit) else 1.0

    def _instance_count(self, name: str) -> int:
        configured = self._part(name).keys.get("instances") if name in self.recording.nameless else None
        return int(configured.value) if configured else self.limits.instance_count(name)

    def _hides_contention(self, owner: str, name: str) -> bool:
        """Return whether the two together show a much lower CPU share than one of them alone."""
        parts = {
            one: replace(self._segments.service_intervals(one), machine=self.process[self._segments.visit[rows]])
            for one in (owner, name)
            if (rows := self._segments.rows.get(one)) is not None
        }
        slack_s = self.limits.slacks_s[owner]
        alone = [
            _cpu_share(part, slack_s, -2.0, has_worker_limit=bool(self.limits.capacities[one].workers))
            for one, part in parts.items()
            if len(part) >= MIN_INTERVALS
        ]
        return bool(alone) and _cpu_share(Intervals.concatenate([*parts.values()]), slack_s, 0.0) < SIMILAR_SHARE * max(
            alone
        )

    def _has_ample_threads(self, owner: str, name: str) -> bool:
        server, configured = self.replicas[owner].server, self._part(owner).keys.get("concurrency")
        if configured and isinstance(configured.value, dict):
            threads = configured.value["threads"]["workers"]
        elif not server.is_event_loop and (server.threads or self.replicas[owner].is_synchronous):
            threads = np.prod([fact.value for fact in (server.processes, server.threads) if fact])
        else:
            return True
        held_s = self.recording.visits.duration_s[np.append(self.rows[owner], self.rows[name])].sum()
        return bool(threads * LOW_CPU_SHARE * self.self_time_s(owner, name) >= self._cores(owner) * held_s)

    def _has_own_call_policy(self, one: str, other: str) -> bool:
        """Return whether `one` has a pool, a timeout or retries that the calls of `other` may not have."""
        for (caller, callee), theirs in self._policies.items():
            if caller != other:
                continue
            if (one, self.recording.endpoints[callee].service) in self.limits.pools:
                return True
            own = self._policies.get((one, callee))
            if own and ((own.retry and not theirs.retry) or (own.timeout_s and theirs.slowest_s > own.timeout_s)):
                return True
        return False


def _cpu_share(intervals: Intervals, slack_s: float, errors: float, *, has_worker_limit: bool = False) -> float:
    """Return the CPU share that contention for one core or one event loop shows, plus so many standard errors."""
    intervals = earliest_intervals(intervals)
    # Waiting for a worker resembles waiting for an event loop.
    serial = None if has_worker_limit else estimate_exclusive_time_share(intervals, slack_s)
    exclusive, error = serial or (0.0, 0.0)
    estimate = SlowdownEstimator(intervals).fit(1)
    return max(estimate.cpu_share_bound(errors) if estimate.is_observed else 0.0, exclusive + errors * error)
