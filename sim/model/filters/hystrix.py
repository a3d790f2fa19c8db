"""`hystrix@1.5`: checks the failure rate twice a second, and rejects all calls for a while if it is too high."""

from collections.abc import Mapping
from typing import Any

from sim.core.distributions import Parameter
from sim.core.tuning import BACK_OFF
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.filters.breaking import CLOSED, HALF_OPEN, OPEN, CircuitBreaker, mark_sent, reject, was_never_sent
from sim.model.filters.filter import SEND, register, too_few_calls_reason

SLOTS = 600


def run_health_checks(client, now):
    """Evaluate the window for each health snapshot that was due since the last call, as `HealthCountsStream` does."""
    if client.next == 0.0:
        client.next = now + client.every
    while client.next <= now and client.state == CLOSED:
        if client.calls == 0 and client.new_calls == 0:
            client.next += client.every * (1 + int((now - client.next) / client.every))
            return
        slot = client.looks % max(1, int(client.window / client.every + 1e-9))
        client.calls += client.new_calls - client.calls_in[slot]
        client.failed += client.new_failed - client.failed_in[slot]
        client.calls_in[slot], client.failed_in[slot] = client.new_calls, client.new_failed
        client.new_calls = client.new_failed = 0
        client.looks += 1
        enough = client.calls > 0 and client.calls >= client.minimum
        if enough and int(client.failed / client.calls * 100.0) >= 100.0 * client.failures - 1e-9:
            client.state, client.open_until = OPEN, client.next + client.open_for
        client.next += client.every


def record_outcome(client, now, outcome):
    """Record the outcome of an attempt that the circuit breaker let through. In the half-open state, that outcome
    closes or reopens the breaker."""
    run_health_checks(client, now)
    if client.state == HALF_OPEN:
        client.state, client.open_until = OPEN if outcome != OK else CLOSED, now + client.open_for
        client.calls = client.failed = client.new_calls = client.new_failed = 0
        client.next = now + client.every
        for slot in range(SLOTS):
            client.calls_in[slot] = client.failed_in[slot] = 0
    if client.state == CLOSED and outcome != CANCELLED:
        client.new_calls += 1
        client.new_failed += int(outcome != OK)


@register
class Hystrix(CircuitBreaker):
    """Hystrix's circuit breaker.

    The breaker evaluates only completed buckets of its rolling window, so the newest calls count from the next
    evaluation. After `open_for`, one trial call may pass, but responses to older calls can also decide the trial. A
    cancelled call counts as neither a failure nor a success, but it ends the trial, and the breaker opens again.

    Source: Hystrix 1.5 (`HystrixCircuitBreaker`, `HealthCountsStream`, defaults of `HystrixCommandProperties`).
    """

    name = "hystrix@1.5"
    parameters = {
        "failures": Parameter("percentage", "failure rate that opens the breaker", default=0.5, above=0.0, at_most=1.0),
        "window": Parameter("duration", "length of the sliding window", 10.0, above=0.0, at_most=60.0),
        "every": Parameter("duration", "interval between health snapshots", default=0.5, at_least=0.1, at_most=60.0),
        "minimum": Parameter(
            "integer", "minimum calls in the window before the breaker can open", default=20, at_least=0
        ),
        "open_for": Parameter(
            "duration", "how long the open breaker rejects all calls", default=5.0, at_least=0.0, tuning=BACK_OFF
        ),
    }
    client_state = CircuitBreaker.client_state | {
        "open_until": "f8",
        "next": "f8",  # s, when a look is due; 0: no call yet
        "looks": "i8",
        "calls": "i8",  # calls and failures in the window
        "failed": "i8",
        "new_calls": "i8",  # calls and failures since the last snapshot
        "new_failed": "i8",
        "calls_in": f"{SLOTS}i8",  # by look, modulo the looks in a window
        "failed_in": f"{SLOTS}i8",
    }

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        return too_few_calls_reason(calls_per_s, params["window"], params["minimum"])

    def admit(client, now):
        run_health_checks(client, now)
        may_pass = client.state == CLOSED or (client.state == OPEN and now > client.open_until)
        client.passed = now if may_pass else 0.0
        return SEND if may_pass else reject(client, now)

    def next_attempt(client, now, outcome, wait_s):
        if was_never_sent(client, now):
            mark_sent(client)
            record_outcome(client, now, outcome)
        return wait_s

    on_response = record_outcome
