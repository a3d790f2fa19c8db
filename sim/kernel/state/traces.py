"""Trace events of sampled requests, which `sim.engine.observed.traces` turns into spans.

The calls and attempts of traced requests are numbered from 1 as they start. This number is their *mark*; a branch or a
queued message inherits the mark of the attempt that created it. Trace state is a separate record. A mark is valid only
while its row has a `path` (`sim.kernel.paths`), so a request that is not traced pays one comparison per trace point.
"""

import numpy as np

from sim.core.compiled.addresses import make_record_accessor
from sim.core.compiled.draws import GOLDEN
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, call_compiled_unit, state_at
from sim.kernel.state.tables import CAPACITY, STATE, annex

CALLED, SENT, UNSENT, STALLED, ARRIVED, WAITS, GOES_ON, ENDED, BACK, OVER = range(10)
"""Kinds of recorded trace events, with the meaning of their fields `what` and `where`.

- CALLED: a call starts (edge, source). Its `mark` is the calling attempt, or 0 for a request.
- SENT: an attempt is sent (attempt number, instance).
- UNSENT: an attempt fails before it is sent (attempt number, outcome).
- STALLED, ARRIVED: an attempt's request waits for a paused process; it arrives.
- WAITS, GOES_ON: an attempt enters or leaves the instance's queue.
- ENDED, BACK: an attempt ends at the server, or at its caller (outcome).
- OVER: a call ends (outcome, number of attempts).
"""

REQUESTED, DELIVERED, PUBLISHED, PART = range(10, 14)
"""Trace operations that propagate a trace id: a traffic class starts a request; a queue delivers a message; a handler
publishes one; a new task belongs to another task, or to none (-1)."""

MOVED = 14
"""Trace event: a call attempt's connection leads to a different instance (in the field `what`) than the load balancer
picked."""

COPIED = 15
"""Trace operation that passes a message's trace id (its mark) on to the broker's copy of that message."""

DETACHED = 16
"""Trace operation: a task starts without a caller, such as a recovery or a relay."""

QUEUED = 17
"""Trace event of a call that delivers a message. Its time is that since which the message has waited in its queue."""

TRACE_EVENT = row(
    ("time", "f8"),  # s
    ("index", "i8"),  # of a call: its request's number in its source
    ("kind", "i4"),
    ("mark", "i4"),  # of the call or the attempt
    ("what", "i4"),
    ("where", "i4"),
)
MAX_TRACE_EVENTS = 4 * CAPACITY["task"]
DRAIN_THRESHOLD = 1 << 16
"""Number of trace events at which the buffer must be drained. One kernel event, such as a crash, may add several per
task."""

TRACE = row(
    ("from_s", "f8"),  # requests that begin from then on are traced
    ("to_s", "f8"),  # up to then
    ("most", "u8"),  # a request is traced if its hashed index is at most this
    ("with_detached", "i8"),  # 1: a task without a caller is traced, as the attempt of a call without a source
    ("paths", "u8"),  # address of the record of critical paths
    ("calls", "i8"),  # marks given so far
    ("attempts", "i8"),
    ("length", "i8"),  # events in the buffer
    ("moment", TRACE_EVENT, (MAX_TRACE_EVENTS,)),
    ("task", "i4", (CAPACITY["task"],)),  # marks; 0: of no traced request
    ("call", "i4", (CAPACITY["call"],)),
    ("message", "i4", (CAPACITY["message"],)),
    ("returned", "f8", (CAPACITY["message"],)),  # s, when the last delivery of a message ended
)
trace_at = make_record_accessor(TRACE)


@kernel(void, STATE, i8, i8, i8, i8)
def append_event(S, kind, mark, what, where):
    trace = trace_at(S.tracing)
    moment = trace.moment[trace.length]
    trace.length += 1
    if trace.length >= DRAIN_THRESHOLD:
        S.unchecked = 0
    moment.time = S.now
    moment.kind = kind
    moment.mark = mark
    moment.what = what
    moment.where = where


@kernel(void, STATE, i8, i8)
def trace_call(S, call_row, maker):
    """Assign a trace id (a mark) to a new call and record its start. `maker` is the mark of the calling attempt."""
    trace, call = trace_at(S.tracing), S.call[call_row]
    trace.calls += 1
    trace.call[call_row] = trace.calls
    trace.moment[trace.length].index = call.index
    append_event(S, CALLED, maker, call.edge, call.source)


@kernel(void, STATE, i8)
def sample_request(S, call_row):
    """Decide whether to trace a new request. The sample is evenly spread and does not alias with round-robin
    patterns."""
    trace = trace_at(S.tracing)
    if trace.from_s <= S.now < trace.to_s and np.uint64(S.call[call_row].index) * GOLDEN <= trace.most:
        trace_call(S, call_row, 0)


@kernel(void, STATE, i8, i8)
def trace_attempt(S, row, call_row):
    trace = trace_at(S.tracing)
    trace.task[row] = 0
    if trace.call[call_row]:
        trace.attempts += 1
        trace.task[row] = trace.attempts
        append_event(S, SENT, trace.call[call_row], S.call[call_row].attempt, S.task[row].instance)


@kernel(void, STATE, i8)
def _trace_detached(S, row):
    trace = trace_at(S.tracing)
    trace.task[row] = 0
    if trace.with_detached:
        trace.calls += 1
        trace.attempts += 1
        trace.task[row] = trace.attempts
        append_event(S, CALLED, 0, NONE, NONE)
        append_event(S, SENT, trace.calls, 0, S.task[row].instance)


@kernel(*HOOK)
def handle_trace_event(address, row, key, value, unused, kind):
    """Handle a trace event from the kernel.

    `row` is a task, call or message. `value` is its outcome, or, when it starts, the row that created it.
    """
    S = state_at(address)
    trace = trace_at(S.tracing)
    if kind == REQUESTED:
        sample_request(S, row)
    elif kind == CALLED:
        if trace.task[value] and S.now >= trace.from_s:
            trace_call(S, row, trace.task[value])
    elif kind == DELIVERED:
        if trace.message[value]:
            trace_call(S, row, trace.message[value])
            append_event(S, QUEUED, trace.calls, 0, 0)
            trace.moment[trace.length - 1].time = max(annex(S).delivery[value].entered, trace.returned[value])
    elif kind == PUBLISHED:
        trace.message[row] = trace.task[value]
    elif kind == COPIED:
        trace.message[row] = trace.message[value]
    elif kind == PART:
        trace.task[row] = trace.task[value] if value != NONE else 0
    elif kind == DETACHED:
        _trace_detached(S, row)
    elif kind == SENT:
        trace_attempt(S, row, value)
    elif kind == UNSENT:
        if trace.call[row]:
            append_event(S, UNSENT, trace.call[row], S.call[row].attempt, value)
    elif kind == OVER:
        if trace.call[row]:
            append_event(S, OVER, trace.call[row], value, S.call[row].attempt)
            trace.call[row] = 0
    elif trace.task[row]:
        append_event(S, kind, trace.task[row], value, 0)
    return 0


@kernel(void, STATE, i8, i8, i8, inline=True)
def trace_event(S, kind, row, value):
    """Record an event of an attempt or call if its request is traced. The inline check avoids a call for all others."""
    if S.call[row].path if kind == OVER else S.task[value if kind == CALLED else row].path:
        call_compiled_unit(S, S.tracer, kind, row, value)


@kernel(b1, STATE)
def trace_buffer_needs_draining(S):
    """Return whether the trace buffer is full enough that Python must drain it now."""
    return S.tracer != 0 and trace_at(S.tracing).length >= DRAIN_THRESHOLD
