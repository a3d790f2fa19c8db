"""`gradient2`: a limit that shrinks while requests take longer than they usually do, and grows otherwise."""

from dataclasses import replace

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register
from sim.model.limits.samples import LIMIT, SAMPLE_FIELDS, WINDOW, add_latency_sample

WARMUP_SAMPLES, LONG_WINDOW = 10, 600
"""Number of samples whose plain mean initializes the long-term average, and the length of that average in samples."""
SMOOTHING = 0.2
"""Smoothing factor: the weight of each new estimate when the concurrency limit is updated."""


@register
class Gradient2(Limit):
    """An adaptive concurrency limit that shrinks while the latency is above its long-term average.

    The long-term latency is an exponential average over 600 windows. That average drifts with the load, and so does the
    limit.

    Source: `Gradient2Limit` in a `WindowedLimit`, as in the documentation of Netflix' concurrency-limits 0.5.4.
    """

    name = "gradient2"
    parameters = {
        "limit": LIMIT,
        "min": Parameter("integer", "smallest limit", default=20, at_least=1),
        "max": Parameter("integer", "largest limit", default=200, at_least=1),
        "queue": Parameter("integer", "requests that may queue", default=4, at_least=0),
        "tolerance": Parameter(
            "ratio", "factor by which latency may rise before the limit shrinks", default=1.5, at_least=1.0
        ),
        "window": replace(WINDOW, default=1.0),
    }
    rising = ("min", "limit", "max")
    client_state = {
        "limit": "f8",
        "usual_s": "f8",
        "samples": "i8",
        **SAMPLE_FIELDS,
    }

    def on_arrival(client, present):
        return TAKE if present < int(client.limit) else REFUSE

    def on_done(client, now, sojourn_s, present, outcome):
        if not add_latency_sample(client, now, sojourn_s, present, outcome):
            return
        client.samples = min(client.samples + 1, WARMUP_SAMPLES + 1)
        share = 1.0 / client.samples if client.samples <= WARMUP_SAMPLES else 2.0 / (LONG_WINDOW + 1)
        client.usual_s += share * (client.rtt_s - client.usual_s)
        usual_s = client.usual_s
        if usual_s > 2.0 * client.rtt_s and client.samples >= WARMUP_SAMPLES:
            client.usual_s *= 0.95
        if client.in_flight < client.limit / 2.0:
            return
        gradient = max(0.5, min(1.0, client.tolerance * usual_s / client.rtt_s))
        wanted = client.limit * gradient + client.queue
        limit = (1.0 - SMOOTHING) * client.limit + SMOOTHING * wanted
        client.limit = max(client.min, min(client.max, limit))
