"""`hedge`: sends a copy of a slow request to another server, and uses the first successful response."""

from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import CANCEL_OTHERS, NO_OTHER
from sim.kernel.state.codes import CANCELLED, OK, TIMEOUT, UNDER_WAY
from sim.model import RETRIED
from sim.model.filters.filter import Filter, register
from sim.model.filters.response_times import HISTOGRAM_FIELDS, record_response_time, response_time_quantile

MIN_SAMPLES = 100
"""Number of responses that a client needs before it hedges at a measured percentile."""
UPDATE_INTERVAL_S = 1.0
COUNT_DECAY = 0.96
"""Factor applied to the hedging filter's counts of attempts at each update, so that they decay about as fast as its
latency samples."""


@register
class Hedge(Filter):
    """gRPC's hedging, which sends extra copies of a request that has not been answered yet.

    Each copy is sent `after` the previous one, or immediately when an attempt fails. The first success, or a failure
    that is not listed in `on`, ends the call and cancels the other attempts. If all attempts fail, the call returns the
    last failure.

    `after: p98` means the 98th percentile of the latency of the client's recent first attempts, so 2 % of the calls
    send a copy. As in Finagle (`BackupRequestFilter`), the percentile includes cancelled and timed-out attempts, but
    not other failures, which may have been fast. It is updated every second (Finagle: every 3 s). Finagle takes the
    percentile of all attempts, including copies, which is slightly lower, and compensates with a budget.

    Source: gRFC A6, "Hedging Policy", with the values of its example.
    """

    name = stage = "hedge"
    excludes = "retry"
    _combines = True
    hedges = True
    parameters = {
        "after": Parameter(
            "delay",
            "how long to wait for an answer before hedging; p98: the 98th percentile of the response times",
            0.5,
            at_least=0.0,
        ),
        "attempts": Parameter("integer", "maximum attempts, including the first", default=4, at_least=2, at_most=5),
        "on": Parameter("failures", "failures that trigger the next hedged request immediately", default=RETRIED),
        "budget": Parameter(
            "budget", "a budget that limits the client's hedged requests", default=(), words={"none": ()}
        ),
    }
    client_state = {
        "measured": "f8",  # s; 0: not known yet
        "next_look": "f8",
        "sent": "f8",  # attempts lately, and how many of them were copies
        "copies": "f8",
        **HISTOGRAM_FIELDS,
    }

    def next_attempt(client, sent, failure):
        if failure != UNDER_WAY and not (client.on >> failure) & 1:
            return CANCEL_OTHERS
        if sent >= client.attempts:
            return NO_OTHER
        if failure != UNDER_WAY or client.after >= 0.0:
            return client.after if failure == UNDER_WAY else 0.0
        return client.measured if client.measured > 0.0 else NO_OTHER

    def on_send(client, attempt):
        client.sent += 1.0
        client.copies += 1.0 if attempt > 1 else 0.0

    def on_response(client, now, started, outcome):
        if client.after < 0.0 and outcome in (OK, TIMEOUT, CANCELLED):
            record_response_time(client, now, now - started)
            if now >= client.next_look or client.measured == 0.0:
                first = 1.0 - client.copies / client.sent  # a copy hardly ever takes as long as a slow first attempt
                client.measured = response_time_quantile(client, 1.0 - first * (1.0 + client.after), MIN_SAMPLES)
                client.next_look = now + UPDATE_INTERVAL_S
                client.sent *= COUNT_DECAY
                client.copies *= COUNT_DECAY
