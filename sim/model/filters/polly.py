"""`polly@8.7`: rejects all calls for a while after too large a share has failed."""

from collections.abc import Mapping
from typing import Any

from sim.core.distributions import Parameter
from sim.core.tuning import BACK_OFF
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.filters.breaking import CLOSED, HALF_OPEN, OPEN, CircuitBreaker, mark_sent, reject, was_never_sent
from sim.model.filters.filter import SEND, register, too_few_calls_reason

SLICES = 10
"""Number of slices of the sliding window. Each slice expires as a whole."""


def count_call(client, now, is_failed):
    """Count a call in the breaker's rolling window. As in Polly's `RollingHealthMetrics`, a time slice starts with the
    first call after the previous slice has ended."""
    if client.slices == 0 or now - client.began[client.slices % SLICES] >= client.window / SLICES:
        client.slices += 1
        client.began[client.slices % SLICES] = now
        client.calls_in[client.slices % SLICES] = client.failed_in[client.slices % SLICES] = 0
    client.calls_in[client.slices % SLICES] += 1
    client.failed_in[client.slices % SLICES] += is_failed


def record_outcome(client, now, outcome):
    """Count the outcome of a permitted attempt, and open or close the breaker if needed."""
    is_failed = outcome not in (OK, CANCELLED)
    if client.state == HALF_OPEN:
        client.state = OPEN if is_failed else CLOSED
        client.open_until = now + client.open_for
        client.slices = 0
        for slot in range(SLICES):
            client.calls_in[slot] = client.failed_in[slot] = 0
    elif client.state == CLOSED:
        count_call(client, now, int(is_failed))
        calls = failed = 0
        for slot in range(SLICES):
            if now - client.began[slot] < client.window:
                calls += client.calls_in[slot]
                failed += client.failed_in[slot]
        if is_failed and calls >= client.minimum and failed / calls >= client.failures:
            client.state = OPEN
            client.open_until = now + client.open_for


@register
class PollyBreaker(CircuitBreaker):
    """Polly's circuit breaker, with its default settings.

    After `open_for`, one trial call may pass, and no other call passes until its outcome is known, however long that
    takes. Responses to older calls can also decide the trial: a late success closes the breaker. A cancelled call
    counts as a success, since Polly's default predicate does not handle it.

    Source: Polly 8.7 (`CircuitStateController`, `AdvancedCircuitBehavior`, `RollingHealthMetrics`).
    """

    name = "polly@8.7"
    parameters = {
        "failures": Parameter("percentage", "failure rate that opens the breaker", default=0.1, above=0.0, at_most=1.0),
        "window": Parameter("duration", "length of the sliding window", 30.0, at_least=0.5, at_most=86400.0),
        "minimum": Parameter(
            "integer", "minimum calls in the window before the breaker can open", default=100, at_least=2
        ),
        "open_for": Parameter(
            "duration",
            "how long the open breaker rejects all calls",
            5.0,
            at_least=0.5,
            at_most=86400.0,
            tuning=BACK_OFF,
        ),
    }
    client_state = CircuitBreaker.client_state | {
        "open_until": "f8",
        "slices": "i8",  # begun since it closed
        "began": f"{SLICES}f8",  # s, start of each slice
        "calls_in": f"{SLICES}i8",
        "failed_in": f"{SLICES}i8",
    }

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        return too_few_calls_reason(calls_per_s, params["window"], params["minimum"])

    def admit(client, now):
        may_pass = client.state == CLOSED or (client.state == OPEN and now >= client.open_until)
        client.passed = now if may_pass else 0.0
        return SEND if may_pass else reject(client, now)

    def next_attempt(client, now, outcome, wait_s):
        if was_never_sent(client, now):
            mark_sent(client)
            record_outcome(client, now, outcome)
        return wait_s

    on_response = record_outcome
