"""The end of attempts, calls and requests: record the outcome, retry or abandon, and resume the caller."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import i8, kernel, void
from sim.core.compiled.keys import RECORD_WORD, THINK_SALT
from sim.core.distributions import sample
from sim.kernel.metrics.measure import count_outcome
from sim.kernel.resources.timeouts import stop_alarm, stop_timer, timer_of
from sim.kernel.rpc import caches, filters
from sim.kernel.rpc.channels import tell
from sim.kernel.rpc.client_queues import count_ended, leave_line, plan_attempt
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule, wake
from sim.kernel.state.hooks import ask, data_of
from sim.kernel.state.lists import chain
from sim.kernel.state.requests import key_of, priority_of
from sim.kernel.state.rows import count_retry, free_call, free_task, report, sever_later
from sim.kernel.state.tables import CAPACITY, STATE

SPOOLED = CAPACITY["spool"] - 1
"""Recorded requests at which the buffer must be emptied."""
without = chain("sibling_next")


@kernel(void, STATE, i8, i8)
def resume(S, row, succeeded):
    """A task's awaited step has ended: on to the next one, or to failure."""
    task = S.task[row]
    if succeeded or S.step[task.pc].optional:
        task.pc += 1
    else:
        task.pc = codes.FAILED_PC
    wake(S, row)


@kernel(void, STATE, i8, i8, inline=True)
def abandon(S, row, outcome):
    """The caller stops waiting for an attempt, for whatever reason."""
    traces.note(S, traces.BACK, row, outcome)
    tell(S, row, outcome)
    task = S.task[row]
    if task.timed == codes.TIMED:
        stop_timer(S, timer_of(S, task.edge, row), row)
    elif task.timed == codes.BOUND:
        stop_alarm(S, row)
    if S.wire and S.edge[task.edge].way == codes.BY_NETWORK:
        ask(S, S.wire, codes.LET_GO, row, outcome)
    call = S.call[task.call]
    S.channel[call.channel].active -= 1
    call.first_attempt = without(call.first_attempt, S.task, row)
    if S.edge[task.edge].line != NONE:
        count_ended(S, task.call, filters.endpoint_of(S, row))
    task.call = NONE


@kernel(void, STATE, i8)
def start_thinking(S, user_row):
    """A closed user thinks before the next request."""
    user = S.user[user_row]
    source = S.source[user.source]
    person = derive(source.key, np.uint64(user_row - source.first_user))
    key = derive(derive(person, np.uint64(user.cycle)), THINK_SALT)
    think = sample(S.distribution[source.arrival.gap], data_of(S), key, user.cycle)
    schedule(S, S.now + think, DATA, codes.THINK, user_row, 0)


@kernel(void, STATE, i8, i8, inline=True)
def record_request(S, call_row, outcome):
    """Write a request's row, if it is among those recorded."""
    call = S.call[call_row]
    if S.record_share < 1.0 and uniform(call.fresh, RECORD_WORD) >= S.record_share:
        return
    row = S.spool[S.spool_length]
    S.spool_length += 1
    if S.spool_length >= SPOOLED:
        S.unchecked = 0
    row.index = call.index
    row.key = key_of(S, call.source, call.index)
    row.priority = priority_of(S, call.source, call.index)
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
    """A root call has ended."""
    call = S.call[call_row]
    ask(S, S.queues, codes.ANSWERED, call_row, outcome)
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
    """A call has its outcome: count it, and let whoever waits go on."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    if edge.line != NONE:
        leave_line(S, call_row)
    if edge.cache != NONE:
        caches.leave(S, call_row, outcome)
    traces.note(S, traces.OVER, call_row, outcome)
    count_outcome(S, edge.stat, outcome, call.measured, S.now - call.started, edge.slo, edge.other_bins)
    if call.task == NONE and call.ticket < NONE:  # a queue's message, or a copy
        ask(S, S.queues, codes.ACKNOWLEDGE, call_row, outcome)
    elif call.task == NONE and call.ticket != NONE:
        report(S, call.ticket, outcome)
    elif call.task == NONE:
        finish_request(S, call_row, outcome)
    else:
        S.task[call.task].awaits = NONE
        S.task[call.task].result = outcome
        resume(S, call.task, outcome == OK)
    free_call(S, call_row)


@kernel(void, STATE, i8)
def recall(S, row):
    """Send a cancel message after an attempt that its caller has given up, unless its answer is on the way."""
    if S.task[row].state == codes.REPLYING or S.edge[S.task[row].edge].way != codes.BY_NETWORK:
        return
    S.unchecked = 0
    if S.wire:
        ask(S, S.wire, codes.SEND_CANCEL, row, OK)
    else:
        schedule(S, S.now + attempt_latency(S, row, 0), DATA, codes.CANCEL, row, S.task[row].generation)


@kernel(void, STATE, i8, i8)
def drop_attempts(S, call_row, notify):
    """The caller gives up all attempts that are under way; notify 1: a cancel message follows each of them."""
    while S.call[call_row].first_attempt != NONE:
        row = S.call[call_row].first_attempt
        S.edge[S.call[call_row].edge].attempt[codes.CANCELLED] += 1
        abandon(S, row, codes.CANCELLED)
        if S.task[row].state == codes.SILENT:
            free_task(S, row)
        elif notify:
            recall(S, row)


@kernel(void, STATE, i8, i8, i8)
def end_attempt(S, call_row, row, failure):
    """The caller learns how an attempt ended (row -1: it never left).

    The call has its outcome, or goes on: with another attempt, or with those that are still under way.
    """
    call = S.call[call_row]
    edge = S.edge[call.edge]
    outcome = codes.TIMEOUT if failure == codes.CONNECT_TIMEOUT else failure
    edge.attempt[outcome] += 1
    if row != NONE:
        abandon(S, row, outcome)
    else:
        ask(S, S.tracer, traces.UNSENT, call_row, outcome)
    was_retrying = call.retrying
    count_retry(S, call_row, 0)
    if edge.hooks & filters.REPEATS and (outcome != OK or call.first_attempt != NONE):
        has_time = outcome == OK or S.now < call.due
        wait_s = filters.ask_for_another(S, call_row, failure) if has_time else filters.NO_OTHER
        if outcome != OK and wait_s >= 0.0:
            count_retry(S, call_row, 1)
            plan_attempt(S, call_row, wait_s)
            return
        if outcome != OK and wait_s != filters.CANCEL_OTHERS and call.first_attempt != NONE:
            if wait_s != filters.AS_PLANNED:
                call.generation += 1
                if edge.line != NONE:
                    leave_line(S, call_row)
            count_retry(S, call_row, was_retrying)
            return
        drop_attempts(S, call_row, wait_s == filters.CANCEL_OTHERS)
        if row != NONE:
            call.endpoint = filters.endpoint_of(S, row)
    finish_call(S, call_row, outcome)


@kernel(void, STATE, i8, i8)
def drop_call(S, call_row, notify):
    """End a call because its caller was cancelled (notify 1: cancel messages follow its attempts) or died (0)."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    drop_attempts(S, call_row, notify)
    if edge.line != NONE:
        leave_line(S, call_row)
    if edge.cache != NONE:
        caches.leave(S, call_row, codes.CANCELLED)
    traces.note(S, traces.OVER, call_row, codes.CANCELLED)
    count_outcome(S, edge.stat, codes.CANCELLED, call.measured, S.now - call.started, edge.slo, -1)
    free_call(S, call_row)


@kernel(void, STATE, i8)
def drop_copies(S, client):
    """The copies of its calls that a client sent end with it."""
    for row in range(S.calls.length):
        if S.call[row].ticket == codes.MIRRORED and S.call[row].client == client:
            drop_call(S, row, 0)


@kernel(void, STATE, i8, i8)
def cut_sessions(S, channel, instance):
    """A client loses its connections to an instance, and with them the attempts that wait there for an answer."""
    for row in range(S.tasks.length):
        task = S.task[row]
        if task.state == codes.FREE or task.call == NONE or task.instance != instance:
            continue
        if S.call[task.call].channel == channel:
            if S.wire:
                ask(S, S.wire, codes.CUT_OFF, row, 0)
            else:
                sever_later(S, row)
