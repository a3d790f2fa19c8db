"""The flow of the work items in Go channels. An item counts from the moment at which a channel accepts it."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging.completion import find_completion_tracker, finish_async_part
from sim.kernel.messaging.request_starts import start_of_request
from sim.kernel.metrics import periods
from sim.kernel.state import path_codes
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event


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
    periods.begin_work(S, S.edge[job.flow].stat, work.source, work.measured, job.sent)
    if work.path or work.source == NONE:
        call_compiled_unit(S, S.tracer, path_codes.WORK_ACCEPTED, row, 0)


@kernel(void, STATE, i8, i8)
def count_work_item(S, row, succeeded):
    """Count the end of a work item. A channel never delivers it again."""
    job = annex(S).job[row]
    outcome = OK if succeeded else ERROR
    periods.end_work(S, S.edge[job.flow].stat, S.task[row].source, S.task[row].measured, job.sent, outcome)
    trace_event(S, path_codes.WORK_ENDS, row, outcome)
    if job.origin != NONE:
        finish_async_part(S, job.origin, succeeded)
