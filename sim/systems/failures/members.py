"""Expand a target that names a service, a store or a group of nodes into its members."""

from sim.model import TargetKind
from sim.model.forms import MistakeError, inside, unknown
from sim.systems.failures.system import FaultTargetIndex, TargetName

EVERY_MEMBER = "-*"
"""The suffix with which `api-*` names all of `api-1`, `api-2` and so on."""


def expand_target(target: TargetName, allowed: tuple[TargetKind, ...], system: FaultTargetIndex) -> list[TargetName]:
    """Return the nodes or instances for which a target stands. Raises MistakeError or MistakesError.

    A service means its instances, and a group its nodes. Where a fault or the target's key asks for the other kind, a
    service means the nodes that it runs on, and a group the instances on it. Any other name stands for itself.
    """
    name = target.name.removesuffix(EVERY_MEMBER)
    kinds = allowed if target.kind in (None, "service") else tuple(kind for kind in allowed if kind == target.kind)
    if not kinds or (target.kind != "service" and system.matches(target.name, kinds)):
        return [target]
    instances = system.instances_of(name)
    nodes = [] if target.kind == "service" else [node.name for node in system.pools.get(name, ())]
    if instances and nodes and len(kinds) > 1:
        choices = f"{{service: {name}}} or {{nodes: {name}}}"
        raise MistakeError(f"got {target.name}, which is both a service and a group of nodes; write {choices}")
    if instances and "instance" in kinds:
        return [TargetName("instance", instance) for instance in instances]
    if nodes and "node" in kinds:
        return [TargetName("node", node) for node in nodes]
    if instances:
        hosts = (system.node_of[one] for one in instances if one not in system.standby)
        return [TargetName("node", node) for node in dict.fromkeys(hosts)]
    if nodes:
        return _instances_on(name, nodes, system)
    if target.kind == "service":
        with inside("service"):
            raise MistakeError(unknown("service", name, system.instances))
    if name != target.name:
        raise MistakeError(unknown("service or group of nodes", name, [*system.instances, *system.pools]))
    return [target]


def _instances_on(group: str, nodes: list[str], system: FaultTargetIndex) -> list[TargetName]:
    hosted = [TargetName("instance", instance) for instance, node in system.node_of.items() if node in nodes]
    if not hosted:
        raise MistakeError(f"got {group}, on whose nodes nothing runs; must have instances; name a service")
    return hosted
