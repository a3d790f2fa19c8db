"""The network: links between sites."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from sim.core.distributions import Distribution
from sim.core.numbers import format_configured_duration


@dataclass(frozen=True, slots=True)
class Link:
    """A one-way network link between two sites.

    `jitter` is added to `latency`, and each packet is lost with probability `loss`. Messages use `bandwidth_bps` (bits
    per second) in FIFO order (`first_come`) or in equal shares (`fair`).
    """

    latency: Distribution
    jitter: Distribution | None = None
    loss: float = 0.0
    bandwidth_bps: float | None = None
    sharing: Literal["first_come", "fair"] = "first_come"
    estimated_range_s: tuple[float, float] | None = None
    """The plausible range of a latency that was estimated from distance; None if the scenario gives the latency."""


def _latency_text(latency_s: float, estimated_range_s: tuple[float, float] | None) -> str:
    """Return `40 ms`, or `54 ms (estimate: 41 ms to 103 ms)`."""
    bounds = " to ".join(map(format_configured_duration, estimated_range_s or ()))
    return format_configured_duration(latency_s) + (f" (estimate: {bounds})" if bounds else "")


@dataclass(frozen=True, slots=True)
class Network:
    """The network's links, by (sender's site, receiver's site). Both directions are listed.

    A site is a zone or a graph vertex, as named by a node's `site`. Without `routed`, a message uses the direct link
    between two sites, and takes no time if there is none. With it, a message follows the route with the lowest mean
    latency. A message within one node takes `same_node`, or the site's own latency if that is None.
    """

    links: dict[tuple[str, str], Link] = field(default_factory=dict)
    same_node: Distribution | None = None
    routed: bool = False
