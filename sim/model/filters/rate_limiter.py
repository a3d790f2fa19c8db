"""`resilience4j_rate`: limits the number of calls that a client starts to a service in each period."""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.draws import uniform
from sim.core.distributions import Parameter
from sim.kernel.state.codes import SHED
from sim.model.filters.filter import SEND, Bound, Filter, refuse, register

TINY = 1e-6
"""Floating-point tolerance for the start times of the rate limiter's periods, as a fraction of one period."""


@register
class Resilience4jRateLimiter(Filter):
    """resilience4j's rate limiter, which grants a fixed number of permits in each period.

    Calls wait for a permit in order of arrival. A call that would have to wait too long still waits for the whole of
    `wait`, and then fails. The defaults, 50 calls every 500 ns, limit nothing. Periods count from the creation of the
    limiter: here a random time for each client.

    Source: resilience4j 2.4 (`AtomicRateLimiter`, defaults of `RateLimiterConfig`).
    """

    name, stage = "resilience4j_rate@2.4", "limit"
    queues = is_shared = True
    parameters = {
        "calls": Parameter("integer", "calls that may start in each period", default=50, at_least=1),
        "period": Parameter("duration", "length of a period", default=5e-7, above=0.0),
        "wait": Parameter("duration", "longest wait, after which a call fails", default=5.0, at_least=0.0),
    }
    client_state = {"begun": "f8", "number": "i8", "started": "i8"}

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        allowed = params["calls"] / params["period"]
        is_far = allowed > 100.0 * calls_per_s
        return f"it allows {allowed:,.0f} calls/s, and gets about {calls_per_s:,.0f}" if is_far else ""

    @classmethod
    def bound(cls, params: Mapping[str, Any]) -> Bound:
        return Bound(params["calls"] / params["period"], is_rate=True)

    def admit(client, now, waiting, waited_s, client_number, seed):
        if client.begun == 0.0:
            client.begun = -client.period * uniform(seed, 0)
        number = int((now - client.begun) / client.period + TINY)
        if number != client.number:
            client.number, client.started = number, 0
        if waiting == 0 and client.started < client.calls:
            return SEND
        if waited_s >= client.wait:
            return refuse(SHED)
        left_s = client.wait - waited_s
        return left_s if waiting > 0 else min(left_s, client.begun + (number + 1) * client.period - now)

    def on_send(client):
        client.started += 1
