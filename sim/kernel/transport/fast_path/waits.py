"""Tell the critical paths what a planned message waits for. Nothing here affects the simulation."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import tracing
from sim.kernel.transport.fast_path.timing import direction_of


@kernel(void, STATE, i8, i8, f8, inline=True)
def trace_wait_since(S, p, kind, time_s):
    call_by_address(S.tracer, address_of(S), S.packet[p].task, np.uint64(0), kind, time_s, kinds.TASK_HAS_WAITED)


@kernel(i8, STATE, i8, inline=True)
def window_kind(S, p):
    return tracing.limit_of_window(S, S.packet[p].connection, direction_of(S, p), annex(S).plan[p].window)


@kernel(void, STATE, i8)
def trace_main_wait(S, p):
    """Record the longest wait of a message that is sent now. It gets the blame if the caller gives up on the way."""
    plan = annex(S).plan[p]
    if plan.last_sent > S.now:
        trace_wait_since(S, p, window_kind(S, p), S.now)
    elif plan.last_departs - S.now > plan.arrives - plan.last_departs:
        trace_wait_since(S, p, kinds.BANDWIDTH, S.now)


@kernel(void, STATE, i8)
def trace_waits_so_far(S, p):
    """Record the waits of a message's last piece up to now, and leave the current one in its packet."""
    packet, plan = S.packet[p], annex(S).plan[p]
    if not tracing.is_followed(S, p):
        return
    if plan.last_sent > S.now:
        packet.wait = window_kind(S, p)
        return
    if plan.last_departs > plan.last_sent:
        trace_wait_since(S, p, kinds.BANDWIDTH, plan.last_sent)
    if packet.sent < plan.last_departs <= S.now:
        trace_wait_since(S, p, kinds.NETWORK, plan.last_departs)
