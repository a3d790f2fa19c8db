"""Compute the latency, jitter and serialization time of messages between sites, without queueing."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from sim.model import Model
from sim.model.network.routes import next_hops


@dataclass(frozen=True, slots=True)
class PathDelay:
    """The delay of the paths between two sets of sites. All arrays have shape (senders, receivers)."""

    mean_s: np.ndarray
    variance_s2: np.ndarray
    s_per_bit: np.ndarray
    """Serialization time per bit, summed over the path's links, since each stores and forwards the whole message."""


Pairs = tuple[np.ndarray, ...]
"""Index arrays of senders and of receivers."""


class NetworkPaths:
    """The paths between the sites of nodes and clients, and the links between all sites, by site index."""

    def __init__(self, model: Model) -> None:
        network = model.network
        ends = {node.site for node in model.nodes} | {site for source in model.sources for site in source.sites}
        self.all = [*sorted(ends), *sorted({site for pair in network.links for site in pair} - ends)]
        self.number = {site: number for number, site in enumerate(self.all)}
        self.routed = network.routed
        size = len(self.all), len(self.all)
        mean, variance, self.per_bit = np.zeros(size), np.zeros(size), np.zeros(size)
        for (sender, receiver), link in network.links.items():
            at = self.number[sender], self.number[receiver]
            delays = [link.latency] if link.jitter is None else [link.latency, link.jitter]
            mean[at] = float(sum(delay.mean() for delay in delays))
            variance[at] = float(sum(delay.variance() for delay in delays))
            if link.bandwidth_bps is not None:
                self.per_bit[at] = 1.0 / link.bandwidth_bps
        if self.routed:
            self._next = next_hops(self.all, {pair: link.latency.mean() for pair, link in network.links.items()})
        self.ends = len(ends)
        """Number of network locations that have nodes or clients. These locations have the lowest indices."""
        shape = self.ends, self.ends
        self._delays = PathDelay(np.zeros(shape), np.zeros(shape), np.zeros(shape))
        for pairs, passed in self._iter_path_hops(np.nonzero(np.ones(shape))):
            self._delays.mean_s[pairs] += mean[passed]
            self._delays.variance_s2[pairs] += variance[passed]
            self._delays.s_per_bit[pairs] += self.per_bit[passed]

    def delays_between(self, senders: np.ndarray, receivers: np.ndarray) -> PathDelay:
        """Return the delays from each of the senders to each of the receivers."""
        grid = np.ix_(senders, receivers)
        return PathDelay(self._delays.mean_s[grid], self._delays.variance_s2[grid], self._delays.s_per_bit[grid])

    def link_busy_time_s(self, bits: np.ndarray) -> np.ndarray:
        """Return how long messages occupy each link, with shape (all sites, all sites).

        `bits` is the traffic between the sites of nodes and clients, with shape (ends, ends).
        """
        found = np.zeros_like(self.per_bit)
        for pairs, link in self._iter_path_hops(np.nonzero(bits)):
            np.add.at(found, link, bits[pairs] * self.per_bit[link])
        return found

    def _iter_path_hops(self, pairs: Pairs) -> Iterator[tuple[Pairs, Pairs]]:
        """Walk all network paths in step, and yield for each hop the (sender, receiver) pairs and the link that each
        pair crosses. Pairs without a path are dropped."""
        if not self.routed:
            yield pairs, pairs
            return
        senders, receivers = pairs
        here = senders
        while len(senders):
            following = self._next[here, receivers]
            onward = (here != receivers) & (following >= 0)
            senders, receivers, here, following = (part[onward] for part in (senders, receivers, here, following))
            yield (senders, receivers), (here, following)
            here = following
