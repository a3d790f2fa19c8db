"""`envoy_admission`: refuses the more requests, the more have failed lately."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

SLOTS = 300
"""Seconds of the largest window."""


@kernel()
def turn_page(client, now):
    """Forget the seconds that lie too far back, and begin a new one where the newest is over."""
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
    the SRE book (chapter 21). Of n requests in the `window`, s went well: it refuses one with probability
    ((n − s/`success`)/(n + 1))^(1/`aggression`).

    It does not count the requests that it refused, nor cancelled ones. Those that get no place at the server failed.
    """

    name = "envoy_admission"
    parameters = {
        "success": Parameter("percentage", "share of good answers that it wants", default=0.95, above=0.0, at_most=1.0),
        "window": Parameter("duration", "how far back it counts", default=30.0, at_least=1.0, at_most=float(SLOTS)),
        "aggression": Parameter("number", "above 1, it refuses more at once", default=1.0, at_least=1.0),
        "most": Parameter("percentage", "largest share that it refuses", default=0.8, at_least=0.0, at_most=1.0),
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
        turn_page(client, now)
        refused = max(client.requests - client.good / client.success, 0.0) / (client.requests + 1.0)
        return REFUSE if uniform(seed, 0) < min(refused ** (1.0 / client.aggression), client.most) else TAKE

    def on_done(client, now, outcome):
        if outcome == CANCELLED:
            return
        turn_page(client, now)
        slot = (client.end - 1) % SLOTS
        client.requests += 1
        client.requests_in[slot] += 1
        client.good += outcome == OK
        client.good_in[slot] += outcome == OK
