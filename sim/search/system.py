"""A variant as lint rules see it: the call graph, the utilization of each service, and source locations."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from sim.core.names import Endpoint
from sim.model import CallPolicy, Model, Service
from sim.model.regional_copies import stores_by_copy
from sim.model.steps.effects.outbox import ROW_POLICY
from sim.model.steps.process import declared_calls_in
from sim.scenario import Scenario
from sim.scenario.analysis.explanation import StationLoad
from sim.scenario.analysis.operational import analyse_loads
from sim.scenario.analysis.outlook import Outlook, outlook
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.calls.written_policies import WrittenPolicies
from sim.scenario.sections.call_layers import LayeredCall
from sim.scenario.sections.document import FILE_ONLY
from sim.scenario.variants.patch import (
    apply_override,
    apply_variant,
    read_overrides,
    read_variants,
    value_at_dotted_key,
)
from sim.scenario.variants.shards import with_shard_names
from sim.scenario.yaml.tree import YamlList, YamlMapping, locate_mark, without_keys
from sim.systems.scaling.aws_lambda import function_services
from sim.systems.sharding.router import maps_by_shard


@dataclass(frozen=True, eq=False)
class LintedCall:
    """The calls from a service or traffic class to one endpoint."""

    section: str
    """The scenario section that defines the caller: `services` or `traffic`."""
    caller: str
    to: Endpoint
    policy: CallPolicy
    handler: str = ""
    """The caller's endpoint that makes the calls; "" for a traffic class, and for the workers of a Go channel."""

    @property
    def callee(self) -> str:
        return self.to.service

    @property
    def is_source(self) -> bool:
        return self.section == "traffic"

    @property
    def attempts(self) -> int:
        """The most attempts that the model can make for one call."""
        return self.policy.most_attempts


class LintedSystem:
    """One variant of a scenario, with the queries that lint rules need. Keys are dotted, as for `--set`."""

    def __init__(self, scenario: Scenario, variant: str, file: str) -> None:
        self.scenario, self.variant, self.file = scenario, variant, file
        self.model = scenario.resolve(variant)
        self.form = scenario.forms[variant]
        self.loads = analyse_loads(self.model)
        self.services = {service.name: service for service in self.model.services}
        self.endpoints = {endpoint.name: endpoint for endpoint in self.loads.endpoints}
        self._index_calls(_declared_calls(self.model))
        loaded = [Endpoint.parse(name) for name, endpoint in self.endpoints.items() if endpoint.rate_per_s != 0.0]
        reached = self.endpoints_behind(*loaded, *(edge.to for edge in self.edges if edge.is_source))
        used = {edge for endpoint in reached for edge in self.calls_of(endpoint)}
        self._index_calls(edge for edge in self.edges if edge.is_source or edge in used)

    def _index_calls(self, edges: Iterable[LintedCall]) -> None:
        self.edges = list(edges)
        self.calls_to: dict[str, list[LintedCall]] = defaultdict(list)
        self.calls_from: dict[str, list[LintedCall]] = defaultdict(list)
        for edge in self.edges:
            self.calls_to[edge.callee].append(edge)
            if not edge.is_source:
                self.calls_from[edge.caller].append(edge)

    def calls_of(self, endpoint: Endpoint) -> list[LintedCall]:
        """Return the calls that a request to this endpoint can make."""
        return [edge for edge in self.calls_from[endpoint.service] if edge.handler in (endpoint.name, "")]

    def attempts_after_timeouts(self, call: LintedCall) -> int:
        """Return the most attempts of a call that gets no response, before its own caller ends it."""
        inbound = [] if call.is_source else self.calls_to[call.caller]
        limits_s = [self._work_limit_s(outer) for outer in inbound if call.handler == outer.to.name]
        if not limits_s or None in limits_s:
            return call.policy.most_timeouts
        limit_s = min(max(filter(None, limits_s)), call.policy.call_limit_s or math.inf)
        return replace(call.policy, deadline_s=limit_s).most_timeouts

    def _work_limit_s(self, call: LintedCall) -> float | None:
        """Return the time after which the callee stops working on an attempt, or None if it never does."""
        policy = call.policy
        notices = self.services[call.callee].when_caller_leaves == "stop" and not policy.leaves_silently
        return policy.shortest_limit_s if policy.recalls or notices else policy.deadline_s

    def endpoints_behind(self, *endpoints: Endpoint) -> list[Endpoint]:
        """Return these endpoints, and all that requests to them can reach."""
        found, waiting = dict.fromkeys(endpoints), list(endpoints)
        while waiting:
            new = dict.fromkeys(edge.to for edge in self.calls_of(waiting.pop()) if edge.to not in found)
            found |= new
            waiting += new
        return list(found)

    def calls_leading_to(self, *services: str) -> list[LintedCall]:
        """Return the calls from which a request can reach these services, the outermost first."""
        calls = [call for service in services for call in self.calls_to[service]]
        known = set(calls)
        for call in calls:
            inbound = [] if call.is_source else self.calls_to[call.caller]
            new = [outer for outer in inbound if outer not in known and call.handler in (outer.to.name, "")]
            known.update(new)
            calls += new
        return calls[::-1]

    def services_behind(self, *calls: LintedCall) -> list[str]:
        """Return the services that these calls can reach, their callees first."""
        return list(dict.fromkeys(to.service for to in self.endpoints_behind(*(call.to for call in calls))))

    @cached_property
    def saturation_outlook(self) -> Outlook | None:
        """Return the range of loads at which the system may saturate, or None unless the scenario has uncertain
        parameters or a load recorded on the real system."""
        is_fitted = self.scenario.unknowns_in(self.variant) or self.scenario.recorded
        return outlook(self.scenario, self.variant) if is_fitted else None

    @cached_property
    def rate_per_s(self) -> float:
        return sum(self.loads.rates_per_s.values())

    @cached_property
    def rates_per_s(self) -> dict[str, float]:
        """Return the rate of requests that reach each service, per second."""
        found = dict.fromkeys(self.services, 0.0)
        for endpoint in self.loads.endpoints:
            found[Endpoint.parse(endpoint.name).service] += endpoint.rate_per_s
        return found

    def dependent_request_share(self, service: str) -> float:
        """Return the share of user requests that may depend on a service."""
        share = self.rates_per_s[service] / self.rate_per_s if self.rate_per_s > 0.0 else 0.0
        return min(share, 1.0) if math.isfinite(share) else 1.0

    @cached_property
    def active_services(self) -> list[Service]:
        """Return the entries of `services` that receive requests."""
        return [self.services[name] for name in self.form.services if self.dependent_request_share(name) > 0.0]

    @cached_property
    def autoscaled_services(self) -> list[Service]:
        return [service for service in self.active_services if self.form.services[service.name].autoscale is not None]

    @cached_property
    def functions(self) -> frozenset[str]:
        """Return the services that run on a function platform, which starts their instances on demand."""
        return function_services(self.model)

    @cached_property
    def first_saturating_resources(self) -> dict[str, StationLoad]:
        """Return the resource that saturates first for each service: its cores, its workers or its nodes."""
        users: dict[str, list[str]] = defaultdict(list)
        for owner in self.model.services:
            for name in (
                name for instance in owner.all_instances[: owner.most] for name in (instance.name, instance.node)
            ):
                users[name].append(owner.name)
        for function in self.functions:  # its concurrency limit is a station with its name
            users[function].append(function)
        found: dict[str, StationLoad] = {}
        for station in self.loads.stations:
            for service in users.get(station.name, ()) if 0.0 < station.utilization < math.inf else ():
                found.setdefault(service, station)
        return found

    def utilization(self, service: str) -> float:
        """Return a service's utilization at the mean load, with all instances that an autoscaler may start."""
        return (
            self.first_saturating_resources[service].utilization if service in self.first_saturating_resources else 0.0
        )

    def service_and_dependencies(self, service: str) -> list[str]:
        """Return a service and all its direct and indirect dependencies."""
        return list(dict.fromkeys([service, *self.services_behind(*self.calls_from[service])]))

    @cached_property
    def services_on_kubernetes(self) -> frozenset[str]:
        return frozenset(
            name
            for directory in self.model.directories
            if directory.kind == "kubernetes"
            for name in directory.services
        )

    @cached_property
    def yaml_tree(self) -> YamlMapping:
        """Return the YAML tree of this variant, with overrides applied."""
        assert self.scenario.file is not None
        whole = self.scenario.file.document.tree
        tree, _ = apply_variant(without_keys(whole, *FILE_ONLY), read_variants(whole)[0][self.variant])
        for change in read_overrides(self.scenario.overrides):
            apply_override(tree, *change)
        tree = with_shard_names(tree, stores_by_copy(self.model.regional_copies))
        return with_shard_names(tree, {shard: one.name for shard, one in maps_by_shard(self.model).items()})

    def value_in_file(self, key: str) -> Any:
        """Return the value that the file gives for a key, or None if it is absent."""
        section, name, rest = [*key.split(".", 2), "", ""][:3]
        entries = self.yaml_tree.get(section)
        if isinstance(entries, YamlMapping) and name in entries:  # without a search through hundreds of services
            return value_at_dotted_key(entries[name], rest)
        return value_at_dotted_key(self.yaml_tree, key)

    def without_faults(self, *, keep_rollouts: bool = False) -> dict[str, str]:
        """Return the overrides that remove the file's own faults and rollouts, so that a trial can inject others."""
        sections = ("failures", "chaos") if keep_rollouts else ("failures", "chaos", "rollouts")
        return {key: "null" for key in sections if getattr(self.form, key)}

    def mappings_in_file(self, key: str) -> Iterator[tuple[str, YamlMapping]]:
        """Yield each mapping at or below a key of the file, with its dotted key."""
        return _mappings_below(self.value_in_file(key), key)

    def source_location(self, key: str) -> str:
        """Return the location of a key, or of its nearest ancestor: `shop.yaml:12`."""
        mark = locate_mark(self.yaml_tree, [int(part) if part.isdigit() else part for part in self._split_key(key)])
        return mark.origin or f"{mark.file or self.file}:{mark.line}"

    def _split_key(self, key: str) -> list[str]:
        """Split a dotted key into parts, keeping endpoint names such as `api.get` whole."""
        parts = key.split(".")
        if len(parts) > 4 and parts[2] == "calls" and self.value_in_file(".".join(parts[:5])) is not None:
            joined = ".".join(parts[3:5])
            return [*parts[:3], joined, *parts[5:]] if joined in self.value_in_file(".".join(parts[:3])) else parts
        return parts

    def component_overrides(self, key: str, **values: object) -> dict[str, str]:
        """Return overrides that set parameters of the component at `key`, written as `kind` or as `{kind: {…}}`."""
        there = self.value_in_file(key)
        if (
            isinstance(there, YamlMapping)
            and len(there) == 1
            and isinstance(there[kind := next(iter(there))], YamlMapping)
        ):
            return {f"{key}.{kind}.{name}": str(value) for name, value in values.items()}
        if isinstance(there, YamlMapping):
            return {f"{key}.{name}": str(value) for name, value in values.items()}
        return {key: f"{{{there}: {{{', '.join(f'{name}: {value}' for name, value in values.items())}}}}}"}

    def is_policy_configurable(self, edge: LintedCall) -> bool:
        """Return whether the file can set this call's policy; it cannot for calls made by a store, such as a broker."""
        if edge.policy is ROW_POLICY:
            return False
        return edge.is_source or edge.caller in self.form.services

    def defining_keys(self, edge: LintedCall, key: str) -> list[str]:
        """Return the dotted keys that set the policy field `key` of a call; empty if it has its default."""
        if edge.is_source:
            return [f"traffic.{edge.caller}.{key}"]
        keys = (one for call in self._layered_calls(edge) for one in self._policies.defining_keys(call, key))
        return list(dict.fromkeys(keys))

    @cached_property
    def _policies(self) -> WrittenPolicies:
        return WrittenPolicies(self.form)

    def _layered_calls(self, edge: LintedCall) -> list[LayeredCall]:
        return self._policies.calls((edge.section, edge.caller), (edge.to.service, edge.to.name), edge.policy)

    def call_policy_location(self, edge: LintedCall, key: str) -> str:
        return self.source_location(next(iter(self.defining_keys(edge, key)), f"services.{edge.caller}"))

    def call_policy_overrides(self, edges: Iterable[LintedCall], key: str, value: str) -> dict[str, str]:
        """Return overrides that set a policy field for these calls, without affecting calls to other services."""
        calls = (call for edge in filter(self.is_policy_configurable, edges) for call in self._layered_calls(edge))
        return {one: value for call in calls for one in self._policies.keys_to_change(call, key)}


def _declared_calls(model: Model) -> Iterator[LintedCall]:
    for service in model.services:
        handlers = [*((one.name, one.steps) for one in service.endpoints), *(("", w.steps) for w in service.workers)]
        for handler, steps in handlers:
            for call in declared_calls_in(steps):
                yield LintedCall("services", service.name, Endpoint(*call.callee), call.policy, handler)
    for place, callee, policy in iter_calls_with_policies((), model.sources):
        yield LintedCall(*place, Endpoint(*callee), policy)


def _mappings_below(node: Any, path: str) -> Iterator[tuple[str, YamlMapping]]:
    if isinstance(node, YamlMapping):
        yield path, node
    for part, below in node.entries() if isinstance(node, YamlMapping | YamlList) else ():
        yield from _mappings_below(below, f"{path}.{part}")
