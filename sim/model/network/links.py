"""The network: links between sites."""

from dataclasses import dataclass, field
from typing import Literal

from sim.core.distributions import Distribution
from sim.core.numbers import format_configured_duration
from sim.model.network.sites import Site

DEFAULT_BUFFER_S = 0.02
SMALLEST_DEFAULT_BUFFER_BYTES, LARGEST_DEFAULT_BUFFER_BYTES = 64_000.0, 1_500_000.0
"""A buffer that is not given is assumed to hold 20 ms of traffic, within these bounds. The upper one is the default
queue of a Linux interface: a `txqueuelen` of 1,000 packets of 1,500 bytes."""


def default_buffer_bytes(bandwidth_bps: float) -> float:
    """Return the assumed buffer of a link or a network interface."""
    proportional_bytes = DEFAULT_BUFFER_S * bandwidth_bps / 8.0
    return min(max(proportional_bytes, SMALLEST_DEFAULT_BUFFER_BYTES), LARGEST_DEFAULT_BUFFER_BYTES)


def interface_ends(kind: str, name: str) -> tuple[tuple[str, str], tuple[str, str]]:
    """Return the ends that name the outbound and the inbound direction of a `node`'s or an `instance`'s interface."""
    return (f"{kind} {name}", "network"), ("network", f"{kind} {name}")


@dataclass(frozen=True, slots=True)
class Link:
    """A one-way network link between two sites.

    `jitter` is added to `latency`, and each packet is lost with probability `loss`. Messages share `bandwidth_bps`
    (bits per second) as TCP connections do (`fair`), or use it one whole message at a time (`first_come`).
    """

    latency: Distribution
    jitter: Distribution | None = None
    loss: float = 0.0
    bandwidth_bps: float | None = None
    sharing: Literal["first_come", "fair"] = "fair"
    estimated_range_s: tuple[float, float] | None = None
    """The plausible range of a latency that was estimated from distance; None if the scenario gives the latency."""
    shared_as: tuple[str, str] | None = None
    """The two zones whose single link this is, if its sites are racks. Links with the same value share a bandwidth."""
    buffer_bytes: float | None = None
    """The size of the queue of a `fair` link; None for the default, which depends on the bandwidth."""
    trunk: tuple[str, str] | None = None
    """The two regions whose bandwidth this is, if several pairs of their zones share it. It is then a resource of its
    own, beside that of the pair."""

    def gauge_names(self, sites: tuple[str, str]) -> list[str]:
        """Return the names of the gauges that measure this link between two sites: its own, and that of its trunk."""
        return [" → ".join(ends) for ends in (self.shared_as or sites, self.trunk) if ends]


def latency_text(latency_s: float, estimated_range_s: tuple[float, float] | None) -> str:
    """Return `40 ms`, or `54 ms (estimate: 41 ms to 103 ms)`."""
    bounds = " to ".join(map(format_configured_duration, estimated_range_s or ()))
    return format_configured_duration(latency_s) + (f" (estimate: {bounds})" if bounds else "")


@dataclass(frozen=True, slots=True)
class Network:
    """The network's links, by (sender's site, receiver's site). Both directions are listed.

    A site is a zone or a graph vertex, as named by a node's `site`. Without `routed`, a message uses the direct link
    between two sites, and takes no time if there is none. With it, a message follows one of the routes with the lowest
    mean latency. A message within one node takes `same_node`, or the site's own latency if that is None.
    """

    links: dict[tuple[str, str], Link] = field(default_factory=dict)
    same_node: Distribution | None = None
    routed: bool = False
    convergence_s: float = 0.0
    """The time after a link has failed or recovered until the routes change."""
    sites: dict[str, Site] = field(default_factory=dict)
    """All vertices of a graph, or the zones and racks that have a location. They do not affect a run."""
    subnet: str | None = None
    """The hosts that share a subnet, and so find a dead neighbour by ARP: those of each `zone`, or `all`."""
    outside_site: str = ""
    """The site of the clients without a location, if faults must reach them. It is no distance from any other site."""

    @property
    def has_latency(self) -> bool:
        """Whether some link delays its messages."""
        return any(link.latency.mean() > 0.0 for link in self.links.values())
