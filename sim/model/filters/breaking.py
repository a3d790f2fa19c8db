"""What circuit breakers share (the stage `breaker`)."""

from __future__ import annotations

from typing import ClassVar

from sim.model.filters.filter import Filter

CLOSED, OPEN, HALF_OPEN = 0, 1, 2


def was_stopped(client, now):
    """Did the attempt that has just failed pass the breaker, but never leave?"""
    return client.passed == now > 0.0


def start(client):
    """An attempt leaves; after the open time it is the trial."""
    client.passed = 0.0
    if client.state == OPEN:
        client.state = HALF_OPEN


class Breaks(Filter):
    """A filter that refuses all calls for a while after too many have failed.

    Libraries call what is behind the breaker inside it. So an attempt that a limit behind it refuses, or that finds no
    server, has failed for the breaker too: each breaker's `next_attempt` sends and ends it at once.
    """

    stage = "breaker"
    client_state: ClassVar[dict[str, str]] = {
        "state": "i8",
        "passed": "f8",  # s, when it let an attempt pass that has not left yet; 0: there is none
    }
    on_send = start
