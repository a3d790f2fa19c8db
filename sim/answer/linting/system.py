"""One variant as rules see it: who calls whom, how busy each service is, and where the file says so."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from sim.core.names import Endpoint
from sim.model import CallPolicy, Service
from sim.scenario import Scenario
from sim.scenario.analysis.explanation import StationLoad
from sim.scenario.analysis.operational import loads_of
from sim.scenario.analysis.outlook import Outlook, outlook
from sim.scenario.calls import calls_of
from sim.scenario.document import FILE_ONLY
from sim.scenario.patch import apply_override, apply_variant, read_overrides, read_variants, value_of
from sim.scenario.services import EVERY_CALLEE
from sim.scenario.tree import Map, Seq, locate, without


@dataclass(frozen=True, eq=False)
class Edge:
    """Calls of a service, or of a class of traffic, to an endpoint."""

    section: str
    """`services` or `traffic`"""
    caller: str
    to: Endpoint
    policy: CallPolicy

    @property
    def callee(self) -> str:
        return self.to.service

    @property
    def is_source(self) -> bool:
        return self.section == "traffic"

    @property
    def attempts(self) -> int:
        return self.policy.retry.attempts if self.policy.retry else 1


class System:
    """Keys are dotted, as `--set` takes them."""

    def __init__(self, scenario: Scenario, variant: str, file: str) -> None:
        self.scenario, self.variant, self.file = scenario, variant, file
        self.model = scenario.resolve(variant)
        self.form = scenario.forms[variant]
        self.loads = loads_of(self.model)
        self.services = {service.name: service for service in self.model.services}
        self.endpoints = {endpoint.name: endpoint for endpoint in self.loads.endpoints}
        self.edges = [
            Edge(*place, Endpoint(*callee), policy)
            for place, callee, policy in calls_of(self.model.services, self.model.sources)
        ]
        self.calls_to: dict[str, list[Edge]] = defaultdict(list)
        self.calls_from: dict[str, list[Edge]] = defaultdict(list)
        for edge in self.edges:
            self.calls_to[edge.callee].append(edge)
            if not edge.is_source:
                self.calls_from[edge.caller].append(edge)

    @cached_property
    def outlook(self) -> Outlook | None:
        """The saturation range, if the scenario has unknowns or a recorded load."""
        is_fitted = self.scenario.unknowns_in(self.variant) or self.scenario.recorded
        return outlook(self.scenario, self.variant) if is_fitted else None

    @cached_property
    def rate_per_s(self) -> float:
        return sum(self.loads.rates_per_s.values())

    @cached_property
    def rates_per_s(self) -> dict[str, float]:
        """Requests that reach each service."""
        found = dict.fromkeys(self.services, 0.0)
        for endpoint in self.loads.endpoints:
            found[Endpoint.read(endpoint.name).service] += endpoint.rate_per_s
        return found

    def share(self, service: str) -> float:
        """Of the users' requests that may need a service."""
        share = self.rates_per_s[service] / self.rate_per_s if self.rate_per_s > 0.0 else 0.0
        return min(share, 1.0) if math.isfinite(share) else 1.0

    @cached_property
    def own(self) -> list[Service]:
        """The entries of `services` that get requests."""
        return [self.services[name] for name in self.form.services if self.share(name) > 0.0]

    @cached_property
    def autoscaled(self) -> list[Service]:
        return [service for service in self.own if self.form.services[service.name].autoscale is not None]

    @cached_property
    def busiest(self) -> dict[str, StationLoad]:
        """Of each service, the station that is full first: its cores or workers, or its nodes."""
        users: dict[str, list[str]] = defaultdict(list)
        for of in self.model.services:
            for name in (name for instance in of.all_instances[: of.most] for name in (instance.name, instance.node)):
                users[name].append(of.name)
        found: dict[str, StationLoad] = {}
        for station in self.loads.stations:
            for service in users.get(station.name, ()) if 0.0 < station.utilization < math.inf else ():
                found.setdefault(service, station)
        return found

    def utilization(self, service: str) -> float:
        """At the mean load, with all instances that an autoscaler may start."""
        return self.busiest[service].utilization if service in self.busiest else 0.0

    def behind(self, service: str) -> list[str]:
        """A service, and all that it calls, however indirectly."""
        found = {service: None}
        waiting = [service]
        while waiting:
            new = dict.fromkeys(edge.callee for edge in self.calls_from[waiting.pop()] if edge.callee not in found)
            found |= new
            waiting += new
        return list(found)

    @cached_property
    def on_kubernetes(self) -> frozenset[str]:
        return frozenset(name for of in self.model.directories if of.kind == "kubernetes" for name in of.services)

    @cached_property
    def tree(self) -> Map:
        """What the file says for this variant, with what was changed on the way."""
        assert self.scenario.file is not None
        whole = self.scenario.file.document.tree
        tree, _ = apply_variant(without(whole, *FILE_ONLY), read_variants(whole)[0][self.variant])
        for change in read_overrides(self.scenario.overrides):
            apply_override(tree, *change)
        return tree

    def written(self, key: str) -> Any:
        """None where the file has nothing."""
        section, name, rest = [*key.split(".", 2), "", ""][:3]
        entries = self.tree.get(section)
        if isinstance(entries, Map) and name in entries:  # without a search through hundreds of services
            return value_of(entries[name], rest)
        return value_of(self.tree, key)

    def line(self, key: str) -> str:
        """`shop.yaml:12`, of a key or of what stands nearest above it."""
        mark = locate(self.tree, [int(part) if part.isdigit() else part for part in self._parts(key)])
        return mark.origin or f"{mark.file or self.file}:{mark.line}"

    def _parts(self, key: str) -> list[str]:
        """Names of endpoints have a dot of their own."""
        parts = key.split(".")
        if len(parts) > 4 and parts[2] == "calls" and self.written(".".join(parts[:5])) is not None:
            joined = ".".join(parts[3:5])
            return [*parts[:3], joined, *parts[5:]] if joined in self.written(".".join(parts[:3])) else parts
        return parts

    def within(self, key: str, **values: object) -> dict[str, str]:
        """Changes that give values to the kind that stands at a key, as `kind` or as `{kind: {…}}`."""
        there = self.written(key)
        if isinstance(there, Map) and len(there) == 1 and isinstance(there[kind := next(iter(there))], Map):
            return {f"{key}.{kind}.{name}": str(value) for name, value in values.items()}
        if isinstance(there, Map):
            return {f"{key}.{name}": str(value) for name, value in values.items()}
        return {key: f"{{{there}: {{{', '.join(f'{name}: {value}' for name, value in values.items())}}}}}"}

    def is_written(self, edge: Edge) -> bool:
        """Is its policy the file's to say? Not where a store calls, such as a broker."""
        return edge.is_source or edge.caller in self.form.services

    def givers(self, edge: Edge, key: str) -> list[str]:
        """The keys from which a call has a key of its policy; none where that is a default."""
        if edge.is_source:
            return [f"traffic.{edge.caller}.{key}"]
        own = f"services.{edge.caller}"
        if inline := list(_steps_with(self.written(own), own, (edge.callee, str(edge.to)), key)):
            return inline
        layers = [*(f"{own}.calls.{name}" for name in (edge.to, edge.callee, EVERY_CALLEE)), "defaults.calls"]
        return [f"{layer}.{key}" for layer in layers if self.written(f"{layer}.{key}") is not None][:1]

    def line_of(self, edge: Edge, key: str) -> str:
        return self.line(next(iter(self.givers(edge, key)), f"services.{edge.caller}"))

    def setting(self, edges: Iterable[Edge], key: str, value: str) -> dict[str, str]:
        """Changes that give some calls a key of their policy, and leave the calls to other services alone."""
        found: dict[str, str] = {}
        for edge in filter(self.is_written, edges):
            wide = ("defaults.", f"services.{edge.caller}.calls.{EVERY_CALLEE}.")
            narrow = [giver for giver in self.givers(edge, key) if not giver.startswith(wide)]
            found |= dict.fromkeys(narrow or [f"services.{edge.caller}.calls.{edge.callee}.{key}"], value)
        return found


def _steps_with(here: Any, way: str, callees: tuple[str, ...], key: str) -> Iterator[str]:
    """Of the steps that call one of some callees, the keys that stand beside `call`."""
    if isinstance(here, Map) and here.get("call") in callees and key in here:
        yield f"{way}.{key}"
    elif isinstance(here, Map | Seq):
        for part, below in here.entries():
            yield from _steps_with(below, f"{way}.{part}", callees, key)
