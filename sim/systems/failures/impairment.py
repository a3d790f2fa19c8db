"""Base classes for network impairments: partitions, packet loss and added latency.

The endpoints are nodes, and the clients of sources, wherever they are. Messages within one node do not cross the
network and are not affected.
"""

from abc import abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from sim.core.errors import InputProblem, Location
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.words import listed
from sim.model import Fault, TargetKind, Undo, all_of
from sim.model.forms import MistakeError, inside
from sim.model.forms.fields import declare_optional
from sim.model.forms.schemas import Rules
from sim.systems.failures.form import ON_THE_NETWORK, RandomFaultForm, ResolvedFault
from sim.systems.failures.roles import TARGETED, NetworkRole, ends_with_roles, missing_role_reason
from sim.systems.failures.system import FaultTargetIndex, Group, LeaderName
from sim.systems.failures.targets import GroupField, GroupsField

if TYPE_CHECKING:
    from sim.engine.observed.run import Run

MAX_GROUPS_SHOWN = 4


@dataclass(frozen=True, slots=True)
class TrafficDirection:
    """Traffic from any of `senders` to any of `receivers`. Both hold node names, and clients as `source:NAME`."""

    senders: tuple[str, ...]
    receivers: tuple[str, ...]

    @property
    def roles(self) -> tuple[NetworkRole, ...]:
        return ()

    def with_nodes(self, nodes_by_role: Mapping[NetworkRole, Iterable[str]]) -> TrafficDirection:
        """Return the direction in which each role is replaced by the given nodes."""
        return self


@dataclass(frozen=True, slots=True)
class RoleDirection(TrafficDirection):
    """A direction whose ends also include roles. With `are_apart`, a node that has a role leaves the other end."""

    sender_roles: tuple[NetworkRole, ...]
    receiver_roles: tuple[NetworkRole, ...]
    are_apart: bool

    @property
    def roles(self) -> tuple[NetworkRole, ...]:
        return (*self.sender_roles, *self.receiver_roles)

    def with_nodes(self, nodes_by_role: Mapping[NetworkRole, Iterable[str]]) -> TrafficDirection:
        sending = {node for role in self.sender_roles for node in nodes_by_role[role]}
        receiving = {node for role in self.receiver_roles for node in nodes_by_role[role]}
        senders, receivers = ends_with_roles(self.senders, self.receivers, sending, receiving, self.are_apart)
        return TrafficDirection(tuple(sorted(senders)), tuple(sorted(receivers)))


class _Side(NamedTuple):
    """One end of a network fault: its fixed nodes and clients, and its roles."""

    members: frozenset[str]
    roles: tuple[NetworkRole, ...] = ()


@dataclass(frozen=True, slots=True)
class Impairment(Fault):
    """A network fault that affects the messages in the directions listed in `ways`."""

    touches_network: ClassVar[bool] = True

    ways: tuple[TrafficDirection, ...]

    @property
    def stream(self) -> str:
        return f"fault:{self.cause}:traffic"

    @abstractmethod
    def harm(self) -> Mapping[str, Any]:
        """Return the keyword arguments for `Cluster.impair`."""

    @property
    def roles(self) -> tuple[NetworkRole, ...]:
        return tuple(dict.fromkeys(role for direction in self.ways for role in direction.roles))

    def has_target(self, cluster: Any) -> bool:
        return all(role.current_nodes(cluster) for role in self.roles)

    def start(self, cluster: Any) -> Undo:
        nodes_by_role = {role: role.current_nodes(cluster) for role in self.roles}
        for role, nodes in nodes_by_role.items():
            for node in nodes:
                cluster.record("faults", TARGETED, node, role.label)
        directions = (direction.with_nodes(nodes_by_role) for direction in self.ways)
        return all_of(
            cluster.impair(frozenset(direction.senders), frozenset(direction.receivers), **self.harm())
            for direction in directions
        )

    def directions_in(self, run: Run, start_s: float) -> list[TrafficDirection]:
        """Return the directions of the episode that began at `start_s`, with the nodes that had each role then."""
        logged = [line for line in run.logged(TARGETED) if line.time_s == start_s]
        nodes_by_role = {role: [line.subject for line in logged if line.detail == role.label] for role in self.roles}
        return [direction.with_nodes(nodes_by_role) for direction in self.ways]

    def idle(self, system: FaultTargetIndex) -> str:
        for role in self.roles:
            if reason := missing_role_reason(role.component, role.kind, role.members):
                return reason
        if self.roles:  # a leader exchanges messages with its followers, wherever it is
            return ""
        crossed = any(
            system.exchange(frozenset(direction.senders), frozenset(direction.receivers)) for direction in self.ways
        )
        return "" if crossed else f"no message goes {self.target}; name other locations, or remove the fault"


def directions_between_groups(
    groups: Sequence[Group], system: FaultTargetIndex, key: str
) -> tuple[str, tuple[TrafficDirection, ...]]:
    """Return a label, and the traffic directions both ways between every pair of node groups. Raises MistakesError if
    the groups overlap."""
    sides = []
    for position, group in enumerate(groups):
        with inside(key, position):
            sides.append(_side(group, system))
    for position, current in enumerate(sides):
        for earlier in range(position):
            with inside(key, position):
                _check_apart(sides[earlier], current, groups[earlier])
    ways = tuple(
        _traffic_direction(current, _union([other for other in sides if other is not current]), are_apart=True)
        for current in sides
    )
    names = [_group_label(group) for group in groups]
    if len(names) > MAX_GROUPS_SHOWN:
        names = [*names[: MAX_GROUPS_SHOWN - 1], f"{len(names) - MAX_GROUPS_SHOWN + 1} more"]
    return f"between {listed(names)}", ways


def one_way_direction(
    senders: Group | None, receivers: Group | None, system: FaultTargetIndex, at: Location, *, apart: bool
) -> tuple[str, tuple[TrafficDirection, ...]]:
    """Return a label and the direction from `senders` to `receivers`; None means everywhere.

    With `apart`, the two sides must not overlap.
    """
    ends = []
    for key, group in (("from", senders), ("to", receivers)):
        with inside(*at, key):
            ends.append(_Side(system.everywhere) if group is None else _side(group, system))
    if apart:
        with inside(*at, "to"):
            _check_apart(ends[0], ends[1], senders or ())
    parts = [
        f"{key} {_group_label(group)}" for key, group in (("from", senders), ("to", receivers)) if group is not None
    ]
    return " ".join(parts) or "everywhere", (_traffic_direction(ends[0], ends[1], are_apart=apart),)


def isolating_directions(role: LeaderName, system: FaultTargetIndex) -> tuple[str, tuple[TrafficDirection, ...]]:
    """Return a label, and both directions between the nodes that have a role and all other nodes and clients."""
    alone, rest = _side((role,), system), _Side(system.everywhere)
    ways = _traffic_direction(alone, rest, are_apart=True), _traffic_direction(rest, alone, are_apart=True)
    return f"between {role} and everything else", ways


def _side(group: Group, system: FaultTargetIndex) -> _Side:
    names = (one for name in group if isinstance(name, LeaderName) for one in system.roles_by_shard(name))
    roles = []
    for name in names:
        component, members = system.cluster(name)
        roles.append(NetworkRole(component, name.role, str(name), members))
    return _Side(system.members(group), tuple(roles))


def _union(sides: Sequence[_Side]) -> _Side:
    members = frozenset[str]().union(*(side.members for side in sides))
    return _Side(members, tuple(role for side in sides for role in side.roles))


def _check_apart(first: _Side, second: _Side, first_group: Group) -> None:
    """Raise MistakeError if two sides have a node, a client or a role in common."""
    shared_roles = (role.label for role in second.roles if any(role.overlaps(other) for other in first.roles))
    if shared := first.members & second.members or frozenset(shared_roles):
        raise MistakeError(_overlap_message(shared, first_group))


def _traffic_direction(senders: _Side, receivers: _Side, *, are_apart: bool) -> TrafficDirection:
    ends = tuple(sorted(senders.members)), tuple(sorted(receivers.members))
    if senders.roles or receivers.roles:
        return RoleDirection(*ends, senders.roles, receivers.roles, are_apart)
    return TrafficDirection(*ends)


def _group_label(group: Group) -> str:
    return " + ".join(map(str, group))


def _overlap_message(shared: frozenset[str], other: Group) -> str:
    member = min(shared).partition("@")[0].replace("source:", "the clients of ")
    label = _group_label(other)
    return f"got a group with {member} in it, which is in {label} too; the two groups must not overlap; take it out"


class ImpairmentForm(RandomFaultForm):
    """Base form of network impairments: `between` groups in both directions, `from` one `to` another, or everywhere."""

    needs = ON_THE_NETWORK
    rules: ClassVar[Rules] = (
        *RandomFaultForm.rules,
        {"not": {"required": ["between", "from"]}},
        {"not": {"required": ["between", "to"]}},
    )

    between: GroupsField | None = declare_optional("groups of places, in both directions", "[{zone: a}, {zone: b}]")
    from_: GroupField | None = declare_optional("the senders", "{zone: a}", left_out="all", alias="from")
    to: GroupField | None = declare_optional("the receivers", "{zone: b}", left_out="all")

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.between is not None and (self.from_ is not None or self.to is not None):
            one_way = listed(key for key, end in (("from", self.from_), ("to", self.to)) if end is not None)
            text = f"got between (both directions) together with {one_way}; must be one of the two; remove between"
            yield InputProblem(("between",), f"{text}, or {one_way}")

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        if self.between is None:
            text, ways = one_way_direction(self.from_, self.to, system, (), apart=False)
        else:
            text, ways = directions_between_groups(self.between, system, "between")
        fault = self.made("traffic", text, system, cause, ways=ways)
        return [ResolvedFault((self.kind,), fault, fault.idle(system))]

    @abstractmethod
    def made(
        self, target_kind: TargetKind, target: str, system: FaultTargetIndex, cause: str, **more: Any
    ) -> Impairment: ...


MODEL_FIELDS[Impairment] = stored_names("ways")
MODEL_FIELDS[TrafficDirection] = stored_names("senders receivers")
MODEL_FIELDS[RoleDirection] = stored_names("sender_roles receiver_roles are_apart")
