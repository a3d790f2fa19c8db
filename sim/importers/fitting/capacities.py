"""What was seen of limits: how many requests the instances of a service took at once, and the pools of callers."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.importers.fitting.limits import Limit

OFTEN = 20
"""Starts at a level of concurrency from which on something is known of it."""


@dataclass
class Capacity:
    """Of each instance of a service."""

    instances: int
    most: int
    """At work at once."""
    mean: float
    workers: int | None = None
    utilization: float = 0.0
    """CPU utilization from all requests, sampled or not; 0 unless the demand was measured or estimated."""
    waits: int = 0
    lag_s: float = 0.0
    """A worker is taken for so much longer than its span. The callers' own time is shorter by as much."""
    is_always_full: bool = False
    is_inside: bool = False
    """The wait for a worker lay within the spans."""


@dataclass(frozen=True)
class Pool:
    """Of each instance of a caller, for its calls to a service."""

    size: int
    waits: int
    mean: float
    is_per_server: bool = False
    """There is such a pool for each instance of that service."""

    def full_at(self, scale: float) -> float:
        """The factor on the load at which all places are taken."""
        return self.size / max(self.mean * scale, 1e-9)


@dataclass
class Waiting:
    length_s: float
    """Of the recording."""
    capacities: dict[str, Capacity] = field(default_factory=dict)
    pools: dict[tuple[str, str], Pool] = field(default_factory=dict)
    slacks_s: dict[str, float] = field(default_factory=dict)
    """The resolution of each service's clocks."""

    def instances(self, service: str) -> int:
        return self.capacities[service].instances if service in self.capacities else 1

    def add_pool(self, caller: str, callee: str, limit: Limit, held_s: float, is_per_server: bool) -> None:
        """`held_s`: by all calls together."""
        count = self.instances(caller) * (self.instances(callee) if is_per_server else 1)
        self.pools[caller, callee] = Pool(limit.size, limit.waits, held_s / self.length_s / count, is_per_server)
