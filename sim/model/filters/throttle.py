"""`adaptive_throttle`: refuses a part of its own requests while the service refuses many."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.compiled.keys import THROTTLE_WORD
from sim.core.distributions import Parameter
from sim.kernel.state.codes import CANCELLED, SHED
from sim.model.filters.filter import SEND, Filter, refuse, register

SLOTS = 120
"""Parts of the window. The oldest is forgotten as a whole."""


@kernel()
def count(client, now, requests, accepts):
    """Count in the newest part of the window, after what has become too old is forgotten."""
    newest = int(now / client.window * SLOTS)
    client.head = max(client.head, newest - SLOTS)
    while client.head < newest:
        client.head += 1
        slot = client.head % SLOTS
        client.requests -= client.requests_in[slot]
        client.accepts -= client.accepts_in[slot]
        client.requests_in[slot] = client.accepts_in[slot] = 0
    slot = client.head % SLOTS
    client.requests += requests
    client.accepts += accepts
    client.requests_in[slot] += requests
    client.accepts_in[slot] += accepts


@register
class AdaptiveThrottle(Filter):
    """Client-side throttling (Site Reliability Engineering, 2016, chapter 21, "Client-Side Throttling").

    It refuses a request with probability (requests - K · accepts) / (requests + 1), if that is above 0. Both are
    counted over the window; `requests` includes those that it refused itself. So a service that is overloaded gets K
    requests for each that it accepts. A request counts when it has ended, as in go-kratos; otherwise those under way
    would look refused after a start.
    """

    name, stage = "adaptive_throttle", "limit"
    is_shared = True
    parameters = {
        "k": Parameter("number", "requests that it sends for each that is accepted", default=2.0, at_least=1.0),
        "window": Parameter("duration", "time over which it counts", default=120.0, above=0.0),
        "on": Parameter(
            "outcomes",
            "what counts as not accepted",
            default=("timeout", "refused", "reset", "shed", "unavailable"),
        ),
    }
    client_state = {
        "requests": "i8",
        "accepts": "i8",
        "head": "i8",
        "requests_in": f"{SLOTS}i8",
        "accepts_in": f"{SLOTS}i8",
    }

    def admit(client, now, seed):
        count(client, now, 0, 0)
        if uniform(seed, THROTTLE_WORD) * (client.requests + 1.0) >= client.requests - client.k * client.accepts:
            return SEND
        count(client, now, 1, 0)
        return refuse(SHED)

    def on_response(client, now, outcome):
        count(client, now, 1, int(outcome == CANCELLED or not (client.on >> outcome) & 1))
