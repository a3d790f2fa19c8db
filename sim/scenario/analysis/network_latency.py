"""Compute the latency, jitter and bandwidth of the paths between sites, without queueing."""

import math
from dataclasses import dataclass

import numpy as np

from sim.model import Model
from sim.scenario.analysis.routes import Routes


@dataclass(frozen=True, slots=True)
class PathDelay:
    """The delay of the paths between two sets of sites, as a mean over equal routes. All arrays have shape (senders,
    receivers)."""

    mean_s: np.ndarray
    variance_s2: np.ndarray
    s_per_bit: np.ndarray
    """Serialization time per bit, summed over the `first_come` links, since each stores and forwards a message."""


class NetworkPaths:
    """The paths between the sites of nodes and clients, and the links between all sites, by site index."""

    def __init__(self, model: Model) -> None:
        network = model.network
        ends = {node.site for node in model.nodes} | {site for source in model.sources for site in source.sites}
        self.all = [*sorted(ends), *sorted({site for pair in network.links for site in pair} - ends)]
        self.number = {site: number for number, site in enumerate(self.all)}
        self.routed = network.routed
        self.ends = len(ends)
        """Number of network locations that have nodes or clients. These locations have the lowest indices."""
        links = network.links.values()
        delays = [[link.latency] if link.jitter is None else [link.latency, link.jitter] for link in links]
        self._link_s_per_bit = np.array([1.0 / (link.bandwidth_bps or math.inf) for link in links])
        self._link_gauges = [link.gauge_names(pair) for pair, link in network.links.items()]
        self._link_ends = tuple(np.array([self.number[pair[end]] for pair in network.links], int) for end in (0, 1))
        self.per_bit = np.zeros((len(self.all), len(self.all)))
        self.per_bit[self._link_ends] = self._link_s_per_bit
        fair_s_per_bit = np.where([link.sharing == "fair" for link in links], self._link_s_per_bit, 0.0)
        self._routes = Routes(network, self.all, self.ends)
        *moments, self._fair_s_per_bit, self._slowest_s_per_bit, self._loss_exponent = self._routes.along_routes(
            [
                (np.array([float(sum(part.mean() for part in parts)) for parts in delays]), np.add),
                (np.array([float(sum(part.variance() for part in parts)) for parts in delays]), np.add),
                (self._link_s_per_bit - fair_s_per_bit, np.add),
                (fair_s_per_bit, np.add),
                (fair_s_per_bit, np.maximum),
                (np.array([-math.log1p(-link.loss) for link in links]), np.add),
            ]
        )
        self._delays = PathDelay(*moments)

    def delays_between(self, senders: np.ndarray, receivers: np.ndarray) -> PathDelay:
        """Return the delays from each of the senders to each of the receivers."""
        grid = np.ix_(senders, receivers)
        return PathDelay(self._delays.mean_s[grid], self._delays.variance_s2[grid], self._delays.s_per_bit[grid])

    def fair_links_between(self, senders: np.ndarray, receivers: np.ndarray) -> tuple[np.ndarray, ...]:
        """Return the seconds per bit of all fairly shared links of each path and of the slowest one, and the path's
        packet loss. Each has shape (senders, receivers)."""
        grid = np.ix_(senders, receivers)
        return self._fair_s_per_bit[grid], self._slowest_s_per_bit[grid], -np.expm1(-self._loss_exponent[grid])

    def busy_time_by_gauge_s(self, bits: np.ndarray) -> dict[str, float]:
        """Return the same for the links in use, by the names of their gauges. Racks share the link of their zones,
        and zones the trunk of their regions."""
        found: dict[str, float] = {}
        limited = np.flatnonzero(self._link_s_per_bit)
        busy_s = self._routes.link_loads(bits)[limited] * self._link_s_per_bit[limited] if len(limited) else limited
        for link, seconds in zip(limited[busy_s > 0].tolist(), busy_s[busy_s > 0].tolist(), strict=True):
            for gauge in self._link_gauges[link]:
                found[gauge] = found.get(gauge, 0.0) + seconds
        return found
