"""Where the instances of a service run, as the latency analysis sees them."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from sim.model import Disk


@dataclass(frozen=True, slots=True)
class Seats:
    """Where instances (or the one client of a source) are: arrays with an entry an instance."""

    site: np.ndarray
    """Its number in the `Wires`; -1: at the callee's door, no network."""
    node: np.ndarray
    """Number of the node; -1: on none."""
    burst_s: np.ndarray
    """Seconds that a core-second takes."""
    disks: tuple[Disk | None, ...] = ()
    """Of their nodes."""
