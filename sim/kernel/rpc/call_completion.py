"""The end of attempts, calls and requests: record the outcome, retry or abandon, and resume the caller."""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import i8, kernel, void
from sim.core.compiled.keys import PHASE_WORD, RECORD_WORD, THINK_SALT
from sim.core.distributions import sample
from sim.kernel.metrics import answers, periods
from sim.kernel.metrics.measure import count_for_caller, count_outcome
from sim.kernel.resources.timeouts import stop_deadline_timer, stop_timer, timeout_list_for_attempt
from sim.kernel.rpc import caches, filters, same_server, versions
from sim.kernel.rpc.channels import notify_response
from sim.kernel.rpc.client_queues import count_attempt_ended, count_call_ended, leave_client_queue, schedule_attempt
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import client_tables, codes, path_codes, payloads, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.effect_tables import ANSWERED, ATTEMPT_FAILED
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.hooks import call_compiled_unit, distribution_data
from sim.kernel.state.lists import singly_linked_list
from sim.kernel.state.requests import request_priority
from sim.kernel.state.rows import (
    count_retry,
    free_call,
    free_task,
    schedule_disconnect,
    signal_control_plane,
    signal_operation_ended,
)
from sim.kernel.state.tables import CAPACITY, STATE, annex
from sim.kernel.state.tracing import trace_if

SPOOL_LIMIT = CAPACITY["spool"] - 1
"""Number of recorded requests at which the buffer must be drained."""
remove_from_chain = singly_linked_list("sibling_next")


@kernel(void, STATE, i8, i8)
def resume_task(S, row, succeeded):
    """Resume a request handler after the step that it waited for has ended: run its next step, or fail the handler if
    the step failed and is not optional."""
    task = S.task[row]
    if succeeded:
        task.pc += 1
    elif S.step[task.pc].optional:
        if S.step[task.pc].optional == answers.OPTIONAL_REPLY:
            task.lacks_reply = 1
        task.pc += 1
    else:
        task.pc = codes.FAILED_PC
    wake_task(S, row)


@kernel(void, STATE, i8, i8, inline=True)
def detach_attempt(S, row, outcome):
    """Detach an attempt from its call when the caller stops waiting for it, for any reason."""
    traces.trace_event(S, traces.BACK, row, outcome)
    notify_response(S, row, outcome)
    task = S.task[row]
    if task.timed == codes.TIMED:
        stop_timer(S, timeout_list_for_attempt(S, task.edge, row), row)
    elif task.timed == codes.BOUND:
        stop_deadline_timer(S, row)
    may_hold_connection = outcome != OK or task.connection != NONE
    if S.transport_unit and may_hold_connection and S.edge[task.edge].route == codes.BY_NETWORK:
        call_compiled_unit(S, S.transport_unit, codes.RELEASE_CONNECTION, row, outcome)
    call = S.call[task.call]
    S.channel[call.channel].active -= 1
    call.first_attempt = remove_from_chain(call.first_attempt, S.task, row)
    if S.edge[task.edge].client_queue != NONE:
        count_attempt_ended(S, task.call, filters.attempt_server_ordinal(S, row))
    task.call = NONE


@kernel(void, STATE, i8)
def start_thinking(S, user_row):
    """Schedule a closed-loop user's next request after a think time."""
    user = S.user[user_row]
    if S.clients_unit and annex(S).client_class[user.source].is_long_lived:
        return  # the clients unit sets its timers
    source = S.source[user.source]
    person = derive(source.key, np.uint64(user_row - source.first_user))
    key = derive(derive(person, np.uint64(user.cycle)), THINK_SALT)
    think = sample(S.distribution[source.arrival.gap], distribution_data(S), key, user.cycle)
    if user.cycle == 0 and source.arrival.a > 0.0:  # `Closed.starts_spread`
        think *= uniform(key, PHASE_WORD)
    schedule(S, S.now + think, DATA, codes.THINK, user_row, 0)


@kernel(void, STATE, i8, i8, inline=True)
def record_request(S, call_row, outcome):
    """Append a request to the record buffer, if it is sampled for recording."""
    call = S.call[call_row]
    if S.record_share < 1.0 and uniform(call.fresh, RECORD_WORD) >= S.record_share:
        return
    row = S.spool[S.spool_length]
    S.spool_length += 1
    if S.spool_length >= SPOOL_LIMIT:
        S.unchecked = 0
    row.index = call.index
    row.key = call.key
    row.priority = request_priority(S, call.source, call.index)
    row.intended_s = call.started
    row.latency_s = S.now - call.started
    row.source = call.source
    row.edge = call.edge
    row.outcome = outcome
    row.attempts = call.attempt
    row.instance = NONE
    if call.endpoint != NONE:
        row.instance = S.service[S.edge[call.edge].service].first_instance + call.endpoint


@kernel(void, STATE, i8, i8, inline=True)
def finish_request(S, call_row, outcome):
    """Account for the end of a user's request, which is the root of a tree of calls."""
    call = S.call[call_row]
    if S.periods.series:
        edge = S.edge[call.edge]
        series = periods.series_of(S, edge.stat, call.source)
        periods.count_in_period(S, series, outcome, call.measured, call.started, edge.slo)
    call_compiled_unit(S, S.queues, codes.ANSWERED, call_row, outcome)
    call_compiled_unit(S, S.effects_unit, ANSWERED, call_row, outcome)
    call_compiled_unit(S, S.clients_unit, client_tables.ANSWERED, call_row, outcome)
    S.in_flight -= 1
    S.cohort_open -= call.measured
    if S.draining and S.cohort_open == 0:
        S.unchecked = 0
    if S.record_share > 0.0:
        record_request(S, call_row, outcome)
    if call.user != NONE:
        S.user[call.user].cycle += 1
        start_thinking(S, call.user)


@kernel(void, STATE, i8, i8)
def finish_call(S, call_row, outcome):
    """Count a call's outcome, resume whatever waits for it, and free its row."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    if call.waits_at:
        same_server.end_assignment(S, call_row)
    if edge.client_queue != NONE:
        count_call_ended(S, call_row)
    if edge.cache != NONE:
        caches.finish_cached_call(S, call_row, outcome)
    if (outcome != OK or S.now - call.started > edge.slo) and call.task == NONE and call.ticket == NONE:
        call_compiled_unit(S, S.tracer, path_codes.REQUEST_HARMED, call_row, outcome)
    traces.trace_event(S, traces.OVER, call_row, outcome)
    count_outcome(S, edge.stat, outcome, call.measured, S.now - call.started, edge.slo, edge.other_bins)
    if call.message & 1 == 0:
        reply = annex(S).call_payload[call_row].reply
        signal_control_plane(S, codes.SIGNAL_MESSAGE, reply, call.attempt, call.message, outcome)
    if call.task == NONE and call.ticket < NONE:  # a queue's message, or a copy
        call_compiled_unit(S, S.queues, codes.ACKNOWLEDGE, call_row, outcome)
    elif call.task == NONE and call.ticket != NONE:
        signal_operation_ended(S, call.ticket, outcome)
    elif call.task == NONE:
        finish_request(S, call_row, outcome)
    else:
        S.task[call.task].awaits = NONE
        S.task[call.task].result = outcome
        if S.has_payloads:
            payloads.return_from_call(S, call_row, outcome)
        if S.carries_versions:
            versions.receive_version(S, call_row, call.version)
        resume_task(S, call.task, outcome == OK)
    free_call(S, call_row)


@kernel(void, STATE, i8)
def send_cancellation(S, row):
    """Send a cancel message for an abandoned attempt, unless its response is already in flight."""
    if S.task[row].state == codes.REPLYING or S.edge[S.task[row].edge].route != codes.BY_NETWORK:
        return
    S.unchecked = 0
    if S.transport_unit:
        call_compiled_unit(S, S.transport_unit, codes.SEND_CANCEL, row, OK)
    else:
        schedule(S, S.now + attempt_latency(S, row, 0), DATA, codes.CANCEL, row, S.task[row].generation)


@kernel(void, STATE, i8, i8)
def cancel_attempts(S, call_row, notify):
    """Abandon all of a call's attempts in flight. If `notify` is 1, send a cancel message for each."""
    while S.call[call_row].first_attempt != NONE:
        row = S.call[call_row].first_attempt
        S.edge[S.call[call_row].edge].attempt[codes.CANCELLED] += 1
        detach_attempt(S, row, codes.CANCELLED)
        if S.task[row].state == codes.SILENT:
            free_task(S, row)
        elif notify:
            send_cancellation(S, row)


@kernel(void, STATE, i8, i8, i8)
def end_attempt(S, call_row, row, failure):
    """Handle the end of an attempt at the caller. `row` is -1 if the attempt was never sent.

    The call either finishes, or continues with a retry or with its other attempts in flight.
    """
    call = S.call[call_row]
    edge = S.edge[call.edge]
    outcome = codes.TIMEOUT if failure == codes.CONNECT_TIMEOUT else failure
    edge.attempt[outcome] += 1
    call.answerer = row
    if S.has_payloads:
        payloads.return_from_attempt(S, call_row, row, outcome)
    if outcome != OK:
        call_compiled_unit(S, S.effects_unit, ATTEMPT_FAILED, call_row, outcome)
    else:
        call_compiled_unit(S, S.clients_unit, client_tables.ATTEMPT_SUCCEEDED, call_row, row)
    if row != NONE:
        if S.carries_versions and outcome == OK:
            call.version = S.task_versions[row].response
        if S.answer_counters and outcome == OK:
            answers.count_answer(S, row)
        is_probe = call.task == NONE and call.ticket > NONE
        if outcome != codes.CANCELLED and not is_probe:
            count_for_caller(S, S.task[row].stat, outcome)
        detach_attempt(S, row, outcome)
    else:
        edge.unsent += 1
        trace_if(S, call.path, traces.UNSENT, call_row, outcome)
    was_retrying = call.retrying
    count_retry(S, call_row, 0)
    if edge.hooks & filters.REPEATS and (outcome != OK or call.first_attempt != NONE):
        may_go_on = outcome == OK or (S.now < call.due and not filters.has_no_server_left(S, call_row))
        wait_s = filters.next_attempt_delay(S, call_row, failure) if may_go_on else filters.NO_OTHER
        if outcome != OK and wait_s >= 0.0:
            count_retry(S, call_row, 1)
            if same_server.returns_to_server(S, call_row):
                same_server.stay_assigned(S, call_row)
            schedule_attempt(S, call_row, wait_s)
            return
        if outcome != OK and wait_s != filters.CANCEL_OTHERS and call.first_attempt != NONE:
            if wait_s != filters.AS_PLANNED:
                call.generation += 1
                if edge.client_queue != NONE:
                    leave_client_queue(S, call_row)
            count_retry(S, call_row, was_retrying)
            return
        cancel_attempts(S, call_row, wait_s == filters.CANCEL_OTHERS)
        if row != NONE:
            call.endpoint = filters.attempt_server_ordinal(S, row)
    finish_call(S, call_row, outcome)


@kernel(void, STATE, i8, i8)
def cancel_call(S, call_row, notify):
    """End a call whose caller was cancelled (`notify` = 1) or died (`notify` = 0). With 1, cancel messages are sent for
    the call's attempts."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    cancel_attempts(S, call_row, notify)
    if call.waits_at:
        same_server.end_assignment(S, call_row)
    if edge.client_queue != NONE:
        count_call_ended(S, call_row)
    if edge.cache != NONE:
        caches.finish_cached_call(S, call_row, codes.CANCELLED)
    traces.trace_event(S, traces.OVER, call_row, codes.CANCELLED)
    count_outcome(S, edge.stat, codes.CANCELLED, call.measured, S.now - call.started, edge.slo, -1)
    if notify and call.message & 1 == 0:
        signal_control_plane(S, codes.SIGNAL_MESSAGE, 0, call.attempt, call.message, codes.CANCELLED)
    free_call(S, call_row)


@kernel(void, STATE, i8)
def cancel_mirrored_calls(S, client):
    """Cancel all mirrored calls of a client that has crashed."""
    for row in range(S.calls.length):
        if S.call[row].ticket == codes.MIRRORED and S.call[row].client == client:
            cancel_call(S, row, 0)


@kernel(void, STATE, i8, i8)
def reset_connections_to(S, channel, instance):
    """Reset a client's connections to an instance, which fails the attempts that wait for a response there."""
    for row in range(S.tasks.length):
        task = S.task[row]
        if task.state == codes.FREE or task.call == NONE or task.instance != instance:
            continue
        if S.call[task.call].channel == channel:
            if S.transport_unit:
                call_compiled_unit(S, S.transport_unit, codes.CUT_OFF, row, 0)
            else:
                schedule_disconnect(S, row)
