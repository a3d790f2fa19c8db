"""The end-to-end latency of each consumer group: from the start of a request until the group has handled its message.

A message counts from the moment at which it enters the group's backlog, and only its first outcome counts.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.state.codes import ALL, CANCELLED, COHORT, NONE
from sim.kernel.state.tables import STATE, annex


@kernel(void, STATE, i8, inline=True)
def expect_delivery(S, m):
    """Count a message that enters a backlog."""
    message = S.message[m]
    annex(S).delivery[m].stat = S.queue[message.queue].delivery_stat
    count_offered_request(S, S.queue[message.queue].delivery_stat, message.measured)


@kernel(void, STATE, i8, i8)
def count_delivery(S, m, outcome):
    """Count a message as handled (OK) or given up (ERROR). One that a duplicate replaces (CANCELLED) is forgotten."""
    delivery, measured = annex(S).delivery[m], S.message[m].measured
    if delivery.stat == NONE:
        return
    if outcome == CANCELLED:
        S.stat[delivery.stat].offered[ALL] -= 1
        S.stat[delivery.stat].offered[COHORT] -= measured
    else:
        count_outcome(S, delivery.stat, outcome, measured, S.now - delivery.sent, np.inf, -1)
    delivery.stat = NONE
