"""How the executions of each service spread over its instances."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from sim.model import Model
from sim.scenario.analysis.traffic import Traffic

if TYPE_CHECKING:
    from sim.scenario.analysis.latency import NoContention


MOST_ROUNDS = 20
"""Of following calls from service to service."""


def executions(model: Model, traffic: Traffic, times: NoContention, source: int) -> dict[str, np.ndarray]:
    """The share of each instance in its service's work for one source."""
    found = {service: np.full(len(there.site), 1.0 / len(there.site)) for service, there in times.seats.items()}
    for _ in range(MOST_ROUNDS):
        loads = {service: np.zeros(len(there.site)) for service, there in times.seats.items()}
        for number, edge in enumerate(traffic.edges):
            attempts = np.nan_to_num(traffic.per_request(number), nan=0.0)[source]
            if attempts > 0.0:
                loads[edge.service] += attempts * spread_of(model, traffic, times, number, found)
        before, found = found, {name: load / max(load.sum(), 1e-300) for name, load in loads.items()}
        if all(np.allclose(found[name], before[name]) for name in found):
            break
    return found


def spread_of(
    model: Model, traffic: Traffic, times: NoContention, number: int, work: dict[str, np.ndarray]
) -> np.ndarray:
    """The share of each instance in the attempts along an edge; `work` is that of the caller's instances."""
    edge, source = traffic.edges[number], traffic.source_of(number)
    seats = times.seats[edge.client] if source is None else times.client(model.sources[source])
    reached = times.reach.of(seats, edge.callee, times.seats[edge.service], edge.policy)
    if reached.ndim == 1:
        return reached
    callers = work[edge.client] if source is None else np.array([*model.sources[source].sites.values()] or [1.0])
    return np.asarray(callers @ reached)
