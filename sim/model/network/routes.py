"""Shortest-path routing tables of next hops (Dijkstra, Numerische Mathematik 1, 1959)."""

from collections.abc import Mapping, Sequence

import numpy as np

_EXACT = 2.0**53
"""Whole numbers up to this one are exact as floats."""


class ShortestRoutes:
    """All routes with the lowest latency, and of these the ones with the fewest links.

    `links` holds the finite, non-negative mean latency in seconds of each working link, by (sender, receiver).
    Latencies are rounded to a power of ten that is at most 10^-14 of the longest possible route, so that
    0.1 ms + 0.2 ms equals 0.3 ms. The result does not depend on the order of `sites` or `links`.
    """

    def __init__(self, sites: Sequence[str], links: Mapping[tuple[str, str], float]) -> None:
        number = {site: position for position, site in enumerate(sites)}
        rank = {site: position for position, site in enumerate(sorted(sites))}
        self.links = sorted((pair for pair in links if pair[0] != pair[1]), key=lambda pair: rank[pair[1]])
        """The links, in the order of their receivers' names."""
        self.ends = np.array([(number[a], number[b]) for a, b in self.links], np.int64).reshape(-1, 2)
        """The numbers of the sender and the receiver of each link."""
        self.leaving: list[list[int]] = [[] for _ in sites]
        """The links that leave each site."""
        for link, sender in enumerate(self.ends[:, 0].tolist()):
            self.leaving[sender].append(link)
        self._weights, self._distance = np.zeros(0), np.where(np.eye(len(sites), dtype=bool), 0.0, np.inf)
        if self.links:
            self._weights = _link_weights(np.array([links[pair] for pair in self.links]), len(sites))
            self._distance = _shortest_distances(self.ends, self._weights, len(sites))

    def choices(self, site: int) -> np.ndarray:
        """Return whether each link that leaves a site starts a shortest route to each site: bool (links, sites)."""
        links, distance = self.leaving[site], self._distance
        return np.asarray(
            (distance[site] == self._weights[links, None] + distance[self.ends[links, 1]]) & np.isfinite(distance[site])
        )

    def hop_counts(self, goals: int) -> np.ndarray:
        """Return the number of links from each site to the first `goals` sites, 0 without a route: (sites, goals)."""
        distance = self._distance[:, :goals]
        return (np.where(np.isfinite(distance), distance, 0.0).astype(np.int64) % len(distance)).astype(np.int16)

    def routes_through(self, pair: tuple[str, str]) -> np.ndarray:
        """Return whether some shortest route between each two sites uses a link: bool (sites, sites)."""
        if pair not in self.links:
            return np.zeros(self._distance.shape, bool)
        link = self.links.index(pair)
        (sender, receiver), distance = self.ends[link], self._distance
        through = distance[:, sender, None] + self._weights[link] + distance[receiver]
        return np.asarray((through == distance) & np.isfinite(distance))


def _link_weights(latency_s: np.ndarray, count: int) -> np.ndarray:
    """Return integer link weights that order routes by latency first, and by number of links second."""
    assert np.isfinite(latency_s).all(), "every link of a route must have a finite mean latency"
    longest_s = max(float(latency_s.max()), 1e-300) * count * (count + 1)
    unit_s = 10.0 ** np.ceil(np.log10(longest_s / (_EXACT / 2)))
    return np.asarray(np.rint(latency_s / unit_s) * count + 1.0)


def _shortest_distances(ends: np.ndarray, weight: np.ndarray, count: int) -> np.ndarray:
    from sim.core.scipy import HAS_SCIPY, solvers

    if not HAS_SCIPY:
        return solvers.shortest_distances(ends, weight, count)
    from scipy.sparse import csr_array
    from scipy.sparse.csgraph import dijkstra

    return np.asarray(dijkstra(csr_array((weight, (ends[:, 0], ends[:, 1])), shape=(count, count))))
