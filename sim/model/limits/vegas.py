"""`vegas`: estimates the queue length from the minimum latency seen, and keeps it within bounds."""

import math

from sim.core.compiled.draws import uniform
from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register
from sim.model.limits.samples import LIMIT, SAMPLE_FIELDS, WINDOW, add_latency_sample

PROBES = 30


@register
class Vegas(Limit):
    """An adaptive concurrency limit that estimates the queue length from latency, as TCP Vegas does.

    With a limit L, the estimated queue is L·(1 − minimum latency ÷ current latency) requests. The minimum latency is
    reset every 15·L to 30·L samples.

    Source: `VegasLimit` of Netflix' concurrency-limits 0.5.4, after Brakmo & Peterson, IEEE JSAC 13(8), 1995.
    """

    name = "vegas"
    parameters = {
        "limit": LIMIT,
        "max": Parameter("integer", "largest limit", default=1000, at_least=1),
        "window": WINDOW,
    }
    rising = ("limit", "max")
    client_state = {
        "shortest_s": "f8",
        "samples": "i8",  # since the shortest time was forgotten
        "jitter": "f8",  # 0.5…1, drawn anew each time
        **SAMPLE_FIELDS,
    }

    def on_arrival(client, present):
        return TAKE if present < client.limit else REFUSE

    def on_done(client, now, sojourn_s, present, outcome, seed):
        if not add_latency_sample(client, now, sojourn_s, present, outcome):
            return
        if client.jitter == 0.0:
            client.jitter = 0.5 + 0.5 * uniform(seed, 0)
        client.samples += 1
        forgets = client.samples >= client.jitter * PROBES * client.limit
        if forgets:
            client.samples, client.jitter = 0, 0.5 + 0.5 * uniform(seed, 0)
        if forgets or client.shortest_s == 0.0 or client.rtt_s < client.shortest_s:
            client.shortest_s = client.rtt_s
            return
        step = max(int(math.log10(client.limit)), 1)
        queue = math.ceil(client.limit * (1.0 - client.shortest_s / client.rtt_s))
        change = 0
        if client.dropped:
            change = -step
        elif 2 * client.in_flight >= client.limit:
            if queue <= step:
                change = 6 * step
            elif queue < 3 * step:
                change = step
            elif queue > 6 * step:
                change = -step
        client.limit = min(max(client.limit + change, 1), client.max)
