"""The locations of a service's instances, for the latency analysis."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from sim.model import Disk


class Interfaces(NamedTuple):
    """One network interface for each instance of a service: its own, or that of its node."""

    kind: str
    """`node` or `instance`."""
    names: tuple[str, ...]
    s_per_bit: np.ndarray
    """0 for an interface without a bandwidth."""


@dataclass(frozen=True, slots=True)
class InstanceLocations:
    """The locations of a service's instances, or of a source's clients. Each array has one entry per instance."""

    site: np.ndarray
    """Site index in `NetworkPaths`, or -1 for a client whose calls cross no network."""
    node: np.ndarray
    """Node index, or -1 if not on a node."""
    burst_s: np.ndarray
    """Wall-clock seconds per core-second of work."""
    disks: tuple[Disk | None, ...] = ()
    """The disk of each instance's node."""
    interfaces: tuple[Interfaces, ...] = ()
    """The network interfaces of the instances and of their nodes, unless none of a kind has a bandwidth."""
