"""The network: links between sites."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from sim.core.distributions import Distribution


@dataclass(frozen=True, slots=True)
class Link:
    """One direction from a site to another: one-way `latency`, to which `jitter` adds; each packet is lost with the
    probability `loss`; messages occupy the `bandwidth_bps` (bits per second) one after the other (`first_come`) or
    all at once in equal shares (`fair`)."""

    latency: Distribution
    jitter: Distribution | None = None
    loss: float = 0.0
    bandwidth_bps: float | None = None
    sharing: Literal["first_come", "fair"] = "first_come"


@dataclass(frozen=True, slots=True)
class Network:
    """Links by (site of the sender, site of the receiver), both directions listed.

    A site is what the nodes' `site` names: a zone, or a vertex of a graph. Without `routed` a message takes the link
    of its pair of sites, and where there is none no time at all; with it, the links on the way of least mean latency.
    A message within one node takes `same_node`; where that is None, what the pair of sites says.
    """

    links: dict[tuple[str, str], Link] = field(default_factory=dict)
    same_node: Distribution | None = None
    routed: bool = False
