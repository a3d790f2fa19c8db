"""How the picture of a large system folds its services into groups, and which of them are open at first.

A group is a service with all that is first reached through it, or several such neighbours. The page, reports and
notebooks fold by this one rule.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import ceil

MOST_BOXES, MOST_ABREAST = 14, 7
"""A system with more services is folded. Groups are open while so many boxes are shown, and so many at one depth."""
MOST_PARTS = 6
"""If a service calls more, neighbours share a group."""


@dataclass(frozen=True, slots=True)
class Group:
    first: str
    """The service that it is named after."""
    size: int
    """Its services, with those of the groups in it."""
    within: int | None
    """The position of the group that it is in, which is an earlier one."""
    depth: int
    """Calls between a source and its first service, the shortest way."""


@dataclass(frozen=True, slots=True)
class Folding:
    groups: tuple[Group, ...]
    group_of: Mapping[str, int]
    """The innermost group of each service that is in one."""
    depth_of: Mapping[str, int]
    """Of all services."""

    def around(self, service: str) -> Iterator[int]:
        """The groups that a service is in, from the inside."""
        group = self.group_of.get(service)
        while group is not None:
            yield group
            group = self.groups[group].within

    def folded_into(self, service: str, opened: frozenset[int]) -> int | None:
        """The group that is shown in its place; None where it is shown itself."""
        return min((group for group in self.around(service) if group not in opened), default=None)

    def opened(self, wanted: Iterable[str] = ()) -> frozenset[int]:
        """The groups around the wanted services; then others, from the users on, while the picture stays small."""
        found = {group for service in wanted for group in self.around(service)}
        parts = self._parts()
        shown = Counter(depth for number in (None, *found) for depth in parts[number])
        shown -= Counter(self.groups[number].depth for number in found)
        for number, group in enumerate(self.groups):
            if number not in found and (group.within is None or group.within in found):
                then = shown + Counter(parts[number]) - Counter([group.depth])
                if then.total() <= MOST_BOXES and max(then.values()) <= MOST_ABREAST:
                    found.add(number)
                    shown = then
        return frozenset(found)

    def _parts(self) -> dict[int | None, list[int]]:
        """By group, the depths of the boxes that it opens into; None stands for the whole system."""
        parts: dict[int | None, list[int]] = {number: [] for number in (None, *range(len(self.groups)))}
        for group in self.groups:
            parts[group.within].append(group.depth)
        for service, depth in self.depth_of.items():
            parts[self.group_of.get(service)].append(depth)
        return parts


def fold(sources: Sequence[str], services: Sequence[str], calls: Iterable[tuple[str, str]]) -> Folding:
    """`calls` are (caller, callee). A small system has no groups."""
    below, depth = _tree(sources, services, calls)
    if len(services) <= MOST_BOXES:
        return Folding((), {}, depth)
    size: dict[str, int] = {}
    for service in reversed(depth):
        size[service] = 1 + sum(size[other] for other in below[service])
    groups: list[Group] = []
    group_of: dict[str, int] = {}
    waiting: deque[tuple[list[str], int | None]] = deque((part, None) for part in _split(below[None]))
    while waiting:
        heads, within = waiting.popleft()
        first, count = heads[0], sum(size[head] for head in heads)
        if count > 1:
            groups.append(Group(first, count, within, depth[first]))
            within = len(groups) - 1
            waiting.extend((part, within) for part in _split(heads if len(heads) > 1 else below[first]))
        if len(heads) == 1 and within is not None:
            group_of[first] = within
    return Folding(tuple(groups), group_of, depth)


def _tree(
    sources: Sequence[str], services: Sequence[str], calls: Iterable[tuple[str, str]]
) -> tuple[dict[str | None, list[str]], dict[str, int]]:
    """Each service is listed under its first caller, found breadth first; depths come in that order. None lists those
    that sources call, and those that nobody calls."""
    callees: dict[str, list[str]] = {}
    for caller, callee in calls:
        callees.setdefault(caller, []).append(callee)
    below: dict[str | None, list[str]] = {name: [] for name in (None, *services)}
    depth: dict[str, int] = {}
    for starts in ([name for source in sources for name in callees.get(source, ())], *([name] for name in services)):
        waiting: deque[tuple[str | None, str]] = deque((None, name) for name in starts)
        while waiting:
            above, name = waiting.popleft()
            if name in below and name not in depth:
                depth[name] = 1 if above is None else depth[above] + 1
                below[above].append(name)
                waiting.extend((name, callee) for callee in callees.get(name, ()))
    return below, depth


def _split(names: list[str]) -> list[list[str]]:
    """Each alone where they are few; else in a few parts of about one size."""
    if len(names) <= MOST_PARTS:
        return [[name] for name in names]
    each = ceil(len(names) / min(ceil(len(names) / MOST_PARTS), MOST_PARTS))
    return [names[at : at + each] for at in range(0, len(names), each)]
