"""Send a request again that has reached a dead host, as TCP does, until the host returns or TCP would give up.

This is for the default transport, and needs no packets. Between two tries the attempt is `SILENT`, and its timer is a
`DELIVER` event. A request that the host had accepted before it died is not sent again, because it was acknowledged.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import schedule_disconnect
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event

MAX_DOUBLINGS = 30


@kernel(f8, f8, i8, f8, inline=True)
def doubled_timeout(timeout_s, doublings, longest_s):
    return min(timeout_s * 2.0 ** min(max(doublings, 0), MAX_DOUBLINGS), longest_s)


@kernel(b1, STATE, i8)
def has_met_dead_host(S, row):
    """Return whether an earlier try of an attempt's request has reached a dead host."""
    resend = annex(S).resend[row]
    return resend.tries > 0 and resend.generation == S.task[row].generation


@kernel(void, STATE, i8)
def start_resend_timer(S, row):
    """Plan the next try of a request that has reached a dead host, if its caller still waits."""
    task, resend = S.task[row], annex(S).resend[row]
    if task.call == NONE or not annex(S).edge_messages[task.edge].resends:
        return
    if not has_met_dead_host(S, row):
        resend.generation, resend.tries, resend.sent = task.generation, 0, task.sent
    rules = S.transport[S.channel[S.call[task.call].channel].transport]
    due_s = resend.sent + doubled_timeout(rules.resend_least, resend.tries, rules.resend_most)
    resend.tries += 1
    schedule(S, max(due_s, S.now), DATA, codes.DELIVER, row, task.generation)


@kernel(void, STATE, i8)
def resend_request(S, row):
    """Handle the timer of a request that has reached a dead host."""
    task, resend = S.task[row], annex(S).resend[row]
    rules = S.transport[S.channel[S.call[task.call].channel].transport]
    has_host_returned = S.node[S.instance[task.instance].node].down == 0
    # A restarted server does not know the connection of an open transaction, and resets it.
    if resend.tries > rules.tries or (has_host_returned and S.edge[task.edge].in_transaction):
        schedule_disconnect(S, row)
        return
    task.state, resend.sent = codes.FLYING, S.now
    if has_host_returned:
        trace_event(S, path_codes.PACKET_LOST, row, 0)
        trace_event(S, path_codes.TASK_WAITS, row, path_codes.NETWORK)
    if S.transport_unit:
        call_compiled_unit(S, S.transport_unit, codes.SEND_REQUEST, row, codes.OK)
    else:
        schedule(S, S.now + attempt_latency(S, row, 0), DATA, codes.DELIVER, row, task.generation)
