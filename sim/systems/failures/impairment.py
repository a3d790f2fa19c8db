"""Base classes for network impairments: partitions, packet loss and added latency.

The endpoints are nodes, and the clients of sources that are placed in a zone. Messages within one node do not cross the
network and are not affected.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from sim.core.words import listed
from sim.model import Fault, TargetKind, Undo, all_of
from sim.model.forms import MistakeError, inside
from sim.model.forms.base import InputProblem, Location
from sim.model.forms.fields import declare_optional
from sim.model.forms.schemas import Rules
from sim.systems.failures.form import ON_THE_NETWORK, RandomFaultForm, ResolvedFault
from sim.systems.failures.system import FaultTargetIndex, Group
from sim.systems.failures.targets import GroupField, GroupsField

MAX_GROUPS_SHOWN = 4


@dataclass(frozen=True, slots=True)
class TrafficDirection:
    """Traffic from any of `senders` to any of `receivers`. Both hold node names, and clients as `source:NAME`."""

    senders: tuple[str, ...]
    receivers: tuple[str, ...]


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

    def start(self, cluster: Any) -> Undo:
        return all_of(
            cluster.impair(frozenset(direction.senders), frozenset(direction.receivers), **self.harm())
            for direction in self.ways
        )

    def idle(self, system: FaultTargetIndex) -> str:
        crossed = any(
            system.exchange(frozenset(direction.senders), frozenset(direction.receivers)) for direction in self.ways
        )
        return "" if crossed else f"no message goes {self.target}; name other locations, or remove the fault"


def directions_between_groups(
    groups: Sequence[Group], system: FaultTargetIndex, key: str
) -> tuple[str, tuple[TrafficDirection, ...]]:
    """Return a label, and the traffic directions both ways between every pair of node groups. Raises MistakesError if
    the groups overlap."""
    members = []
    for position, group in enumerate(groups):
        with inside(key, position):
            members.append(system.members(group))
    for position, current in enumerate(members):
        for earlier in range(position):
            if shared := members[earlier] & current:
                with inside(key, position):
                    raise MistakeError(_overlap_message(shared, groups[earlier]))
    ways = tuple(
        _traffic_direction(current, frozenset[str]().union(*(others for others in members if others is not current)))
        for current in members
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
            ends.append(system.everywhere if group is None else system.members(group))
    if apart and (shared := ends[0] & ends[1]):
        with inside(*at, "to"):
            raise MistakeError(_overlap_message(shared, senders or ()))
    parts = [
        f"{key} {_group_label(group)}" for key, group in (("from", senders), ("to", receivers)) if group is not None
    ]
    return " ".join(parts) or "everywhere", (_traffic_direction(*ends),)


def _traffic_direction(senders: frozenset[str], receivers: frozenset[str]) -> TrafficDirection:
    return TrafficDirection(tuple(sorted(senders)), tuple(sorted(receivers)))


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
