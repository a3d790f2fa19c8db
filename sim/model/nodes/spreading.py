"""The order in which nodes get the instances of a service, at time 0 and during a run.

It follows the filter `NodeResourcesFit` and the default score `PodTopologySpread` of Kubernetes 1.35's scheduler. The
real scheduler adds up weighted scores; here each rule only breaks the ties of the one before it.
"""

import heapq
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf
from typing import NamedTuple

from sim.model.machines import SLACK
from sim.model.nodes.instances import Node


class Candidate(NamedTuple):
    """A node that may get the next instance."""

    node: Node
    load: int
    """The instances of all services on it."""
    room: float = inf
    """How many more instances of this service its free cores allow."""
    slots: float = inf
    """How many more it can get at all."""
    other_versions: int = 0
    """The instances of the same service on it that have another version."""


class _Rank(NamedTuple):
    is_full: bool
    held: int
    other_versions: int
    load: int
    position: int


def room_for(request_cores: float, free_cores: float) -> float:
    """Return how many instances with this request fit into the free cores of a node."""
    return max((free_cores + SLACK) // request_cores, 0.0) if request_cores else inf


def spread(
    candidates: Sequence[Candidate], placed: Collection[Node] = (), first_zones: Collection[str | None] = ()
) -> Iterator[Node]:
    """Yield the node of each further instance, after those that are already `placed`.

    Each goes to a node with room, if there is one. Among those, it goes to the node that holds the fewest of its
    version, and then of its service; then to the zone that holds the fewest of its version; then to one of
    `first_zones`; then to the node with the fewest instances of any service; then to the first in order.
    """
    held: Mapping[str, int] = Counter(node.name for node in placed)
    in_zone, added = Counter(node.zone for node in placed), Counter[int]()
    queues: dict[str, list[_Rank]] = {}

    def enqueue(position: int) -> None:
        (node, load, room, slots, other_versions), more = candidates[position], added[position]
        if more < slots:
            rank = _Rank(more >= room, held[node.name] + more, other_versions, load + more, position)
            heapq.heappush(queues.setdefault(node.zone, []), rank)

    def rank_of_zone(zone: str) -> tuple[int, ...]:
        best = queues[zone][0]
        of_zone = in_zone[zone], zone not in first_zones
        return best.is_full, best.held, best.other_versions, *of_zone, best.load, best.position

    for position in range(len(candidates)):
        enqueue(position)
    while zones := [zone for zone, queue in queues.items() if queue]:
        zone = min(zones, key=rank_of_zone)
        position = heapq.heappop(queues[zone]).position
        added[position] += 1
        in_zone[zone] += 1
        enqueue(position)
        yield candidates[position].node
