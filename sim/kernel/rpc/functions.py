"""Routing of a function platform: each attempt gets an instance of its own (`sim.systems.scaling.aws_lambda`).

An attempt goes to the first idle instance. If there is none, its call waits for a new instance to start. If no instance
is left to start, the attempt is throttled. The platform knows all instances, so clients' balancers are unused.

With `per: region`, only the instances in the caller's nearest region count, unless all their hosts are down.
"""

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.rpc.client_queues import leave_client_queue, schedule_attempt
from sim.kernel.rpc.read_timeouts import longest_silence_s
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import arena_records
from sim.kernel.state.rows import is_instance_up, signal_control_plane
from sim.kernel.state.tables import STATE

OFF, ON, STOPPING = range(3)
THROTTLED, STARTING, START_TIMED_OUT = -1, -2, -3
"""The results of `claim_instance` other than an instance."""
MAX_START_WAIT_S = 900.0
"""The time after which an attempt without a timeout stops waiting for an instance that does not come up."""

SLOT = row(
    ("state", "i4"),  # OFF …
    ("call", "i4"),  # that waits for the instance to start; -1
    ("call_generation", "i4"),
    ("task", "i4"),  # its latest invocation; -1
    ("task_generation", "i4"),
    ("invocations", "i4"),  # so far
    ("region", "i4"),  # from 1; 0 unless each region is a platform of its own
    ("homes", "i4"),  # arena word of the region for calls from instance 0; client groups precede it, in reverse
)


@kernel()
def function_slots(S, service):
    """Return the records of a function's instances, by ordinal."""
    return arena_records(S, S.service[service].function_slots, S.service[service].instance_count, SLOT)


@kernel(b1, STATE, SLOT)
def has_waiting_call(S, slot):
    return slot.call != NONE and S.call[slot.call].generation == slot.call_generation


@kernel(b1, STATE, SLOT)
def is_busy(S, slot):
    """Return whether an instance is reserved or has an invocation, even one whose caller has given up."""
    if slot.task != NONE and S.task[slot.task].generation == slot.task_generation:
        return S.task[slot.task].state not in (codes.REPLYING, codes.SILENT)
    return has_waiting_call(S, slot)


@kernel(void, STATE, i8, i8)
def wait_for_cold_start(S, call_row, ordinal):
    """Reserve an instance that is off for a call, and ask the control plane to start it."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    slot = function_slots(S, edge.service)[ordinal]
    if edge.client_queue != NONE:
        leave_client_queue(S, call_row)
    timeout_s = longest_silence_s(S, call.edge)
    schedule_attempt(S, call_row, timeout_s if timeout_s < np.inf else MAX_START_WAIT_S)
    call.held = ordinal + 1
    slot.state, slot.task, slot.call, slot.call_generation = ON, NONE, call_row, call.generation
    signal_control_plane(S, codes.SIGNAL_COLD_START, S.service[edge.service].first_instance + ordinal, 0, 0, 0)


@kernel(i8, STATE, i8)
def serving_region(S, call_row):
    """Return the region whose instances may serve a call, or 0 for all."""
    call = S.call[call_row]
    service = S.edge[call.edge].service
    slots, first = function_slots(S, service), S.service[service].first_instance
    if slots[0].region == 0:
        return 0
    home = S.arena[slots[0].homes + (-1 - call.source if call.client == NONE else call.client)]
    for ordinal in range(len(slots)):
        if slots[ordinal].region == home and S.node[S.instance[first + ordinal].node].down == 0:
            return home
    return 0


@kernel(i8, STATE, i8)
def claim_instance(S, call_row):
    """Return the ordinal of the instance for a call's next attempt, or THROTTLED, STARTING or START_TIMED_OUT."""
    call = S.call[call_row]
    service = S.edge[call.edge].service
    slots, first = function_slots(S, service), S.service[service].first_instance
    reserved, call.held = call.held - 1, 0
    if reserved != NONE and slots[reserved].call == call_row and has_waiting_call(S, slots[reserved]):
        slots[reserved].call = NONE
        return reserved if is_instance_up(S, first + reserved) else START_TIMED_OUT
    region = serving_region(S, call_row)
    for ordinal in range(len(slots)):
        if region != 0 and slots[ordinal].region != region:
            continue
        if slots[ordinal].state == ON and is_instance_up(S, first + ordinal) and not is_busy(S, slots[ordinal]):
            return ordinal
    for ordinal in range(len(slots)):
        if region != 0 and slots[ordinal].region != region:
            continue
        instance = S.instance[first + ordinal]
        if slots[ordinal].state == OFF and instance.down == 1 and S.node[instance.node].down == 0:  # 1: only off
            wait_for_cold_start(S, call_row, ordinal)
            return STARTING
    return THROTTLED


@kernel(void, STATE, i8)
def prepare_channel(S, call_row):
    """Allocate the state of the caller's balancer, whose hooks see every attempt although it picks no server."""
    if S.channel[S.call[call_row].channel].client == 0:
        reset_channel(S, S.call[call_row].channel)


@kernel(void, STATE, i8)
def record_invocation(S, call_row):
    """Mark an instance as busy with the attempt that a call has just sent to it."""
    task = S.call[call_row].first_attempt
    while S.task[task].sibling_next != NONE:
        task = S.task[task].sibling_next
    slot = function_slots(S, S.edge[S.call[call_row].edge].service)[S.call[call_row].endpoint]
    slot.task, slot.task_generation = task, S.task[task].generation
    slot.invocations += 1


@kernel(void, STATE, i8)
def resume_waiting_call(S, instance):
    """Let the call proceed that waits for an instance which has just come up."""
    service = S.instance[instance].service
    slot = function_slots(S, service)[instance - S.service[service].first_instance]
    if has_waiting_call(S, slot):
        schedule_attempt(S, slot.call, 0.0)
        slot.call_generation = S.call[slot.call].generation
