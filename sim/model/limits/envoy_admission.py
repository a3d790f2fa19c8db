"""`envoy_admission`: rejects requests with a probability that grows with the recent failure rate."""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

SLOTS = 300
"""Maximum length of the sliding window, in one-second slots."""


@kernel()
def advance_window(client, now):
    """Expire the slots that have left the window, and start a new slot if the newest is a second old."""
    while client.first < client.end and now - client.since[client.first % SLOTS] >= client.window:
        client.requests -= client.requests_in[client.first % SLOTS]
        client.good -= client.good_in[client.first % SLOTS]
        client.first += 1
    if client.first == client.end or now - client.since[(client.end - 1) % SLOTS] >= 1.0:
        slot = client.end % SLOTS
        client.since[slot], client.requests_in[slot], client.good_in[slot] = now, 0, 0
        client.end += 1


@register
class EnvoyAdmission(Limit):
    """Envoy's admission control (source/extensions/filters/http/admission_control), after the client throttle of
    the SRE book (chapter 21). Of n requests in the `window`, s succeeded: it rejects one with probability
    ((n − s/`success`)/(n + 1))^(1/`aggression`).

    It does not count the requests that it refused, nor cancelled ones. Those that get no place at the server failed.
    """

    name = "envoy_admission"
    parameters = {
        "success": Parameter("percentage", "the target success rate", default=0.95, above=0.0, at_most=1.0),
        "window": Parameter(
            "duration", "length of the sliding window", default=30.0, at_least=1.0, at_most=float(SLOTS)
        ),
        "aggression": Parameter("number", "above 1, the rejection rate rises faster", default=1.0, at_least=1.0),
        "most": Parameter("percentage", "the maximum rejection rate", default=0.8, at_least=0.0, at_most=1.0),
    }
    client_state = {
        "requests": "i8",  # in the window
        "good": "i8",
        "first": "i8",  # number of the oldest slot of a second, and of the one after the newest
        "end": "i8",
        "since": f"{SLOTS}f8",  # of slots: when it began, its requests, and the good ones
        "requests_in": f"{SLOTS}i8",
        "good_in": f"{SLOTS}i8",
    }

    def on_arrival(client, now, seed):
        advance_window(client, now)
        refused = max(client.requests - client.good / client.success, 0.0) / (client.requests + 1.0)
        return REFUSE if uniform(seed, 0) < min(refused ** (1.0 / client.aggression), client.most) else TAKE

    def on_done(client, now, outcome):
        if outcome == CANCELLED:
            return
        advance_window(client, now)
        slot = (client.end - 1) % SLOTS
        client.requests += 1
        client.requests_in[slot] += 1
        client.good += outcome == OK
        client.good_in[slot] += outcome == OK
