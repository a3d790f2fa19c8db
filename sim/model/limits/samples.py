"""Latency sampling for Netflix's adaptive concurrency limits, per request or averaged over a window."""

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED

MIN_SAMPLE_S = 1e-4
MIN_SAMPLES = 10

LIMIT = Parameter("integer", "the initial limit", default=20, at_least=1)
WINDOW = Parameter(
    "duration",
    "window over which samples are averaged; none: update the limit after each request",
    0.0,
    above=0.0,
    words={"none": 0.0},
    example="1s",
)
SAMPLE_FIELDS = {
    "window_end": "f8",
    "count": "i8",  # this and the next three fields cover the current window
    "sum_s": "f8",
    "most": "i8",
    "drops": "i8",
    "rtt_s": "f8",  # mean latency of the last window, on which the limit decides
    "in_flight": "i8",  # peak concurrency of the last window
    "dropped": "i8",  # 1: a request was cancelled in it
}


@kernel()
def add_latency_sample(client, now, sojourn_s, present, outcome):
    """Record a finished request, and return whether the limit should be updated now.

    Without a `window`, that is after each request. With one, it is once per window with at least 10 samples of at least
    100 µs, as in `WindowedLimit` of concurrency-limits 0.5.4. Like its gRPC interceptor, this counts a cancelled
    request as a drop and a failed one as a normal sample.

    The library samples the requests in flight when one starts, and this when one ends. Both have the same distribution.
    """
    if sojourn_s < (MIN_SAMPLE_S if client.window > 0.0 else 1e-9):
        return False
    client.count += 1
    client.sum_s += sojourn_s
    client.most = max(client.most, present + 1)
    client.drops += outcome == CANCELLED
    if now <= client.window_end:
        return False
    is_enough = client.count >= MIN_SAMPLES or client.window == 0.0
    client.rtt_s, client.in_flight, client.dropped = client.sum_s / client.count, client.most, client.drops > 0
    client.count, client.sum_s, client.most, client.drops = 0, 0.0, 0, 0
    client.window_end = now + client.window if client.window > 0.0 else 0.0
    return is_enough
