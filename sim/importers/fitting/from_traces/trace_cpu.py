"""Apply the CPU model to traces: collect each service's workload, and subtract CPU queueing from its requests'
durations."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from sim.importers.fitting.cpu.contention import ContentionAnalysis
from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.cpu.cpu_model import plan_service_cpu, queueing_factor
from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.fitting.cpu.replicas import ReplicaPlacement
from sim.importers.fitting.cpu.segments import SelfTimeSegments
from sim.importers.fitting.cpu.self_time import CpuSplit, remove_queueing_delay
from sim.importers.fitting.from_traces.handlers import HandlerFitter
from sim.importers.fitting.spans.recording import group_rows
from sim.importers.fitting.spans.trace_supplements import matching_route, request_rate_from_counters
from sim.importers.fitting.spans.traffic import TracedTraffic
from sim.importers.known import Basis, Fact, ServerRuntime, SystemFacts, SystemPart
from sim.importers.monitoring.latency import SHARES
from sim.systems.stores.store import store_named

SINGLE_THREADED = ServerRuntime("server", Fact(1, "it runs commands on one thread", Basis.GUESSED), is_event_loop=True)


class TraceCpuModel:
    """Applies the CPU model to a `HandlerFitter`, by setting its `speed` and `work`.

    `plans` has the CPU model of each service. `unseen_s` has, by endpoint, a sample of the time that the model adds
    outside of the spans. Shared machines are added to `result`.
    """

    def __init__(
        self,
        known: SystemFacts,
        handlers: HandlerFitter,
        traffic: TracedTraffic,
        replicas: Mapping[str, ReplicaPlacement],
        process: np.ndarray,
        result: SystemFacts,
    ) -> None:
        self.known, self.handlers, self.traffic, self.replicas = known, handlers, traffic, replicas
        self.recording = recording = handlers.recording
        self.segments, (names, service_of) = SelfTimeSegments(recording), recording.service_names_and_indices()
        self.rows = {names[number]: rows for (number,), rows in group_rows(service_of[recording.visits.endpoint])}
        self.roles = {endpoint.service: endpoint.role for endpoint in recording.endpoints}
        self.counted = request_rate_from_counters(known, recording, traffic)
        self.analysis = self._analyze_contention(process)
        inner_s = np.bincount(self.segments.visit, self.segments.intervals.duration_s, len(recording.visits))
        away_s = self._unexplained_call_time_s(inner_s)
        handlers.self_s = np.maximum(inner_s + away_s + handlers.lag_s[recording.visits.endpoint], 0.0)
        self.work_s = np.maximum(handlers.self_s - self.analysis.lost_s, 0.0)
        """Each served request's self time, without the CPU queueing that has been removed so far."""
        self._remove_cpu_waits_around_calls(away_s)
        self.workloads = {name: self._service_workload(name) for name in self.rows if self.roles[name] != "pool"}
        self._shorten_store_calls()
        self.plans = plan_service_cpu(known, list(self.workloads.values()), result)
        self.unseen_s: dict[int, np.ndarray] = {}
        for name, plan in self.plans.items():
            if plan.is_demand_known:
                self._apply_cpu_plan(name, plan)
        handlers.speed = np.divide(self.work_s, handlers.self_s, np.ones(len(inner_s)), where=handlers.self_s > 0.0)

    def _analyze_contention(self, process: np.ndarray) -> ContentionAnalysis:
        """Analyse CPU contention, which requires complete traces that identify the replicas."""
        configured = (part for part in self.known.parts.values() if "instances" in part.keys)
        blurred = {part.name for part in configured if part.keys["instances"].value > 1} & self.recording.nameless
        skipped = (
            set(self.rows) if self.traffic.is_sampled or self.traffic.tail else blurred | {*self.recording.functions}
        )
        hosts = {name: replicas.host for name, replicas in self.replicas.items()}
        servers = {name: replicas.server for name, replicas in self.replicas.items()}
        slacks_s = self.handlers.waiting.slacks_s
        return ContentionAnalysis(
            self.recording, self.segments, process, slacks_s, hosts, servers, skipped, self.known.parts
        )

    def _unexplained_call_time_s(self, inner_s: np.ndarray) -> np.ndarray:
        """Return, for each served request, the time inside its client spans that neither the network nor the callee
        accounts for."""
        handlers, count = self.handlers, len(inner_s)
        calls_s = np.bincount(handlers.owner, handlers.end_s - handlers.start_s, count)
        unspent_s = np.bincount(handlers.owner, handlers.end_s - handlers.start_s - handlers.spent_s, count)
        in_turn = np.clip((handlers.length_s - inner_s) / np.maximum(calls_s, 1e-9), 0.0, 1.0)
        return np.asarray(unspent_s * in_turn)

    def _remove_cpu_waits_around_calls(self, away_s: np.ndarray) -> None:
        """Subtract the waits for a CPU from the traced calls: where requests compete for a CPU, an unusually long time
        around a call was spent waiting for it."""
        contended = [name for name, contention in self.analysis.found.items() if contention.is_observed]
        if not contended:
            return
        is_contended = np.array([endpoint.service in contended for endpoint in self.recording.endpoints])
        endpoint = self.recording.visits.endpoint
        is_affected = is_contended.copy()
        calling_visits = self.handlers.owner[is_contended[self.handlers.callee]]
        is_affected[endpoint[calling_visits]] = True
        for _, rows in group_rows(endpoint, among=is_affected[endpoint] & (np.abs(away_s) > 1e-6)):
            excess_s = np.maximum(away_s[rows] - np.quantile(away_s[rows], 0.7), 0.0)
            self.work_s[rows] = np.maximum(self.work_s[rows] - excess_s, 0.0)

    def _database_visits(self, name: str) -> np.ndarray:
        """Return the indices of the database requests that this service makes."""
        endpoints, visits = self.recording.endpoints, self.recording.visits
        is_store = np.array([e.role == "untraced" and e.service in self.recording.stores for e in endpoints])
        if not is_store.any():
            return np.zeros(0, np.int64)
        is_mine = np.append(np.array([e.service == name for e in endpoints])[visits.endpoint], False)
        return np.flatnonzero(is_store[visits.endpoint] & is_mine[self.analysis.caller])

    def _service_workload(self, name: str) -> ServiceWorkload:
        rows, part = self.rows[name], self.known.parts.get(name, SystemPart(name, ""))
        per_s = len(rows) * self.traffic.scale / self.traffic.length_s
        users_per_s = sum(entry.per_s for entry in self.traffic.entries)
        replicas = self.replicas.get(name.removesuffix("-slow"), ReplicaPlacement(part.server))
        count = self.handlers.waiting.instance_count(name)
        if name in self.recording.nameless and "instances" in part.keys:
            count = part.keys["instances"].value
        is_untraced, kind = self.roles[name] == "untraced", self.recording.stores.get(name)
        counted_per_s, users = self.counted or (users_per_s, None)
        is_request = ~np.isin(self.recording.visits.endpoint[rows], list(self.recording.merged_from))
        if part.cpu_s and is_request.any():  # The metrics divide the CPU time by the requests alone.
            part = replace(part, cpu_s=replace(part.cpu_s, value=part.cpu_s.value * float(is_request.mean())))
        return ServiceWorkload(
            part,
            SINGLE_THREADED if (store := store_named(kind or "")) and store.is_single_threaded else replicas.server,
            per_s,
            count,
            max(float(self.work_s[rows].mean()), 1e-6),
            store_calls_s=float(self.work_s[self._database_visits(name)].sum()) / len(rows),
            is_store=is_untraced and kind is not None,
            is_external=name in self.recording.functions
            or (is_untraced and kind is None and name not in self.known.parts),
            host=replicas.host,
            measured=measured_cpu(self.known, part, per_s * counted_per_s / users_per_s, users),
            contention=self.analysis.found.get(name),
        )

    def _shorten_store_calls(self) -> None:
        """Remove the callers' waits for their own CPU from calls to databases, before those are modelled."""
        if not any(workload.store_calls_s and not workload.contention for workload in self.workloads.values()):
            return
        for name, plan in plan_service_cpu(self.known, list(self.workloads.values()), SystemFacts()).items():
            if plan.calls_scale < 1.0:
                self.work_s[self._database_visits(name)] *= plan.calls_scale
        for name, workload in self.workloads.items():
            workload.self_s = max(float(self.work_s[self.rows[name]].mean()), 1e-6)

    def _apply_cpu_plan(self, name: str, plan: CpuPlan) -> None:
        workload, endpoints = self.workloads[name], self.recording.endpoints
        by_route = workload.measured.by_route if workload.measured else {}
        parts = {
            number: self.rows[name][rows]
            for (number,), rows in group_rows(self.recording.visits.endpoint[self.rows[name]])
        }
        factors = {n: by_route.get(matching_route(endpoints[n].shown, workload.part) or "") for n in parts}
        for rows in parts.values():
            self.work_s[rows] = remove_queueing_delay(self.work_s[rows], plan.self_scale)
        self_s = {number: max(float(self.work_s[rows].mean()), 1e-7) for number, rows in parts.items()}
        weights = {number: factors[number] or self_s[number] / (workload.self_s * plan.self_scale) for number in parts}
        mean = sum(weights[number] * len(rows) for number, rows in parts.items()) / len(self.rows[name])
        utilization = min(plan.utilization, 0.9)
        loop_s = (
            self._event_loop_wait_s(name, utilization)
            if workload.server.is_event_loop and not workload.is_store
            else 0.0
        )
        for number in parts:
            work = self.handlers.work[number] = CpuSplit.from_demand(
                plan.cpu_s * weights[number] / mean, self_s[number], plan.why
            )
            outside_s = (
                max(work.scale - 1.0, 0.0) * self_s[number] * (1.0 + queueing_factor(utilization, plan.cores.count))
            )
            if np.any(unseen_s := outside_s + loop_s + np.zeros(1)):
                self.unseen_s[number] = unseen_s
        if capacity := self.handlers.waiting.capacities.get(name):
            self.handlers.waiting.capacities[name] = replace(capacity, utilization=plan.utilization)

    def _event_loop_wait_s(self, name: str, utilization: float) -> np.ndarray:
        """Return a sample of the wait for an event loop before a span starts (Pollaczek-Khinchine)."""
        bursts_s = self.segments.service_intervals(name).duration_s if name in self.segments.rows else np.full(1, 1e-6)
        waiting_s = float(bursts_s @ bursts_s / bursts_s.sum()) / 2.0 / (1.0 - utilization)
        return np.asarray(waiting_s * np.maximum(np.log(max(utilization, 1e-9) / SHARES), 0.0))
