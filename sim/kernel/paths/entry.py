"""The entry points of the tracer. It is compiled separately, and the kernel calls it only for traced rows."""

import numpy as np

from sim.core.compiled.jit import CompilationUnit, f8, i8, kernel, u8, void
from sim.kernel.effects.log import log_of
from sim.kernel.paths import calls, jobs
from sim.kernel.paths.nodes import (
    collect_garbage,
    edge_label,
    extended,
    extended_at,
    extended_by_call,
    extended_by_task,
    kind_of,
    task_label,
)
from sim.kernel.paths.sampling import count_harm, sampled_path
from sim.kernel.paths.tables import FIRST_CAUSE, UNFINISHED, paths_of, with_ending
from sim.kernel.state import codes, traces
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.path_codes import UNSAMPLED
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_at

TRACER = CompilationUnit("tracer")


@kernel(void, STATE, i8, inline=True)
def begin_request(S, row):
    call, paths = S.call[row], paths_of(S)
    # Only a job that a batch hands on is timed from before its request, namely from the oldest one in that batch.
    call.path = sampled_path(S, paths.sampler[call.edge], call.index, kinds.BATCH)
    if paths.only_index == NONE or call.path:
        traces.sample_request(S, row)
    if call.path:
        paths.call_failure[row] = paths.call_number[row] = 0
    elif trace_at(S.tracing).call[row]:
        call.path = UNSAMPLED


@kernel(void, STATE, i8, i8, i8)
def follow_span_event(S, event, row, value):
    """Handle an event of `sim.kernel.state.traces`, which spans use too."""
    paths = paths_of(S)
    if event == traces.CALLED:
        calls.begin_call(S, row, S.task[value].path)
    elif event == traces.SENT:
        calls.begin_attempt(S, row, value)
    elif event == traces.ENDED:
        calls.end_at_server(S, row, value)
    elif event == traces.BACK and S.call[S.task[row].call].path:
        calls.end_attempt(S, row, value)
    elif event == traces.OVER:
        calls.end_call(S, row, value)
        if jobs.delivered_message(S, row) != NONE:
            jobs.end_delivery(S, jobs.delivered_message(S, row), row, calls.call_failure(S, row, value))
        S.call[row].path = 0
    elif event == traces.WAITS:
        calls.begin_queueing(S, row)
    elif event == traces.PART:
        S.task[row].path, paths.task_failure[row] = S.task[value].path, 0
        paths.task_call[row] = paths.task_call[value]
    elif event == traces.UNSENT:
        calls.end_unsent_attempt(S, row, value)
    elif event == traces.PUBLISHED:
        jobs.publish(S, row, value)
    elif event == traces.COPIED:
        S.message[row].path, paths.message_failure[row] = S.message[value].path, 0
    elif event == traces.DELIVERED:
        jobs.deliver(S, row, value)
    elif event == traces.DETACHED:
        task = S.task[row]
        if task.source != NONE:
            jobs.sample_background_task(S, row)
        if task.path == 0 and trace_at(S.tracing).task[row]:
            task.path = UNSAMPLED


@kernel(void, STATE, i8, i8, i8)
def follow_call_event(S, event, row, value):
    paths = paths_of(S)
    if event == kinds.STEP_BEGINS:
        S.task[row].path = extended_by_task(S, S.task[row].path, calls.step_label(S, row), row)
        if paths.nodes >= paths.collect_at:  # between steps, no row is only half filled in
            collect_garbage(S)
    elif event == kinds.BURST_BEGINS:
        calls.begin_burst(S, row)
    elif event == kinds.DISK_BEGINS:
        calls.begin_disk_operation(S, row)
    elif event == kinds.TASK_WAITS:
        calls.begin_wait(S, row, value, S.now)
    elif event == kinds.PACKET_LOST:
        calls.waste_try(S, row)
    elif event == kinds.TASK_FAILS:
        paths.task_failure[row] = with_ending(calls.step_label(S, row), codes.ERROR)
    elif event == kinds.CONNECTION_FAILS:
        label = edge_label(S, kinds.FAILED_ATTEMPT, S.task[row].edge)
        paths.task_failure[row] = with_ending(label, FIRST_CAUSE + value)
        if S.task[row].call != NONE:  # the cause of a timeout is found only after the attempt has ended
            paths.call_failure[S.task[row].call] = paths.task_failure[row]
    elif event == kinds.TASK_DIES:
        S.task[row].path = calls.path_so_far(S, row)
    elif event == kinds.BRANCH_ENDS:
        calls.end_branch(S, row, value)
    elif event == kinds.BACKGROUND_BEGINS:
        trace_at(S.tracing).task[row] = 0
        jobs.sample_background_task(S, row)
    elif event == kinds.CALL_WAITS and kind_of(S, S.call[row].path) != value:
        S.call[row].path = extended_by_call(S, S.call[row].path, value, row)
    elif event == kinds.CALL_MIRRORED:
        calls.begin_call(S, row, S.call[value].path)
    elif event == kinds.REQUEST_HARMED:
        count_harm(S, row, value)
        if paths.nodes >= paths.collect_at:  # requests that reach no server run no step
            collect_garbage(S)


@kernel(void, STATE, i8, i8, i8)
def follow_job_event(S, event, row, value):
    if event == kinds.MESSAGE_SENT:
        jobs.leave_producer(S, row, value)
    elif event == kinds.MESSAGE_TRAVELS:
        jobs.change_upload_wait(S, row, value)
    elif event == kinds.MESSAGE_QUEUED:
        jobs.wait_in_queue(S, row, 0.0)
    elif event == kinds.MESSAGE_DELAYED:
        jobs.wait_in_queue(S, row, np.int64(value).view(np.float64))
    elif event == kinds.MESSAGE_ENDS:
        jobs.end_message(S, row, value)
    elif event == kinds.WORK_ACCEPTED:
        jobs.accept_work(S, row)
    elif event == kinds.WORK_ENDS:
        jobs.end_work(S, row, value)
    elif event == kinds.BATCH_CLOSES:
        jobs.follow_leader(S, value)
    elif event == kinds.BATCH_ENDS:
        jobs.end_batch(S, row, value)
    elif event == kinds.ROW_INSERTED:
        log_of(S)[row].path = extended(S, S.task[value].path, task_label(S, kinds.COMMIT, value))
    elif event == kinds.ROW_COMMITTED:
        jobs.wait_in_outbox(S, row, log_of(S)[row].path)
    elif event == kinds.ROW_TAKEN:
        S.task[value].path = log_of(S)[row].path
    elif event == kinds.ROW_RETURNED:
        jobs.return_row(S, row, value)
    elif event == kinds.ROW_ENDS:
        jobs.end_row(S, row, value)


@TRACER.entry(*HOOK)
def handle_event(address, row, key, value, time_s, event):
    S = state_at(address)
    if event == traces.REQUESTED:
        begin_request(S, row)
    elif event == kinds.TASK_HAS_WAITED:
        calls.begin_wait(S, row, value, time_s)
    elif event == kinds.BODY_WAITS:
        calls.begin_wait_for_body(S, row, value)
    elif event >= kinds.MESSAGE_SENT:
        follow_job_event(S, event, row, value)
    elif event >= kinds.STEP_BEGINS:
        follow_call_event(S, event, row, value)
    else:
        if event == traces.PUBLISHED:
            jobs.sample_job_without_request(S, value, S.task[value].edge)
        traces.handle_trace_event(address, row, key, value, time_s, event)
        follow_span_event(S, event, row, value)
    return 0


@TRACER.entry(i8, u8, i8, i8, i8, f8)
def name_wait(address, row, after_row, label, time_s):
    """Let a task that runs Python continue the path of the task `after_row` with a label; 0 is that of its step."""
    S = state_at(address)
    S.task[row].path = extended_at(S, S.task[after_row].path, label if label else calls.step_label(S, row), time_s)
    return S.task[row].path


@kernel(void, STATE)
def count_unfinished_calls(S):
    for row in range(S.calls.length):
        if S.call[row].path > UNSAMPLED:
            path, m = calls.call_path_so_far(S, row), jobs.delivered_message(S, row)
            calls.count_call(S, row, path, UNFINISHED, calls.failure_at(S, path, UNFINISHED))
            if m != NONE:
                S.message[m].path = path


@kernel(void, STATE)
def count_unfinished_tasks(S):
    for row in range(S.tasks.length):
        task = S.task[row]
        is_in_transit = task.state in (codes.FLYING, codes.REPLYING, codes.SILENT, codes.DIALLING)
        if task.state == codes.FREE or is_in_transit or task.path <= UNSAMPLED:
            continue
        if task.edge != NONE and paths_of(S).stat[task.stat].is_watched:
            calls.count_at_server(S, row, calls.path_so_far(S, row), UNFINISHED)
        elif task.edge == NONE and task.holds_worker and annex(S).job[row].flow != NONE:
            jobs.end_work(S, row, UNFINISHED)


@TRACER.entry(i8, u8)
def count_unfinished(address):
    """Add the requests and jobs that have not ended to the totals, with their time so far."""
    S = state_at(address)
    count_unfinished_calls(S)
    count_unfinished_tasks(S)
    for m in range(S.messages.length):
        if S.message[m].path > UNSAMPLED and annex(S).delivery[m].stat != NONE:
            jobs.end_message(S, m, UNFINISHED)
    for e in range(S.effects.length if S.effects.has_rows else 0):
        if kind_of(S, log_of(S)[e].path) == kinds.QUEUE:
            jobs.end_row(S, e, UNFINISHED)
    return 0
