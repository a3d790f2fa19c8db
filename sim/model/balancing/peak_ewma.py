"""`finagle_peak_ewma`: picks, of two random servers, the one with the lower latency × requests. `linkerd_peak_ewma`:
like `finagle_peak_ewma`, but a new server starts with a latency of 30 ms."""

import math

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import register
from sim.model.balancing.shared import CountsOutstanding, is_new_server

PENALTY = (2**47 - 1) * 1e-9
"""Load, in seconds, assumed for a server that has not responded yet (Finagle's `Long.MaxValue >> 16` ns)."""


@kernel()
def update_peak_ewma(client, server, now, latency):
    """Update a server's peak EWMA: a higher latency replaces it, and a lower one is weighted by the time elapsed."""
    old = math.exp((server.seen_at - now) / client.decay)
    server.latency = latency if latency > server.latency else server.latency * old + latency * (1.0 - old)
    server.seen_at = now


@kernel()
def peak_ewma_load(client, server, now):
    """Return a server's load. Each read counts as a latency of 0, so the average decays and a slow server is
    retried."""
    update_peak_ewma(client, server, now, 0.0)
    if server.latency == 0.0 and server.outstanding > 0:
        return PENALTY + 1e-9 * server.outstanding
    return server.latency * (server.outstanding + 1)


@register
class FinaglePeakEwma(CountsOutstanding):
    """Finagle's peak-EWMA load balancer, which prefers servers with low latency.

    It draws two different servers and picks the one with the lower load: average latency × (outstanding requests + 1).
    Failures and timeouts count with their duration, so a server that fails fast gets more requests. Finagle prevents
    that with failure accrual (`eject: finagle`).

    Source: Finagle 24.5, PeakEwma.scala, Ema.scala and P2CPick.scala in finagle-core.
    """

    name = "finagle_peak_ewma"
    also = ("ewma", "peak ewma")
    parameters = {"decay": Parameter("duration", "decay time of the moving average", default=10.0, above=0.0)}
    client_state = {"start": "f8", "views": "i8"}
    server_state = {"outstanding": "i8", "seen": "i8", "latency": "f8", "seen_at": "f8"}
    compares = 2

    def pick(client, view, servers, now, seed):
        first = int(uniform(seed, 0) * len(view))
        second = int(uniform(seed, 1) * (len(view) - 1))
        second += second >= first
        one, other = view[first], view[second]
        return (
            one if peak_ewma_load(client, servers[one], now) <= peak_ewma_load(client, servers[other], now) else other
        )

    def on_response(client, servers, now, started, endpoint):
        servers[endpoint].outstanding -= 1
        update_peak_ewma(client, servers[endpoint], now, now - started)

    def on_view_change(client, view, servers, now):
        client.views += 1
        for endpoint in view:
            if is_new_server(client, servers[endpoint]):
                servers[endpoint].latency, servers[endpoint].seen_at = client.start, now


@register
class LinkerdPeakEwma(FinaglePeakEwma):
    """Linkerd's peak-EWMA load balancer. It works like Finagle's, except that a new server starts with an assumed
    latency of 30 ms.

    Source: linkerd2-proxy's balancer, August 2026, built on tower/src/load/peak_ewma.rs.
    """

    name = "linkerd_peak_ewma"
    also = ("ewma", "peak ewma")
    parameters = {
        **FinaglePeakEwma.parameters,
        "start": Parameter("duration", "initial latency of a new server", default=0.03, above=0.0),
    }
