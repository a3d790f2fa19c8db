"""Describe a system without traces: its known services, calls and measurements, with assumptions for the rest."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from typing import Any

from sim.core.errors import DsimError
from sim.core.numbers import format_quantity
from sim.core.units import format_rate
from sim.core.words import listed, truncate_names
from sim.importers.fitting.assumptions import Assumption, cpu_question, likely_peak_concurrency, unknown_worker_limit
from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.cpu.cpu_model import plan_service_cpu
from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.fitting.cpu.cpu_range import format_percentage
from sim.importers.fitting.cpu.self_time import assumed_cores, sample_distribution
from sim.importers.fitting.from_metrics.arrivals import TrafficBuilder
from sim.importers.fitting.from_metrics.assumed_work import WORK, assumed_step, self_time_questions
from sim.importers.fitting.from_metrics.database_times import infer_database_times
from sim.importers.fitting.from_metrics.flows import DEFAULT_PER_S, RequestFlows
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.from_metrics.graph_questions import (
    call_questions,
    entry_and_caller_questions,
    split_questions,
)
from sim.importers.fitting.from_metrics.measured import MetricsHandlerFitter
from sim.importers.fitting.from_metrics.stalls import stalling_services
from sim.importers.fitting.from_metrics.upstream_times import infer_upstream_times
from sim.importers.fitting.from_metrics.worker_waits import remove_worker_waits
from sim.importers.fitting.from_traces.suspicions import FEW_REQUESTS
from sim.importers.fitting.inputs.reconciliation import UNKNOWN_RATE
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import (
    Basis,
    Fact,
    FittedHandler,
    MeasuredLoad,
    ServiceLink,
    SystemFacts,
    SystemPart,
    UncertainRange,
)
from sim.importers.manifests.roles.store_settings import cluster_size_keys
from sim.importers.monitoring.loads import rate_or_count
from sim.model.messaging import MOST_PREFETCH
from sim.systems.stores import STORES, BrokerStore, Store, usual

WORK_RANGE = 30.0, 0.2
"""The pessimistic and the optimistic factor on the assumed CPU time of a service whose latency was not measured."""


class MetricsScenarioBuilder:
    """Describes a system without traces. `described` is the result, before configured settings are merged into it.

    Args:
        per_s: the total request rate, if the user knows it.
        entries: the entry points, if the user named them.
    """

    def __init__(self, name: str, known: SystemFacts, per_s: float | None, entries: Sequence[str] = ()) -> None:
        self.known, self.graph = known, CallGraph(known, entries)
        if not self.graph.parts:
            found = f"only tools, and services that do not start: {listed(truncate_names(list(known.parts), 6))}"
            raise DsimError(
                f"{listed(known.read)}: {found if known.parts else 'no workload'}; must have one that serves requests"
            )
        self.per_s = per_s
        idle_last = sorted(self.graph.order, key=set(self.graph.idle).__contains__)
        self.parts = {part_name: self.graph.parts[part_name] for part_name in idle_last}
        self.queues: dict[str, list[str]] = {}
        """The names of each broker's queues."""
        for queue in self.graph.queues:
            self.queues.setdefault(queue.broker, []).append(queue.name)
        infer_upstream_times(self.graph)
        self.worker_queues = remove_worker_waits(self.graph)
        stalling = stalling_services(self.graph)
        self.described, self.inferred = SystemFacts(), infer_database_times(self.graph, stalling)
        self.stores = {name: store for name, part in self.parts.items() if (store := self._store_entry(part))}
        self.flows = RequestFlows(self.graph, per_s)
        self.measured = MetricsHandlerFitter(self.flows, self._call_steps, assumed_step, stalling)
        self.arrivals = TrafficBuilder(name, self.measured, per_s is not None)
        workloads = (self._service_workload(part) for part in self.parts.values() if part.name not in self.stores)
        self.workloads = {workload.part.name: workload for workload in workloads if workload}
        self.plans = plan_service_cpu(known, list(self.workloads.values()), self.described)
        self._describe_system()
        self.assumptions = list(self._list_assumptions())
        unrelated = [name for name in self.graph.entries if name in self.workloads and self.workloads[name].measured]
        if len(unrelated) > 1 and not known.links:
            known.warnings.append(
                f"The input does not show whether {listed(truncate_names(unrelated, 4))} call each other or share a "
                "machine. Each got its own users and cores, so the capacity may be several times too high; "
                "add manifests or traces."
            )
        stand_ins = dict.fromkeys(queue.broker for queue in self.graph.queues if queue.broker != queue.store)
        known.notes += [f"{broker} {self.parts[broker].origin}." for broker in stand_ins]
        if background := [part.name for part in self.graph.background]:
            known.notes.append(
                f"Left out, since they run once or on a schedule: {listed(truncate_names(background, 8))}."
            )

    def _store_entry(self, part: SystemPart) -> Fact | None:
        """Return the entry under `stores` for a database, cache or broker, or None if it is modelled as a service. That
        is the case for brokers without consumers, and for stores that users call."""
        if part.name in self.queues:
            kind = self._store_kind(part) or usual(BrokerStore)
            assert issubclass(kind, BrokerStore)
            why = (
                f"{part.origin}: "
                + ("a built-in broker with " if part.store is None else "")
                + "a queue for each consumer"
            )
            dead_letters = list(filter(None, [part.queue_settings.get("dead_letters")]))
            store = kind.stand_in([*self.queues[part.name], *dead_letters], is_busy=False)
            for name in self.queues[part.name] if part.queue_settings else ():
                store[kind.kind]["queues"][name] |= part.queue_settings
            return self._store_entry_with_size(part, store, why)
        if (
            part.store is None
            or part.name in self.inferred
            or part.role == "broker"
            or part.name in self.graph.entries
            or self.graph.calls[part.name]
        ):
            self.known.notes += [f"{part.name}: {caveat}." for caveat in part.caveats if not part.store]
            return None
        self.known.notes += [f"{part.name}: {caveat}." for caveat in part.caveats]
        return self._store_entry_with_size(part, part.store.value, "; ".join([part.origin, *part.caveats]))

    def _store_entry_with_size(self, part: SystemPart, store: dict[str, Any], why: str) -> Fact:
        """Return a store's scenario entry with its configured number of instances. That number is set only for
        partitioned stores, whose servers are all alike. Other stores would also need a topology."""
        ((kind, keys),) = store.items()
        if STORES[kind].is_partitioned and not STORES[kind].has_queues:
            keys = cluster_size_keys(part) | keys
        elif STORES[kind].is_partitioned and part.store and "instances" in part.keys:
            keys = {"brokers": part.instance_count} | keys
        elif part.instance_count > 1 and keys.get("replicas", -1) < part.instance_count - 1:
            text = (
                f"{part.name} has {part.instance_count} servers ({part.keys['instances'].why}), "
                f"and the scenario has one."
            )
            self.known.warnings.append(f"{text} Describe their topology under stores.")
        if (cores := part.cpu_limit) and any(field.name == "nodes" for field in fields(STORES[kind])):
            self.described.sections["nodes", part.name] = replace(
                cores, value={"count": part.instance_count, "cores": cores.value}
            )
            keys = keys | {"nodes": part.name}
        return Fact({kind: keys}, why, part.store.basis if part.store else Basis.ASSUMED)

    def _store_kind(self, part: SystemPart) -> type[Store] | None:
        kind = part.store and STORES[next(iter(part.store.value))]
        return kind if kind and issubclass(kind, Store) else None

    def _service_workload(self, part: SystemPart) -> ServiceWorkload | None:
        """Return the recorded workload of a service; None if neither its latency nor its CPU time was measured."""
        flows, self_s = self.flows, self.measured.self_time_s.get(part.name)
        per_s = flows.rates[part.name] / (flows.scale if flows.has_rates else 1.0)
        measured = measured_cpu(self.known, part, per_s)
        if not measured and (self_s is None or part.role in ("proxy", "split")):
            return None
        if measured and not (flows.has_rates or self.per_s or part.cpu_s):
            measured = replace(measured, conflicts=(UNKNOWN_RATE, 1.0 / UNKNOWN_RATE))
        peak = self.arrivals.peak * flows.rates[part.name] / per_s if per_s else 1.0
        self_s = max(self_s or (measured.cpu_s if measured else 0.0), 1e-6)
        is_store = part.role == "database"
        return ServiceWorkload(
            part,
            part.server,
            per_s,
            part.instance_count,
            self_s,
            is_store=is_store,
            peak=peak,
            measured=measured,
            is_timed=part.name in self.measured.self_time_s,
            is_aggregate=True,
        )

    def _describe_system(self) -> None:
        run, sections = self.arrivals.run, self.described.sections
        sections[("run",)] = Fact(run, "", Basis.ASSUMED)
        sections |= {("stores", name): store for name, store in self.stores.items()}
        sections[("play",)] = Fact({"run.load": "50%..1000%"}, "the sliders of dsim play", Basis.ASSUMED, is_block=True)
        self.described.parts = {
            name: self._fit_service(part) for name, part in self.parts.items() if name not in self.stores
        }
        self.described.traffic = self.arrivals.sources
        self._add_callbacks()

    def _add_callbacks(self) -> None:
        """Send each call or message that closes a cycle to an endpoint that neither calls services nor publishes."""
        consumers = [(name, "main") for name, queue in self.graph.queue_of.items() if queue.closes_cycle]
        for name, endpoint in (*consumers, *((link.callee, "callback") for link in self.graph.callbacks)):
            stores = [link for link in self.graph.calls[name] if self.parts[link.callee].role == "database"]
            steps = [assumed_step(self.parts[name]), *(step for link in stores for step in self._call_steps(link))]
            self.described.parts[name].handlers[endpoint] = FittedHandler(
                steps, Basis.ASSUMED, "assumed: it calls no other service"
            )
        for link in self.graph.callbacks:
            caller = self.described.parts[link.caller]
            caller.handlers[self.graph.request_endpoint(link.caller)].steps.append(
                CommentedValue({"call": f"{link.callee}.callback"}, f"guessed: {link.why}")
            )
            caller.calls[link.callee] = {}
        if names := [f"{link.caller} → {link.callee}" for link in self.graph.callbacks]:
            self.known.notes.append(
                f"Calls that form a cycle are assumed to end at their callee: {listed(truncate_names(names, 4))}."
            )

    def _fit_service(self, part: SystemPart) -> SystemPart:
        plan, workload = self.plans.get(part.name, CpuPlan()), self.workloads.get(part.name)
        service = SystemPart(
            part.name, "", keys=dict(plan.keys), unknowns=dict(plan.unknowns), per_s=self.request_rate_per_s(part.name)
        )
        service.calls = {link.callee: {} for link in self.graph.calls[part.name]}
        by_route = workload.measured.by_route if workload and workload.measured else {}
        for route, (name, load) in self.measured.endpoints[part.name].items():
            steps = self.measured.route_steps(part, route, plan, by_route.get(route))
            is_inferred = part.name in self.inferred and not (workload and workload.measured)
            basis = Basis.ASSUMED if not workload else Basis.GUESSED if is_inferred else Basis.OBSERVED
            service.handlers[name] = handler = FittedHandler(steps, basis, route[:60], route=route)
            if load and self.flows.rates[part.name] and not any(link.routes for link in self.flows.into[part.name]):
                whole = sum(rate_or_count(other) for _, other in self.measured.endpoints[part.name].values() if other)
                handler.recorded = replace(load, per_s=self.flows.rates[part.name] * rate_or_count(load) / whole)
                handler.label, handler.suspicion = (
                    f"{part.name}.{name}".removesuffix(".main"),
                    self._likely_mismatch_cause(part, load),
                )
        if part.name in self.measured.self_time_s and self._may_have_pool(part):
            latency = self.flows.served[part.name].latency
            mean = self.flows.rates[part.name] * self.arrivals.peak * (latency.mean_s if latency else 0.0)
            service.unknowns["concurrency"] = unknown_worker_limit(
                part.name, likely_peak_concurrency(mean / part.instance_count), is_store=part.role == "database"
            )
        elif not workload and part.name not in self.measured.self_time_s:
            self._apply_assumed_cpu_time(part, service)
        if workload and (queue := self.worker_queues.get(part.name)):
            service.unknowns |= queue.unknowns(workload, plan)
        if part.name in self.graph.queue_of:
            service.keys["consume"] = self._consume_setting(part.name)
        return service

    def _consume_setting(self, name: str) -> Fact:
        """Return the `consume` setting of a background worker. Jobs beyond those that its program prefetches wait in
        the queue."""
        queue, consumer = self.graph.queue_of[name], self.graph.consumers[name]
        kind = self._store_kind(self.parts[queue.broker]) or usual(BrokerStore)
        assert issubclass(kind, BrokerStore)
        settings = {}
        threads = self.parts[name].keys.get("concurrency")
        jobs = threads.value["threads"]["workers"] if threads and isinstance(threads.value, dict) else 0
        jobs = consumer.concurrency.value if consumer.concurrency else jobs
        if jobs and "prefetch" in kind.consuming.parameters:
            settings["prefetch"] = min(jobs * consumer.prefetch_factor, MOST_PREFETCH)
        is_sure = consumer.program.basis >= Basis.CONFIGURED
        why = consumer.program.why if is_sure else f"guessed: {consumer.program.why}"
        return Fact({f"{queue.broker}.{queue.name}": settings}, why, Basis.CONFIGURED if is_sure else Basis.GUESSED)

    def request_rate_per_s(self, name: str) -> float:
        """Return a service's requests per second; nan if no rate is known."""
        return self.flows.rates[name] if self.per_s or self.flows.has_rates else math.nan

    def _may_have_pool(self, part: SystemPart) -> bool:
        return part.role != "proxy" and not part.server.is_event_loop and part.server.language != "go"

    def _apply_assumed_cpu_time(self, part: SystemPart, service: SystemPart) -> None:
        """Give the assumed CPU time its range, and enough cores for the load that the service was seen to carry."""
        busy = self._assumed_busy_cores(part)
        if busy > 0.3:
            service.keys |= assumed_cores(self.known, part, busy)
        if part.role == "service" and self.flows.rates[part.name]:
            cores = limit.value if (limit := part.cpu_limit) else service.keys["cores"].value if service.keys else 1
            high = max(min(WORK_RANGE[0], 0.9 * cores / busy if busy else math.inf), 1.0)
            about, narrow = f"how long a request takes in {part.name}", "its traces, metrics or one load test"
            service.unknowns["cpu_scale"] = UncertainRange(
                format_percentage(high), format_percentage(WORK_RANGE[1]), about, narrow
            )

    def _likely_mismatch_cause(self, part: SystemPart, load: MeasuredLoad) -> str:
        if (plan := self.plans.get(part.name)) and plan.utilization > 0.15:
            return f"The recorded times of {part.name} include queueing, which can only be estimated from metrics."
        if {"cores", "concurrency"} & part.keys.keys():
            return f"The recorded times of {part.name} already include queueing, which the simulation adds again."
        if self.graph.calls[part.name] and not load.own:
            return "Metrics do not say which requests make which calls, or in which order; traces do."
        return (
            "Few requests were recorded; record for longer."
            if load.count < FEW_REQUESTS
            else "Its times fit no simple distribution."
        )

    def _assumed_busy_cores(self, part: SystemPart) -> float:
        """Return the cores that the assumed work keeps busy in one instance, which must not overload it at the recorded
        rate."""
        work_s = (
            sample_distribution(WORK[part.role]["cpu"]).mean()
            if self.flows.has_rates and "cpu" in WORK[part.role]
            else 0.0
        )
        return float(work_s * self.flows.rates[part.name] * self.arrivals.peak / part.instance_count)

    def _call_steps(self, link: ServiceLink) -> list[CommentedValue]:
        why = f"guessed: {link.why}" if link.basis < Basis.CONFIGURED else link.why
        if link.callee in self.queues:
            return [
                CommentedValue({"publish": f"{link.callee}.{queue.name}"}, why)
                for queue in self.graph.published[link.caller, link.callee]
            ]
        kind = self._store_kind(self.parts[link.callee]) if link.callee in self.stores else None
        endpoint = (kind.usual_call or "read") if kind else self.graph.request_endpoint(link.callee)
        return [CommentedValue({"call": f"{link.callee}.{endpoint}".removesuffix(".main")}, why)]

    def _list_assumptions(self) -> Iterator[Assumption]:
        yield from entry_and_caller_questions(self.graph)
        yield from self._rate_assumptions()
        untimed = [name for name in self.parts if name not in self.measured.self_time_s and name not in self.stores]
        yield from self_time_questions(
            self.graph, untimed, self.workloads, is_any_timed=bool(self.measured.self_time_s)
        )
        yield from split_questions(self.graph, self.measured.guessed_splits)
        yield from call_questions(self.graph, self.described.parts)
        yield from self._measured_service_assumptions()
        measured = [entry.name for entry in self.graph.entry_points[1:] if not entry.is_guess]
        if alone := [name for name in measured if not self.parts[name].is_entry and self.parts[name].routes]:
            question, assumed = f"Who calls {listed(truncate_names(alone, 4))}?", "Each got users of its own."
            yield Assumption(
                0.0, question, assumed, f"steps: [{{call: {alone[0]}}}]", ("services", self.graph.entries[0])
            )

    def _rate_assumptions(self) -> Iterator[Assumption]:
        sources = dict(zip(self.flows.users, self.arrivals.sources, strict=True))
        unknown = [name for name in sources if name not in self.flows.basis]
        if not self.per_s and not self.flows.has_rates:
            hint = (
                "a request rate cannot be derived from one scrape or from a log with one timestamp: "
                "give --rate, or two scrapes"
            )
            hint = hint if self.flows.served else "give --rate, metrics or an access log"
            path = "traffic", next(iter(sources.values()))
            # Counts without a time range divide one such rate among the entry points.
            scope = "" if len(sources) == 1 else " in total" if self.flows.basis else " for each entry point"
            assumed = f"{format_rate(DEFAULT_PER_S)} were assumed{scope}; {hint}."
            keys = tuple(f"traffic.{source}.arrivals" for source in sources.values())
            yield Assumption(0.0, "What is the request rate?", assumed, "arrivals: poisson(200/s)", path, keys=keys)
        elif self.flows.basis and unknown:
            question = f"What is the request rate of {listed(truncate_names(unknown, 4))}?"
            assumed, path = "No rate was measured there; a low one was assumed.", ("traffic", sources[unknown[0]])
            yield Assumption(0.0, question, assumed, "arrivals: poisson(200/s)", path)

    def _measured_service_assumptions(self) -> Iterator[Assumption]:
        """Yield the assumptions about services with measured latencies, the busiest first."""
        timed = [name for name in self.measured.self_time_s if name not in self.stores]
        for name in sorted(timed, key=lambda service: -self.flows.rates[service] * self.measured.self_time_s[service]):
            latency, path = self.flows.served[name].latency, ("services", name)
            if latency and latency.sample_s[len(latency.sample_s) // 2] < latency.seen_s[0] < math.inf:
                assumed = (
                    f"Most took less than {format_quantity(latency.seen_s[0], 'time', 1)}, "
                    f"and nothing shorter was measured."
                )
                yield Assumption(
                    0.0,
                    f"How long do the quick requests of {name} take?",
                    assumed,
                    f"io: {format_duration(latency.seen_s[0] / 4, 1)}",
                    path,
                )
            if self.parts[name].role != "proxy" and not self.parts[name].server.is_event_loop:
                question, example = (
                    f"How many requests can {name} work on at once?",
                    "concurrency: {threads: {workers: 16}}",
                )
                yield Assumption(0.0, question, "No limit was assumed.", example, path)
            for cpu in cpu_question(name, self.plans.get(name, CpuPlan())):
                yield replace(cpu, from_load=0.0)
