"""`resilience4j@2.4`: rejects all calls for a while after too many have failed or were slow."""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.core.tuning import BACK_OFF
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.filters.breaking import CLOSED, HALF_OPEN, OPEN, CircuitBreaker, reject, was_never_sent
from sim.model.filters.filter import SEND, register

SLOTS = 1000
"""Maximum number of calls in the circuit breaker's sliding window."""


@kernel()
def clear_window(client, now):
    client.calls = client.failed = client.slow = 0
    client.head = int(now)
    for slot in range(SLOTS):
        client.calls_in[slot] = client.failed_in[slot] = client.slow_in[slot] = 0


@kernel()
def expire_half_open(client, now):
    """Reopen a half-open breaker whose trial calls have taken too long."""
    end = client.half_open_at + client.trials_for
    if client.state == HALF_OPEN and client.trials_for > 0.0 and now >= end:
        client.state = OPEN
        client.open_until = end + client.open_for


def take_permit(client):
    client.passed = 0.0
    client.permits -= 1


def record_outcome(client, now, started, outcome):
    """Add a permitted attempt's outcome to the sliding window, and open or close the breaker if needed."""
    expire_half_open(client, now)
    if outcome == CANCELLED:
        client.permits += 1
        return
    if client.state == OPEN:
        return
    by_time = client.seconds > 0 and client.state == CLOSED
    size = client.trials if client.state == HALF_OPEN else client.seconds if by_time else client.window
    newest = int(now) if by_time else client.head + 1
    client.head = max(client.head, newest - size)
    while client.head < newest:
        client.head += 1
        slot = client.head % size
        client.calls -= client.calls_in[slot]
        client.failed -= client.failed_in[slot]
        client.slow -= client.slow_in[slot]
        client.calls_in[slot] = client.failed_in[slot] = client.slow_in[slot] = 0
    slot = client.head % size
    is_failed, is_slow = int(outcome != OK), int(now - started > client.slow_after)
    client.calls_in[slot] += 1
    client.failed_in[slot] += is_failed
    client.slow_in[slot] += is_slow
    client.calls += 1
    client.failed += is_failed
    client.slow += is_slow
    if client.calls < (client.minimum if by_time else min(client.minimum, size)):
        return
    if client.failed / client.calls >= client.failures or client.slow / client.calls >= client.slow_calls:
        client.state = OPEN
        client.open_until = now + client.open_for
    elif client.state == HALF_OPEN:
        client.state = CLOSED
        clear_window(client, now)


@register
class Resilience4j(CircuitBreaker):
    """resilience4j's circuit breaker.

    A response counts in the window of the state that the breaker is in when the response arrives. So the response to a
    call made before the breaker opened counts as one of the trial calls. A cancelled call does not count, and returns
    its permit. Not modelled: growing wait durations.

    Source: resilience4j 2.4 (`CircuitBreakerStateMachine`, `CircuitBreakerMetrics`, defaults of
    `CircuitBreakerConfig`).
    """

    name = "resilience4j@2.4"
    parameters = {
        "failures": Parameter("percentage", "failure rate that opens the breaker", default=0.5, above=0.0, at_most=1.0),
        "slow_calls": Parameter(
            "percentage", "slow-call rate that opens the breaker", default=1.0, above=0.0, at_most=1.0
        ),
        "slow_after": Parameter(
            "duration", "a call that takes longer than this counts as slow", default=60.0, above=0.0
        ),
        "window": Parameter("integer", "size of the sliding window, in calls", default=100, at_least=1, at_most=SLOTS),
        "seconds": Parameter(
            "integer",
            "if above 0, the size of a time-based window to use instead",
            default=0,
            at_least=0,
            at_most=SLOTS,
        ),
        "minimum": Parameter(
            "integer", "minimum calls in the window before the breaker can open", default=100, at_least=1
        ),
        "open_for": Parameter(
            "duration", "how long the open breaker rejects all calls", default=60.0, above=0.0, tuning=BACK_OFF
        ),
        "trials": Parameter("integer", "calls permitted while it is half-open", default=10, at_least=1, at_most=SLOTS),
        "trials_for": Parameter("duration", "maximum time in the half-open state", 0.0, above=0.0, words={"none": 0.0}),
    }
    client_state = CircuitBreaker.client_state | {
        "open_until": "f8",
        "half_open_at": "f8",
        "permits": "i8",  # trials that may still leave
        "calls": "i8",  # in the window; so the next two
        "failed": "i8",
        "slow": "i8",
        "head": "i8",  # number of the newest call, or the newest second
        "calls_in": f"{SLOTS}i8",  # by call or second, modulo the window's size
        "failed_in": f"{SLOTS}i8",
        "slow_in": f"{SLOTS}i8",
    }

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        window, minimum = given.get("window", cls.parameters["window"].default), given.get("minimum", 0)
        if given.get("seconds") or minimum <= window:
            return ""
        text = f"got minimum: {minimum} with window: {window}; a window of {window} calls never holds {minimum}"
        return f"{text}, so the breaker could never open; write minimum: {window}, or a larger window"

    def admit(client, now):
        expire_half_open(client, now)
        if client.state == OPEN and now > client.open_until:
            client.state, client.half_open_at = HALF_OPEN, now
            client.permits = client.trials
            clear_window(client, now)
        if client.state == OPEN or (client.state == HALF_OPEN and client.permits <= 0):
            return reject(client, now)
        client.passed = now
        return SEND

    def next_attempt(client, now, outcome, wait_s):
        if was_never_sent(client, now):
            take_permit(client)
            record_outcome(client, now, now, outcome)
        return wait_s

    on_send, on_response = take_permit, record_outcome
