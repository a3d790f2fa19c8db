"""Pre-allocate switched-off instances ("slots") to which pods can move, for services on nodes that are drained, lost or
added (`sim.engine._lifecycle.pods`)."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.model import Node
from sim.model.machines import SLACK
from sim.scenario._sections.document import ScenarioForm
from sim.scenario._sections.processors import requested_cores
from sim.scenario._sections.services import ServiceForm
from sim.scenario.findings import Findings
from sim.systems.failures.drain import DrainForm
from sim.systems.registries.kubernetes import Kubernetes
from sim.systems.scaling.nodes import NodeScaling, ScalableNodeGroup

MAX_SLOTS = 20_000
"""Maximum number of instances of one service, including those that are off."""
MOST_NODES_PER_SURVIVOR = 3
"""With `reschedule`, a service has slots for all its pods as long as one in this many of its nodes is left."""


class StandbySlotPlanner:
    """Plans the switched-off instances ("slots") that services need so that pods can move during node drains and node
    autoscaling."""

    def __init__(self, form: ScenarioForm, pools: Mapping[str, Sequence[Node]]) -> None:
        self._form, self._pools = form, pools
        # Nothing is placed yet, so the drain of a service may concern any node that the service can use.
        groups = {**{name: self.nodes_of(service) for name, service in form.services.items()}, **pools}
        drains = (failure for failure in form.failures.values() if isinstance(failure, DrainForm))
        self._drains = [(drain, set(drain.hosts(groups))) for drain in drains]
        self.later = {node.name for name, pool in form.nodes.items() for node in pools[name][pool.count :]}
        """The nodes that an autoscaler may add later."""

    def nodes_of(self, service: ServiceForm) -> list[Node]:
        nodes = [node for pool in service.nodes or () for node in self._pools.get(pool, ())]
        counts = service._counts_by_region
        return [node for node in nodes if not counts or counts.get(node.region or "")]

    def is_drained(self, service: ServiceForm) -> bool:
        return any(node.name in hosts for node in self.nodes_of(service) for _, hosts in self._drains)

    def may_grow(self, service: ServiceForm) -> bool:
        return any(node.name in self.later for node in self.nodes_of(service))

    def _has_rescheduling(self, service: ServiceForm) -> bool:
        """Return whether the registry that lists a service replaces the pods of lost nodes."""
        default = self._form.registry
        has_default = service.registry is None or (default and service.given.get("registry") == default.kind)
        registry = default if has_default else service.registry
        return isinstance(registry, Kubernetes) and registry.reschedule

    def is_rescheduled(self, service: ServiceForm) -> bool:
        return self._has_rescheduling(service) and not service.stateful and len(self.nodes_of(service)) > 1

    def is_scheduled(self, service: ServiceForm) -> bool:
        """Return whether the placement of a service's instances is decided during the run."""
        return self.is_drained(service) or self.may_grow(service) or self.is_rescheduled(service)

    def additional_slots(self, service: ServiceForm, taken: Sequence[str]) -> list[Node]:
        """Return the node of each additional switched-off instance that a service needs, beyond the instances on the
        nodes `taken`, spread as evenly as possible."""
        nodes, held = self.nodes_of(service), Counter(taken)
        turns = [(turn, node) for node in nodes for turn in range(held[node.name], self._slots_on_node(service, node))]
        more = [node for _, node in sorted(turns, key=lambda slot: slot[0])][:MAX_SLOTS]
        return more + [nodes[n % len(nodes)] for n in range(service.instance_bounds[1] - len(taken) - len(more))]

    def _slots_on_node(self, service: ServiceForm, node: Node) -> int:
        """Return how many instances of a service to pre-allocate on a node: as many as fit, but with node drains at
        most twice an even share across the open nodes."""
        most, request = service.instance_bounds[1], requested_cores(service.cores)
        nodes = self.nodes_of(service)
        if service._spans_regions:  # pods move only within their region
            most = service._regions_of_instances(most).count(node.region or "")
            nodes = [other for other in nodes if other.region == node.region]
        fit = min(most, math.floor(node.cores / request + SLACK)) if request else most
        if request and self.may_grow(service):
            return fit
        names = {other.name for other in nodes} - self.later
        closed = sum(
            min(len(hosts & names), drain.at_once if drain.for_ else len(names)) for drain, hosts in self._drains
        )
        slots = 2 * math.ceil(most / max(len(names) - closed, 1))
        if self.is_rescheduled(service):
            slots = max(slots, math.ceil(most / max(len(names) // MOST_NODES_PER_SURVIVOR, 1)))
        return min(fit, slots)

    def node_autoscalers(self) -> Iterator[NodeScaling]:
        """Yield the node autoscaler, if any group has one."""
        services = self._form.services
        groups = [
            ScalableNodeGroup(
                name,
                later,
                tuple(s for s, service in services.items() if name in (service.nodes or ())),
                pool.autoscale,
            )
            for name, pool in self._form.nodes.items()
            if pool.autoscale is not None and (later := tuple(self._pools[name][pool.count :]))
        ]
        if groups:
            yield NodeScaling("autoscaler of nodes", tuple(part for one in groups for part in self._by_region(one)))

    def _by_region(self, group: ScalableNodeGroup) -> list[ScalableNodeGroup]:
        """Split a group whose nodes or pods are scaled in each region, so that it grows where the pods are pending."""
        if not (group.growth.per or any(self._form.services[name]._scaled_regions for name in group.services)):
            return [group]
        return [
            replace(group, nodes=tuple(node for node in group.nodes if node.region == region), _region=region or "")
            for region in dict.fromkeys(node.region for node in group.nodes)
        ]

    def check(self, standby: Mapping[str, int], findings: Findings) -> None:
        form = self._form
        for name, service in form.services.items():
            if service.disruption_budget is not None:
                text = (
                    f"no node of {name} is drained, and a disruption budget only limits node drains; "
                    f"write e.g. drain: app in failures"
                )
                findings.record_setting_effect(
                    form, ("services", name, "disruption_budget"), self.is_drained(service), text
                )
            if service.stateful:
                text = "nothing replaces the pods of a lost node; write registry: {kubernetes: {reschedule: true}}"
                findings.record_setting_effect(
                    form, ("services", name, "stateful"), self._has_rescheduling(service), text
                )
            if standby.get(name, 0) + service.instance_bounds[1] >= MAX_SLOTS and name in standby:
                text = f"its instances could start in {MAX_SLOTS:,} slots or more; use fewer nodes or instances"
                findings.add(form, ("services", name, "nodes"), text)
        self._check_rescheduling(findings)
        for drain, hosts in self._drains:
            self._check_drain(drain, hosts, findings)
        for name, rollout in form.rollouts.items():
            if rollout.service in standby:
                moves = "nodes are drained or added"
                if self.is_rescheduled(form.services[rollout.service]):
                    moves = "pods are rescheduled when a node is lost"
                text = f"got {rollout.service}, whose {moves}; a roll-out there is not supported yet"
                findings.add(form, ("rollouts", name, "service"), f"{text}; give each its own variant")
        for name, pool in form.nodes.items():
            if pool.autoscale is not None:
                self._check_growth(name, findings)

    def _check_rescheduling(self, findings: Findings) -> None:
        """Note a `reschedule` under which no pod has another node to go to."""
        form, text = self._form, "no service that it lists could move; give one nodes: with a group of several nodes"
        for name, service in form.services.items():
            if self._has_rescheduling(service):
                is_own = isinstance(service.given.get("registry"), Mapping)
                at = ("services", name, "registry") if is_own else ("registry",)
                [kind] = service.given["registry"] if is_own else form.given["registry"]
                findings.record_setting_effect(form, (*at, kind, "reschedule"), self.is_rescheduled(service), text)

    def _check_drain(self, drain: DrainForm, hosts: set[str], findings: Findings) -> None:
        if drain.force_after is not None:
            there = [
                service
                for service in self._form.services.values()
                if any(n.name in hosts for n in self.nodes_of(service))
            ]
            text = "no service on these nodes has a disruption_budget; remove force_after"
            findings.record_setting_effect(
                drain, ("force_after",), any(service.disruption_budget for service in there), text
            )
        if drain.at_once > 1:
            findings.record_setting_effect(drain, ("at_once",), len(hosts) != 1, "there is only one node; remove it")

    def _check_growth(self, name: str, findings: Findings) -> None:
        """Check that the initial instances fit on the initial nodes, and that a pod can ever wait for a node."""
        form, pool = self._form, self._form.nodes[name]
        there = [service for service in form.services.values() if name in (service.nodes or ())]
        asked = sum(
            service.initial_instances * requested_cores(service.cores)
            for service in there
            if set(service.nodes or ()) == {name}
        )
        if asked > pool.count * pool.cores + SLACK:
            text = f"has {pool.count * pool.cores:g} cores at first, but the first instances there request {asked:g}"
            findings.add(form, ("nodes", name), f"{text}; raise count, or start fewer instances", ("services",))
        waits = any(
            self.is_drained(service)
            or self.is_rescheduled(service)
            or (service.is_elastic and requested_cores(service.cores))
            for service in there
        )
        text = "no instance ever waits for a node; give a service there autoscale and cores: {request: 1}, or remove it"
        findings.record_setting_effect(form, ("nodes", name, "autoscale"), waits, text)
