"""`finagle`: ejects a server that fails several times in a row or too often, and later probes it with one request."""

import math

from sim.core.compiled.draws import uniform
from sim.core.distributions import Parameter
from sim.core.tuning import FAILURE_THRESHOLD
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.filters.ejection import IN, OUT, EjectionFilter, exclude_ejected, sync_server_list
from sim.model.filters.filter import register

PROBING = 2
SLICES = 5


def update_success_rate(client, server, now, is_ok):
    """Update a server's moving average of successes, and its number of requests in the last `window`."""
    if server.since == 0.0:
        server.since = now
    weight = math.exp((server.seen - now) / client.window) if server.seen > 0.0 else 0.0
    server.successes = is_ok * (1.0 - weight) + server.successes * weight
    server.seen = now
    newest = int(now / client.window * SLICES)
    server.slice = max(server.slice, newest - SLICES)
    while server.slice < newest:
        server.slice += 1
        server.calls_in[server.slice % SLICES] = 0
    server.calls_in[newest % SLICES] += 1


def ejection_duration(client, times, draw):
    """Return how long a server is ejected, with Finagle's `equalJittered` exponential backoff after the first time."""
    half = client.out_for * 2.0 ** min(max(0, times - 1), 60)
    return client.out_for if times == 0 else min(client.longest, half * (1.0 + draw))


@register
class FinagleFailureAccrual(EjectionFilter):
    """Finagle's failure accrual with its default policy, which stops sending requests to failing servers.

    A server is marked dead after 5 consecutive failures, or when its success rate, a moving average over 30 s, falls
    below 80 %. After a delay, one trial request is sent to the server. If all servers are marked dead, requests go to
    dead servers.

    Source: Finagle 24.5 (`FailureAccrualFactory`, `FailureAccrualPolicy`).
    """

    name = "finagle"
    parameters = {
        "failures": Parameter(
            "integer", "consecutive failures that mark a server dead", default=5, at_least=1, tuning=FAILURE_THRESHOLD
        ),
        "successes": Parameter(
            "percentage",
            "success rate below which a server is also marked dead",
            default=0.8,
            at_least=0.0,
            at_most=1.0,
        ),
        "window": Parameter("duration", "window over which the success rate is averaged", default=30.0, above=0.0),
        "minimum": Parameter(
            "integer", "minimum requests in the window to use the success rate", default=5, at_least=0
        ),
        "out_for": Parameter(
            "duration", "how long a server is marked dead; grows on each repeat", default=5.0, above=0.0
        ),
        "longest": Parameter("duration", "maximum time for which a server is marked dead", default=300.0, above=0.0),
    }
    server_state = EjectionFilter.server_state | {
        "rare": "i8",  # times that it was dead for too few successes
        "successes": "f8",  # moving average
        "seen": "f8",  # s, when that was brought up to date; 0: never
        "since": "f8",  # s, when it was first called, or came back
        "slice": "i8",  # number of the newest part of the window
        "calls_in": f"{SLICES}i8",  # by part
    }

    def candidates(client, servers, now, view, listed, version, room):
        if sync_server_list(client, servers, listed, version):
            for server in range(len(servers)):
                if servers[server].listed == 0:
                    servers[server].rare = 0
                    servers[server].seen = servers[server].since = 0.0
        count = exclude_ejected(client, servers, now, view, room)
        return count if count > 0 else len(view)

    def on_send(servers, now, endpoint):
        if servers[endpoint].state == OUT and now >= servers[endpoint].until:
            servers[endpoint].state = PROBING

    def on_response(client, servers, now, endpoint, outcome, seed):
        server = servers[endpoint]
        if server.listed == 0:
            return
        if outcome == CANCELLED:
            server.state = OUT if server.state == PROBING else server.state
            return
        if outcome == OK:
            if server.state == PROBING:
                client.ejected -= 1
                server.state = server.times = server.rare = 0
                server.since, server.seen = now, 0.0
                for part in range(SLICES):
                    server.calls_in[part] = 0
            server.failures = 0
            update_success_rate(client, server, now, 1.0)
        elif server.state != OUT:
            update_success_rate(client, server, now, 0.0)
            server.failures += 1
            calls = 0
            for part in range(SLICES):
                calls += server.calls_in[part]
            wait = 0.0
            if now - server.since >= client.window and server.successes < client.successes and calls >= client.minimum:
                wait = ejection_duration(client, server.rare, uniform(seed, 0))
                server.rare += 1
            if server.failures >= client.failures:
                wait = max(wait, ejection_duration(client, server.times, uniform(seed, 1)))
                server.times += 1
            if wait > 0.0:
                client.ejected += int(server.state == IN)
                server.state, server.until = OUT, now + wait
                server.first_ejection = server.first_ejection or now
            elif server.state == PROBING:
                server.state = OUT
