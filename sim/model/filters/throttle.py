"""`adaptive_throttle`: rejects some requests at the client while the service is rejecting many."""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.compiled.keys import THROTTLE_WORD
from sim.core.distributions import Parameter
from sim.kernel.state.codes import CANCELLED, SHED
from sim.model.filters.filter import SEND, Filter, refuse, register

SLOTS = 120
"""Number of slots of the sliding window. Each slot expires as a whole."""


@kernel()
def add_to_window(client, now, requests, accepts):
    """Expire old slots of the sliding window, and add requests and accepts to the newest."""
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
    """Adaptive client-side throttling: the client rejects requests itself while the service rejects many.

    A request is rejected with probability max(0, (requests - K · accepts) / (requests + 1)). Both counts cover the
    window, and `requests` includes those that the client rejected itself. So an overloaded service receives K requests
    for each one that it accepts. As in go-kratos, a request is counted when it ends; otherwise requests in flight would
    look rejected just after a start.

    Source: Site Reliability Engineering, 2016, chapter 21, "Client-Side Throttling".
    """

    name, stage = "adaptive_throttle", "limit"
    is_shared = True
    parameters = {
        "k": Parameter("number", "requests that the client may send per accepted request", default=2.0, at_least=1.0),
        "window": Parameter("duration", "length of the sliding window", default=120.0, above=0.0),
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
        add_to_window(client, now, 0, 0)
        if uniform(seed, THROTTLE_WORD) * (client.requests + 1.0) >= client.requests - client.k * client.accepts:
            return SEND
        add_to_window(client, now, 1, 0)
        return refuse(SHED)

    def on_response(client, now, outcome):
        add_to_window(client, now, 1, int(outcome == CANCELLED or not (client.on >> outcome) & 1))
