"""`hedge`: sends a copy of a slow request to another server, and takes the first good answer."""

from __future__ import annotations

from sim.core.distributions import Parameter
from sim.kernel.state.codes import CANCELLED, OK, TIMEOUT
from sim.model import RETRIED
from sim.model.filters.filter import CANCEL_OTHERS, NO_OTHER, UNDER_WAY, Filter, register
from sim.model.filters.response_times import TIMES, remember, time_of_share

LEAST_ANSWERS = 100
"""A client sends no copies before it has seen so many answers, if it has to measure when they are due."""
LOOKS_EVERY_S = 1.0
KEPT = 0.96
"""The part of its counts of attempts that it keeps at each look. So it forgets them about as fast as their times."""


@register
class Hedge(Filter):
    """gRPC's hedging (gRFC A6, "Hedging Policy", with the values of its example).

    A copy leaves `after` the one before it, and at once when an attempt fails. The first good answer, and a failure
    that is not in `on`, end the call and cancel the other attempts. When all have failed, the last failure counts.

    `after: p98` is the time within which 98 % of the client's recent first attempts were answered, so 2 % of the calls
    send a copy. Like Finagle (`BackupRequestFilter`), a client counts the attempts that it cancelled or that timed out,
    but not those that failed otherwise, which may have failed fast. It looks again each second (Finagle: 3 s). Finagle
    takes the time of 98 % of all attempts, copies too, which is a little shorter, and has a budget against that.
    """

    name = stage = "hedge"
    excludes = "retry"
    hedges = True
    parameters = {
        "after": Parameter(
            "delay", "wait for an answer before the next copy; p98: as long as 98 % of them take", 0.5, at_least=0.0
        ),
        "attempts": Parameter("integer", "most copies, the first included", default=4, at_least=2, at_most=5),
        "on": Parameter("failures", "failures that send the next copy at once", default=RETRIED),
        "budget": Parameter("budget", "how many copies the client may send", default=(), words={"none": ()}),
    }
    client_state = {
        "measured": "f8",  # s; 0: not known yet
        "next_look": "f8",
        "sent": "f8",  # attempts lately, and how many of them were copies
        "copies": "f8",
        **TIMES,
    }

    def next_attempt(client, sent, failure):
        if failure != UNDER_WAY and not (client.on >> failure) & 1:
            return CANCEL_OTHERS
        if sent >= client.attempts:
            return NO_OTHER
        if failure != UNDER_WAY or client.after >= 0.0:
            return client.after if failure == UNDER_WAY else 0.0
        return client.measured if client.measured > 0.0 else NO_OTHER

    def on_send(client, attempt):
        client.sent += 1.0
        client.copies += 1.0 if attempt > 1 else 0.0

    def on_response(client, now, started, outcome):
        if client.after < 0.0 and outcome in (OK, TIMEOUT, CANCELLED):
            remember(client, now, now - started)
            if now >= client.next_look or client.measured == 0.0:
                first = 1.0 - client.copies / client.sent  # a copy hardly ever takes as long as a slow first attempt
                client.measured = time_of_share(client, 1.0 - first * (1.0 + client.after), LEAST_ANSWERS)
                client.next_look = now + LOOKS_EVERY_S
                client.sent *= KEPT
                client.copies *= KEPT
