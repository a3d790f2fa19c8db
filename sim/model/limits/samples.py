"""What Netflix' adaptive limits learn from: how long requests took, one by one or averaged over a while."""

from __future__ import annotations

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED

SHORTEST_S = 1e-4
FEWEST = 10

LIMIT = Parameter("integer", "the limit at first", default=20, at_least=1)
WINDOW = Parameter(
    "duration",
    "time over which it averages; none: it decides by each single request",
    0.0,
    above=0.0,
    words={"none": 0.0},
    example="1s",
)
SAMPLES = {
    "window_end": "f8",
    "count": "i8",  # samples in the window so far; so the next three
    "sum_s": "f8",
    "most": "i8",
    "drops": "i8",
    "rtt_s": "f8",  # what the limit decides by: the mean time that requests took
    "in_flight": "i8",  # the most that were there
    "dropped": "i8",  # 1: a caller gave one up
}


@kernel()
def learns(client, now, sojourn_s, present, outcome):
    """Take a sample. Is it time to decide? By each request; or as `WindowedLimit` of concurrency-limits 0.5.4 has it,
    once in a `window` with 10 samples of at least 100 µs. As its gRPC interceptor, it takes a cancelled request for a
    drop, and a failed one for a normal sample.

    The library counts the requests in flight when one begins, this when one ends. Both are distributed alike.
    """
    if sojourn_s < (SHORTEST_S if client.window > 0.0 else 1e-9):
        return False
    client.count += 1
    client.sum_s += sojourn_s
    client.most = max(client.most, present + 1)
    client.drops += outcome == CANCELLED
    if now <= client.window_end:
        return False
    is_enough = client.count >= FEWEST or client.window == 0.0
    client.rtt_s, client.in_flight, client.dropped = client.sum_s / client.count, client.most, client.drops > 0
    client.count, client.sum_s, client.most, client.drops = 0, 0.0, 0, 0
    client.window_end = now + client.window if client.window > 0.0 else 0.0
    return is_enough
