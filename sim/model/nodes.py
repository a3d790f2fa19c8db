"""Machines, and the processes that run on them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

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
    """Where it stands in the network: its zone, its rack, or a vertex of a graph."""
    rack: str | None = None
    region: str | None = None
    disk: Disk | None = None
    memory_bytes: float | None = None
    clock: Clock | None = None
    """None: true."""
    reserve: bool = False
    """Are its instances used only while no other is healthy?"""

    def __post_init__(self) -> None:
        if not self.site:
            object.__setattr__(self, "site", self.zone)


def zones_of(nodes: Iterable[Node]) -> list[str]:
    """Each zone once, in their order."""
    return list(dict.fromkeys(node.zone for node in nodes))


@dataclass(frozen=True, slots=True)
class Instance:
    """A process of a service on a node. `cores` is what it may use of the node: on average where its `cgroup` has a
    limit, and else at any moment."""

    name: str
    node: str
    cores: float
    cgroup: Cgroup | None = None
    scheduler: Scheduler | None = None
    """None: all its bursts run at once, and share its cores."""

    @property
    def is_limited(self) -> bool:
        return self.cgroup is not None and self.cgroup.limit is not None
