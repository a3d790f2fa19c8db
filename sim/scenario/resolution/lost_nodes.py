"""Find the nodes that faults can close to new pods, or take away for so long that Kubernetes replaces their pods.

Only then do services need further slots on their other nodes (`sim.scenario.infrastructure.start_slots`).
"""

__lazy_modules__ = ["sim.systems.failures.impairment", "sim.systems.failures.links"]

from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf

from sim.core.distributions import Constant
from sim.model import Fault, Model, Once, Renewal
from sim.scenario.infrastructure.start_slots import NodeRisks
from sim.scenario.resolution.custom_code import code_controls_cluster
from sim.scenario.resolution.discovery import declared_registries
from sim.scenario.sections.document import ScenarioForm
from sim.systems.failures.common_cause import Together
from sim.systems.failures.impairment import Impairment
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.links import LinkFault
from sim.systems.registries.kubernetes import Kubernetes

CUTTING_LOSS = 0.5
"""With less packet loss than this, TCP gets one of a node's lease renewals through."""


def node_risks(form: ScenarioForm, model: Model) -> NodeRisks:
    """Return what faults can do to the nodes. With a stated `reschedule: true`, with chaos and with users' code, faults
    are not known in advance, so any node is at risk."""
    everyone = frozenset(node.name for node in model.nodes)
    stated = {one.name for one in declared_registries(form) if "reschedule" in str(one.written)}
    is_scheduled = any(service.standby is not None for service in model.services)
    closable, losable = _nodes_lost_for(0.0, model, None), frozenset[str]()
    for registry in model.components:
        if isinstance(registry, Kubernetes) and registry.reschedule:
            unready_s = registry.grace_s - registry.lease_s
            least_s = _replacement_delay_s(registry)
            closable |= _nodes_lost_for(unready_s, model, registry)
            losable |= _nodes_lost_for(least_s, model, registry)
            if registry.name in stated or code_controls_cluster(model) or (form.chaos and losable):
                closable = everyone
                losable = everyone if losable or model.run.duration_s > least_s else losable
    if not (is_scheduled or losable):
        return NodeRisks()
    return NodeRisks(everyone if form.chaos and closable else closable, losable)


def replacement_delay_s(model: Model) -> float:
    """Return the least time for which a node must be lost before its pods are replaced; inf if they never are."""
    registries = (one for one in model.components if isinstance(one, Kubernetes) and one.reschedule)
    return min(map(_replacement_delay_s, registries), default=inf)


def _replacement_delay_s(registry: Kubernetes) -> float:
    return registry.grace_s - registry.lease_s + registry.toleration_s


def stated_rescheduling(form: ScenarioForm) -> dict[str, object]:
    """Return the overrides that state `reschedule: true` wherever it is the default."""
    overrides: dict[str, object] = {}
    for registry in declared_registries(form):
        if isinstance(registry.settings, Kubernetes) and registry.settings.reschedule:
            for path, written in registry.written.items():
                [(kind, keys)] = written.items() if isinstance(written, Mapping) else [(written, None)]
                overrides[".".join(path)] = {kind: {**(keys or {}), "reschedule": True}}
    return overrides


def _nodes_lost_for(least_s: float, model: Model, registry: Kubernetes | None) -> frozenset[str]:
    """Return the nodes that may stay silent for `least_s`. Consecutive faults of a node count as one."""
    nodes = {one.name: one.node for service in model.services for one in service.all_instances}
    horizon_s = max([model.run.duration_s, *(source.slo_period_s or 0.0 for source in model.sources)])
    first_s, last_s = dict[str, float](), dict[str, float]()
    for fault in model.faults:
        start_s, end_s = _longest_episode(fault, inf if model.run.warmup_auto else horizon_s)
        for node in _silenced_nodes(fault, model, registry, nodes):
            first_s[node], last_s[node] = min(first_s.get(node, inf), start_s), max(last_s.get(node, 0.0), end_s)
    return frozenset(node for node in first_s if last_s[node] - first_s[node] >= least_s)


def _longest_episode(fault: Fault, horizon_s: float) -> tuple[float, float]:
    """Return its start and its end. The long run simulates outages that are longer than the run."""
    match fault.when:
        case Once(at_s, for_s):
            return at_s, horizon_s if for_s is None else at_s + for_s
        case Renewal(mttr=Constant() as mttr):
            return 0.0, mttr.mean()
        case Renewal():
            return 0.0, inf
    return 0.0, max((end_s - start_s for start_s, end_s in fault.when.spans_s), default=0.0)


def _silenced_nodes(fault: Fault, model: Model, registry: Kubernetes | None, nodes: Mapping[str, str]) -> Iterator[str]:
    """Yield the nodes that a fault may take down, or cut off from a `registry`. `nodes` has each instance's node."""
    yield from (name for kind, name in fault.takes_down if kind == "node")
    kubelets = registry.agents if registry else ()
    yield from (nodes[name] for kind, name in fault.takes_down if kind == "instance" and name in kubelets)
    match fault:
        case Together(parts=parts):
            yield from (node for part in parts for node in _silenced_nodes(part, model, registry, nodes))
        case AtLeader(part=Fault(target_kind="node", takes_down=takes_down)) if takes_down:
            members = [one for one in model.services if one.name == fault.component] or model.services
            yield from (instance.node for service in members for instance in service.all_instances)
        case _ if registry is None or not fault.touches_network:
            pass
        case Impairment() if fault.harm().get("loss", 0.0) >= CUTTING_LOSS:
            everyone = [node.name for node in model.nodes]
            yield from everyone if fault.roles else _cut_off(fault, [nodes[host] for host in registry.hosts])
        case LinkFault() if fault.change().get("down") or fault.change().get("loss", 0) >= CUTTING_LOSS:
            yield from (node.name for node in model.nodes)


def _cut_off(fault: Impairment, servers: Collection[str]) -> Iterator[str]:
    """Yield the ends of a network fault that are opposite the node of an API server."""
    for way in fault.ways:
        ends: Sequence[tuple[Sequence[str], Sequence[str]]] = (way.senders, way.receivers), (way.receivers, way.senders)
        for near, far in ends:
            if any(server in far for server in servers):
                yield from near
