"""Compute the demand of requests on links and network interfaces: the seconds for which their messages use the
bandwidth, in both directions.

Retransmissions, headers and acknowledgements are not counted, and of replication only that of queues.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

import numpy as np

from sim.model import Model
from sim.model.network.links import interface_ends
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.latency import UncontendedLatency, same_node_mask
from sim.scenario.analysis.load_spread import execution_shares
from sim.scenario.analysis.placement import InstanceLocations
from sim.scenario.analysis.traffic import TrafficFlows


class _Messages(NamedTuple):
    """The bits that one request makes some instances or clients send to others on different nodes."""

    senders: InstanceLocations
    receivers: InstanceLocations
    bits: np.ndarray
    """With shape (senders, receivers)."""


def queue_replica_counts(model: Model) -> dict[EndpointName, int]:
    """Return the number of replicas of each queue whose broker replicates messages itself."""
    steps = (((s.name, e.name), step) for s in model.services for e in s.endpoints for step in e.steps)
    return {queue: step.copies for queue, step in steps if isinstance(step, Enqueue) and step.copies}


def link_demands(model: Model, traffic: TrafficFlows, times: UncontendedLatency) -> dict[str, np.ndarray]:
    """Return the demand on each used link or interface with a bandwidth, by the name of its gauge (`a → b`, `node app-1
    → network`): seconds per request, shape (sources,).

    Balancers distribute calls as at low load, and switches split them evenly over equal routes.
    """
    if not times.paths.per_bit.any() and not any(locations.interfaces for locations in times.locations.values()):
        return {}
    found: dict[str, np.ndarray] = {}
    for source in range(len(model.sources)):
        messages = list(_messages_of(model, traffic, times, source))
        on_links = times.paths.busy_time_by_gauge_s(_bits_by_site(messages, times.paths.ends))
        for name, seconds in (*on_links.items(), *_interface_demands(messages)):
            found.setdefault(name, np.zeros(len(model.sources)))[source] += seconds
    return found


def bits_between_sites(model: Model, traffic: TrafficFlows, times: UncontendedLatency, source: int) -> np.ndarray:
    """Return the number of bits that one request of a traffic source sends between each pair of network locations."""
    return _bits_by_site(_messages_of(model, traffic, times, source), times.paths.ends)


def _bits_by_site(messages: Iterable[_Messages], ends: int) -> np.ndarray:
    total = np.zeros((ends, ends))
    for senders, receivers, bits in messages:
        if senders.site[0] >= 0 and receivers.site[0] >= 0:
            np.add.at(total, np.ix_(senders.site, receivers.site), bits)
    return total


def _interface_demands(messages: Iterable[_Messages]) -> Iterator[tuple[str, float]]:
    """Yield the gauge of each interface that some messages use, and the seconds for which they do."""
    for senders, receivers, bits in messages:
        for direction, locations in enumerate((senders, receivers)):
            for kind, names, s_per_bit in locations.interfaces:
                busy_s = bits.sum(axis=1 - direction) * s_per_bit
                for row in np.flatnonzero(busy_s > 0.0):
                    yield " → ".join(interface_ends(kind, names[row])[direction]), float(busy_s[row])


def _messages_of(model: Model, traffic: TrafficFlows, times: UncontendedLatency, source: int) -> Iterator[_Messages]:
    """Yield the requests, responses and replicated messages that one request of a traffic source causes."""
    weights, copies = execution_shares(model, traffic, times, source), queue_replica_counts(model)
    queues = {".".join(queue): queue for queue in copies}
    for number, edge in enumerate(traffic.edges):
        if (attempts := np.nan_to_num(traffic.attempts_per_request(number), nan=0.0)[source]) == 0.0:
            continue
        caller = traffic.source_index_of_edge(number)
        locations = times.locations[edge.client] if caller is None else times.client_locations(model.sources[caller])
        callee = times.locations[edge.service]
        if (followers := copies.get(edge.callee, 0) - 1) > 0:
            pairs = 1.0 - same_node_mask(callee, callee)
            each = attempts * followers * pairs / (len(pairs) * (len(pairs) - 1))
            yield _Messages(callee, callee, 8.0 * times.sizes[edge.callee][0] * each)
        callers = weights[edge.client] if caller is None else np.array([*model.sources[caller].sites.values()] or [1.0])
        callers = times.routing.caller_shares(callers, locations, edge.policy.from_region)
        each = callers[:, None] * times.routing.instance_shares(locations, edge.callee, callee, edge.policy) * attempts
        each[same_node_mask(locations, callee)] = 0.0
        request_bytes, response_bytes = times.sizes[edge.callee]
        if (queue := queues.get(edge.caller, edge.callee)) in copies:  # one short response serves a whole batch
            request_bytes, response_bytes = times.sizes[queue][0], 0.0
        yield _Messages(locations, callee, 8.0 * request_bytes * each)
        yield _Messages(callee, locations, 8.0 * response_bytes * each.T)
