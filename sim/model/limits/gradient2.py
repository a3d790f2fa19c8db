"""`gradient2`: a limit that shrinks while requests take longer than they usually do, and grows otherwise."""

from __future__ import annotations

from dataclasses import replace

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register
from sim.model.limits.samples import LIMIT, SAMPLES, WINDOW, learns

FIRST, LONG = 10, 600
"""Samples whose plain mean begins the long average, and those that it then has."""
SMOOTHING = 0.2
"""Share of each new estimate in the limit."""


@register
class Gradient2(Limit):
    """`Gradient2Limit` in a `WindowedLimit`, as the documentation of Netflix' concurrency-limits 0.5.4 has it.

    "Usually" is an exponential average of 600 windows. It follows the load, and so does the limit.
    """

    name = "gradient2"
    parameters = {
        "limit": LIMIT,
        "min": Parameter("integer", "smallest limit", default=20, at_least=1),
        "max": Parameter("integer", "largest limit", default=200, at_least=1),
        "queue": Parameter("integer", "requests that may queue", default=4, at_least=0),
        "tolerance": Parameter("ratio", "how many times as long requests may take", default=1.5, at_least=1.0),
        "window": replace(WINDOW, default=1.0),
    }
    rising = ("min", "limit", "max")
    client_state = {
        "limit": "f8",
        "usual_s": "f8",
        "samples": "i8",
        **SAMPLES,
    }

    def on_arrival(client, present):
        return TAKE if present < int(client.limit) else REFUSE

    def on_done(client, now, sojourn_s, present, outcome):
        if not learns(client, now, sojourn_s, present, outcome):
            return
        client.samples = min(client.samples + 1, FIRST + 1)
        share = 1.0 / client.samples if client.samples <= FIRST else 2.0 / (LONG + 1)
        client.usual_s += share * (client.rtt_s - client.usual_s)
        usual_s = client.usual_s
        if usual_s > 2.0 * client.rtt_s and client.samples >= FIRST:
            client.usual_s *= 0.95
        if client.in_flight < client.limit / 2.0:
            return
        gradient = max(0.5, min(1.0, client.tolerance * usual_s / client.rtt_s))
        wanted = client.limit * gradient + client.queue
        limit = (1.0 - SMOOTHING) * client.limit + SMOOTHING * wanted
        client.limit = max(client.min, min(client.max, limit))
