"""Plan the switched-off instances ("slots") as which the scheduler can start pods (`sim.engine.lifecycle.pods`).

A node gets as many slots as the scheduler could ever fill there, so that the plan never decides where a pod runs.
"""

__lazy_modules__ = ["sim.systems.scaling.nodes"]

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.model import Node
from sim.model.machines import SLACK
from sim.model.nodes.spreading import room_for
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.processors import requested_cores
from sim.scenario.sections.services import ServiceForm
from sim.systems.failures.drain import DrainForm
from sim.systems.registries.kubernetes import Kubernetes
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling.nodes import NodeScaling, ScalableNodeGroup

MAX_SLOTS = 20_000
"""The most slots of one version of a service, unless it has more pods."""
FEW_SLOTS = 500
MOST_NODES_PER_SURVIVOR = 3
"""Beyond `FEW_SLOTS`, a service has slots for all its pods as long as one in this many of its nodes is left."""
OVERLAPPING_VERSIONS = 3
"""The most pods for each desired one: an old or terminating one, a canary and a new one."""


class NodeRisks(NamedTuple):
    """What faults can do to nodes."""

    closable: frozenset[str] = frozenset()
    """The nodes that may be unable to take a new pod at some time."""
    losable: frozenset[str] = frozenset()
    """Those of them whose pods Kubernetes may replace."""


class StandbySlotPlanner:
    """Plans the slots of the services whose pods start during the run."""

    def __init__(self, form: ScenarioForm, pools: Mapping[str, Sequence[Node]], risks: NodeRisks) -> None:
        self._form, self._pools, self._risks = form, pools, risks
        self.kubernetes = _kubernetes_by_service(form)
        self._released = {rollout.service for rollout in form.rollouts.values() if rollout.reshard is None}
        # Nothing is placed yet, so the drain of a service may concern any node that the service can use.
        groups = {**{name: self.nodes_of(service) for name, service in form.services.items()}, **pools}
        drains = (failure for failure in form.failures.values() if isinstance(failure, DrainForm))
        self._drains = [(drain, set(drain.hosts(groups))) for drain in drains]
        self._drained = {node for _, hosts in self._drains for node in hosts}
        self.later = {node.name for name, pool in form.nodes.items() for node in pools[name][pool.count :]}
        """The nodes that an autoscaler may add later."""

    def nodes_of(self, service: ServiceForm) -> list[Node]:
        nodes = [node for pool in service.nodes or () for node in self._pools.get(pool, ())]
        counts = service.counts_by_region
        return [node for node in nodes if not counts or counts.get(node.region or "")]

    def is_drained(self, service: ServiceForm) -> bool:
        return any(node.name in self._drained for node in self.nodes_of(service))

    def may_grow(self, service: ServiceForm) -> bool:
        return any(node.name in self.later for node in self.nodes_of(service))

    def is_stateful(self, name: str) -> bool:
        """Return whether a service is a StatefulSet: it says so, or it is rolled out as one."""
        rollouts = (rollout for rollout in self._form.rollouts.values() if rollout.service == name)
        return self._form.services[name].stateful or any(STRATEGIES[one.by.name].keeps_identity for one in rollouts)

    def is_rescheduled(self, name: str) -> bool:
        """Return whether Kubernetes would replace a service's pods on other nodes, if theirs were lost."""
        service = self._form.services[name]
        is_replaced = name in self.kubernetes and self.kubernetes[name].reschedule and not self.is_stateful(name)
        return is_replaced and not _is_function(service) and len(self.nodes_of(service)) > 1

    def waits_for_room(self, name: str) -> bool:
        """Return whether a service's new pods are pending while they fit nowhere, as under Kubernetes."""
        service = self._form.services[name]
        is_listed = name in self.kubernetes and service.nodes is not None and not _is_function(service)
        return is_listed or self.is_drained(service) or self.may_grow(service)

    def _leavable(self, name: str) -> frozenset[str]:
        """Return the nodes that a service's pods may have to leave."""
        return (self._risks.losable if self.is_rescheduled(name) else frozenset()) | self._drained

    def standby_slots(self, name: str, first: Sequence[Node]) -> Counter[str] | None:
        """Return the slots of a service's first version on each node, including the `first` pods; or None if the
        scheduler never has a choice."""
        service, leavable = self._form.services[name], self._leavable(name)
        held = Counter(node.name for node in first)
        is_scaled = service.autoscale is not None and service.is_elastic and not _is_function(service)
        movers = sum(count for node, count in held.items() if node in leavable)
        is_needed = is_scaled or movers or self.is_drained(service) or self.may_grow(service)
        if not (self.nodes_of(service) and (is_needed or name in self._released)):
            return None
        slots = self.slots(name, service, service.instance_bounds[1])
        if not service.is_elastic:  # only the pods that leave a node need another place
            slots &= Counter({node: movers + (0 if node in leavable else held[node]) for node in slots})
        return slots | held

    def slots(self, name: str, version: ServiceForm, pods: int) -> Counter[str]:
        """Return how many of the `pods` of one version each node may have to hold."""
        service = self._form.services[name]
        nodes, slots = self.nodes_of(service), Counter[str]()
        by_region = Counter(service.regions_of_instances(pods)) if service.counts_by_region else {None: pods}
        takes_time_to_stop = version.stop is not None or bool(version.drain)
        for region, count in by_region.items():
            own = [node for node in nodes if region in (None, node.region)]
            # An autoscaler may want pods again while as many are still terminating.
            most = 2 * count if service.is_elastic and takes_time_to_stop else count
            slots.update(self._slots_among(own, name, requested_cores(version.cores), most) if own else ())
        return slots

    def _slots_among(self, nodes: Sequence[Node], name: str, request: float, pods: int) -> dict[str, int]:
        """A pod goes to the open node that has the fewest. So no node gets more than an even share among those that
        are certainly open, or than its cores allow."""
        present = sum(node.name not in self.later for node in nodes)
        remaining = max(present - self._most_closed(nodes), 1)
        if math.ceil(pods / remaining) * len(nodes) > FEW_SLOTS:
            remaining = max(remaining, present // MOST_NODES_PER_SURVIVOR)
        with_room = max(remaining - self._most_full(nodes, request), 1)
        share = min(math.ceil(pods / with_room), max(MAX_SLOTS // len(nodes), math.ceil(pods / len(nodes))))
        overbooked = 0 if self.waits_for_room(name) else min(math.ceil(pods / remaining), share)
        return {node.name: max(int(min(share, room_for(request, node.cores))), overbooked) for node in nodes}

    def _most_closed(self, nodes: Sequence[Node]) -> int:
        """Return the most nodes that are lost or drained at one time."""
        names = {node.name for node in nodes} - self.later
        return len(names & self._risks.closable) + sum(
            min(len(hosts & names), drain.at_once if drain.for_ else len(names)) for drain, hosts in self._drains
        )

    def _most_full(self, nodes: Sequence[Node], request: float) -> int:
        """Return the most nodes that the pods of all services can leave without room for a request."""
        if not request:
            return 0
        free_cores = min(node.cores for node in nodes) - request
        changes_requests = any("cores" in str(rollout.change.patch) for rollout in self._form.rollouts.values())
        if free_cores <= SLACK or changes_requests:
            return len(nodes)
        groups = {node.name.rpartition("-")[0] for node in nodes}
        requested = sum(
            requested_cores(service.cores)
            * service.instance_bounds[1]
            * (OVERLAPPING_VERSIONS if service.is_elastic or name in self._released else 1)
            for name, service in self._form.services.items()
            if groups.intersection(service.nodes or ())
        )
        return math.floor(requested / free_cores)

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
        if not (group.growth.per or any(self._form.services[name].scaled_regions for name in group.services)):
            return [group]
        return [
            replace(group, nodes=tuple(node for node in group.nodes if node.region == region), region=region or "")
            for region in dict.fromkeys(node.region for node in group.nodes)
        ]

    def check(self, findings: Findings) -> None:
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
                is_replaced = name in self.kubernetes and self.kubernetes[name].reschedule
                acts = is_replaced or name in self._released or self.is_drained(service)
                text = "nothing replaces its pods; write registry: kubernetes, or add a rollout or a drain"
                findings.record_setting_effect(form, ("services", name, "stateful"), acts, text)
        self._check_rescheduling(findings)
        for drain, hosts in self._drains:
            self._check_drain(drain, hosts, findings)
        for name, pool in form.nodes.items():
            if pool.autoscale is not None:
                self._check_growth(name, findings)

    def _check_rescheduling(self, findings: Findings) -> None:
        """Note a stated `reschedule: true` under which no pod has another node to go to."""
        form, text = self._form, "no service that it lists could move; give one nodes: with a group of several nodes"
        for name, registry in self.kubernetes.items():
            own = form.services[name].given.get("registry")
            at = ("services", name, "registry") if isinstance(own, Mapping) else ("registry",)
            written = own if isinstance(own, Mapping) else form.given.get("registry")
            for kind, keys in written.items() if isinstance(written, Mapping) and registry.reschedule else ():
                if "reschedule" in (keys or ()):
                    findings.record_setting_effect(form, (*at, kind, "reschedule"), self.is_rescheduled(name), text)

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
        there = {label: service for label, service in form.services.items() if name in (service.nodes or ())}
        asked = sum(
            service.initial_instances * requested_cores(service.cores)
            for service in there.values()
            if set(service.nodes or ()) == {name}
        )
        if asked > pool.count * pool.cores + SLACK:
            text = f"has {pool.count * pool.cores:g} cores at first, but the first instances there request {asked:g}"
            findings.add(form, ("nodes", name), f"{text}; raise count, or start fewer instances", ("services",))
        waits = any(
            self.is_drained(service)
            or (self.is_rescheduled(label) and self._risks.losable)
            or ((service.is_elastic or label in self._released) and requested_cores(service.cores))
            for label, service in there.items()
        )
        text = "no instance ever waits for a node; give a service there autoscale and cores: {request: 1}, or remove it"
        findings.record_setting_effect(form, ("nodes", name, "autoscale"), waits, text)


def _kubernetes_by_service(form: ScenarioForm) -> dict[str, Kubernetes]:
    """Return the Kubernetes cluster of each service that runs in one, even if users find it through DNS."""
    found = {}
    for name, service in form.services.items():
        names_default = form.registry is not None and service.given.get("registry") == form.registry.kind
        registry = form.registry if service.registry is None or names_default else service.registry
        if isinstance(registry, Kubernetes):
            found[name] = registry
    return found


def _is_function(service: ServiceForm) -> bool:
    """Return whether a platform starts a service's instances for single requests, without a scheduler."""
    return service.autoscale is not None and service.autoscale.name == "lambda"
