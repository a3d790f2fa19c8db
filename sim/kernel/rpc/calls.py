"""The caller's side: start calls and send their attempts. `sim.kernel.rpc.call_completion` ends them.

A call row lives from the call's start to its outcome; a task row carries one attempt from its sending to the end of
everything that it set off. `task.call` and the call's list of attempts tie the two while the caller waits; an abandoned
attempt has no call.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.core.compiled.keys import MIRROR, step_key
from sim.kernel.metrics.measure import count_offered
from sim.kernel.resources.timeouts import on_clock, start_alarm, start_timer, timer_of
from sim.kernel.rpc import caches, filters, tied_requests
from sim.kernel.rpc.call_completion import (  # noqa: F401 (re-exported)
    SPOOLED,
    abandon,
    cut_sessions,
    drop_attempts,
    drop_call,
    drop_copies,
    end_attempt,
    finish_call,
    finish_request,
    recall,
    record_request,
    resume,
    start_thinking,
    without,
)
from sim.kernel.rpc.channels import _ZERO, pick, renew_view, reset_channel, tell  # noqa: F401 (re-exported)
from sim.kernel.rpc.client_queues import count_sent, hold, leave_line, plan_attempt, wait_in_line
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import ask
from sim.kernel.state.rows import count_retry, new_call, new_task
from sim.kernel.state.tables import STATE

NEVER = np.inf


@kernel(void, STATE, i8)
def hand_over(S, row):
    """An attempt stays in its client's process: a handler there gets it, or the library of a broker."""
    task = S.task[row]
    task.connection = NONE
    if S.edge[task.edge].way == codes.IN_PROCESS:
        schedule(S, S.now, DATA, codes.DELIVER, row, task.generation)
    else:
        ask(S, S.queues, codes.PUBLISH, row, 0)
        S.sequence += 1  # the timer's own


@kernel(void, STATE, i8, i8, u8, inline=True)
def send(S, call_row, endpoint, attempt_key):
    """Send an attempt to an endpoint."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    row = new_task(S)
    call.endpoint = endpoint
    if call.first_attempt == NONE:
        call.first_attempt = row
    else:
        last = call.first_attempt
        while S.task[last].sibling_next != NONE:
            last = S.task[last].sibling_next
        S.task[last].sibling_next = row
    task = S.task[row]
    task.sibling_next = NONE
    if S.ties:
        task.tied = tied_requests.UNTOLD
    task.sent = S.now
    task.state = codes.FLYING
    task.call = call_row
    task.edge = call.edge
    service = S.service[edge.service]
    task.picked = endpoint
    task.instance = service.first_instance + endpoint
    task.client_instance = call.client
    task.stat = S.instance[task.instance].stats + edge.endpoint
    task.pc = edge.entry if endpoint < service.first_new else edge.new_entry
    task.depth = call.depth
    task.measured = call.measured
    task.source = call.source
    task.index = call.index
    task.due = call.due
    task.visit = _ZERO
    task.fresh = attempt_key
    task.kept = derive(call.kept, _ZERO)
    ask(S, S.tracer, traces.SENT, row, call_row)
    S.channel[call.channel].active += 1
    if edge.line != NONE:
        count_sent(S, call_row)
    hook = S.policy[S.channel[call.channel].policy].on_send
    if hook:
        invoke(hook, address_of(S), call.channel, _ZERO, endpoint, 0.0, NONE)
    if edge.hooks & filters.FOLLOWS:
        filters.tell_of_sending(S, row, NONE)
    if edge.hooks & filters.AVOIDS:
        filters.remember_tried(S, call_row, endpoint)
    if edge.way != codes.BY_NETWORK:
        hand_over(S, row)
    elif S.wire:
        ask(S, S.wire, codes.SEND_REQUEST, row, OK)
        S.sequence += 1  # the timer's own: the wire may have made no event, or several
    else:
        schedule(S, S.now + attempt_latency(S, row, 0), DATA, codes.DELIVER, row, task.generation)
    if edge.timer != NONE:
        task.deadline = S.now + on_clock(S, task.client_instance, edge.timeout)
        if task.deadline <= call.due:
            start_timer(S, timer_of(S, call.edge, row), row)
    if S.deadlines and task.timed == codes.UNTIMED and call.due < NEVER:
        start_alarm(S, row)
    ask(S, S.reports, codes.SENT, row, 0)


@kernel(i8, STATE, i8, u8, inline=True)
def choose_server(S, call_row, attempt_key):
    """Where a call's next attempt goes: as the control plane says, over a connection that it has, or as the balancer
    picks; -1: nowhere."""
    call = S.call[call_row]
    if call.attempt == 0 and call.endpoint != NONE:
        return call.endpoint
    endpoint = NONE
    if S.edge[call.edge].by_connection:
        endpoint = invoke(S.wire, address_of(S), call_row, _ZERO, NONE, 0.0, codes.FIND_CONNECTED)
    return pick(S, call_row, attempt_key) if endpoint == NONE else endpoint


@kernel(void, STATE, i8)
def start_attempt(S, call_row):
    """Pick an instance and send; an empty view, too deep a call or a deadline that has passed end at once."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    attempt_key = derive(call.fresh, np.uint64(call.attempt))
    if edge.cache != NONE and S.flight[call_row].role == caches.ANSWERED:
        finish_call(S, call_row, S.flight[call_row].outcome)
        return
    if S.now >= call.due:
        if call.first_attempt == NONE:
            finish_call(S, call_row, codes.TIMEOUT)
        return
    if call.copies:
        call.copies = 0
        wait_s = filters.ask_to_copy(S, call_row)
        if wait_s < 0.0:
            return
        count_retry(S, call_row, 1)
        if wait_s > 0.0:
            plan_attempt(S, call_row, wait_s)
            return
    answer = hold(S, call_row) if S.service[edge.service].holds_for else 0.0
    if answer > 0.0:
        plan_attempt(S, call_row, answer)
        return
    if answer == 0.0 and edge.hooks & filters.ADMITS:
        answer = filters.ask_to_send(S, call_row, attempt_key, NONE)
    endpoint = wanted = NONE
    if answer == 0.0 and call.depth <= S.depth_limit:
        endpoint = choose_server(S, call_row, attempt_key)
        if edge.hooks & filters.PLACES and endpoint != NONE:
            answer = filters.ask_to_go(S, call_row, attempt_key, endpoint)
            is_only = S.listing[filters.SCRATCH].count == 1
            if edge.hooks & filters.KEYED or (edge.hooks & filters.STICKS and is_only):
                wanted = endpoint
    if answer > 0.0:
        if edge.line == NONE:
            plan_attempt(S, call_row, answer)
        else:
            wait_in_line(S, call_row, answer, wanted)
        return
    if edge.line != NONE:
        leave_line(S, call_row)
    edge.started += 1
    call.attempt += 1
    if call.depth > S.depth_limit:
        end_attempt(S, call_row, NONE, codes.TOO_DEEP)
        return
    if answer < 0.0:
        end_attempt(S, call_row, NONE, int(-1.0 - answer))
        return
    if endpoint == NONE:
        end_attempt(S, call_row, NONE, codes.UNAVAILABLE)
        return
    send(S, call_row, endpoint, attempt_key)
    if edge.hooks & filters.HEDGES:
        wait_s = filters.ask_for_another(S, call_row, codes.UNDER_WAY)
        if wait_s >= 0.0:
            plan_attempt(S, call_row, wait_s)
            call.copies = edge.hooks & filters.COPIES


@kernel(f8, STATE, i8)
def due_of(S, call_row):
    """When a call that starts now has to end: by its own deadline, or by that of the call that it is made for."""
    call = S.call[call_row]
    own = S.now + on_clock(S, call.client, S.edge[call.edge].deadline)
    return own if call.task == NONE else min(own, S.task[call.task].due)


@kernel(i8, STATE, i8, inline=True)
def call_of_step(S, task_row):
    """The call that the step of a task asks for, whose field `a` is the edge. Nobody waits for it yet."""
    task = S.task[task_row]
    step = S.step[task.pc]
    row = new_call(S, task.instance, task.source, step.a)
    call = S.call[row]
    call.measured = task.measured
    call.depth = task.depth + 1
    call.index = task.index
    call.fresh = step_key(task.fresh, step.salt, task.visit)
    call.kept = step_key(task.kept, step.salt, task.visit)
    traces.note(S, traces.CALLED, row, task_row)
    return row


@kernel(void, STATE, i8)
def send_copy(S, call_row):
    """Mirror a call, if it is among those that are: its copy goes elsewhere, and nobody waits for the answer."""
    call, edge = S.call[call_row], S.edge[S.call[call_row].edge]
    if uniform(derive(call.kept, MIRROR), 0) >= edge.mirror_share:
        return
    row = new_call(S, call.client, call.source, edge.mirror)
    copy = S.call[row]
    copy.ticket = codes.MIRRORED
    copy.measured = call.measured
    copy.depth = call.depth
    copy.index = call.index
    copy.fresh = derive(call.fresh, MIRROR)
    copy.kept = derive(call.kept, MIRROR)
    copy.started = S.now
    copy.due = due_of(S, row) if S.deadlines else NEVER
    copy.attempt = 0
    copy.first_attempt = NONE
    count_offered(S, S.edge[edge.mirror].stat, copy.measured)
    plan_attempt(S, row, 0.0)


@kernel(void, STATE, i8)
def start_call(S, call_row):
    """Start a call whose row has been filled in."""
    call = S.call[call_row]
    call.started = S.now
    call.due = due_of(S, call_row) if S.deadlines else NEVER
    call.attempt = 0
    call.copies = 0
    call.first_attempt = NONE
    count_offered(S, S.edge[call.edge].stat, call.measured)
    if S.edge[call.edge].cache != NONE and call.ticket == NONE:  # the control plane's requests have no common keys
        role = caches.ask_cache(S, call_row)
        if role == caches.ANSWERED:
            finish_call(S, call_row, OK)
        if role != caches.LEADS:
            return
    if S.edge[call.edge].mirror != NONE:
        send_copy(S, call_row)
    start_attempt(S, call_row)
