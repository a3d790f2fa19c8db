"""`grpc`: stops retries and hedges while too many attempts fail."""

from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import NO_OTHER
from sim.kernel.state.codes import OK, UNDER_WAY
from sim.model.filters.filter import SEND, Filter, register

TOKEN = 1000
"""One retry token in fixed-point units: tokens are counted in thousandths, as in gRPC's implementations."""


@register
class GrpcThrottle(Filter):
    """gRPC's retry throttling, a token bucket that stops retries when many attempts fail.

    An attempt that fails with a retryable error takes one token, and a successful attempt returns `ratio` tokens. While
    at most half of the tokens remain, no retries or hedged requests are sent.

    Source: gRFC A6, "Throttling Retry Attempts and Hedged RPCs", with the values of its example.
    """

    name, stage = "grpc", "budget"
    is_shared = True
    parameters = {
        "tokens": Parameter("integer", "tokens at the start, and at most", default=10, at_least=1, at_most=1000),
        "ratio": Parameter("number", "tokens that a success adds", default=0.1, at_least=0.001, at_most=1000),
    }
    client_state = {"on": "i8", "missing": "i8"}
    """Client state. `on` is the mask of outcomes that are retried or hedged, and `missing` the tokens used."""

    def next_attempt(client, outcome, wait_s):
        if wait_s < 0.0 or outcome == UNDER_WAY:
            return wait_s
        return wait_s if 2 * client.missing < TOKEN * client.tokens else NO_OTHER

    def may_copy(client):
        return SEND if 2 * client.missing < TOKEN * client.tokens else NO_OTHER

    def on_response(client, outcome):
        if outcome == OK:
            client.missing = max(client.missing - int(client.ratio * TOKEN + 0.5), 0)
        elif (client.on >> outcome) & 1:
            client.missing = min(client.missing + TOKEN, TOKEN * client.tokens)
