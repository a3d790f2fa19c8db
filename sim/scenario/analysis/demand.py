"""The demand on one station, and the flows of a model from which it is computed."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.traffic import Closed, Keys
from sim.model import Model
from sim.model.messaging import BrokerRules
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.effects.reach import KeysInUse
from sim.model.steps.held_connection import HeldConnection
from sim.model.steps.step import EndpointName, Step, calls_in
from sim.model.steps.transaction import Transaction
from sim.scenario.analysis.handlers import AnalysedCallEdge, HandlerDemand
from sim.scenario.analysis.latency import UncontendedLatency
from sim.scenario.analysis.placement import InstanceLocations
from sim.scenario.analysis.rates import open_rate
from sim.scenario.analysis.spread import is_hashed
from sim.scenario.analysis.traffic import TrafficFlows

if TYPE_CHECKING:
    from sim.scenario.analysis.explanation import StationKind

LISTED_KEYS = 2000
"""Number of keys, counted from the most popular, that are placed one by one. The others are spread evenly."""


class StationDemand(NamedTuple):
    """A station with its demand per request of each source: seconds, or calls for a rate limit; shape (sources,)."""

    kind: StationKind
    name: str
    capacity: float
    demand: np.ndarray
    unmeasured: tuple[EndpointName, ...] = ()
    """The endpoints that use the station, if runs do not measure it. They then report this demand."""
    skew: str = ""


@lru_cache(maxsize=16)
def _listed_shares(distributions: tuple[Keys | None, ...]) -> np.ndarray:
    shares = np.zeros((len(distributions), LISTED_KEYS))
    for row, keys in zip(shares, distributions, strict=True):
        for share, first, count in keys.ranges() if keys else ():
            row[int(first) : int(first + count)] = share / count
    return shares


@dataclass
class ModelFlows:
    """A model with its solved traffic equations and uncontended latencies."""

    model: Model
    handlers: Mapping[EndpointName, HandlerDemand]
    traffic: TrafficFlows
    times: UncontendedLatency

    @cached_property
    def rates_per_s(self) -> np.ndarray:
        """The approximate rate of each source, by which the busiest of several alike stations is chosen."""
        return np.array(
            [
                arrivals.users / (arrivals.think.mean() or 1.0)
                if isinstance(arrivals := source.arrivals, Closed)
                else open_rate(arrivals, self.model.run.duration_s).mean_per_s
                for source in self.model.sources
            ]
        )

    @cached_property
    def key_shares(self) -> np.ndarray:
        """The share of each source's requests that use key 0, 1 …; shape (sources, LISTED_KEYS), 0 without keys."""
        return _listed_shares(tuple(source.keys for source in self.model.sources))

    @cached_property
    def _keys(self) -> KeysInUse:
        return KeysInUse(self.model)

    @cached_property
    def _behind_caches(self) -> set[EndpointName]:
        pending = [edge.callee for edge in self.traffic.edges if self.is_cached(edge)]
        found = set(pending)
        while pending:
            callees = {edge.callee for edge in self.handlers[pending.pop()].edges} - found
            found |= callees
            pending += callees
        return found

    @cached_property
    def _shared_cache_calls(self) -> set[tuple[str, EndpointName]]:
        found = set()
        for name, step in ((one.text, step) for one in self.handlers.values() for _, step in one.executions):
            if isinstance(step, Cached):
                found |= {(name, call.callee) for call in (step.call, step.keep)}
            elif isinstance(step, CachedBlock) and step.hits is None:
                found |= {(name, call.callee) for call in calls_in((*step.steps, step.keep))}
        return found

    def is_cached(self, edge: AnalysedCallEdge) -> bool:
        """Return whether the number of calls along an edge depends on the hit ratio of a cache."""
        return "cache" in edge.policy.filters or (edge.caller, edge.callee) in self._shared_cache_calls

    def key_shares_at(self, endpoint: EndpointName, step: Step | None = None) -> np.ndarray:
        """Return `key_shares` as an endpoint or one of its steps sees them. A cache in front of the endpoint is taken
        to absorb the hot keys."""
        shares = _listed_shares(tuple(self._keys.at(step or endpoint)))
        return np.zeros_like(shares) if endpoint in self._behind_caches else shares

    def visits(self, endpoint: EndpointName) -> np.ndarray:
        """Return the executions of an endpoint per request of each source."""
        return np.asarray(np.nan_to_num(self.traffic.visits[:, self.traffic.number[endpoint]], nan=0.0))

    def executions[StepT: Step](self, kind: type[StepT]) -> Iterator[tuple[EndpointName, StepT, np.ndarray]]:
        """Yield each step of a kind, with its endpoint and its executions per request of each source."""
        for name, handler in self.handlers.items():
            for reached, step in handler.executions:
                if isinstance(step, kind):
                    yield name, step, reached * self.visits(name)

    def calls_to(self, service: str) -> Iterator[tuple[AnalysedCallEdge, InstanceLocations, np.ndarray]]:
        """Yield each edge into a service, with the callers' locations and its attempts per request of each source."""
        for number in self._edges_to.get(service, ()):
            edge, source = self.traffic.edges[number], self.traffic.source_index_of_edge(number)
            callers = (
                self.times.locations[edge.client]
                if source is None
                else self.times.client_locations(self.model.sources[source])
            )
            yield edge, callers, np.nan_to_num(self.traffic.attempts_per_request(number), nan=0.0)

    @cached_property
    def brokers(self) -> dict[str, BrokerRules]:
        return {service.name: service.broker for service in self.model.services if service.broker}

    @cached_property
    def _edges_to(self) -> dict[str, list[int]]:
        """The numbers of the edges into each service."""
        found: dict[str, list[int]] = {}
        for number, edge in enumerate(self.traffic.edges):
            found.setdefault(edge.service, []).append(number)
        return found

    def transactions(self) -> Iterator[tuple[AnalysedCallEdge, np.ndarray, float]]:
        """Yield the call that holds each transaction's connection, its number per request of each source, and the
        duration of the transaction's steps."""
        uses: list[tuple[EndpointName, Transaction | HeldConnection, np.ndarray]]
        uses = [*self.executions(Transaction), *self.executions(HeldConnection)]
        for endpoint, step, executions in uses:
            if step.begin is not None:
                edge = AnalysedCallEdge(".".join(endpoint), endpoint[0], *step.begin.callee, step.begin.policy)
                yield (
                    edge,
                    executions,
                    self.times.mean_steps_duration_s(endpoint[0], step.steps, region=edge.policy.from_region),
                )

    def busiest_share(self, edge: AnalysedCallEdge, callers: InstanceLocations) -> np.ndarray:
        """Return the share of an edge's attempts that the busiest server gets, for each source."""
        servers = self.times.locations[edge.service]
        shares = self.times.routing.instance_shares(callers, edge.callee, servers, edge.policy)
        even = float(np.atleast_2d(shares).mean(axis=0).max())
        if not is_hashed(edge.policy.balance):
            return np.full(len(self.model.sources), even)
        return np.asarray(even + (1.0 - even) * self.key_shares_at(edge.callee).max(axis=1))

    def at_busiest_instance(self, endpoint: EndpointName) -> np.ndarray:
        """Return the share of an endpoint's executions that its busiest instance runs, for each source."""
        busiest, visits = np.zeros(len(self.model.sources)), self.visits(endpoint)
        for edge, callers, attempts in self.calls_to(endpoint[0]):
            if edge.callee == endpoint:
                busiest += attempts * self.busiest_share(edge, callers)
        return np.asarray(np.divide(busiest, visits, out=busiest, where=visits > 0.0))
