"""Compute how the executions of each service are distributed over its instances."""

from collections.abc import Callable
from typing import TYPE_CHECKING

import numpy as np

from sim.model import Model
from sim.scenario.analysis.traffic import TrafficFlows

if TYPE_CHECKING:
    from sim.scenario.analysis.latency import UncontendedLatency


MAX_ROUNDS = 20
"""Maximum number of iterations over the call graph."""


def execution_shares(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency, source: int
) -> dict[str, np.ndarray]:
    """Return each instance's share of its service's handler executions, for the requests of one traffic source."""
    unreached = {service: np.zeros(len(locations.site)) for service, locations in times.locations.items()}
    return unreached | reached_execution_shares(model, traffic, times, source)


def reached_execution_shares(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency, source: int
) -> dict[str, np.ndarray]:
    """Return `execution_shares` for only the services that a traffic source reaches."""
    attempts = traffic.attempts_of_source(source)
    called = (traffic.edges[number].service for number in attempts)
    counts = {service: len(times.locations[service].site) for service in called}
    found = {service: np.full(count, 1.0 / count) for service, count in counts.items()}
    for _ in range(MAX_ROUNDS):
        loads = {service: np.zeros(count) for service, count in counts.items()}
        for number, amount in attempts.items():
            shares = attempt_shares(model, traffic, times, number, found)
            loads[traffic.edges[number].service] += np.nan_to_num(amount) * shares
        before, found = found, {name: load / max(load.sum(), 1e-300) for name, load in loads.items()}
        if all(np.allclose(found[name], before[name]) for name in found):
            break
    return found


def attempt_shares_by_edge(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency
) -> Callable[[int], np.ndarray]:
    """Return a function that gives the `attempt_shares` of an edge for all sources, with shape (sources, instances)."""
    work_of: dict[str, dict[int, np.ndarray]] = {}
    for source in range(len(model.sources)):
        for service, shares in reached_execution_shares(model, traffic, times, source).items():
            work_of.setdefault(service, {})[source] = shares

    def shares_of_edge(number: int) -> np.ndarray:
        client, is_handler = traffic.edges[number].client, traffic.source_index_of_edge(number) is None
        no_work = {client: np.zeros(len(times.locations[client].site))} if is_handler else {}
        found = np.tile(attempt_shares(model, traffic, times, number, no_work), (len(model.sources), 1))
        for source, work in work_of.get(client, {}).items() if is_handler else ():
            found[source] = attempt_shares(model, traffic, times, number, {client: work})
        return found

    return shares_of_edge


def attempt_shares(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency, number: int, work: dict[str, np.ndarray]
) -> np.ndarray:
    """Return each instance's share of the attempts that one caller sends to a service. `work` holds the load shares of
    the caller's own instances."""
    edge, source = traffic.edges[number], traffic.source_index_of_edge(number)
    locations = times.locations[edge.client] if source is None else times.client_locations(model.sources[source])
    reached = times.routing.instance_shares(locations, edge.callee, times.locations[edge.service], edge.policy)
    if reached.ndim == 1:
        return reached
    callers = work[edge.client] if source is None else np.array([*model.sources[source].sites.values()] or [1.0])
    return np.asarray(times.routing.caller_shares(callers, locations, edge.policy.from_region) @ reached)
