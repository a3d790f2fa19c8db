"""Sum the properties of links along routes, and the traffic of routes on links.

In a topology, each switch splits the traffic evenly over its equally short next links (ECMP). The work is done for
each *position*, a site together with a destination, so it does not grow with the number of paths.
"""

__lazy_modules__ = ["sim.model.network.routes"]

from collections.abc import Sequence

import numpy as np

from sim.model import Network
from sim.model.network.routes import ShortestRoutes


class Routes:
    """The routes between the first `ends` of `sites`. Links are numbered in the order of `network.links`."""

    def __init__(self, network: Network, sites: Sequence[str], ends: int) -> None:
        number = {site: position for position, site in enumerate(sites)}
        pairs = np.array([(number[a], number[b]) for a, b in network.links], np.intp).reshape(-1, 2)
        self._ends, self._positions, self._is_routed = ends, len(sites) * ends, network.routed
        self._receivers = pairs[:, 1]
        if network.routed:
            self._counts, self._next_links, hops = _shortest_next_links(network, sites, ends)
        else:
            usable = np.flatnonzero(pairs[:, 1] < ends)
            positions = pairs[usable, 0] * ends + pairs[usable, 1]
            self._counts = hops = np.bincount(positions, minlength=self._positions)
            self._next_links = usable[positions.argsort()]
        self._firsts = np.cumsum(self._counts) - self._counts
        by_hops = np.argsort(hops, kind="stable")
        self._levels = np.split(by_hops, np.cumsum(np.bincount(hops))[:-1])[1:]
        """The positions that are 1, 2 … links away from their destination."""

    def along_routes(self, properties: Sequence[tuple[np.ndarray, np.ufunc]]) -> list[np.ndarray]:
        """Combine properties of links along each route, and return their means over equal routes, each with shape
        (ends, ends). A property is a non-negative value for each link, with `np.add` or `np.maximum`.

        The mean of a maximum is exact if equal routes have equal values, and otherwise may be too low.
        """
        totals = [np.zeros(self._positions) for _ in properties]
        used = [(total, *one) for total, one in zip(totals, properties, strict=True) if one[0].any()]
        for positions in self._levels if used else ():
            counts, links, following = self._next_hops(positions)
            starts = np.cumsum(counts) - counts
            for total, values, combine in used:
                rest = total[following] if self._is_routed else 0.0
                total[positions] = np.add.reduceat(combine(values[links], rest), starts) / counts
        return [total[: self._ends**2].reshape(self._ends, self._ends) for total in totals]

    def link_loads(self, traffic: np.ndarray) -> np.ndarray:
        """Return the traffic on each link, given that between the ends with shape (ends, ends)."""
        loads = np.zeros(len(self._receivers))
        positions = np.flatnonzero(traffic)
        amounts = traffic.ravel()[positions]
        while (is_under_way := self._counts[positions] > 0).any():
            counts, links, following = self._next_hops(positions[is_under_way])
            parts = np.repeat(amounts[is_under_way] / counts, counts)
            loads += np.bincount(links, parts, len(loads))
            if not self._is_routed:
                break
            positions, merged = np.unique(following, return_inverse=True)
            amounts = np.bincount(merged, parts)
        return loads

    def _next_hops(self, positions: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Return the number of next links at each position, all these links, and the position behind each link."""
        counts = self._counts[positions]
        offsets = np.repeat(self._firsts[positions] - (np.cumsum(counts) - counts), counts)
        links = self._next_links[offsets + np.arange(len(offsets))]
        return counts, links, self._receivers[links] * self._ends + np.repeat(positions % self._ends, counts)


def _shortest_next_links(network: Network, sites: Sequence[str], ends: int) -> tuple[np.ndarray, ...]:
    """Return the number of next links at each position, these links in the order of the positions, and the number of
    links from each position to its destination (0 without a route)."""
    routes = ShortestRoutes(sites, {pair: link.latency.mean() for pair, link in network.links.items()})
    number = {pair: link for link, pair in enumerate(network.links)}
    numbers = np.array([number[pair] for pair in routes.links], np.int32)
    # NumPy refuses 64-bit repeat counts and offsets on a 32-bit platform, such as WebAssembly.
    counts, next_links = np.zeros((len(sites), ends), np.intp), [numbers[:0]]
    for site, leaving in enumerate(routes.leaving):
        if leaving:
            choices = routes.choices(site)[:, :ends]
            counts[site] = choices.sum(axis=0)
            next_links.append(numbers[leaving][np.nonzero(choices.T)[1]])
    return counts.ravel(), np.concatenate(next_links), routes.hop_counts(ends).ravel()
