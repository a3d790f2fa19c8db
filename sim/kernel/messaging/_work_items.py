"""The flow of the work items in Go channels. An item counts from the moment at which a channel accepts it."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging._request_starts import start_of_request
from sim.kernel.messaging.completion import find_completion_tracker, finish_async_part
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.tables import STATE, annex


@kernel(void, STATE, i8)
def accept_work_item(S, row):
    """Count a work item. The request that caused it is not complete until the item has ended."""
    work, job = S.task[row], annex(S).job[row]
    job.flow, job.has_worker, job.batch = S.go_channel[work.holds_worker - 1].flow, 1, NONE
    job.origin = find_completion_tracker(S, work.source, work.index)
    job.since = S.now
    job.sent = start_of_request(S, job.origin, work.source, work.index, S.now)
    if job.origin != NONE:
        S.origin[job.origin].open += 1
    count_offered_request(S, S.edge[job.flow].stat, work.measured)


@kernel(void, STATE, i8, i8)
def count_work_item(S, row, succeeded):
    """Count the end of a work item. A channel never delivers it again."""
    job = annex(S).job[row]
    outcome = OK if succeeded else ERROR
    count_outcome(S, S.edge[job.flow].stat, outcome, S.task[row].measured, S.now - job.sent, np.inf, -1)
    if job.origin != NONE:
        finish_async_part(S, job.origin, succeeded)
