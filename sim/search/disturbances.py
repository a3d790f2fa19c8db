"""The faults and load spikes that `dsim lint`, `dsim break` and `dsim challenge` inject into a scenario."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.core.numbers import format_configured_duration
from sim.core.traffic import Closed
from sim.core.units import plain_number
from sim.model import ReplicatedLog
from sim.search.system import LintedSystem

SPIKE = "spike"
LONGEST_STALL_S = 45.0
DRAINED_NODE_DOWN_S = 15.0
SPIKE_FACTORS = (1.1, 1.25, 1.5, 2.0, 3.0, 5.0)
SPIKE_UTILIZATION = 1.5
"""The strongest spike is the first of `SPIKE_FACTORS`, from 2 on, that loads the bottleneck to this utilization."""


@dataclass(frozen=True, slots=True)
class Disturbance:
    """One fault or load spike, without its start time. `kind` is a key of `KINDS`, which defines `level`."""

    kind: str
    target: str
    for_s: float
    """The duration in seconds; infinite if the fault never ends."""
    level: float = 1.0
    follows: bool = False
    """Whether it begins when the previous disturbance ends, rather than together with it."""

    def fault_spec(self, system: LintedSystem) -> str:
        """Return the entry of `failures` without its timing, such as `crash: {instance: api-1}`."""
        return KINDS[self.kind].spec(system, self.target, self.level)

    def describe(self, system: LintedSystem) -> str:
        """Return a clause such as `db stalls for 5 s`."""
        clause = KINDS[self.kind].clause(system, self.target, self.level)
        if math.isinf(self.for_s):
            return f"{clause} permanently"
        return f"{clause} for {format_configured_duration(self.for_s)}"

    def extent(self, system: LintedSystem) -> float:
        """Return the share of the system that is taken away, or the share of load that is added."""
        return KINDS[self.kind].extent(system, self.target, self.level)


@dataclass(frozen=True, slots=True)
class DisturbanceKind:
    """How one kind of disturbance is targeted, written and described. Functions take the system, target and level."""

    targets: Callable[[LintedSystem], Iterable[str]]
    spec: Callable[[LintedSystem, str, float], str]
    clause: Callable[[LintedSystem, str, float], str]
    extent: Callable[[LintedSystem, str, float], float]
    levels: Callable[[LintedSystem, str], Sequence[float]] = lambda system, target: (1.0,)
    """The levels that a search tries, from the mildest to the strongest."""
    longest_s: float = math.inf
    may_be_permanent: bool = False


def instance_targets(names: Iterable[str]) -> str:
    """Return instance names as a fault target, qualified because a node may have the same name."""
    return _qualified_targets("instance", names)


def _qualified_targets(kind: str, names: Iterable[str]) -> str:
    targets = [f"{{{kind}: {name}}}" for name in names]
    return targets[0] if len(targets) == 1 else f"[{', '.join(targets)}]"


def _services_by_load(system: LintedSystem) -> list[str]:
    """Return the services, stores and registries, the most utilized first; without their agents and controllers."""
    names = [*system.form.services, *(directory.name for directory in system.model.directories)]
    running = [name for name in dict.fromkeys(names) if name in system.services and system.services[name].instances]
    return sorted(running, key=lambda name: (-system.utilization(name), -system.dependent_request_share(name)))


def _replicated_services(system: LintedSystem) -> list[str]:
    return [name for name in _services_by_load(system) if len(system.services[name].instances) > 1]


def _first_hosts(system: LintedSystem) -> Iterable[str]:
    """Return the node of each service's first instance, which for a store is its primary."""
    return dict.fromkeys(system.services[name].instances[0].node for name in _services_by_load(system))


def _zones(system: LintedSystem) -> list[str]:
    """Return the zones that the file names, or none if all of its nodes share one."""
    named = {zone for pool in system.form.nodes.values() for zone in pool.zones}
    named |= {service.zone for service in system.form.services.values() if service.zone}
    named |= system.form.network.region_by_zone.keys()
    zones = list(dict.fromkeys(node.zone for node in system.model.nodes if node.zone in named))
    return zones if len(zones) > 1 else []


def _drainable_groups(system: LintedSystem) -> Iterator[str]:
    used = {pool for service in system.form.services.values() for pool in service.nodes or ()}
    return (name for name, pool in system.form.nodes.items() if name in used and pool.count > 1)


def _groups_with_disks(system: LintedSystem) -> Iterator[str]:
    return (name for name, pool in system.form.nodes.items() if pool.disk is not None)


def _group_nodes(system: LintedSystem, group: str) -> list[str]:
    return [f"{group}-{number}" for number in range(1, system.form.nodes[group].count + 1)]


def _first_instances(system: LintedSystem, service: str, count: float) -> list[str]:
    return [instance.name for instance in system.services[service].instances[: int(count)]]


def _targets_leader(system: LintedSystem, service: str, count: float) -> bool:
    """Return whether a fault on `count` instances names the leader, because a Raft group has no fixed first member."""
    members = system.services[service]
    return count == 1 and isinstance(members.log, ReplicatedLog) and len(members.initial_leaders) > 1


def _some_instances(system: LintedSystem, service: str, count: float) -> str:
    """Return the fault target for `count` instances of a service."""
    if _targets_leader(system, service, count):
        return f"{{leader: {service}}}"
    return instance_targets(_first_instances(system, service, count))


def _one_instance_text(system: LintedSystem, service: str) -> str:
    return (
        f"the leader of {service}" if _targets_leader(system, service, 1) else _first_instances(system, service, 1)[0]
    )


def _instance_counts(system: LintedSystem, service: str) -> list[float]:
    """Return one instance, a quarter and half of the instances."""
    count = len(system.services[service].instances)
    return sorted({1.0, float(max(count // 4, 1)), float(max(count // 2, 1))})


def _instances_clause(system: LintedSystem, service: str, count: float, singular: str, plural: str) -> str:
    names, total = _first_instances(system, service, count), len(system.services[service].instances)
    if len(names) == 1:
        return f"{_one_instance_text(system, service)} {singular}"
    return f"{len(names)} of {total} instances of {service} {plural}"


def _share_of_instances(system: LintedSystem, count: float) -> float:
    return count / sum(len(system.services[name].instances) for name in _services_by_load(system))


def _share_of_service(system: LintedSystem, service: str) -> float:
    return _share_of_instances(system, len(system.services[service].instances))


def _share_on_nodes(system: LintedSystem, nodes: Iterable[str]) -> float:
    hosts = set(nodes)
    instances = (instance for name in _services_by_load(system) for instance in system.services[name].instances)
    return _share_of_instances(system, max(sum(instance.node in hosts for instance in instances), 1))


def _share_in_zone(system: LintedSystem, zone: str, level: float) -> float:
    return _share_on_nodes(system, (node.name for node in system.model.nodes if node.zone == zone))


def _partition_spec(system: LintedSystem, zone: str, level: float) -> str:
    return f"partition: [{{zone: {zone}}}, {{zone: [{', '.join(other for other in _zones(system) if other != zone)}]}}]"


def _spike_factors(system: LintedSystem, target: str) -> list[float]:
    busiest = max(map(system.utilization, system.services), default=0.0)
    enough = (factor for factor in SPIKE_FACTORS if factor >= 2.0 and factor * busiest >= SPIKE_UTILIZATION)
    strongest = next(enough, SPIKE_FACTORS[-1])
    return [factor for factor in SPIKE_FACTORS if factor <= strongest]


KINDS: dict[str, DisturbanceKind] = {
    SPIKE: DisturbanceKind(
        lambda system: [] if all(isinstance(source.arrivals, Closed) for source in system.model.sources) else [""],
        lambda system, _, factor: "",  # a spike changes the traffic, and is no entry of `failures`
        lambda system, _, factor: f"the load is {factor:g} times as high",
        lambda system, _, factor: factor - 1.0,
        _spike_factors,
        longest_s=180.0,
    ),
    "stall": DisturbanceKind(
        _services_by_load,
        lambda system, name, _: f"pause: {instance_targets(i.name for i in system.services[name].all_instances)}",
        lambda system, name, _: f"{name} stalls",
        lambda system, name, _: _share_of_service(system, name),
        longest_s=LONGEST_STALL_S,
    ),
    "crash": DisturbanceKind(
        _services_by_load,
        lambda system, name, count: f"crash: {_some_instances(system, name, count)}",
        lambda system, name, count: _instances_clause(system, name, count, "is down", "are down"),
        lambda system, name, count: _share_of_instances(system, count),
        _instance_counts,
    ),
    "zone_outage": DisturbanceKind(
        _zones,
        lambda system, zone, _: f"outage: {{zone: {zone}}}",
        lambda system, zone, _: f"zone {zone} is down",
        _share_in_zone,
        may_be_permanent=True,
    ),
    "slowdown": DisturbanceKind(
        _services_by_load,
        lambda system, name, times: f"slow: {name}, factor: {plain_number(1.0 / times, 2)}",
        lambda system, name, times: f"{name} is {plain_number(times, 3)} times slower",
        lambda system, name, times: _share_of_service(system, name) * (1.0 - 1.0 / times),
        lambda system, name: (1.25, 2.0, 2.5, 5.0),
    ),
    "node_crash": DisturbanceKind(
        _first_hosts,
        lambda system, node, _: f"crash: {{node: {node}}}",
        lambda system, node, _: f"node {node} is down",
        lambda system, node, _: _share_on_nodes(system, [node]),
        may_be_permanent=True,
    ),
    "partition": DisturbanceKind(
        lambda system: _zones(system)[: 1 if len(_zones(system)) == 2 else None],
        _partition_spec,
        lambda system, zone, _: f"zone {zone} is cut off from the other zones",
        _share_in_zone,
    ),
    "hang": DisturbanceKind(
        _replicated_services,
        lambda system, name, count: f"pause: {_some_instances(system, name, count)}",
        lambda system, name, count: _instances_clause(system, name, count, "hangs", "hang"),
        lambda system, name, count: _share_of_instances(system, count),
    ),
    "slow_instance": DisturbanceKind(
        _replicated_services,
        lambda system, name, times: f"slow: {_some_instances(system, name, 1)}, factor: {plain_number(1.0 / times, 2)}",
        lambda system, name, times: f"{_one_instance_text(system, name)} is {times:g} times slower",
        lambda system, name, times: _share_of_instances(system, 1.0 - 1.0 / times),
        lambda system, name: (2.0, 5.0, 10.0),
    ),
    "drain": DisturbanceKind(
        _drainable_groups,
        lambda system, group, _: f"drain: {group}",
        lambda system, group, _: f"the nodes of {group} are drained in turn, and each is down",
        lambda system, group, _: _share_on_nodes(system, _group_nodes(system, group)),
        longest_s=DRAINED_NODE_DOWN_S,
    ),
    "slow_disk": DisturbanceKind(
        _groups_with_disks,
        lambda system, group, times: (
            f"slow_disk: {_qualified_targets('node', _group_nodes(system, group))}, factor: {plain_number(1.0 / times)}"
        ),
        lambda system, group, times: f"the disks of {group} are {times:,g} times slower",
        lambda system, group, times: _share_on_nodes(system, _group_nodes(system, group)) * (1.0 - 1.0 / times),
        lambda system, group: (10.0, 100.0, 500.0),
    ),
    "packet_loss": DisturbanceKind(
        lambda system: [""],
        lambda system, _, percent: f"loss: {percent:g}%",
        lambda system, _, percent: f"{percent:g} % of all packets are lost",
        lambda system, _, percent: percent / 100.0,
        lambda system, _: (0.1, 0.5, 1.0, 5.0),
    ),
}
"""The kinds of disturbances. `level` is the load factor of a spike, the number of instances that crash or hang, the
factor by which something is slower, or the percentage of lost packets."""
