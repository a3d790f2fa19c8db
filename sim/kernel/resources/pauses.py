"""Paused processes: their events are deferred, in order, until the process resumes.

Runs without pauses pay almost nothing: an event's target is only checked while the count of active pauses is nonzero. A
paused process makes no CPU progress because it requests no cores from its node.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.processors import core_demand, update_accounting, update_core_demand
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import (
    ARRIVE,
    DATA,
    DELIVER,
    EXPIRE,
    HOP,
    LATE,
    NONE,
    OVERDUE,
    PEER_MESSAGE,
    REPLY,
    RETRY,
    SEVERED,
    THINK,
)
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import STALLED, trace_event


@kernel(b1, STATE, i8)
def is_paused(S, host):
    """Return whether an instance or its node is paused; False for -1."""
    if host == NONE:
        return False
    instance = S.instance[host]
    return instance.paused > 0 or S.node[instance.node].paused > 0


@kernel(b1, STATE, i8, i8, i8)
def targets_paused_process(S, kind, slot, generation):
    """Return whether an event targets a paused process.

    Stale events target nothing. Messages to a dead host are lost on arrival, and messages to a dead process are
    refused, unless its host is paused.
    """
    if kind >= codes.LAPSED:
        return False
    if kind >= PEER_MESSAGE:
        return is_paused(S, S.replica[S.peer_message[slot].receiver if kind == PEER_MESSAGE else slot].instance)
    if kind in (ARRIVE, THINK, EXPIRE) or kind >= HOP:
        return False
    if kind == RETRY:
        call = S.call[slot]
        return call.generation == generation and is_paused(S, call.client)
    task = S.task[slot]
    if kind in (OVERDUE, SEVERED):
        return task.call != NONE and is_paused(S, task.client_instance)
    if task.generation != generation:
        return False
    if kind == REPLY:
        return task.call != NONE and is_paused(S, task.client_instance)
    instance = S.instance[task.instance]
    node = S.node[instance.node]
    if kind == DELIVER and (node.down > 0 or (instance.down > 0 and node.paused == 0)):
        return False
    return is_paused(S, task.instance)


@kernel(void, STATE, i8, i8, i8)
def defer_event(S, kind, slot, generation):
    """Defer an event until a pause ends."""
    held = annex(S).held[S.held_length]
    S.held_length += 1
    held.kind = kind
    held.slot = slot
    held.generation = generation


@kernel(b1, STATE, i8, i8, i8)
def defer_if_paused(S, kind, slot, generation):
    """Defer an event if it targets a paused process, and return whether it was deferred."""
    if not targets_paused_process(S, kind, slot, generation):
        return False
    defer_event(S, kind, slot, generation)
    if kind == DELIVER:
        trace_event(S, STALLED, slot, 0)
    if kind in (DELIVER, REPLY, codes.STEP):
        trace_event(S, path_codes.TASK_WAITS, slot, path_codes.PAUSED)
    return True


@kernel(void, STATE)
def release_deferred_events(S):
    """Schedule the deferred events of processes that have resumed, in their original order, with timeouts last."""
    length = S.held_length
    S.held_length = 0
    for position in range(length):
        held = annex(S).held[position]
        kind, slot, generation = held.kind, held.slot, held.generation
        if targets_paused_process(S, kind, slot, generation):
            defer_event(S, kind, slot, generation)
        else:
            schedule(S, S.now, LATE if kind == OVERDUE else DATA, kind, slot, generation)


@kernel(void, STATE, i8)
def update_core_cap(S, host):
    """Update an instance's core limit: 0 while it is paused or throttled, and otherwise its configured cores."""
    update_accounting(S, host)
    instance = S.instance[host]
    before = core_demand(S, host)
    instance.cores = instance.own_cores
    if instance.scheduled and S.scheduler[host].quota > 0.0:
        instance.cores = 0.0 if S.scheduler[host].throttled else S.scheduler[host].width
    if is_paused(S, host):
        instance.cores = 0.0
    update_core_demand(S, host, before)


@kernel(void, STATE, i8, i8)
def pause_instance(S, host, by):
    """Add (+1) or remove (-1) a pause of a process."""
    S.paused += by
    S.instance[host].paused += by
    update_core_cap(S, host)
    release_deferred_events(S)


@kernel(void, STATE, i8, i8)
def pause_node(S, row, by):
    """Add (+1) or remove (-1) a pause of a node."""
    S.paused += by
    S.node[row].paused += by
    host = S.node[row].first_instance
    while host != NONE:
        update_core_cap(S, host)
        host = S.instance[host].node_next
    release_deferred_events(S)
