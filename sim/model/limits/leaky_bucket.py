"""`leaky_bucket`: admits requests at an even rate. Early requests wait up to a burst size, and the rest are
rejected."""

from collections.abc import Mapping
from typing import Any

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

REQUEST = 1000
"""One request in the unit of nginx's leaky bucket, which counts thousandths of a request."""

ALL = 10**9


@register
class LeakyBucket(Limit):
    """A leaky-bucket rate limit, with one bucket per instance for all callers.

    The clock has a resolution of one millisecond, so without a `burst` at most one request per millisecond is admitted,
    whatever the rate.

    Source: nginx 1.31's `limit_req` (src/http/modules/ngx_http_limit_req_module.c).
    """

    name = "leaky_bucket"
    parameters = {
        "rate": Parameter(
            "rate", "the limiter's rate: requests a second that it lets through", at_least=0.001, example="100/s"
        ),
        "burst": Parameter("integer", "requests above the rate that are queued, not rejected", default=0, at_least=0),
        "at_once": Parameter(
            "integer",
            "how many requests of a burst are served without delay (delay=, nodelay)",
            0,
            at_least=0,
            words={"all": ALL},
            needs="burst",
        ),
    }
    client_state = {
        "excess": "i8",  # thousandths of a request above the rate
        "last_ms": "i8",
        "used": "i8",
    }

    @classmethod
    def rate_per_s(cls, params: Mapping[str, Any]) -> float:
        return float(params["rate"])

    def on_arrival(client, now):
        now_ms = int(now * 1000.0 + 1e-6)
        if not client.used:
            client.used, client.last_ms = 1, now_ms
            return TAKE
        leaked = int(client.rate * REQUEST) * (now_ms - client.last_ms) // 1000
        excess = max(client.excess - leaked + REQUEST, 0)
        if excess > client.burst * REQUEST:
            return REFUSE
        client.excess, client.last_ms = excess, now_ms
        return TAKE

    def delay(client):
        late = max(client.excess - client.at_once * REQUEST, 0)
        return (late * 1000 // int(client.rate * REQUEST)) / 1000.0
