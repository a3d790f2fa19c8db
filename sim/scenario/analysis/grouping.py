"""Collapse the services of a large system into groups for its diagram, and choose the groups that start expanded.

A group is a service with everything that is first reached through it, or several such siblings. The page, reports and
notebooks all use this rule.
"""

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import ceil

MAX_BOXES, MAX_ABREAST = 14, 7
"""Maximum number of boxes in a service diagram, in total and per call depth. A larger system is collapsed into groups,
which are expanded up to these limits."""
MAX_PARTS = 6
"""Maximum number of boxes into which a collapsed group of services expands in a diagram. If there would be more,
sibling services are grouped together."""


@dataclass(frozen=True, slots=True)
class ServiceGroup:
    first: str
    """The service that the group is named after."""
    size: int
    """Number of services in the group, including nested groups."""
    within: int | None
    """Index of the enclosing group, which comes earlier; None at the top level."""
    depth: int
    """Length of the shortest call path from a source to the group's first service."""


@dataclass(frozen=True, slots=True)
class ServiceGrouping:
    groups: tuple[ServiceGroup, ...]
    group_of: Mapping[str, int]
    """Index of the innermost group that contains each service, by service name. Services outside all groups are
    omitted."""
    depth_of: Mapping[str, int]
    """The call depth of every service."""

    def enclosing_groups(self, service: str) -> Iterator[int]:
        """Yield the groups that contain a service, the innermost first."""
        group = self.group_of.get(service)
        while group is not None:
            yield group
            group = self.groups[group].within

    def collapsed_group_of(self, service: str, opened: frozenset[int]) -> int | None:
        """Return the collapsed group that is shown instead of a service, or None if the service itself is shown."""
        return min((group for group in self.enclosing_groups(service) if group not in opened), default=None)

    def groups_to_expand(self, wanted: Iterable[str] = ()) -> frozenset[int]:
        """Return the groups of a service diagram to show expanded: those that contain the `wanted` services, then
        others from the top level down while the diagram stays small."""
        found = {group for service in wanted for group in self.enclosing_groups(service)}
        parts = self._boxes_by_group()
        shown = Counter(depth for number in (None, *found) for depth in parts[number])
        shown -= Counter(self.groups[number].depth for number in found)
        for number, group in enumerate(self.groups):
            if number not in found and (group.within is None or group.within in found):
                then = shown + Counter(parts[number]) - Counter([group.depth])
                if then.total() <= MAX_BOXES and max(then.values()) <= MAX_ABREAST:
                    found.add(number)
                    shown = then
        return frozenset(found)

    def _boxes_by_group(self) -> dict[int | None, list[int]]:
        """Return, for each group of services, the call depths of the boxes that appear when the group is expanded. The
        key None stands for the whole system."""
        parts: dict[int | None, list[int]] = {number: [] for number in (None, *range(len(self.groups)))}
        for group in self.groups:
            parts[group.within].append(group.depth)
        for service, depth in self.depth_of.items():
            parts[self.group_of.get(service)].append(depth)
        return parts


def group_services(
    sources: Sequence[str], services: Sequence[str], calls: Iterable[tuple[str, str]]
) -> ServiceGrouping:
    """Group the services of a system, given its calls as (caller, callee). A small system has no groups."""
    below, depth = _spanning_tree(sources, services, calls)
    if len(services) <= MAX_BOXES:
        return ServiceGrouping((), {}, depth)
    size: dict[str, int] = {}
    for service in reversed(depth):
        size[service] = 1 + sum(size[other] for other in below[service])
    groups: list[ServiceGroup] = []
    group_of: dict[str, int] = {}
    waiting: deque[tuple[list[str], int | None]] = deque((part, None) for part in _split_evenly(below[None]))
    while waiting:
        heads, within = waiting.popleft()
        first, count = heads[0], sum(size[head] for head in heads)
        if count > 1:
            groups.append(ServiceGroup(first, count, within, depth[first]))
            within = len(groups) - 1
            waiting.extend((part, within) for part in _split_evenly(heads if len(heads) > 1 else below[first]))
        if len(heads) == 1 and within is not None:
            group_of[first] = within
    return ServiceGrouping(tuple(groups), group_of, depth)


def _spanning_tree(
    sources: Sequence[str], services: Sequence[str], calls: Iterable[tuple[str, str]]
) -> tuple[dict[str | None, list[str]], dict[str, int]]:
    """Return the children of each service in a breadth-first spanning tree, and the depths in that order.

    The children of None are the services that sources call, and those without callers.
    """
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


def _split_evenly(names: list[str]) -> list[list[str]]:
    """Split names into at most `MAX_PARTS` parts of similar size, one name each if they are few."""
    if len(names) <= MAX_PARTS:
        return [[name] for name in names]
    each = ceil(len(names) / min(ceil(len(names) / MAX_PARTS), MAX_PARTS))
    return [names[at : at + each] for at in range(0, len(names), each)]
