"""Machines, and the processes that run on them."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from sim.model.machines import (
    Cgroup,
    Clock,
    Disk,
    Scheduler,
)


@dataclass(frozen=True, slots=True)
class Node:
    """A machine. `speed` divides work: a burst of w core-seconds alone on a free core takes w / speed seconds."""

    name: str
    zone: str
    cores: float
    speed: float = 1.0
    site: str = ""
    """Location of the node in the network: its zone, its rack, or a graph vertex."""
    rack: str | None = None
    region: str | None = None
    disk: Disk | None = None
    memory_bytes: float | None = None
    clock: Clock | None = None
    """The node's clock errors, or None for an exact clock."""
    reserve: bool = False
    """Whether the instances on this node are used only while no other instance is healthy."""
    bandwidth_bps: float | None = None
    """The rate of the node's network interface in each direction, in bits per second; None if it is unlimited."""
    is_edge: bool = False
    """Whether the node stands next to the users of its region, outside the region's data centres."""
    is_managed: bool = False
    """Whether the node stands for a provider's servers in all zones of its region, and so is in none of them."""
    near: str = ""
    """For a node in no zone: the zone or region whose distances it has, if any."""
    has_assumed_region: bool = False
    """Whether dsim chose the node's region, because the scenario does not place the store that runs on it."""
    is_worker: bool = field(default=False, kw_only=True, compare=False)
    """Whether it is there for the pods of services, unlike the nodes of a control plane, a store or a provider."""

    def __post_init__(self) -> None:
        if not self.site:
            object.__setattr__(self, "site", self.zone)


def distinct_zones(nodes: Iterable[Node]) -> list[str]:
    """Return the distinct zones of the nodes, in order of first appearance."""
    return list(dict.fromkeys(node.zone for node in nodes))


@dataclass(frozen=True, slots=True)
class Instance:
    """A process of a service on a node.

    `cores` caps its CPU use: on average if its `cgroup` has a limit, and otherwise at every moment.
    """

    name: str
    node: str
    cores: float
    cgroup: Cgroup | None = None
    scheduler: Scheduler | None = None
    """The time slicing of the instance's CPU bursts, or None if they all run at once and share its cores."""

    @property
    def has_cpu_limit(self) -> bool:
        return self.cgroup is not None and self.cgroup.limit is not None
