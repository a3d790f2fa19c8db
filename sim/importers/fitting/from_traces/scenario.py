"""Describe the system that traces show: its services, steps, limits, call policies and traffic."""

import math
from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.names import unique_name
from sim.core.numbers import format_quantity
from sim.importers.fitting.assumptions import (
    MAX_QUESTIONS,
    cpu_question,
    list_assumptions,
    peak_concurrency,
    saturation_factor,
    unknown_worker_limit,
)
from sim.importers.fitting.cpu.cpu_plan import CpuPlan
from sim.importers.fitting.cpu.replicas import ReplicaPlacement
from sim.importers.fitting.from_traces.caches import warm_cache_questions
from sim.importers.fitting.from_traces.handlers import HandlerFitter
from sim.importers.fitting.from_traces.queues import add_queues
from sim.importers.fitting.from_traces.suspicions import likely_mismatch_cause
from sim.importers.fitting.from_traces.trace_cpu import TraceCpuModel
from sim.importers.fitting.limits.capacities import ObservedCapacity, ObservedLimits, ObservedPool
from sim.importers.fitting.limits.instances import infer_balancing
from sim.importers.fitting.limits.policies import InferredPolicy, infer_policies
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.traffic import TracedTraffic, run_duration_s
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import count_with_noun
from sim.importers.input_limits import check_service_count
from sim.importers.known import (
    Basis,
    Fact,
    FittedHandler,
    Keys,
    LatencySample,
    MeasuredLoad,
    ObservedConcurrency,
    ServerRuntime,
    SystemFacts,
    SystemPart,
)

__all__ = ["TraceScenarioBuilder"]

ZONES_WITHOUT_NETWORK = {"untraced": "untraced", "pool": "inside"}
"""The zone that is assigned, by role, to services whose recorded times already include the network. The links between
zones get no latency, so messages to them take no time."""
WORKER_NOUNS = {"untraced": "connections", "pool": "connections"}
"""The name for a service's workers in messages, by role."""
UNBOUNDED = 100_000
KEYS = "uniform(100000)"


class TraceScenarioBuilder:
    """Describes a system from its traces. `described` is the result, and `assumptions` lists the open questions.

    Args:
        known: the other sources, for the CPU usage and the cores.
        replicas, process: the results of `group_processes`.
    """

    def __init__(
        self,
        recording: Recording,
        traffic: TracedTraffic,
        waiting: ObservedLimits,
        known: SystemFacts,
        replicas: Mapping[str, ReplicaPlacement],
        process: np.ndarray,
    ) -> None:
        self.recording, self.traffic, self.waiting, self.replicas = recording, traffic, waiting, replicas
        self.described = SystemFacts()
        self.broker = unique_name("broker", {endpoint.service for endpoint in recording.endpoints})
        self.policies = infer_policies(recording)
        self.handlers = HandlerFitter(recording, waiting, self.policies, self.broker)
        self.cpu = TraceCpuModel(known, self.handlers, traffic, replicas, process, self.described)
        self.steps = self._reachable_steps()
        """The steps of each endpoint, with callers before their callees."""
        self.endpoints: dict[str, list[int]] = defaultdict(list)
        for number in self.steps:
            self.endpoints[recording.endpoints[number].service].append(number)
        check_service_count(len(self.endpoints), "traced services", "merge some with --same, or give fewer traces")
        self.roles = {
            service: recording.endpoints[min(numbers, key=recording.merged_from.__contains__)].role
            for service, numbers in self.endpoints.items()
        }
        """The role of each service. A merged consumer or job decides it only if there is no other endpoint."""
        self.calls = self._inferred_call_policies()
        """The policy for each called endpoint, by calling and called service."""
        self._direct_calls = {
            pair: direct
            for pair, policies in self.calls.items()
            if (direct := {n: policy for n, policy in policies.items() if recording.endpoints[n].role != "consumes"})
        }
        """The entries of `calls` that are not messages."""
        self.balances = infer_balancing(recording, waiting, self.policies.first, traffic.is_sampled)
        joined = {pair: _combined_policy(list(policies.values())) for pair, policies in self._direct_calls.items()}
        unpooled = {name for name in self.endpoints if self._server_runtime(name).is_event_loop}
        found = list_assumptions(self.roles, waiting, joined, traffic, unpooled)
        self.unseen_pools = {question.path[1] for question in found if len(question.path) == 2}
        undecided = [
            name for name in self.endpoints if self._cpu_plan(name).share or not self._observed_capacity(name).workers
        ]
        found += [question for name in undecided for question in cpu_question(name, self._cpu_plan(name))]
        self.assumptions = sorted(found, key=lambda question: (question.from_load, question.path))
        self.asked = {question.path: question for question in self.assumptions[:MAX_QUESTIONS]}
        self._describe_system()
        self.assumptions[MAX_QUESTIONS - 1 : MAX_QUESTIONS - 1] = warm_cache_questions(recording, self.described)

    def _reachable_steps(self) -> dict[int, list[Any]]:
        found, left = dict[int, list[Any]](), [entry.endpoint for entry in self.traffic.entries]
        for number in left:
            if number not in found:
                is_seen = number in self.handlers.visits_of
                found[number] = self.handlers.endpoint_steps(number) if is_seen else [{"io": "1us"}]
                left += sorted(self.handlers.called.get(number, ()), key=self.recording.endpoints.__getitem__)
        return found

    def _inferred_call_policies(self) -> dict[tuple[str, str], dict[int, InferredPolicy]]:
        found: dict[tuple[str, str], dict[int, InferredPolicy]] = defaultdict(dict)
        endpoints = self.recording.endpoints
        for number in self.steps:
            for callee in sorted(self.handlers.called.get(number, ()), key=endpoints.__getitem__):
                caller = endpoints[number].service
                if callee in self.recording.merged_from and endpoints[callee].service == caller:
                    continue  # a message to the service itself
                found[caller, endpoints[callee].service][callee] = self.policies.by_call[caller, callee]
        return found

    def _observed_capacity(self, service: str) -> ObservedCapacity:
        return self.waiting.capacities.get(service) or ObservedCapacity(1, 1, 0.0)

    def request_rate_per_s(self, service: str) -> float:
        visits = sum(len(self.handlers.visits_of.get(number, ())) for number in self.endpoints[service])
        return visits * self.traffic.scale / self.traffic.length_s

    def _cpu_plan(self, service: str) -> CpuPlan:
        return self.cpu.plans.get(service) or CpuPlan()

    def _server_runtime(self, service: str) -> ServerRuntime:
        return self.replicas[service].server if service in self.replicas else ServerRuntime()

    def _describe_pool(self, pool: ObservedPool) -> str:
        busy = format_quantity(1.0 / pool.saturation_factor(self.traffic.scale), "share", 2)
        return f"{'pools' if pool.is_per_server else 'pool'} of {pool.size}, {busy} utilization"

    def _describe_limit(self, service: str) -> tuple[str, bool]:
        """Return the service's limit in words, and whether it has one."""
        capacity, plan = self._observed_capacity(service), self._cpu_plan(service)
        places = WORKER_NOUNS.get(self.roles[service], "threads").removesuffix("s")
        sizes = [count_with_noun(capacity.workers, places)] if capacity.workers else []
        if plan.is_demand_known:
            sizes.append(f"{plan.cores.count:g} core{'' if plan.cores.count == 1 else 's'}")
        if sizes:
            busy = format_quantity(1.0 / saturation_factor(capacity, self.traffic.scale), "share", 2)
            return f"{' and '.join(sizes)}, {busy} utilization", True
        if capacity.is_always_full:
            return f"always {capacity.most} at once: the number of load-test users, or of threads", False
        is_hidden = self.traffic.is_sampled or self.traffic.tail
        return "not visible in sampled traces" if is_hidden else f"none seen up to {capacity.most} at once", False

    def _describe_system(self) -> None:
        sections, per_s = self.described.sections, sum(entry.per_s for entry in self.traffic.entries)
        duration = format_duration(run_duration_s(per_s, sum(map(self.request_rate_per_s, self.endpoints))))
        sections[("run",)] = Fact({"duration": duration}, "", Basis.ASSUMED)
        if one_way_s := self.handlers.round_trip_s / 2.0:
            why = "half the network round trip of the fastest calls"
            sections["network", "same_zone"] = Fact({"latency": format_duration(one_way_s, 2)}, why, Basis.GUESSED)
            if any(endpoint.role in ZONES_WITHOUT_NETWORK for endpoint in self.recording.endpoints):
                why = "the recorded times of the other zones include their network"
                sections["network", "across_zones"] = Fact({"latency": "0s"}, why, Basis.GUESSED)
        self.described.parts = {service: self._build_service_part(service) for service in self.endpoints}
        add_queues(self.described, self.handlers, self.traffic, self.steps)
        self._add_traffic()
        sections[("play",)] = Fact(
            self._playground_controls(), "the sliders of dsim play", Basis.ASSUMED, is_block=True
        )

    def _build_service_part(self, service: str) -> SystemPart:
        capacity, role, endpoints = self._observed_capacity(service), self.roles[service], self.recording.endpoints
        part = SystemPart(
            service,
            "",
            keys=self._service_keys(service),
            calls=self._call_policies(service),
            per_s=self.request_rate_per_s(service),
        )
        part.handlers = {endpoints[number].name: self._fitted_handler(number) for number in self.endpoints[service]}
        part.unknowns = dict(self._cpu_plan(service).unknowns)
        if (
            service in self.unseen_pools
            and "concurrency" not in part.keys
            and self._server_runtime(service).language != "go"
        ):
            part.unknowns["concurrency"] = unknown_worker_limit(
                service, peak_concurrency(capacity, self.traffic), is_store=service in self.recording.stores
            )
        calls = {
            callee: list(policies.values()) for (caller, callee), policies in self.calls.items() if caller == service
        }
        pools = {callee: self.waiting.pools.get((service, callee)) for callee in calls}
        part.observed = ObservedConcurrency(
            capacity.most * capacity.instances,
            {callee: max(policy.slowest_s for policy in policies) for callee, policies in calls.items()},
            {callee: max(policy.observed_attempts for policy in policies) for callee, policies in calls.items()},
            service not in self.recording.nameless,
            *self._describe_limit(service),
            {callee: self._describe_pool(pool) for callee, pool in pools.items() if pool},
        )
        shown = endpoints[self.endpoints[service][0]].shown
        if role == "pool":
            part.remarks.append(
                "a pool: the work that its caller does while holding a connection" + (f" to {shown}" if shown else "")
            )
        elif service in self.recording.guessed_stores:
            part.remarks.append("a guess from the spans of its callers")
        elif role == "untraced":
            part.remarks.append("writes no spans")
        return part

    def _service_keys(self, service: str) -> Keys:
        capacity, role, found = self._observed_capacity(service), self.roles[service], Keys()
        if capacity.instances > 1:
            seen = {"untraced": "the number of addresses that were called", "pool": "the number of pools"}
            found["instances"] = Fact(
                capacity.instances, seen.get(role, "the number that ran concurrently"), Basis.OBSERVED
            )
        found |= self._cpu_plan(service).keys
        if role in ZONES_WITHOUT_NETWORK and self.handlers.round_trip_s and "nodes" not in found:
            why = "no network" if role == "pool" else "no network: its times include the network latency"
            found["zone"] = Fact(ZONES_WITHOUT_NETWORK[role], why, Basis.GUESSED)
        if concurrency := self._concurrency_fact(service):
            found["concurrency"] = concurrency
        return found

    def _concurrency_fact(self, service: str) -> Fact | None:
        capacity, server = self._observed_capacity(service), self._server_runtime(service)
        processes = server.processes.value if server.processes else 1
        if capacity.workers:
            why = f"{capacity.waits:,} requests waited while {capacity.workers} were being served"
            why += ", judging by their span durations" if capacity.is_inside else ""
            return Fact({"threads": {"workers": capacity.workers}}, why, Basis.GUESSED)
        if server.is_event_loop:
            plan = self._cpu_plan(service)
            is_single = processes == 1 and (plan.cores.count <= 1 or "nodes" in plan.keys)
            return (
                Fact("event_loop", f"{server.language} serves from an event loop", Basis.GUESSED) if is_single else None
            )
        if service in self.replicas and self.replicas[service].is_synchronous and not server.threads:
            why = f"{processes} processes, none of which served two requests at once"
            return Fact({"threads": {"workers": processes}}, why, Basis.GUESSED)
        if server.threads and capacity.most <= (workers := processes * server.threads.value):
            return Fact({"threads": {"workers": workers}}, server.threads.why, Basis.ASSUMED)
        return None

    def _fitted_handler(self, number: int) -> FittedHandler:
        endpoint, steps = self.recording.endpoints[number], self.steps[number]
        is_self_explanatory = endpoint.role == "pool" or endpoint.shown.replace(" ", "_") == endpoint.name
        comment = ("messages of " if endpoint.role == "consumes" else "") + endpoint.shown[:60]
        callees = tuple(
            str(self.recording.endpoints[called]) for called in sorted(self.handlers.called.get(number, ()))
        )
        plan = self._cpu_plan(endpoint.service)
        handler = FittedHandler(
            steps,
            plan.basis if plan.is_demand_known else Basis.OBSERVED,
            "" if is_self_explanatory else comment,
            len(steps) > 1,
            endpoint.shown,
        )
        if endpoint.service in self.recording.guessed_stores:
            handler.basis = min(handler.basis, Basis.GUESSED)
        handler.callees, handler.unseen_s = callees, self.cpu.unseen_s.get(number)
        if number in self.handlers.visits_of and endpoint.role != "untraced":
            visits, rows = self.recording.visits, self.handlers.visits_of[number]
            good = rows[~visits.failed[rows]]
            length_s = np.sort(self.handlers.length_s[good] + visits.waited_s[good] + self.handlers.lag_s[number])
            latency = LatencySample(length_s, (-math.inf, math.inf)) if len(good) else None
            handler.recorded = MeasuredLoad("the traces", len(rows), None, latency, 1.0 - len(good) / len(rows))
            handler.suspicion = likely_mismatch_cause(self.handlers, self.traffic, plan, number)
        return handler

    def _call_policies(self, caller: str) -> dict[str, Keys]:
        found: dict[str, Keys] = {}
        for (source, callee), policies in self._direct_calls.items():
            if source != caller:
                continue
            is_shared = len({repr((policy.timeout_s, policy.retry)) for policy in policies.values()}) == 1
            balance = self.balances.get((caller, callee))
            keys = _policy_keys(next(iter(policies.values())), bool(balance)) if is_shared else {}
            if ("services", caller, "calls", callee) in self.asked:
                unseen = [key for key in ("timeout", "retry") if key not in keys]
                keys |= dict.fromkeys(unseen, Fact("none", "not seen: enter your value", Basis.ASSUMED))
            if pool := self.waiting.pools.get((caller, callee)):
                keys |= _pool_keys(pool)
            if balance:
                keys["balance"] = Fact(balance.policy, balance.why, Basis.GUESSED)
            found[callee] = keys
            for number, policy in policies.items() if not is_shared else ():
                found[str(self.recording.endpoints[number])] = _policy_keys(policy, bool(balance))
        return found

    def _add_traffic(self) -> None:
        found, endpoints = self.described.traffic, self.recording.endpoints
        names = Counter(endpoints[entry.endpoint].name for entry in self.traffic.entries)
        for entry in self.traffic.entries:
            endpoint = endpoints[entry.endpoint]
            name = endpoint.name if names[endpoint.name] == 1 else f"{endpoint.service}_{endpoint.name}"[:60]
            name = unique_name(endpoint.service if endpoint.name == "main" else name, found)
            source: dict[str, Any] = {"to": str(endpoint), "arrivals": entry.arrivals}
            source |= {"from": {"zone": "default"}} if self.handlers.round_trip_s and endpoint.role == "serves" else {}
            source |= {"balance": balance.policy} if (balance := self.balances.get(("", endpoint.service))) else {}
            source |= {"key": KEYS} if self._needs_request_key(entry.endpoint) else {}
            sampled = f", which are {format_quantity(1.0 / self.traffic.scale, 'share', 2)} of all"
            why = entry.counted_by or entry.why + (sampled if self.traffic.is_sampled else "")
            is_estimated = self.traffic.is_sampled and not entry.counted_by
            found[name] = Fact(source, why, Basis.GUESSED if is_estimated else Basis.OBSERVED)
            handler = self.described.parts[endpoint.service].handlers[endpoint.name]
            if handler.recorded:
                handler.label, handler.recorded.per_s = name, entry.per_s

    def _needs_request_key(self, entry: int) -> bool:
        endpoints, reached = self.recording.endpoints, [entry]
        for number in reached:
            for callee in self.handlers.called.get(number, ()):
                balance = self.balances.get((endpoints[number].service, endpoints[callee].service))
                if balance and balance.is_by_key:
                    return True
                if callee not in reached:
                    reached.append(callee)
        return False

    def _saturation_limits(self) -> list[tuple[float, str, int]]:
        """Return each thread or pool limit as (load multiple at saturation, scenario key, size), the tightest first."""
        found, scale = [], self.traffic.scale
        for name in self.endpoints:
            if (capacity := self._observed_capacity(name)).workers:
                found.append(
                    (
                        saturation_factor(capacity, scale),
                        f"services.{name}.concurrency.threads.workers",
                        capacity.workers,
                    )
                )
        for (caller, callee), pool in self.waiting.pools.items():
            key = "transport.tcp.max_connections" if pool.is_per_server else "limit.fixed.concurrent"
            if (caller, callee) in self.calls:
                found.append((pool.saturation_factor(scale), f"services.{caller}.calls.{callee}.{key}", pool.size))
        return sorted(found)

    def _playground_controls(self) -> dict[str, Any]:
        loads = {name: saturation_factor(self._observed_capacity(name), self.traffic.scale) for name in self.endpoints}
        first, limits = (
            min(loads, key=lambda name: (loads[name], -self._observed_capacity(name).mean)),
            self._saturation_limits(),
        )
        most = min(loads[first], 10.0, *(load for load, *_ in limits))
        found: dict[str, Any] = {"run.load": f"50%..{100 * min(max(math.ceil(most * 1.2), 2), 10)}%"}
        found |= {key: f"1..{4 * size}" for _, key, size in limits[:2]}
        weighted = (
            isinstance(balance.policy, dict) for (_, callee), balance in self.balances.items() if callee == first
        )
        if self.roles[first] != "pool" and (math.isfinite(loads[first]) or not limits) and not any(weighted):
            found[f"services.{first}.instances"] = f"1..{max(4, 2 * self._observed_capacity(first).instances)}"
        for path in [path for path in self.asked if "calls" in path][:1]:
            policy, key = _combined_policy([*self.calls[str(path[1]), str(path[3])].values()]), ".".join(map(str, path))
            times = [format_duration(float(f"{factor * policy.slowest_s:.1g}")) for factor in (0.5, 1.5, 4.0)]
            found |= {} if policy.timeout_s else {f"{key}.timeout": ["none", *dict.fromkeys(times)]}
            found |= {} if policy.retry else {f"{key}.retry": ["none", {"attempts": 2}, {"attempts": 3}]}
        return found


def _combined_policy(policies: list[InferredPolicy]) -> InferredPolicy:
    """Combine the policies of several endpoints: the slowest call, and the first known timeout and retry."""
    timeout_s = next((policy.timeout_s for policy in policies if policy.timeout_s), None)
    return InferredPolicy(
        max(policy.slowest_s for policy in policies),
        timeout_s,
        next((policy.retry for policy in policies if policy.retry), None),
    )


def _pool_keys(pool: ObservedPool) -> Keys:
    why = f"{pool.waits:,} calls waited while {pool.size} were in flight"
    if pool.is_per_server:
        value = {"tcp": {"max_connections": pool.size}}
        return {"transport": Fact(value, f"a pool for each server: {why}", Basis.GUESSED)}
    return {"limit": Fact({"fixed": {"concurrent": pool.size, "queue": UNBOUNDED}}, f"a pool: {why}", Basis.GUESSED)}


def _policy_keys(policy: InferredPolicy, is_random: bool) -> Keys:
    """Return the scenario keys of a policy. With round robin, a retry goes to another instance without a setting."""
    retry = policy.retry and policy.retry | ({"server": "another"} if is_random and policy.goes_elsewhere else {})
    keys = {"timeout": policy.timeout_s and format_duration(policy.timeout_s), "retry": retry}
    return {key: Fact(value, policy.why[key], Basis.GUESSED) for key, value in keys.items() if value}
