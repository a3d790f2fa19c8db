"""The traffic equations: how often one request of a source visits each endpoint.

With a the attempts that the source makes at each endpoint and P the attempts that one execution of an endpoint makes at
another, the visits are V = a + V P (Jackson, Management Science 10(1), 1963; the forced-flow law of Denning & Buzen,
ACM Computing Surveys 10(3), 1978). Calls may be cyclic as long as each round leads to less than one further round on
average.
"""

from collections.abc import Mapping, Sequence
from graphlib import CycleError, TopologicalSorter

import numpy as np

from sim.model.steps.step import EndpointName
from sim.scenario.analysis.handlers import AnalysedCallEdge, HandlerDemand

ENDLESS = 1.0 - 1e-9
"""Spectral radius of the call matrix at or above which recursive calls never end on average."""
_MOST_DENSE_ENDPOINTS = 256
"""Up to this many endpoints, a source's equations are solved as a matrix, in cubic time. Beyond it, only if they have
cycles."""


class TrafficFlows:
    """The solution of the traffic equations: how often each request visits each endpoint. `edges` lists the calls made
    by traffic sources, then those made by handlers."""

    def __init__(
        self,
        handlers: Mapping[EndpointName, HandlerDemand],
        sources: Sequence[Sequence[AnalysedCallEdge]],
        names: Sequence[str],
    ) -> None:
        self.number = {name: number for number, name in enumerate(handlers)}
        self.source_names = list(names)
        self.edges = [edge for edges in sources for edge in edges]
        self._source_of = [number for number, edges in enumerate(sources) for _ in edges]
        self._caller_of = [-1] * len(self.edges)
        for name, handler in handlers.items():
            self.edges += handler.edges
            self._caller_of += [self.number[name]] * len(handler.edges)
        self.visits = np.zeros((len(names), len(handlers)))
        """Visits per request, with shape (sources, endpoints); NaN for a source whose requests recurse endlessly."""
        self.endless: dict[str, list[EndpointName]] = {}
        """For each traffic source, the endpoints on call cycles that its requests never leave."""
        self.edges_of_endpoint: list[list[int]] = [[] for _ in handlers]
        self.edges_of_source: list[list[int]] = [[] for _ in names]
        for number, caller in enumerate(self._caller_of):
            own = self.edges_of_source[self._source_of[number]] if caller < 0 else self.edges_of_endpoint[caller]
            own.append(number)
        for source in range(len(names)):
            self._solve_visit_ratios(source)

    def source_index_of_edge(self, number: int) -> int | None:
        """Return the index of the traffic source that makes the calls of edge `number`, or None if a handler makes
        them."""
        return self._source_of[number] if self._caller_of[number] < 0 else None

    def attempts_per_request(self, number: int) -> np.ndarray:
        """Return the attempts along an edge per request of each source, with shape (sources,)."""
        return self._amount_along_edge(number, self.edges[number].attempts)

    def calls_per_request(self, number: int) -> np.ndarray:
        """Return the calls along an edge per request of each source. A call has one or more attempts."""
        return self._amount_along_edge(number, self.edges[number].calls)

    def _amount_along_edge(self, number: int, amount: float) -> np.ndarray:
        if self._caller_of[number] < 0:
            own = np.zeros(len(self.source_names))
            own[self._source_of[number]] = amount
            return own
        return np.asarray(self.visits[:, self._caller_of[number]] * amount)

    def attempts_of_source(self, source: int) -> dict[int, float]:
        """Return the attempts per request of one source along each edge that has any, in the order of `edges`."""
        attempts = {number: self.edges[number].attempts for number in self.edges_of_source[source]}
        for endpoint in self._reached_endpoints(source):
            for number in self.edges_of_endpoint[endpoint]:
                attempts[number] = self.visits[source, endpoint] * self.edges[number].attempts
        return {number: amount for number, amount in attempts.items() if amount > 0.0}

    def _attempts_by_callee(self, edges: Sequence[int]) -> dict[int, float]:
        """Return the attempts along some edges by the number of their callee, without callees that get none."""
        attempts: dict[int, float] = {}
        for number in edges:
            callee = self.number[self.edges[number].callee]
            attempts[callee] = attempts.get(callee, 0.0) + self.edges[number].attempts
        return {callee: amount for callee, amount in attempts.items() if amount > 0.0}

    def _reached_endpoints(self, source: int) -> dict[int, dict[int, float]]:
        """Return the endpoints that a source reaches, in order, each with the attempts of one execution by callee."""
        calls: dict[int, dict[int, float]] = {}
        pending = list(self._attempts_by_callee(self.edges_of_source[source]))
        while pending:
            if (endpoint := pending.pop()) not in calls:
                calls[endpoint] = self._attempts_by_callee(self.edges_of_endpoint[endpoint])
                pending += calls[endpoint]
        return dict(sorted(calls.items()))

    def _solve_visit_ratios(self, source: int) -> None:
        entry, calls = self._attempts_by_callee(self.edges_of_source[source]), self._reached_endpoints(source)
        reached = list(calls)
        if len(reached) > _MOST_DENSE_ENDPOINTS and (visits := _acyclic_visits(entry, calls)):
            self.visits[source, reached] = [visits[endpoint] for endpoint in reached]
            return
        between = _call_matrix(calls)
        if _spectral_radius(between) >= ENDLESS:
            self.visits[source] = np.nan
            names, is_called = list(self.number), between > 0.0
            on_cycles = (at for row, at in enumerate(reached) if _reachable_mask(is_called[row], is_called)[row])
            self.endless[self.source_names[source]] = [names[endpoint] for endpoint in on_cycles]
        else:
            entering = np.array([entry.get(endpoint, 0.0) for endpoint in reached])
            self.visits[source, reached] = np.linalg.solve(np.eye(len(reached)) - between.T, entering)


def _acyclic_visits(entry: Mapping[int, float], calls: Mapping[int, Mapping[int, float]]) -> dict[int, float] | None:
    """Return the visits of each endpoint, by passing them on from callers to callees; None if the calls have cycles."""
    try:
        callees_first = list(TopologicalSorter(calls).static_order())
    except CycleError:
        return None
    visits = dict.fromkeys(calls, 0.0) | dict(entry)
    for caller in reversed(callees_first):
        for callee, attempts in calls[caller].items():
            visits[callee] += visits[caller] * attempts
    return visits


def _call_matrix(calls: Mapping[int, Mapping[int, float]]) -> np.ndarray:
    """Return the attempts from each endpoint (row) to each other (column), in the order of `calls`."""
    position = {endpoint: row for row, endpoint in enumerate(calls)}
    between = np.zeros((len(calls), len(calls)))
    for caller, callees in calls.items():
        for callee, attempts in callees.items():
            between[position[caller], position[callee]] = attempts
    return between


def _reachable_mask(start: np.ndarray, between: np.ndarray) -> np.ndarray:
    """Return a mask of the nodes that are reachable from `start`, including those in it."""
    reached = start.copy()
    while True:
        grown = reached | between[reached].any(axis=0)
        if (grown == reached).all():
            return reached
        reached = grown


def _spectral_radius(between: np.ndarray) -> float:
    """Return the spectral radius, which is exactly 0 for an acyclic graph."""
    left = between
    while len(left):
        leads_on = (left > 0.0).any(axis=1)
        if leads_on.all():
            return float(np.abs(np.linalg.eigvals(left)).max())
        left = left[np.ix_(leads_on, leads_on)]
    return 0.0
