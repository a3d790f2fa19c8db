"""`aimd`: a concurrency limit that grows by one while requests succeed, and shrinks by a tenth on a drop or timeout."""

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register
from sim.model.limits.samples import LIMIT, SAMPLE_FIELDS, WINDOW, add_latency_sample


@register
class AIMD(Limit):
    """An adaptive concurrency limit with additive increase and multiplicative decrease. The limit shrinks only when a
    request is cancelled or takes longer than `timeout`.

    Source: `AIMDLimit` of Netflix' concurrency-limits 0.5.4.
    """

    name = "aimd"
    parameters = {
        "limit": LIMIT,
        "min": Parameter("integer", "smallest limit", default=20, at_least=1),
        "max": Parameter("integer", "largest limit", default=200, at_least=1),
        "backoff": Parameter("ratio", "the factor by which the limit shrinks", default=0.9, at_least=0.5, at_most=0.99),
        "timeout": Parameter("duration", "latency above which a request shrinks the limit", default=5.0, above=0.0),
        "window": WINDOW,
    }
    rising = ("min", "limit", "max")
    client_state = SAMPLE_FIELDS

    def on_arrival(client, present):
        return TAKE if present < client.limit else REFUSE

    def on_done(client, now, sojourn_s, present, outcome):
        if not add_latency_sample(client, now, sojourn_s, present, outcome):
            return
        if client.dropped or client.rtt_s > client.timeout:
            client.limit = int(client.limit * client.backoff)
        elif 2 * client.in_flight >= client.limit:
            client.limit += 1
        client.limit = min(max(client.limit, client.min), client.max)
