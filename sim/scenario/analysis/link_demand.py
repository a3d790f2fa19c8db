"""What requests ask of links: the seconds for which their messages occupy the bandwidth, both ways.

Messages that are lost and sent again are not counted, nor are headers and acknowledgements.
"""

from __future__ import annotations

import numpy as np

from sim.model import Model
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.latency import NoContention, on_one_node
from sim.scenario.analysis.load_spread import executions
from sim.scenario.analysis.traffic import Traffic


def copies_of(model: Model) -> dict[EndpointName, int]:
    """Of the queues whose brokers carry each message themselves: how many instances keep it."""
    steps = (((s.name, e.name), step) for s in model.services for e in s.endpoints for step in e.steps)
    return {queue: step.copies for queue, step in steps if isinstance(step, Enqueue) and step.copies}


def link_demands(model: Model, traffic: Traffic, times: NoContention) -> dict[str, np.ndarray]:
    """Seconds a request of each source, shape (sources,), of each link that has a bandwidth and carries something, by
    its name `a → b`. Balancers spread as at low load."""
    wires = times.wires
    if not wires.per_bit.any():
        return {}
    found: dict[str, np.ndarray] = {}
    for source in range(len(model.sources)):
        occupied = wires.occupation_s(_bits(model, traffic, times, source))
        for a, b in zip(*np.nonzero(occupied), strict=True):
            name = f"{wires.all[a]} → {wires.all[b]}"
            found.setdefault(name, np.zeros(len(model.sources)))[source] = occupied[a, b]
    return found


def _bits(model: Model, traffic: Traffic, times: NoContention, source: int) -> np.ndarray:
    """Bits that one request of a source sends from site to site."""
    bits = np.zeros((times.wires.ends, times.wires.ends))
    weights, copies = executions(model, traffic, times, source), copies_of(model)
    queues = {".".join(queue): queue for queue in copies}
    for number, edge in enumerate(traffic.edges):
        attempts = np.nan_to_num(traffic.per_request(number), nan=0.0)[source]
        caller = traffic.source_of(number)
        seats = times.seats[edge.client] if caller is None else times.client(model.sources[caller])
        callee = times.seats[edge.service]
        if (followers := copies.get(edge.callee, 0) - 1) > 0:
            pairs = 1.0 - on_one_node(callee, callee)
            each = attempts * followers * pairs / (len(pairs) * (len(pairs) - 1))
            np.add.at(bits, np.ix_(callee.site, callee.site), 8.0 * times.sizes[edge.callee][0] * each)
        if attempts == 0.0 or seats.site[0] < 0:
            continue
        callers = weights[edge.client] if caller is None else np.array([*model.sources[caller].sites.values()])
        each = callers[:, None] * times.reach.of(seats, edge.callee, callee, edge.policy) * attempts
        if times.same_node is not None:
            each[on_one_node(seats, callee)] = 0.0
        request_bytes, response_bytes = times.sizes[edge.callee]
        if (queue := queues.get(edge.caller, edge.callee)) in copies:  # one short answer serves a whole batch
            request_bytes, response_bytes = times.sizes[queue][0], 0.0
        np.add.at(bits, np.ix_(seats.site, callee.site), 8.0 * request_bytes * each)
        np.add.at(bits, np.ix_(callee.site, seats.site), 8.0 * response_bytes * each.T)
    return bits
