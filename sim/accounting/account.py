"""What a mechanism reads: one variant's settings, and its measurements while requests were harmed."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

import numpy as np

from sim.accounting.call_costs import CallCosts
from sim.accounting.culprits import Culprit
from sim.accounting.resource import Changes
from sim.accounting.settings import CallSettings, Edge, WrittenStep, change_parameters, written_steps
from sim.accounting.window_counts import TracedRequests
from sim.core.names import Endpoint, NumberedName
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Run, Scope
from sim.experiment.selection.activity import Activity, activities
from sim.experiment.selection.family import Family
from sim.experiment.selection.holders import Holdings
from sim.experiment.selection.machines import THREADS, Machines
from sim.experiment.selection.resources import cpu_family, worker_family
from sim.experiment.selection.use import Use
from sim.model import CallPolicy, Model, Node, Service
from sim.model.steps.effects.outbox import ROW_POLICY
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.sections.document import ScenarioForm
from sim.systems.sharding.router import shard_maps

Columns = Mapping[str, np.ndarray]
BELOW, ON_PATH, ELSEWHERE = 0.6, 0.5, 0.02
"""The weight of a request for a service that is called by the one where it lost its time, that lies on its path there,
or neither."""


@dataclass
class Account:
    """The settings and runs of one variant. Counts are means per run."""

    form: ScenarioForm
    model: Model
    outline: Outline
    runs: Sequence[Run]
    families: Callable[[], Sequence[Family]]
    """Returns the resources of `select`."""
    traced: Sequence[TracedRequests]
    """Where the critical paths of the harmed requests end."""
    harm_by_window: Sequence[np.ndarray]
    """The harm in each time window of each run."""
    _harmed_time: Sequence[np.ndarray] = field(default=(), kw_only=True)
    """The weight of each window in `holdings`; by default `harm_by_window`."""

    # Settings

    @property
    def tree(self) -> Any:
        """The variant as it is written, with canonical keys."""
        return self.form.given

    @cached_property
    def calls(self) -> CallSettings:
        return CallSettings(self.tree, _form=self.form)

    @cached_property
    def services(self) -> dict[str, Service]:
        """The services that received requests, including those of stores."""
        used = {one.name for run in self.runs for one in run.scopes if one.kind == "service" and one.total.offered}
        used |= {name for traced in self.traced for name in traced.blame.path[1:]}
        return {service.name: service for service in self.model.services if service.name in used}

    def written_services(self) -> Iterator[tuple[str, Service, Any]]:
        """Yield the name, the model and the written keys of each used entry of `services`."""
        forms = self.form.services
        return ((name, service, forms[name].given) for name, service in self.services.items() if name in forms)

    @cached_property
    def _steps(self) -> list[tuple[str, WrittenStep]]:
        written = self.written_services()
        return [(name, step) for name, _, keys in written for step in written_steps(keys, f"services.{name}")]

    def steps(self, *kinds: str) -> list[tuple[str, WrittenStep]]:
        """Return the written steps of these kinds, each with its service."""
        if kinds not in self._steps_by_kinds:
            self._steps_by_kinds[kinds] = [(name, step) for name, step in self._steps if step.kind in kinds]
        return self._steps_by_kinds[kinds].copy()

    @cached_property
    def _steps_by_kinds(self) -> dict[tuple[str, ...], list[tuple[str, WrittenStep]]]:
        return {}

    def stores(self, *keys: str) -> Iterator[tuple[str, Any]]:
        """Yield the name and the settings of each store whose kind has all these keys."""
        return ((name, store) for name, store in self.form.stores.items() if set(keys) <= set(store.parameters))

    def change_store(self, name: str, parameters: Mapping[str, Any]) -> Changes:
        """Return the changes that set parameters of a store."""
        return change_parameters(f"stores.{name}", self.tree["stores"][name], parameters)

    def node_groups(self) -> Iterator[tuple[str, list[str], tuple[str, ...]]]:
        """Yield the name of each entry of `nodes`, with its nodes and the services that run on them."""
        for group in self.tree.get("nodes", {}):
            nodes = [node.name for node in self.model.nodes if NumberedName.parse(node.name).group == group]
            hosted = (name for name, one in self.services.items() if any(at.node in nodes for at in one.all_instances))
            yield group, nodes, tuple(hosted)

    @cached_property
    def edges(self) -> list[Edge]:
        """The calls of the scenario's own services and traffic classes."""
        calls = iter_calls_with_policies([service for _, service, _ in self.written_services()], self.model.sources)
        edges = (Edge(*client, Endpoint(*to), policy) for client, to, policy in calls if policy is not ROW_POLICY)
        return [edge for edge in edges if any(scope.total.offered for scope in self.call_scopes([edge]))]

    def _edges_to(self, service: str) -> list[Edge]:
        """Return those of `edges` that lead to a service."""
        return list(self._edges_by_end.get(("callee", service), ()))

    def _edges_from(self, service: str) -> list[Edge]:
        """Return those of `edges` that a service makes."""
        return list(self._edges_by_end.get(("services", service), ()))

    def _edges_between(self, client: str, service: str) -> list[Edge]:
        """Return those of `edges` that lead from a service or a traffic class to a service."""
        own = (edge for section in ("services", "traffic") for edge in self._edges_by_end.get((section, client), ()))
        return [edge for edge in own if edge.to.service == service]

    @cached_property
    def _edges_by_end(self) -> dict[tuple[str, str], list[Edge]]:
        """The edges by ("callee", service), and by the section and the name of their client."""
        found = defaultdict(list)
        for edge in self.edges:
            found["callee", edge.to.service].append(edge)
            found[edge.section, edge.client].append(edge)
        return found

    @cached_property
    def _costs(self) -> CallCosts:
        return CallCosts(self.model)

    @cached_property
    def _nodes(self) -> dict[str, Node]:
        return {node.name: node for node in self.model.nodes}

    def edges_by_callee(self, applies: Callable[[CallPolicy], object]) -> list[tuple[str, list[Edge]]]:
        """Return each service with those calls to it whose policy passes a test, the most frequent first."""
        found = defaultdict[str, list[Edge]](list)
        for edge in self.edges:
            if applies(edge.policy):
                found[edge.to.service].append(edge)
        return [(name, sorted(edges, key=lambda edge: -self.call_count([edge]))) for name, edges in found.items()]

    # Critical paths

    def share(self, services: Collection[str] | None, *symptoms: str) -> float:
        """Return the share of the harmed requests whose critical path ends at these services (None: anywhere), with
        one of these symptoms (`Blame.how`) if any are given."""
        return sum(one.blame.requests for one in self._ending_at(services, symptoms)) / self._traced_requests

    def waiting_s(self, services: Collection[str], *symptoms: str) -> float | None:
        """Return the median time that the largest group of those requests lost there, or None without any."""
        largest = max(self._ending_at(services, symptoms), key=lambda one: one.blame.requests, default=None)
        return largest.blame.spent_s if largest else None

    def _ending_at(self, services: Collection[str] | None, symptoms: Sequence[str]) -> Iterator[TracedRequests]:
        there = (one for one in self.traced if services is None or one.blame.path[-1] in services)
        return (one for one in there if not symptoms or one.blame.how in symptoms)

    @cached_property
    def _traced_requests(self) -> float:
        return sum(one.blame.requests for one in self.traced) or 1.0

    @cached_property
    def _paths(self) -> list[tuple[tuple[str, ...], set[str], float]]:
        shares = defaultdict[tuple[str, ...], float](float)
        for _, blame in self.traced:
            shares[tuple(blame.path)] += blame.requests / self._traced_requests
        return [(path, self.downstream(path[-1]), share) for path, share in shares.items()]

    def exposure(self, services: Collection[str]) -> float:
        """Return the weighted share of the harmed requests that these services can have affected."""
        if not services or not self.traced:
            return 1.0
        services = [
            *services,
            *(shard for one in shard_maps(self.model) if one.name in services for shard in one.shards),
        ]

        def weight(path: Sequence[str], below: set[str]) -> float:
            places = ((path[-1:], 1.0), (below, BELOW), (path, ON_PATH))
            return next((value for names, value in places if any(name in names for name in services)), ELSEWHERE)

        return sum(share * weight(path, below) for path, below, share in self._paths)

    def downstream(self, service: str) -> set[str]:
        """Return a service and all that it calls, directly or not."""
        return downstream_services(self.runs[0], service)

    def culprit(self, service: str) -> Culprit | None:
        """Return the load on a service in the period of the harmed requests, or None if none was traced."""
        through = [one for one in self.traced if service in one.blame.path[1:]]
        moved = []
        for run, blame in through or self.traced:
            callers = blame.path[: blame.path.index(service, 1)] if through else blame.path
            moved.append(TracedRequests(run, replace(blame, how="queue", path=[*callers, service], held_by="")))
        return Culprit(self.outline, moved) if moved else None

    # Measurements

    def instances(self, service: str) -> tuple[str, ...]:
        return self.outline.service(service).all_instances

    def uses(self, kind: str, name: str) -> list[Use]:
        """Return the resources of a kind that have this service or owner, in the whole measured time. The one
        with the highest utilization comes first, and idle ones are left out."""
        found = (Use.of(family, self._machines.activities) for family in self._families_by_name.get((kind, name), ()))
        return sorted(
            (use for use in found if use.value("utilization") > 0.0), key=lambda use: -use.value("utilization")
        )

    def utilization(self, kind: str, name: str) -> float | None:
        """Return the utilization of the busiest member of `uses`, or None if there is none."""
        members = (use.member_values("utilization") for use in self.uses(kind, name))
        return max((value for values in members for value in values.values()), default=None)

    @cached_property
    def _families_by_name(self) -> dict[tuple[str, str], list[Family]]:
        found = defaultdict(list)
        for family in self.families():
            for name in {*family.services, family.key.owner}:
                found[family.kind, name].append(family)
        return found

    def holdings(self, family: Family) -> Holdings:
        """Return who held a resource during the harm, and who waited for it."""
        if (key := (family.kind, str(family.key))) not in self._holdings:
            self._holdings[key] = Holdings(Use.of(family, self._activities))
        return self._holdings[key]

    @cached_property
    def _holdings(self) -> dict[tuple[str, str], Holdings]:
        return {}

    @cached_property
    def _activities(self) -> list[Activity]:
        return activities(self.runs, self.outline, self._harmed_time or self.harm_by_window)

    def during_harm(
        self,
        kind: str,
        names: Collection[str],
        value: Callable[[Columns], np.ndarray] = lambda columns: columns["utilization"],
        combine: Callable[..., Any] = np.max,
    ) -> float:
        """Return the mean of a time series, weighted by the harm in each window; by default the utilization of the
        busiest of the named objects."""
        total = 0.0
        for activity in self._during_harm.activities:
            if series := list(map(value, self._during_harm.columns(activity, kind, names))):
                total += float(np.nansum(combine(series, axis=0) * activity.weights))
        return total

    def _highest_during_harm(self, kind: str, names: Collection[str], measure: str = "utilization") -> float:
        """Return `during_harm` for the `utilization` or the units `held` of some resources of `Machines`."""
        total = 0.0
        for activity in self._during_harm.activities:
            series = (self._during_harm.series(activity, kind, name, measure) for name in names)
            total += activity.mean(
                np.max([0.0 * activity.weights, *(one for one in series if one is not None)], axis=0)
            )
        return total

    @cached_property
    def _during_harm(self) -> Machines:
        runs = zip(self.runs, self.harm_by_window, strict=True)
        return Machines(
            [Activity(run, self.outline, harm / self._total_harm) for run, harm in runs if len(run.windows)]
        )

    @cached_property
    def _machines(self) -> Machines:
        """The resources in the whole measured time."""
        return Machines(activities(self.runs, self.outline))

    @cached_property
    def _total_harm(self) -> float:
        return sum(float(harm.sum()) for harm in self.harm_by_window) or 1.0

    @property
    def share_after_faults(self) -> float:
        """The share of the harm that occurs when all faults have ended."""
        ends_s = (max((end_s for _, _, end_s in run.faults), default=np.inf) for run in self.runs)
        parts = zip(self.runs, self.harm_by_window, ends_s, strict=True)
        return sum(float(harm[run.windows.start_s >= end_s].sum()) for run, harm, end_s in parts) / self._total_harm

    @cached_property
    def has_harmful_fault(self) -> bool:
        """Whether there are faults, and the harm before the first is less than half its mean rate."""
        before = expected = 0.0
        for run, harm in zip(self.runs, self.harm_by_window, strict=True):
            first_s = min((start_s for _, start_s, _ in run.faults), default=np.inf)
            measured = run.windows.start_s >= run.warmup_s
            early = measured & (run.windows.start_s + self.outline.run.window_s <= first_s)
            before += float(harm[early].sum())
            expected += float(harm.sum() * early.sum() / max(measured.sum(), 1))
        return any(run.faults for run in self.runs) and before <= expected / 2

    @property
    def _patience_s(self) -> float:
        """The strictest latency objective or timeout of the traffic; 4 s for a class with neither."""
        return min(source.slo_latency_s or source.policy.attempt_limit_s or 4.0 for source in self.model.sources)

    def rate_per_s(self, source: str) -> float:
        """Return the mean request rate of a traffic class."""
        requests = sum(run.scope("source", source).cohort.offered for run in self.runs)
        return requests / sum(max(run.measured_s, 0.0) for run in self.runs)

    @cached_property
    def cpu(self) -> dict[str, float]:
        """The CPU utilization of each service's busiest instance during the harm."""
        return {name: self.during_harm("instance", self.instances(name)) for name in self.services}

    @cached_property
    def workers(self) -> dict[str, float]:
        """The worker utilization of the busiest instance during the harm, for each service with a pool."""
        return {
            name: self._highest_during_harm(THREADS, self.instances(name))
            for name in self.services
            if self.outline.service(name).workers
        }

    def saturation(self, *services: str) -> float:
        """Return the highest utilization of these services' cores and workers during the harm."""
        return max((use.get(name, 0.0) for name in services for use in (self.cpu, self.workers)), default=0.0)

    def mean_saturation(self, service: str) -> float:
        """Return the same as `saturation`, but as a mean over all instances and the whole measured time."""
        outline = self.outline.service(service)
        uses = (Use.of(family(outline), self._machines.activities) for family in (cpu_family, worker_family))
        return max((value for use in uses if (value := use.value("utilization")) > 0.0), default=0.0)

    @cached_property
    def _call_scopes(self) -> dict[tuple[str, str, Endpoint], list[Scope]]:
        found = defaultdict(list)
        for scope in (scope for run in self.runs for scope in run.scopes if scope.kind in CALLS):
            if not (call := scope.call).caller.probe:
                found["services" if scope.kind == "call" else "traffic", call.caller.client, call.to].append(scope)
        return found

    def call_scopes(self, edges: Iterable[Edge]) -> list[Scope]:
        """Return the measurements of these calls in all runs."""
        return [one for key in dict.fromkeys(edge[:3] for edge in edges) for one in self._call_scopes.get(key, ())]

    def call_count(self, edges: Iterable[Edge]) -> float:
        return sum(scope.total.offered for scope in self.call_scopes(edges)) / len(self.runs)

    def attempts(self, edges: Iterable[Edge], *outcomes: str) -> float:
        """Return the attempts of these calls that had one of the outcomes, or connection-level causes."""
        scopes = self.call_scopes(edges)
        return sum((one.attempts | one.causes).get(name, 0) for one in scopes for name in outcomes) / len(self.runs)

    def call_latency_s(self, edges: Iterable[Edge]) -> float:
        """Return the mean latency of the successful calls, as their callers see it; 0 without any."""
        return _mean_latency_s(self.call_scopes(edges))

    def service_latency_s(self, service: str) -> float:
        """Return the mean time of successful requests inside a service; 0 without any."""
        return _mean_latency_s(self._service_scopes(service))

    def outcomes(self, service: str, outcome: str) -> float:
        """Return the requests that ended at a service with this outcome."""
        return sum(one.total.outcomes.get(outcome, 0) for one in self._service_scopes(service)) / len(self.runs)

    def _service_scopes(self, service: str) -> list[Scope]:
        return [run.scope_of["service", service] for run in self.runs if ("service", service) in run.scope_of]

    def events(self, service: str, *events: str) -> float:
        """Return the logged control-plane events of these types about a service's instances."""
        names = set(self.instances(service))
        return sum(self._event_counts[event, name] for event in set(events) for name in names) / len(self.runs)

    @cached_property
    def _event_counts(self) -> Counter[tuple[str, str]]:
        """The number of events after the start in all runs, by type and subject."""
        return Counter((line.event, line.subject) for run in self.runs for line in run.journal if line.time_s > 0.0)

    def significance(self, count: float) -> float:
        """Return a factor for a priority, from 0 to 1: how much of the harm this many failures per run can explain."""
        return min(3.0 * count * len(self.runs) / self._traced_requests, 1.0)


def _mean_latency_s(scopes: Iterable[Scope]) -> float:
    measured = [scope.latency for scope in scopes if scope.latency.count]
    return sum(one.mean_s * one.count for one in measured) / max(sum(one.count for one in measured), 1)
