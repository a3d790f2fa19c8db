"""The read timeout: an attempt times out when none of its bytes has moved for that long.

The transport notes when they move (`sim.kernel.transport.progress`), and does not touch the timer. The attempt has one
entry in the heap of deadlines, for the earliest of its limits. When that fires, it is set again if bytes have moved
since. The wait for a connection is no silence: the transport's connect timeout limits it. Nor is the
time in which a proxy does not read, because its own client is slow.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.resources.timeouts import apply_clock_drift, start_timer_at
from sim.kernel.state import codes
from sim.kernel.state.bodies import body_under_way, has_backpressure, is_stalled, upload_before_proxy, upload_end_s
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex


@kernel(f8, STATE, i8)
def longest_silence_s(S, edge_row):
    """Return how long an attempt on a call edge waits if no byte arrives; inf if it has no timeout."""
    edge = S.edge[edge_row]
    timeout_s = np.inf if edge.timer == NONE else edge.timeout
    return min(timeout_s, edge.read_timeout) if edge.read_timeout else timeout_s


@kernel(b1, STATE, i8)
def is_flowing(S, row):
    """Return whether a continuous flow carries bytes of an attempt, or of the attempt that forwards it."""
    progress, body = annex(S).progress[row], body_under_way(S, row)
    if body != NONE and annex(S).envelope[body].transfer:
        return not is_stalled(S, row)
    if progress.carrier == 0:
        return False
    carrier = S.task[progress.carrier - 1]
    return carrier.generation == progress.carrier_generation and carrier.call != NONE and carrier.state != codes.SILENT


@kernel(f8, STATE, i8)
def silence_start_s(S, row):
    """Return since when the caller of an attempt has waited for a byte; now if it does not."""
    is_silent = S.task[row].state != codes.DIALLING and not is_flowing(S, row) and not has_backpressure(S, row)
    return annex(S).progress[row].moved if is_silent else S.now


@kernel(f8, STATE, i8)
def expiry_time(S, row):
    """Return the time at which an attempt times out if no further byte moves."""
    task = S.task[row]
    read_timeout_s = apply_clock_drift(S, task.client_instance, S.edge[task.edge].read_timeout)
    return min(min(task.deadline, S.call[task.call].due), silence_start_s(S, row) + read_timeout_s)


@kernel(void, STATE, i8)
def reset_progress(S, row):
    """Begin the silence of an attempt that is about to be sent."""
    progress = annex(S).progress[row]
    progress.moved, progress.carrier = S.now, 0


@kernel(void, STATE, i8)
def start_read_timer(S, row):
    """Start the one timer of an attempt that has a read timeout."""
    task, edge = S.task[row], S.edge[S.task[row].edge]
    task.deadline = np.inf if edge.timer == NONE else S.now + apply_clock_drift(S, task.client_instance, edge.timeout)
    start_timer_at(S, row, expiry_time(S, row))


@kernel(b1, STATE, i8)
def extend_read_timer(S, row):
    """Set the timer of an attempt again if it has fired although bytes have moved. Return whether it was set."""
    if S.edge[S.task[row].edge].read_timeout == 0.0:
        return False
    due_s = expiry_time(S, row)
    if due_s <= S.now:
        return False
    S.sequence += 1
    start_timer_at(S, row, due_s)
    return True


@kernel(b1, STATE, i8)
def extend_for_upload(S, row):
    """Set the timer of a forwarded attempt again if it has fired too soon after a streamed upload. A proxy's timeouts
    begin when it has the whole request, but a stalled upload is a silence. Return whether it was set."""
    task, edge = S.task[row], S.edge[S.task[row].edge]
    end_s, due_s = upload_end_s(S, row), task.due
    if end_s == -np.inf:
        return False
    if edge.timer != NONE and task.deadline < np.inf:
        due_s = min(due_s, end_s + edge.timeout)
    if edge.total_timeout:
        due_s = min(due_s, end_s + edge.total_timeout)
    if edge.read_timeout:
        owner = upload_before_proxy(S, row)
        moved_s = annex(S).progress[owner].moved if owner != NONE and is_stalled(S, owner) else end_s
        due_s = min(due_s, max(moved_s, silence_start_s(S, row)) + edge.read_timeout)
    if due_s <= S.now:
        return False
    S.sequence += 1
    start_timer_at(S, row, due_s)
    return True
