"""Services on nodes that are drained or added: where their instances may start (`sim.engine.pods`)."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from sim.model import Node
from sim.model.machines import SLACK
from sim.scenario.document import ScenarioForm
from sim.scenario.findings import Findings
from sim.scenario.processors import requested_cores
from sim.scenario.services import ServiceForm
from sim.systems.failures.drain import DrainForm
from sim.systems.scaling.nodes import Group, NodeScaling

MOST_SEATS = 20_000
"""Instances of one service, with those that are off."""


class Seats:
    """What the drains and the autoscalers of nodes in a scenario ask of its services."""

    def __init__(self, form: ScenarioForm, pools: Mapping[str, Sequence[Node]]) -> None:
        self._form, self._pools = form, pools
        self._drains = [(of, set(of.hosts(pools))) for of in form.failures.values() if isinstance(of, DrainForm)]
        self.later = {node.name for name, pool in form.nodes.items() for node in pools[name][pool.count :]}
        """Nodes that are not there at first."""

    def nodes_of(self, service: ServiceForm) -> list[Node]:
        return [node for pool in service.nodes or () for node in self._pools.get(pool, ())]

    def is_drained(self, service: ServiceForm) -> bool:
        return any(node.name in hosts for node in self.nodes_of(service) for _, hosts in self._drains)

    def may_grow(self, service: ServiceForm) -> bool:
        return any(node.name in self.later for node in self.nodes_of(service))

    def is_scheduled(self, service: ServiceForm) -> bool:
        """Is it decided during the run where its instances start?"""
        return self.is_drained(service) or self.may_grow(service)

    def more(self, service: ServiceForm, taken: Sequence[str]) -> list[Node]:
        """The nodes of its instances beyond those on the nodes `taken`, as evenly as may be."""
        nodes, held = self.nodes_of(service), Counter(taken)
        turns = [(turn, node) for node in nodes for turn in range(held[node.name], self._each(service, node))]
        more = [node for _, node in sorted(turns, key=lambda of: of[0])][:MOST_SEATS]
        return more + [nodes[n % len(nodes)] for n in range(service.bounds[1] - len(taken) - len(more))]

    def _each(self, service: ServiceForm, node: Node) -> int:
        """How many a node may get: all that fit, but of drains at most twice an even share of the open nodes."""
        most, request = service.bounds[1], requested_cores(service.cores)
        fit = min(most, math.floor(node.cores / request + SLACK)) if request else most
        if request and self.may_grow(service):
            return fit
        names = {node.name for node in self.nodes_of(service)} - self.later
        closed = sum(min(len(hosts & names), of.at_once if of.for_ else len(names)) for of, hosts in self._drains)
        return min(fit, 2 * math.ceil(most / max(len(names) - closed, 1)))

    def scaling(self) -> Iterator[NodeScaling]:
        """The autoscaler of nodes, if any group has one."""
        services = self._form.services
        groups = [
            Group(name, later, tuple(s for s, of in services.items() if name in (of.nodes or ())), pool.autoscale)
            for name, pool in self._form.nodes.items()
            if pool.autoscale is not None and (later := tuple(self._pools[name][pool.count :]))
        ]
        if groups:
            yield NodeScaling("autoscaler of nodes", tuple(groups))

    def check(self, standby: Mapping[str, int], findings: Findings) -> None:
        form = self._form
        for name, service in form.services.items():
            if service.disruption_budget is not None:
                text = f"no node of {name} is drained, and only drains ask a budget; write e.g. drain: app in failures"
                findings.weigh(form, ("services", name, "disruption_budget"), self.is_drained(service), text)
            if standby.get(name, 0) + service.bounds[1] >= MOST_SEATS and name in standby:
                text = f"its instances could start in {MOST_SEATS:,} places or more; use fewer nodes or instances"
                findings.add(form, ("services", name, "nodes"), text)
        for drain, hosts in self._drains:
            self._weigh(drain, hosts, findings)
        for name, rollout in form.rollouts.items():
            if rollout.service in standby:
                text = f"got {rollout.service}, whose nodes are drained or added; a roll-out there is not supported yet"
                findings.add(form, ("rollouts", name, "service"), f"{text}; give each its own variant")
        for name, pool in form.nodes.items():
            if pool.autoscale is not None:
                self._check_growth(name, findings)

    def _weigh(self, drain: DrainForm, hosts: set[str], findings: Findings) -> None:
        if drain.force_after is not None:
            there = [of for of in self._form.services.values() if any(n.name in hosts for n in self.nodes_of(of))]
            text = "no service there has a disruption_budget; remove it"
            findings.weigh(drain, ("force_after",), any(of.disruption_budget for of in there), text)
        if drain.at_once > 1:
            findings.weigh(drain, ("at_once",), len(hosts) != 1, "there is only one node; remove it")

    def _check_growth(self, name: str, findings: Findings) -> None:
        """The first instances fit into the first nodes, and something can make a pod wait."""
        form, pool = self._form, self._form.nodes[name]
        there = [of for of in form.services.values() if name in (of.nodes or ())]
        asked = sum(of.running * requested_cores(of.cores) for of in there if set(of.nodes or ()) == {name})
        if asked > pool.count * pool.cores + SLACK:
            text = f"has {pool.count * pool.cores:g} cores at first, but the first instances there request {asked:g}"
            findings.add(form, ("nodes", name), f"{text}; raise count, or start fewer instances", ("services",))
        waits = any(self.is_drained(of) or (of.is_elastic and requested_cores(of.cores)) for of in there)
        text = "no instance ever waits for a node; give a service there autoscale and cores: {request: 1}, or remove it"
        findings.weigh(form, ("nodes", name, "autoscale"), waits, text)
