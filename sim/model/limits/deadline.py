"""`deadline`: a request that can no longer be answered in time is dropped before a worker takes it."""

from sim.core.parameters import Parameter
from sim.model.limits.limit import DROP_OLDEST, REFUSE, TAKE, Limit, register


@register
class Deadline(Limit):
    """Drops requests that can no longer meet their deadline, so that the server does not work for callers that have
    given up.

    The deadline is that of the call, or of the request that caused the call. An attempt's `timeout` is not a deadline,
    because it is not sent to the server.

    Source: Beyer et al., Site Reliability Engineering, 2016, chapter 22, "Missing deadlines".
    """

    name = "deadline"
    parameters = {
        "needs": Parameter(
            "duration", "the minimum time needed to serve a request", default=0.0, at_least=0.0, example="5ms"
        )
    }

    def on_arrival(client, now, deadline):
        return REFUSE if now + client.needs > deadline else TAKE

    def next(client, now, deadline):
        return DROP_OLDEST if now + client.needs > deadline else TAKE
