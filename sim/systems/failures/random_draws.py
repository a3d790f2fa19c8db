"""Random numbers and candidate targets for generating `chaos` faults."""

from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import count
from typing import Any

from sim.core.distributions import Distribution, Uniform
from sim.model import Node
from sim.systems.failures.system import FaultTargetIndex

DRAWS_PER_FAULT = 128
"""Random numbers reserved for each fault, so that its draws do not shift those of the next."""


def sample_stream(distribution: Distribution, seed: int, stream: str, first: int = 0) -> Iterator[float]:
    """Yield samples from the named random stream of a seed, starting at index `first`."""
    from sim.core.compiled.draws import stream_key  # most scenarios are read without compiled code
    from sim.core.distributions import draw_many

    for start in count(first, DRAWS_PER_FAULT):
        yield from draw_many(distribution, stream_key(seed, 0, f"chaos:{stream}"), DRAWS_PER_FAULT, start).tolist()


class ChaosRandomSource:
    """Uniform random numbers for `chaos`, from a seed's named random stream. They start at the block of numbers
    reserved for the fault with index `first`."""

    def __init__(self, seed: int, stream: str, first: int = 0) -> None:
        self._numbers = sample_stream(Uniform(0.0, 1.0), seed, stream, first * DRAWS_PER_FAULT)

    def number(self) -> float:
        """Return a uniform random number in (0, 1)."""
        return next(self._numbers)

    def between(self, low: float, high: float) -> float:
        return low + (high - low) * self.number()

    def choice[Item](self, items: Sequence[Item], weights: Sequence[float] | None = None) -> Item:
        """Return a random element of a non-empty sequence, uniformly or by weight."""
        if weights is None:
            return items[int(self.number() * len(items))]
        left = self.number() * sum(weights)
        for item, weight in zip(items, weights, strict=True):
            left -= weight
            if left < 0.0:
                return item
        return items[-1]


class CandidateTargets:
    """Candidate targets for random faults: a set of nodes and the instances on them."""

    def __init__(self, system: FaultTargetIndex, nodes: frozenset[str]) -> None:
        self.system = system
        hosts = {name: node for name, node in system.node_of.items() if node in nodes and name not in system.standby}
        occupied = set(hosts.values())
        self.nodes = tuple(node for node in system.nodes.values() if node.name in occupied)
        self.instances = tuple(hosts)

    @cached_property
    def machines(self) -> tuple[dict[str, str], ...]:
        """The nodes and instances that `chaos` may target, written as in a `failures` entry."""
        return (*({"node": node.name} for node in self.nodes), *({"instance": name} for name in self.instances))

    @cached_property
    def zones(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(node.zone for node in self.nodes))

    @cached_property
    def areas(self) -> tuple[dict[str, str], ...]:
        """The zones and racks that `chaos` may take down, written as in a `failures` entry. If there is only one zone
        or rack, it is left out."""
        racks = tuple(dict.fromkeys(node.rack for node in self.nodes if node.rack is not None))
        return tuple(
            {kind: name} for kind, names in (("zone", self.zones), ("rack", racks)) if len(names) > 1 for name in names
        )

    @cached_property
    def links(self) -> tuple[dict[str, Any], ...]:
        """The network links that `chaos` may target, each listed once and written as in a `failures` entry. A link
        without a reverse link is written as one-way."""
        sites = {node.site for node in self.system.nodes.values()} | set(self.zones)
        links = self.system.network.links
        pairs = [pair for pair in links if pair[0] != pair[1] and (self.system.network.routed or set(pair) <= sites)]
        return tuple(
            {"between": [*pair]} if pair[::-1] in links else {"from": pair[0], "to": pair[1]}
            for pair in pairs
            if pair[0] < pair[1] or pair[::-1] not in links
        )

    def apart(self, dice: ChaosRandomSource) -> list[dict[str, Any]] | None:
        """Return two random disjoint groups, or None if there is only one node.

        They are a zone and all others, two of several zones or, within a single zone, a node and all others.
        """
        if len(self.zones) > 1:
            first = dice.choice(self.zones)
            others = [zone for zone in self.zones if zone != first]
            if len(others) > 1 and dice.number() < 1 / 2:
                return [{"zone": first}, {"zone": dice.choice(others)}]
            return [{"zone": first}, {"zone": others[0] if len(others) == 1 else others}]
        if len(self.nodes) > 1:
            one = dice.choice(self.nodes)
            return [{"node": one.name}, {"node": _single_name_or_list([n for n in self.nodes if n is not one])}]
        return None


def _single_name_or_list(nodes: Sequence[Node]) -> str | list[str]:
    names = [node.name for node in nodes]
    return names[0] if len(names) == 1 else names
