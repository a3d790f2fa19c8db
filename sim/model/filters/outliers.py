"""Shared parts of Envoy's and gRPC's outlier detection, which sweeps all servers every 10 s by default."""

import math

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import KEEP_ALL
from sim.model.filters.ejection import OUT, EjectionFilter

TINY = 1e-9
"""Floating-point tolerance for the times of outlier detection sweeps and for percentages."""

NEVER_AN_OUTLIER = 1e9
"""A number of standard deviations that no server reaches, which turns off ejection by success rate."""
OUTLIER_PARAMETERS = {
    "sweep": Parameter("duration", "interval between sweeps over all servers", default=10.0, at_least=0.1),
    "out_for": Parameter("duration", "base ejection time, multiplied by the number of ejections", 30.0, above=0.0),
    "longest": Parameter("duration", "maximum ejection time", default=300.0, above=0.0),
    "share": Parameter("percentage", "maximum share of ejected servers", 0.1, at_least=0.0, at_most=1.0),
    "deviations": Parameter(
        "number",
        "standard deviations below the mean success rate at which a server is ejected",
        default=1.9,
        at_least=0.0,
        words={"none": NEVER_AN_OUTLIER},
    ),
    "servers": Parameter(
        "integer", "minimum servers with enough `requests` to compare success rates", default=5, at_least=1
    ),
    "requests": Parameter("integer", "minimum requests to a server since the last sweep", default=100, at_least=1),
    "failures": Parameter(
        "percentage",
        "failure rate above which a server is also ejected",
        default=0.0,
        above=0.0,
        at_most=1.0,
        words={"none": 0.0},
    ),
    "failure_servers": Parameter("integer", "as `servers`, for `failures`", default=5, at_least=1, needs="failures"),
    "failure_requests": Parameter("integer", "as `requests`, for `failures`", default=50, at_least=1, needs="failures"),
}
"""Outlier detection parameters that Envoy and gRPC share, with the same defaults."""


class OutlierDetection(EjectionFilter):
    """Base class of filters that periodically eject servers based on their responses since the last sweep."""

    client_state = EjectionFilter.client_state | {
        "next": "f8",  # s, when a sweep is due
        "ejected_hash": "i8",  # of the set of ejected servers, and the values of `next` and `ejected` that it is for
        "hashed_next": "f8",
        "hashed_ejected": "i8",
    }
    server_state = EjectionFilter.server_state | {"good": "i8", "bad": "i8"}  # answers since the last one


def ejection_time(client, server):
    """Return a server's ejection time in seconds, which grows with the number of its ejections."""
    return min(client.out_for * server.times, max(client.out_for, client.longest))


def success_rate_threshold(client, servers, with_ejected):
    """Return the success percentage below which a server is an outlier, as `successRateEjectionThreshold` does."""
    count, total, squares = 0, 0.0, 0.0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        if server.good + server.bad >= client.requests and (with_ejected or server.state != OUT):
            count += 1
            total += 100.0 * server.good / (server.good + server.bad)
    if count < client.servers:
        return -1.0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        if server.good + server.bad >= client.requests and (with_ejected or server.state != OUT):
            squares += (100.0 * server.good / (server.good + server.bad) - total / count) ** 2
    return total / count - client.deviations * math.sqrt(squares / count)


def count_eligible_servers(client, servers, with_ejected):
    """Return the number of servers with enough requests to be judged by failure-percentage outlier detection."""
    count = 0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        count += int(server.good + server.bad >= client.failure_requests and (with_ejected or server.state != OUT))
    return count


def schedule_first_sweep(client, now, client_number, seed):
    """Schedule a client's first sweep, on its first call after a start.

    Each client gets a random phase, so that clients do not all eject and readmit a server at the same moment.
    """
    if client.next == 0.0:
        first = client.sweep * uniform(seed, 0)
        client.next = first if now < first else now + first


def ejected_set_key(client, servers, has_new_list):
    """Return a cache key for the set of ejected servers. Between sweeps and changes of the list, it can only grow."""
    if has_new_list or client.hashed_next != client.next or client.hashed_ejected != client.ejected:
        found = np.uint64(0)
        for endpoint in range(len(servers)):
            if servers[endpoint].state == OUT:
                found = derive(found, np.uint64(endpoint))
        client.ejected_hash = np.int64(found >> np.uint64(1))
        client.hashed_next, client.hashed_ejected = client.next, client.ejected
    return client.ejected_hash if client.ejected else KEEP_ALL
