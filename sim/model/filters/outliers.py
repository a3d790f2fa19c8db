"""What the outlier detections of Envoy and gRPC share: they look at all servers every 10 s."""

from __future__ import annotations

import math

from sim.core.compiled.draws import uniform
from sim.core.distributions import Parameter
from sim.model.filters.ejection import OUT, EjectionFilter

TINY = 1e-9
"""Sweeps are equally far apart, but their times are rounded."""

SWEPT = {
    "sweep": Parameter("duration", "time from one look at all servers to the next", default=10.0, at_least=0.1),
    "out_for": Parameter("duration", "for how long a server is out, times its number of ejections", 30.0, above=0.0),
    "longest": Parameter("duration", "longest time for which it is out", default=300.0, above=0.0),
    "share": Parameter("percentage", "largest share of servers that may be out", 0.1, at_least=0.0, at_most=1.0),
    "deviations": Parameter(
        "number",
        "a server that succeeds so many standard deviations less often than the mean is ejected",
        default=1.9,
        at_least=0.0,
    ),
    "servers": Parameter("integer", "servers with enough `requests` that this comparison needs", default=5, at_least=1),
    "requests": Parameter("integer", "requests since the last sweep that are enough", default=100, at_least=1),
    "failures": Parameter(
        "percentage",
        "a server with a larger share of failures is ejected too",
        default=0.0,
        above=0.0,
        at_most=1.0,
        words={"none": 0.0},
    ),
    "failure_servers": Parameter("integer", "as `servers`, for `failures`", default=5, at_least=1, needs="failures"),
    "failure_requests": Parameter("integer", "as `requests`, for `failures`", default=50, at_least=1, needs="failures"),
}
"""What both systems have, with the same defaults."""


class Sweeps(EjectionFilter):
    """A filter that judges servers by their answers since it last looked at all of them."""

    client_state = EjectionFilter.client_state | {"next": "f8"}  # s, when a sweep is due
    server_state = EjectionFilter.server_state | {"good": "i8", "bad": "i8"}  # answers since the last one


def time_out(client, server):
    """The ejection time of a server, by how often it was ejected."""
    return min(client.out_for * server.times, max(client.out_for, client.longest))


def least_success(client, servers, with_ejected):
    """The percentage of successes below which a server is an outlier, as `successRateEjectionThreshold` finds it."""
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


def count_busy(client, servers, with_ejected):
    """Servers with enough requests to be judged by their share of failures."""
    count = 0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        count += int(server.good + server.bad >= client.failure_requests and (with_ejected or server.state != OUT))
    return count


def begin(client, now, client_number, seed):
    """Sweeps begin with the client, or when it calls for the first time after a restart. The first instance of a
    service begins with the run, as clients of traffic do. The others began at other times, so that they don't all
    eject a server, and take it back, at the same moment."""
    if client.next == 0.0:
        first = client.sweep * uniform(seed, 0) if client_number > 0 else client.sweep
        client.next = first if now < first else now + first
