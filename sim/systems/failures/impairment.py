"""What messages between some places suffer: the base of partitions, loss and added latency.

Places are nodes, and the clients of a source where they stand in a zone. Messages within one node cross no network and
suffer nothing.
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
from sim.model.forms.fields import declare
from sim.model.forms.schemas import Rules
from sim.systems.failures.form import ON_THE_NETWORK, RandomFaultForm, Strike
from sim.systems.failures.system import Group, System
from sim.systems.failures.targets import GroupField, GroupsField

MOST_GROUPS_NAMED = 4


@dataclass(frozen=True, slots=True)
class Way:
    """From any of some places to any of others: names of nodes, and of clients as `source:NAME`."""

    senders: tuple[str, ...]
    receivers: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Impairment(Fault):
    """Messages on `ways` suffer."""

    touches_network: ClassVar[bool] = True

    ways: tuple[Way, ...]

    @property
    def stream(self) -> str:
        return f"fault:{self.cause}:traffic"

    @abstractmethod
    def harm(self) -> Mapping[str, Any]:
        """What `Cluster.impair` is told of it."""

    def start(self, cluster: Any) -> Undo:
        return all_of(
            cluster.impair(frozenset(way.senders), frozenset(way.receivers), **self.harm()) for way in self.ways
        )

    def idle(self, system: System) -> str:
        crossed = any(system.exchange(frozenset(way.senders), frozenset(way.receivers)) for way in self.ways)
        return "" if crossed else f"no message goes {self.target}; name other places, or remove it"


def between(groups: Sequence[Group], system: System, key: str) -> tuple[str, tuple[Way, ...]]:
    """Both ways between every two of some groups. Raises MistakesError for groups that share a place."""
    members = []
    for position, group in enumerate(groups):
        with inside(key, position):
            members.append(system.members(group))
    for position, those in enumerate(members):
        for earlier in range(position):
            if shared := members[earlier] & those:
                with inside(key, position):
                    raise MistakeError(_overlap(shared, groups[earlier]))
    ways = tuple(
        _way(those, frozenset[str]().union(*(others for others in members if others is not those))) for those in members
    )
    names = [_text(group) for group in groups]
    if len(names) > MOST_GROUPS_NAMED:
        names = [*names[: MOST_GROUPS_NAMED - 1], f"{len(names) - MOST_GROUPS_NAMED + 1} more"]
    return f"between {listed(names)}", ways


def one_way(
    senders: Group | None, receivers: Group | None, system: System, at: Location, *, apart: bool
) -> tuple[str, tuple[Way, ...]]:
    """From some places to others; None is everywhere. `apart`: no place may be on both sides."""
    ends = []
    for key, group in (("from", senders), ("to", receivers)):
        with inside(*at, key):
            ends.append(system.everywhere if group is None else system.members(group))
    if apart and (shared := ends[0] & ends[1]):
        with inside(*at, "to"):
            raise MistakeError(_overlap(shared, senders or ()))
    parts = [f"{key} {_text(group)}" for key, group in (("from", senders), ("to", receivers)) if group is not None]
    return " ".join(parts) or "everywhere", (_way(*ends),)


def _way(senders: frozenset[str], receivers: frozenset[str]) -> Way:
    return Way(tuple(sorted(senders)), tuple(sorted(receivers)))


def _text(group: Group) -> str:
    return " + ".join(map(str, group))


def _overlap(shared: frozenset[str], other: Group) -> str:
    what = min(shared).partition("@")[0].replace("source:", "the clients of ")
    return f"got a group with {what} in it, which is in {_text(other)} too; must have no place in common; take it out"


class WaysForm(RandomFaultForm):
    """Base of what strikes messages: `between` groups both ways, or `from` some `to` others, or all of them."""

    needs = ON_THE_NETWORK
    rules: ClassVar[Rules] = (
        *RandomFaultForm.rules,
        {"not": {"required": ["between", "from"]}},
        {"not": {"required": ["between", "to"]}},
    )

    between: GroupsField | None = declare("groups of places, both ways", "[{zone: a}, {zone: b}]")
    from_: GroupField | None = declare("whose messages", "{zone: a}", left_out="all", alias="from")
    to: GroupField | None = declare("to whom", "{zone: b}", left_out="all")

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.between is not None and (self.from_ is not None or self.to is not None):
            one_way = listed(key for key, end in (("from", self.from_), ("to", self.to)) if end is not None)
            text = f"got between, which is both ways, beside {one_way}; must be one of the two; remove between"
            yield InputProblem(("between",), f"{text}, or {one_way}")

    def strikes(self, cause: str, system: System) -> list[Strike]:
        if self.between is None:
            text, ways = one_way(self.from_, self.to, system, (), apart=False)
        else:
            text, ways = between(self.between, system, "between")
        fault = self.made("traffic", text, system, cause, ways=ways)
        return [Strike((self.kind,), fault, fault.idle(system))]

    @abstractmethod
    def made(self, target_kind: TargetKind, target: str, system: System, cause: str, **more: Any) -> Impairment: ...
