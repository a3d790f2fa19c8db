"""Shared parts of circuit breakers (the `breaker` stage)."""

from typing import ClassVar

from sim.kernel.state.codes import SHED
from sim.model.filters.filter import Filter, refuse

CLOSED, OPEN, HALF_OPEN = 0, 1, 2


def was_never_sent(client, now):
    """Return whether the attempt that just failed was allowed by the circuit breaker but never sent to a server."""
    return client.passed == now > 0.0


def mark_sent(client):
    """Record that an attempt was sent. If the breaker was open, this is its trial call, and it becomes half-open."""
    client.passed = 0.0
    if client.state == OPEN:
        client.state = HALF_OPEN


def reject(client, now):
    """Reject an attempt, and note the time for the event log."""
    if client.first_rejection == 0.0:
        client.first_rejection = now
    client.last_rejection = now
    return refuse(SHED)


class CircuitBreaker(Filter):
    """Base class of circuit breakers, which reject all calls for a while after too many have failed.

    In real libraries the breaker wraps the inner filters. An attempt that an inner limit rejects, or that finds no
    server, therefore counts as a failure: each breaker's `next_attempt` records it as sent and failed.
    """

    stage = "breaker"
    client_state: ClassVar[dict[str, str]] = {
        "state": "i8",
        "passed": "f8",  # s, when it admitted an attempt that has not been sent yet; 0: none
        "first_rejection": "f8",  # s; 0: none
        "last_rejection": "f8",
    }
    on_send = mark_sent
