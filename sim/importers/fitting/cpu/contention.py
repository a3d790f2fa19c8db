"""Measure CPU demand in complete traces, by how much requests slow each other, and remove that slowdown from the times.

1. Self time shows which share of it needs a core, on how many cores, and which services share them.
2. A request that gets its response while the CPU is busy waits inside its client span. That wait is removed.
3. What remains of calls to a server without spans is analysed like self time, for that server's cores.
4. Client libraries and the server's own parsing use CPU outside of self time. The slowdown of whole requests has it.
"""

import math
from collections.abc import Container, Mapping
from dataclasses import dataclass, replace
from itertools import combinations

import numpy as np

from sim.importers.fitting.cpu.segments import SelfTimeSegments
from sim.importers.fitting.cpu.slowdown import (
    CORES,
    MIN_OVERLAPS,
    SIGNIFICANT,
    ConcurrencyTimeline,
    Intervals,
    SlowdownEstimate,
    SlowdownEstimator,
    competing_intervals_at_start,
    estimate_exclusive_time_share,
    regress_delay_shares,
    relative_speeds,
)
from sim.importers.fitting.limits.limits import concurrency_at_starts
from sim.importers.fitting.spans.recording import Recording, rows_by_group
from sim.importers.known import ServerRuntime, SystemPart

MIN_INTERVALS, MAX_INTERVALS, MAX_PAIRED_INTERVALS = 50, 30_000, 8000
SHARED_BY_PROCESSES, SHARED_BY_SERVICES, SHARED_WITH_STORE = 0.08, 0.4, 0.6
"""Fraction of the slowdown of a single shared core that must be observed to conclude that cores are shared: between
processes, between services, and with a database. A database needs the most evidence, because its client spans also
contain CPU time of the caller."""
MISFIT = 25.0
"""Chi-square margin by which shared cores may fit two services worse than separate cores."""
EXCLUSIVE = 0.5
"""Minimum share of self time that must run without overlap to indicate an event loop or interpreter lock. A smaller
share may be the effect of a worker pool."""
BRIEF_S = 0.003
"""Duration in seconds below which a call consists largely of the caller's own CPU time, in the client library and the
kernel."""
MAX_PAIRED = 6
"""Maximum number of services that are tested for sharing a machine; those with the most self time are chosen."""
OUTSIDE_SHARE, CPU_PER_CALL_S, PRIOR_ERROR = 0.08, 3e-4, 0.25
"""Prior for the CPU time that a request uses outside its traced self time: the fraction for an interpreted server's own
code, the seconds per call for a database client, and the relative error of their sum."""


@dataclass(frozen=True)
class CpuContentionEstimate:
    """The CPU demand of one service, estimated from complete traces. Times are means per request."""

    cpu_s: float
    error_s: float
    """The standard error of `cpu_s`."""
    is_observed: bool
    """Whether requests did slow each other. Otherwise `evidence` only bounds the CPU share."""
    candidates: tuple[SlowdownEstimate, ...]
    """The CPU slowdown estimate for each number of cores that fits the traces, the most plausible first."""
    evidence: SlowdownEstimator | None
    """The estimator that measured how much concurrent requests slow each other. It is None for a database that is less
    busy than the service that calls it, if the slowdowns of the two cannot be told apart."""
    is_per_process: bool = False
    """Whether the cores are counted per process, because the processes did not slow each other."""
    machine: tuple[str, ...] = ()
    """The services that share these cores, if several services or replicas do."""


def mutual_slowdown_estimate(one: Intervals, other: Intervals) -> tuple[float, float]:
    """Return how much `other` slows `one`, beyond what `one` slows itself, and the standard error.

    It is 1 if both only compute and share one core, and 0 if they share nothing.
    """
    until_s = min(earliest_intervals(part, MAX_PAIRED_INTERVALS).start_s.max(initial=0.0) for part in (one, other))
    one, other = (part.select_rows(part.start_s <= until_s).on_one_machine() for part in (one, other))
    if min(len(one), len(other)) < MIN_INTERVALS:
        return 0.0, math.inf
    alone_s = ConcurrencyTimeline(one).integrate(one, relative_speeds(1.0, 1))
    together_s = ConcurrencyTimeline(Intervals.concatenate([one, other])).integrate(one, relative_speeds(1.0, 1))
    rivals = competing_intervals_at_start(one, one), competing_intervals_at_start(one, other)
    if np.count_nonzero(rivals[1]) < MIN_OVERLAPS:
        return 0.0, math.inf
    shares, errors = regress_delay_shares(one, (one.duration_s - alone_s, alone_s - together_s), rivals)
    return float(shares[1]), float(errors[1])


def shares_cores(one: Intervals, other: Intervals, least: float = SHARED_BY_PROCESSES) -> bool:
    """Return whether two sets of traced work intervals slow each other by at least `least`, which indicates that they
    share CPU cores."""
    estimates = np.array([mutual_slowdown_estimate(one, other), mutual_slowdown_estimate(other, one)])
    shares, errors = estimates.T
    if not np.isfinite(errors).any() or (shares + 2.0 * errors < least / 2.0).any():
        return False
    share, error = float(np.average(shares, weights=errors**-2.0)), float(np.sum(errors**-2.0)) ** -0.5
    return share >= max(least, SIGNIFICANT * error)


def _are_calls_mostly_brief(calls: Intervals) -> bool:
    """Return whether most of the calls' time is in kinds of calls that are brief when nothing delays them."""
    usual_s = np.array([(np.quantile(calls.duration_s[rows], 0.25), len(rows)) for rows in rows_by_group(calls.kind)])
    return bool(np.average(usual_s[:, 0], weights=usual_s[:, 0] * usual_s[:, 1] + 1e-12) < BRIEF_S)


def earliest_intervals(intervals: Intervals, most: int = MAX_INTERVALS) -> Intervals:
    """Return at most `most` intervals, the earliest ones."""
    if len(intervals) <= most:
        return intervals
    return intervals.select_rows(intervals.start_s < np.partition(intervals.start_s, most)[most])


class ContentionAnalysis:
    """Estimates CPU demand from contention. `found` has the result per service, `lost_s` the time each visit lost to
    it.

    Args:
        process: the process of each visit that a service traced itself.
        hosts: the machine of each service, where the traces name one.
        servers: the runtime of each traced service.
        skipped: services whose spans do not show which of them ran concurrently.
        parts: the services as described by manifests, for their cores.
    """

    def __init__(
        self,
        recording: Recording,
        segments: SelfTimeSegments,
        process: np.ndarray,
        slacks_s: Mapping[str, float],
        hosts: Mapping[str, str],
        servers: Mapping[str, ServerRuntime],
        skipped: Container[str],
        parts: Mapping[str, SystemPart],
    ) -> None:
        self.recording, self.segments, self.process = recording, segments, process
        self.slacks_s, self.hosts, self.servers = slacks_s, hosts, servers
        self.limits = {name: limit.value for name, part in parts.items() if (limit := part.cpu_limit)}
        self.event_loops = {name for name, server in servers.items() if server.is_event_loop}
        self.interpreted = {name for name, server in servers.items() if server.is_interpreted}
        self.pinned = {name: part.host for name, part in parts.items() if part.host and part.host.cores}
        self.limited = {name for name, part in parts.items() if "cores" in part.keys or name in self.pinned}
        self.found: dict[str, CpuContentionEstimate] = {}
        self.lost_s = np.zeros(len(recording.visits))
        self.roles = {endpoint.service: endpoint.role for endpoint in recording.endpoints}
        self.caller = np.full(len(recording.visits), -1)
        is_served = recording.attempts.served >= 0
        self.caller[recording.attempts.served[is_served]] = recording.attempts.visit[is_served]
        names = [name for name, rows in segments.rows.items() if len(rows) >= MIN_INTERVALS and name not in skipped]
        self.intervals = {name: segments.service_intervals(name) for name in names if self.roles[name] != "pool"}
        self.visits = {name: len(np.unique(segments.visit[segments.rows[name]])) for name in self.intervals}
        self.confounded: set[str] = set()
        machines = self._group_by_machine()
        traced = [machine for machine in machines if any(self.roles[name] != "untraced" for name in machine)]
        recorded = dict(self.intervals)
        for machine in traced:
            self._estimate_machine_cpu(machine)
            self._remove_cpu_waits_from_calls(machine)
        for machine in (machine for machine in machines if machine not in traced):
            self._estimate_machine_cpu(machine)
        for machine in traced:
            self._add_cpu_outside_self_time(machine, recorded)

    def _group_by_machine(self) -> list[tuple[str, ...]]:
        """Group the services that share cores."""
        busy_s = {name: float(intervals.duration_s.sum()) for name, intervals in self.intervals.items()}
        stores = [
            name
            for name in busy_s
            if name in self.recording.stores and not _are_calls_mostly_brief(self.intervals[name])
        ]
        names = [name for name in busy_s if self.roles[name] != "untraced" or name in stores]
        names = [name for name in names if self.hosts.get(name) or not np.ptp(self.intervals[name].machine)]
        names = sorted(names, key=busy_s.__getitem__, reverse=True)[:MAX_PAIRED]
        machine: dict[str, tuple[str, ...]] = {name: (name,) for name in self.intervals}
        for host in set(self.pinned.values()):
            members = tuple(name for name in self.intervals if self.pinned.get(name) == host)
            machine |= dict.fromkeys(members, members)
        for pair in (pair for pair in combinations(names, 2) if not self.pinned.keys() >= set(pair)):
            hosts = {self.hosts.get(name, "") for name in pair} - {""}
            is_elsewhere = len(hosts) > 1 and not all(self._is_container(name) for name in pair)
            if not is_elsewhere and machine[pair[0]] != machine[pair[1]] and self._share_machine(*pair):
                joined = machine[pair[0]] + machine[pair[1]]
                machine |= dict.fromkeys(joined, joined)
        return list(dict.fromkeys(machine.values()))

    def _is_container(self, name: str) -> bool:
        """Return whether the service's host name is that of a container, which says nothing about the machine."""
        return len(self.hosts[name]) in (12, 64) and all(char in "0123456789abcdef" for char in self.hosts[name])

    def _share_machine(self, *pair: str) -> bool:
        untraced = [name for name in pair if self.roles[name] == "untraced"]
        if len(untraced) == 2 or (untraced and self.limited.issuperset(pair)):
            return False
        parts = [self.intervals[name].on_one_machine() for name in pair]
        if not shares_cores(parts[0], parts[1], SHARED_WITH_STORE if untraced else SHARED_BY_SERVICES):
            return False
        # Self time can also hide short waits for the other one, such as an untraced ROLLBACK. Then one queue for both
        # explains the times much worse than two.
        together, *apart = (
            SlowdownEstimator(earliest_intervals(part)).plausible_estimates(CORES[-1])[0]
            for part in (Intervals.concatenate(parts), *parts)
        )
        return together.misfit <= sum(estimate.misfit for estimate in apart) + MISFIT

    def _competing_intervals(self, machine: tuple[str, ...]) -> tuple[Intervals, bool, bool]:
        """Return the work intervals of the services on one machine, numbered by the process or machine in which they
        compete for CPU.

        Also return whether they compete per process, and whether several services or replicas compete.
        """
        if len(machine) > 1:
            return Intervals.concatenate([self.intervals[name].on_one_machine() for name in machine]), False, True
        name, intervals = machine[0], self.intervals[machine[0]]
        if self.roles[name] == "untraced":
            return intervals, False, False
        process = self.process[self.segments.visit[self.segments.rows[name]]]
        numbers, replicas = np.unique(process, return_inverse=True)[1], len(np.unique(intervals.machine))
        if not numbers.any():
            return intervals, False, False
        if replicas > 1 and not self.hosts.get(name) and replicas > numbers.max():
            return intervals, False, False
        if replicas == 1 or self.hosts.get(name):
            if shares_cores(intervals.select_rows(numbers % 2 == 0), intervals.select_rows(numbers % 2 == 1)):
                return intervals.on_one_machine(), False, replicas > 1
            return replace(intervals, machine=process), replicas <= int(numbers.max()), False
        return intervals, False, False

    def _estimate_machine_cpu(self, machine: tuple[str, ...]) -> None:
        intervals, is_per_process, is_shared = self._competing_intervals(machine)
        if machine[0] in self.confounded:
            self.found[machine[0]] = CpuContentionEstimate(0.0, 0.0, False, (), None)
            return
        evidence = SlowdownEstimator(earliest_intervals(intervals))
        configured, most = self._machine_cores(machine, is_per_process, is_shared)
        candidates = evidence.plausible_estimates(most)
        candidates = [estimate for estimate in candidates if estimate.cores == configured] or candidates
        best, work_s = candidates[0], intervals.duration_s
        if best.is_observed:
            work_s = ConcurrencyTimeline(intervals).integrate(intervals, relative_speeds(best.cpu_share, best.cores))
        edges = np.cumsum([len(self.intervals[name]) for name in machine])[:-1]
        for name, rows in zip(machine, np.split(np.arange(len(intervals)), edges), strict=True):
            visit = self.segments.visit[self.segments.rows[name]]
            self.lost_s += np.bincount(visit, intervals.duration_s[rows] - work_s[rows], len(self.lost_s))
            share, error = best.cpu_share, (best.cpu_share_bound(1.0) - best.cpu_share_bound(-1.0)) / 2.0
            exclusive = self._exclusive_time_share(name, earliest_intervals(intervals.select_rows(rows)), best)
            if exclusive:
                share = exclusive[0] + (1.0 - exclusive[0]) * share
                error = math.hypot(exclusive[1] * (1.0 - best.cpu_share), (1.0 - exclusive[0]) * error)
            mean_s = float(work_s[rows].sum()) / self.visits[name]
            self.found[name] = CpuContentionEstimate(
                share * mean_s,
                error * mean_s,
                best.is_observed or exclusive is not None,
                tuple(candidates),
                evidence,
                is_per_process,
                machine if is_shared else (),
            )

    def _machine_cores(self, machine: tuple[str, ...], is_per_process: bool, is_shared: bool) -> tuple[int | None, int]:
        """Return the cores that a manifest gives the machine, and the most that it can have."""
        name = machine[0]
        server, limit = self.servers.get(name, ServerRuntime()), None if is_shared else self.limits.get(name)
        counts = [math.ceil(limit)] if limit else []
        counts += [self.pinned[name].cores or 1] if name in self.pinned else []
        configured = min(counts, default=None)
        if server.is_interpreted and server.processes and not is_shared:
            counts.append(1 if is_per_process else server.processes.value)
        return configured, min(counts, default=CORES[-1])

    def _exclusive_time_share(
        self, name: str, intervals: Intervals, best: SlowdownEstimate
    ) -> tuple[float, float] | None:
        """Return the fraction of self time that never overlaps another request's, as under an event loop or interpreter
        lock, unless a limit on concurrent requests may be the reason."""
        if self.roles[name] == "untraced" or best.cores > 1:
            return None
        found = estimate_exclusive_time_share(intervals, self.slacks_s[name])
        if found is None or name in self.event_loops:
            return found
        visits, rows = self.recording.visits, np.unique(self.segments.visit[self.segments.rows[name]])
        overlaps = (
            concurrency_at_starts(
                visits.start_s[rows], visits.end_s[rows], rows_by_group(visits.instance[rows]), self.slacks_s[name]
            )[0]
            > 1
        )
        return found if overlaps.mean() > 0.05 and (best.is_observed or found[0] >= EXCLUSIVE) else None

    def _untraced_calls(self, machine: tuple[str, ...]) -> dict[str, np.ndarray]:
        """Return, for each server that writes no spans, the rows of its intervals that are calls made by the services
        on this machine."""
        is_member = np.array([endpoint.service in machine for endpoint in self.recording.endpoints])
        is_mine = np.append(is_member[self.recording.visits.endpoint], False)[self.caller]
        servers = (name for name in self.intervals if self.roles[name] == "untraced" and name not in machine)
        rows = {name: np.flatnonzero(is_mine[self.segments.visit[self.segments.rows[name]]]) for name in servers}
        return {name: part for name, part in rows.items() if len(part)}

    def _remove_cpu_waits_from_calls(self, machine: tuple[str, ...]) -> None:
        """End each call when its response arrived, and not when its caller got the CPU again."""
        if not any(self.found[name].is_observed for name in machine):
            return
        busy, cores = self._competing_intervals(machine)[0], self.found[machine[0]].candidates[0].cores
        for name, rows in self._untraced_calls(machine).items():
            calls, visit = self.intervals[name].select_rows(rows), self.segments.visit[self.segments.rows[name]][rows]
            caller = np.full(len(self.lost_s), -1)
            caller[self.segments.visit[np.concatenate([self.segments.rows[member] for member in machine])]] = (
                busy.machine
            )
            at_callers = replace(calls, machine=caller[self.caller[visit]])
            wait_s, contended_s = _cpu_waits(calls, at_callers, busy, cores)
            if _are_calls_mostly_brief(calls) and (calls.duration_s - wait_s).sum() < busy.duration_s.sum():
                wait_s = contended_s
                self.confounded.add(name)
            self.lost_s[visit] += wait_s
            end_s = self.intervals[name].end_s.copy()
            end_s[rows] -= wait_s
            self.intervals[name] = replace(self.intervals[name], end_s=end_s)

    def _add_cpu_outside_self_time(self, machine: tuple[str, ...], recorded: Mapping[str, Intervals]) -> None:
        """Add the CPU time outside of self time: a prior, corrected by the slowdown of whole requests."""
        members = [name for name in machine if self.found[name].is_observed]
        if not members:
            return
        stores = {name: rows for name, rows in self._untraced_calls(machine).items() if name in self.recording.stores}
        inside_s = sum(self.found[name].cpu_s * self.visits[name] for name in members)
        error_s = sum(self.found[name].error_s * self.visits[name] for name in members)
        calls_s = sum(
            min(0.3 * float(self.intervals[name].duration_s[rows].sum()), CPU_PER_CALL_S * len(rows))
            for name, rows in stores.items()
        )
        total_s = (1.0 + (OUTSIDE_SHARE if self.interpreted.intersection(members) else 0.0)) * inside_s + min(
            calls_s, 0.5 * inside_s
        )
        is_exclusive = len(machine) == 1 and machine[0] in self.event_loops
        error_s = math.hypot(error_s, (0.05 if is_exclusive or not stores else PRIOR_ERROR) * total_s)
        if stores and not is_exclusive and (whole := self._whole_request_estimate(machine, stores, recorded)):
            variance = (2.0 * total_s * error_s) ** 2
            weight = variance / (variance + whole[1] ** 2)
            total_s = math.sqrt(max(total_s**2 + weight * (whole[0] - total_s**2), (0.8 * inside_s) ** 2))
            error_s = math.sqrt(variance * (1.0 - weight)) / (2.0 * total_s)
        for name in members:
            part = self.found[name].cpu_s / max(inside_s, 1e-12)
            self.found[name] = replace(self.found[name], cpu_s=part * total_s, error_s=part * error_s)

    def _whole_request_estimate(
        self, machine: tuple[str, ...], stores: Mapping[str, np.ndarray], recorded: Mapping[str, Intervals]
    ) -> tuple[float, float] | None:
        """Estimate the square of a machine's CPU time per request from how much whole requests slow each other, with
        its standard error.

        On single cores, each rival slows a request by the sum of the squared shares of all stations.
        """
        own = self._competing_intervals(machine)[0]
        if np.ptp(own.machine) or self.found[machine[0]].candidates[0].cores > 1:
            return None
        local = Intervals.concatenate(
            [own, *(recorded[name].select_rows(rows) for name, rows in stores.items())]
        ).on_one_machine()
        local = local.select_rows(np.lexsort((local.start_s, local.request)))
        estimate = SlowdownEstimator(earliest_intervals(local), by_request=True).fit(1)
        if not estimate.is_observed:
            return None
        work_s = float(ConcurrencyTimeline(local).integrate(local, relative_speeds(estimate.cpu_share, 1)).sum())
        square, error = estimate.cpu_share**2 * work_s**2, 0.6 * estimate.error * work_s**2
        for name, rows in stores.items():
            store = self.found[name]
            unknown_s = 0.5 * float(self.intervals[name].duration_s[rows].sum()) if name in self.confounded else 0.0
            square -= (store.cpu_s * len(rows) if store.is_observed else unknown_s) ** 2
            error = math.hypot(error, 2.0 * max(store.cpu_s, store.error_s) * store.error_s * len(rows) ** 2)
        return square, error


def _cpu_waits(calls: Intervals, at_callers: Intervals, busy: Intervals, cores: int) -> tuple[np.ndarray, np.ndarray]:
    """Return how long each call waited for its caller's CPU, and the same plus its delay by other calls.

    The wait is a share of the call's overlap with the caller's busy periods. The share comes from a regression that
    also has the overlap with other calls, with the rivals at the call's start as instruments.
    """
    is_full = (np.arange(cores + 1) >= cores).astype(float)
    overlap_s = ConcurrencyTimeline(busy).integrate(at_callers, is_full)
    contended_s = calls.duration_s - ConcurrencyTimeline(calls).integrate(calls, relative_speeds(1.0, 1))
    rivals = competing_intervals_at_start(at_callers, busy, 3e-4) >= cores, competing_intervals_at_start(calls, calls)
    shares, kind = (
        regress_delay_shares(calls, (overlap_s, contended_s), rivals)[0],
        np.unique(calls.kind, return_inverse=True)[1],
    )
    shortest_s = np.full(kind.max() + 1, np.inf)
    np.minimum.at(shortest_s, kind, calls.duration_s)
    waits_s = np.cumsum(np.clip(shares, 0.0, 1.0)[:, None] * np.array([overlap_s, contended_s]), axis=0)
    for_cpu_s, in_all_s = np.minimum(waits_s, calls.duration_s - shortest_s[kind])
    return for_cpu_s, in_all_s
