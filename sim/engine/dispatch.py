"""Compiled code that passes each event to its handler."""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, void
from sim.engine.arrivals import arrive, end_thinking
from sim.kernel.resources.pauses import defer_event, defer_if_paused, is_paused
from sim.kernel.resources.timeouts import pop_expired_attempt
from sim.kernel.rpc import call_completion, calls
from sim.kernel.rpc.admission import deliver_request
from sim.kernel.rpc.servers import handle_cancel
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import call_group, call_unit
from sim.kernel.state.rows import free_task
from sim.kernel.state.tables import STATE
from sim.model.steps import run_task


@kernel(void, STATE, i8, inline=True)
def receive(S, row):
    task = S.task[row]
    if task.call != NONE:
        call_completion.end_attempt(S, task.call, row, task.result)
    free_task(S, row)


@kernel(void, STATE, i8)
def time_out(S, row):
    """The caller of an attempt stops waiting; perhaps it tells the callee."""
    call_completion.end_attempt(S, S.task[row].call, row, codes.TIMEOUT)
    if S.task[row].state == codes.SILENT:
        free_task(S, row)
    elif S.edge[S.task[row].edge].recalls:
        call_completion.send_cancellation(S, row)


@kernel(void, STATE, i8)
def run_out(S, row):
    """The time of an attempt is up; a paused caller notices later."""
    if S.paused and is_paused(S, S.task[row].client_instance):
        S.task[row].timed = codes.EXPIRED_IN_PAUSE
        defer_event(S, codes.OVERDUE, row, 0)
    else:
        time_out(S, row)


@kernel(void, STATE, i8, inline=True)
def strike(S, row):
    """An attempt's timeout fell due while its caller was paused; a response that waited too came before it."""
    if S.task[row].call != NONE and S.task[row].timed == codes.EXPIRED_IN_PAUSE:
        time_out(S, row)


@kernel(void, STATE, i8, inline=True)
def sever(S, row):
    """An attempt has lost its connection."""
    if S.task[row].call != NONE and S.task[row].connection == codes.GONE:
        call_completion.end_attempt(S, S.task[row].call, row, codes.RESET)
        if S.task[row].state == codes.SILENT:
            free_task(S, row)


@kernel(void, STATE, i8, i8, i8, inline=True)
def handle(S, kind, slot, generation):
    """One event. Events of rows carry the row's generation; those of an earlier use are stale."""
    if S.paused and defer_if_paused(S, kind, slot, generation):
        return
    if kind == codes.ARRIVE:
        arrive(S, slot)
    elif kind == codes.THINK:
        end_thinking(S, slot)
    elif kind == codes.EXPIRE:
        attempt = pop_expired_attempt(S, slot)
        if attempt != NONE:
            run_out(S, attempt)
    elif kind == codes.RETRY:
        if S.call[slot].generation == generation:
            calls.start_attempt(S, slot)
    elif kind == codes.OVERDUE:
        strike(S, slot)
    elif kind >= codes.SEVERED:
        if kind >= codes.LAPSED:
            call_unit(S, S.reports if kind >= codes.LOAD_PROBE else S.queues, kind, slot, generation)
        elif kind >= codes.PEER_MESSAGE:
            call_group(S, kind, slot, generation)
        elif kind >= codes.HOP:
            call_unit(S, S.transport_unit, kind, slot, generation)
        else:
            sever(S, slot)
    elif S.task[slot].generation != generation:
        return
    elif kind == codes.STEP:
        run_task(S, slot)
    elif kind == codes.DELIVER:
        deliver_request(S, slot)
    elif kind == codes.REPLY:
        receive(S, slot)
    elif kind == codes.CANCEL:
        handle_cancel(S, slot)
