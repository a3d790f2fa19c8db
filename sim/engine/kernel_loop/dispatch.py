"""Compiled code that passes each event to its handler."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import i8, kernel, void
from sim.engine.kernel_loop.arrivals import end_think_time, handle_arrival
from sim.kernel.resources.pauses import defer_event, defer_if_paused, is_paused
from sim.kernel.resources.timeouts import pop_expired_attempt
from sim.kernel.rpc import call_completion, calls
from sim.kernel.rpc.admission import deliver_request
from sim.kernel.rpc.read_timeouts import extend_for_upload, extend_read_timer
from sim.kernel.rpc.servers import handle_cancel
from sim.kernel.state import client_tables, codes, link_tables
from sim.kernel.state.bodies import body_under_way
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import call_compiled_unit, call_replica_group_hook
from sim.kernel.state.rows import free_task
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport.fast_path.arrival import arrive
from sim.model.steps import run_task


@kernel(void, STATE, i8, inline=True)
def receive_response(S, row):
    task = S.task[row]
    may_wait = S.links_unit != 0 and (
        body_under_way(S, row) != NONE or annex(S).edge_messages[task.edge].proxy_buffer > 0.0
    )
    if may_wait and call_by_address(S.links_unit, address_of(S), row, np.uint64(0), 0, 0.0, link_tables.HOLD_RESPONSE):
        return
    if task.call != NONE:
        call_completion.end_attempt(S, task.call, row, task.result)
    free_task(S, row)


@kernel(void, STATE, i8)
def time_out_attempt(S, row):
    """Time out an attempt at its caller, and send a cancellation to the callee if the policy asks for it."""
    call_completion.end_attempt(S, S.task[row].call, row, codes.TIMEOUT)
    if S.task[row].state == codes.SILENT:
        free_task(S, row)
    elif S.edge[S.task[row].edge].recalls:
        call_completion.send_cancellation(S, row)


@kernel(void, STATE, i8)
def expire_attempt(S, row):
    """Handle the expiry of an attempt's timeout. A paused caller notices it when it resumes."""
    if (S.read_timeouts and extend_read_timer(S, row)) or (S.links_unit and extend_for_upload(S, row)):
        return
    if S.paused and is_paused(S, S.task[row].client_instance):
        S.task[row].timed = codes.EXPIRED_IN_PAUSE
        defer_event(S, codes.OVERDUE, row, 0)
    else:
        time_out_attempt(S, row)


@kernel(void, STATE, i8, inline=True)
def expire_after_pause(S, row):
    """Time out an attempt that expired while its caller was paused, unless a deferred response has ended it."""
    if S.task[row].call != NONE and S.task[row].timed == codes.EXPIRED_IN_PAUSE and not extend_read_timer(S, row):
        time_out_attempt(S, row)


@kernel(void, STATE, i8, inline=True)
def reset_attempt(S, row):
    """End an attempt as `reset`, because its connection is gone."""
    if S.task[row].call != NONE and S.task[row].connection == codes.GONE:
        call_completion.end_attempt(S, S.task[row].call, row, codes.RESET)
        if S.task[row].state == codes.SILENT:
            free_task(S, row)


@kernel(void, STATE, i8, i8, i8, inline=True)
def dispatch_event(S, kind, slot, generation):
    """Dispatch one event. An event carries its row's generation, and is ignored if the row has been reused."""
    if kind == codes.ARRIVAL:
        if not arrive(S, slot, generation):
            return
        packet = S.packet[slot]
        kind = codes.DELIVER if packet.kind == codes.REQUEST else codes.REPLY
        slot, generation = packet.task, packet.task_generation
    if S.paused and defer_if_paused(S, kind, slot, generation):
        return
    if kind == codes.STEP:  # half of all events, which this spares two indirect jumps
        if S.task[slot].generation == generation:
            run_task(S, slot)
    elif kind == codes.ARRIVE:
        handle_arrival(S, slot)
    elif kind == codes.THINK:
        # Only the timers of long-lived connections have a generation.
        if generation == 0 or call_by_address(
            S.clients_unit, address_of(S), slot, np.uint64(0), generation, 0.0, client_tables.TIMER
        ):
            end_think_time(S, slot)
    elif kind == codes.EXPIRE:
        attempt = pop_expired_attempt(S, slot)
        if attempt != NONE:
            expire_attempt(S, attempt)
    elif kind == codes.RETRY:
        if S.call[slot].generation == generation:
            calls.start_attempt(S, slot)
    elif kind == codes.OVERDUE:
        expire_after_pause(S, slot)
    elif kind >= codes.SEVERED:
        if kind >= codes.DEPARTURE:
            call_compiled_unit(S, S.transport_unit if kind == codes.DEPARTURE else S.links_unit, kind, slot, generation)
        elif kind >= codes.LAPSED:
            call_compiled_unit(S, S.reports if kind >= codes.LOAD_PROBE else S.queues, kind, slot, generation)
        elif kind >= codes.PEER_MESSAGE:
            call_replica_group_hook(S, kind, slot, generation)
        elif kind >= codes.HOP:
            call_compiled_unit(S, S.transport_unit, kind, slot, generation)
        else:
            reset_attempt(S, slot)
    elif S.task[slot].generation != generation:
        return
    elif kind == codes.DELIVER:
        deliver_request(S, slot)
    elif kind == codes.REPLY:
        receive_response(S, slot)
    elif kind == codes.CANCEL:
        handle_cancel(S, slot)
