"""`gobreaker@2.4`: rejects all calls for a while after several have failed in a row."""

from sim.core.distributions import Parameter
from sim.core.tuning import BACK_OFF, FAILURE_THRESHOLD
from sim.kernel.state.codes import OK
from sim.model.filters.breaking import CLOSED, HALF_OPEN, OPEN, CircuitBreaker, reject, was_never_sent
from sim.model.filters.filter import SEND, register


def count_sent_call(client):
    client.passed = 0.0
    client.sent += 1


def record_outcome(client, now, started, outcome):
    """Count the outcome of a permitted attempt, and open or close the breaker if needed."""
    if started < client.since or client.state == OPEN:
        return
    is_failed = outcome != OK
    if is_failed == (client.state == CLOSED):
        client.in_a_row += 1
    else:
        client.in_a_row = 0
    if client.state == HALF_OPEN and (is_failed or client.in_a_row >= client.trials):
        client.state, client.since = OPEN if is_failed else CLOSED, now
        client.in_a_row = 0
    elif client.state == CLOSED and client.in_a_row > client.failures:
        client.state, client.since = OPEN, now


@register
class Gobreaker(CircuitBreaker):
    """The circuit breaker of sony/gobreaker, with its default `ReadyToTrip` and without an `Interval`.

    Each state change starts a new generation, and responses to calls of an older generation are ignored. A cancelled
    call counts as failed, since Go reports it as an error.

    Source: sony/gobreaker 2.4 (`v2/gobreaker.go`).
    """

    name = "gobreaker@2.4"
    parameters = {
        "failures": Parameter(
            "integer",
            "consecutive failures tolerated; one more opens the breaker",
            default=5,
            at_least=0,
            tuning=FAILURE_THRESHOLD,
        ),
        "open_for": Parameter(
            "duration", "how long the open breaker rejects all calls", default=60.0, above=0.0, tuning=BACK_OFF
        ),
        "trials": Parameter("integer", "calls permitted while half-open; all must succeed", 1, at_least=1),
    }
    client_state = CircuitBreaker.client_state | {
        "since": "f8",  # s, when its generation began
        "sent": "i8",  # in this half-open generation
        "in_a_row": "i8",  # failures while it is closed, successes while it is half-open
    }

    def admit(client, now):
        if client.state == OPEN and now > client.since + client.open_for:
            client.state, client.since = HALF_OPEN, now
            client.sent = client.in_a_row = 0
        if client.state == OPEN or (client.state == HALF_OPEN and client.sent >= client.trials):
            return reject(client, now)
        client.passed = now
        return SEND

    def next_attempt(client, now, outcome, wait_s):
        if was_never_sent(client, now):
            count_sent_call(client)
            record_outcome(client, now, now, outcome)
        return wait_s

    on_send, on_response = count_sent_call, record_outcome
