"""Notes about traced requests: what happened to which attempt, and when. `sim.engine.observed.traces` makes spans of
them.

A traced request's calls and attempts are numbered as they begin, from 1. The number is their mark; a branch, and a
message in a queue, have the mark of the attempt that made them. All this stands in a record of its own. The kernel
knows `take_note` by its address only: a run that traces nothing pays for one comparison wherever there could be
something to note.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import record_at
from sim.core.compiled.draws import GOLDEN
from sim.core.compiled.jit import KERNEL, b1, i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, ask, state_at
from sim.kernel.state.tables import CAPACITY, STATE

CALLED, SENT, UNSENT, STALLED, ARRIVED, WAITS, GOES_ON, ENDED, BACK, OVER = range(10)
"""What is noted. Of a call: it begins (`mark`: the attempt that makes it, 0 for a request; `what`: its edge, `where`:
its source); an attempt leaves (`what`: which one, `where`: for which instance), or ends before it could (`where`: its
outcome); it is over (`what`: its outcome, `where`: how many attempts it had). Of an attempt: its message waits for a
paused process; arrives; it waits in the instance's queue; goes on; has ended there, and for its caller (`what`: the
outcome)."""

REQUESTED, DELIVERED, PUBLISHED, PART = range(10, 14)
"""What else is told: a source makes a request; a queue delivers a message, or gets one from a task; a new task is a
part of another one's work, or of nobody's (-1)."""

MOVED = 14
"""Noted of an attempt too: its connection leads to another instance (`what`) than it left for."""

COPIED = 15
"""Told of a message that a broker has made of another one."""

MOMENT = row(
    ("time", "f8"),  # s
    ("index", "i8"),  # of a call: its request's number in its source
    ("kind", "i4"),
    ("mark", "i4"),  # of the call or the attempt
    ("what", "i4"),
    ("where", "i4"),
)
MOMENTS = 1 << 22
NOTED = 1 << 16
"""Notes at which they must be taken. One event, such as a crash, may note several things of every task there is."""

TRACE = row(
    ("from_s", "f8"),  # requests that begin from then on are traced
    ("to_s", "f8"),  # up to then
    ("most", "u8"),  # whose number, scrambled, is at most this
    ("calls", "i8"),  # marks given so far
    ("attempts", "i8"),
    ("length", "i8"),  # notes to be taken
    ("moment", MOMENT, (MOMENTS,)),
    ("task", "i4", (CAPACITY["task"],)),  # marks; 0: of no traced request
    ("call", "i4", (CAPACITY["call"],)),
    ("message", "i4", (CAPACITY["message"],)),
)
trace_at = record_at(TRACE)


@kernel(void, STATE, i8, i8, i8, i8)
def write(S, kind, mark, what, where):
    trace = trace_at(S.tracing)
    moment = trace.moment[trace.length]
    trace.length += 1
    if trace.length >= NOTED:
        S.unchecked = 0
    moment.time = S.now
    moment.kind = kind
    moment.mark = mark
    moment.what = what
    moment.where = where


@kernel(void, STATE, i8, i8)
def open_call(S, call_row, maker):
    """A call begins, made by the attempt with this mark."""
    trace, call = trace_at(S.tracing), S.call[call_row]
    trace.calls += 1
    trace.call[call_row] = trace.calls
    trace.moment[trace.length].index = call.index
    write(S, CALLED, maker, call.edge, call.source)


@kernel(void, STATE, i8)
def choose_request(S, call_row):
    """A request begins: is it to be traced? Those that are spread evenly, whatever takes turns in the system."""
    trace = trace_at(S.tracing)
    if trace.from_s <= S.now < trace.to_s and np.uint64(S.call[call_row].index) * GOLDEN <= trace.most:
        open_call(S, call_row, 0)


@kernel(void, STATE, i8, i8)
def send_attempt(S, row, call_row):
    trace = trace_at(S.tracing)
    trace.task[row] = 0
    if trace.call[call_row]:
        trace.attempts += 1
        trace.task[row] = trace.attempts
        write(S, SENT, trace.call[call_row], S.call[call_row].attempt, S.task[row].instance)


@KERNEL.entry(*HOOK)
def take_note(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task with an outcome, or a call with its outcome, as `value`; of what begins,
    `value` is the row of its maker."""
    S = state_at(address)
    trace = trace_at(S.tracing)
    if what == REQUESTED:
        choose_request(S, row)
    elif what == CALLED:
        if trace.task[value]:
            open_call(S, row, trace.task[value])
    elif what == DELIVERED:
        if trace.message[value]:
            open_call(S, row, trace.message[value])
    elif what == PUBLISHED:
        trace.message[row] = trace.task[value]
    elif what == COPIED:
        trace.message[row] = trace.message[value]
    elif what == PART:
        trace.task[row] = trace.task[value] if value != NONE else 0
    elif what == SENT:
        send_attempt(S, row, value)
    elif what == UNSENT:
        if trace.call[row]:
            write(S, UNSENT, trace.call[row], S.call[row].attempt, value)
    elif what == OVER:
        if trace.call[row]:
            write(S, OVER, trace.call[row], value, S.call[row].attempt)
            trace.call[row] = 0
    elif trace.task[row]:
        write(S, what, trace.task[row], value, 0)
    return 0


@kernel(void, STATE, i8, i8, i8, inline=True)
def note(S, what, row, value):
    """Of an attempt, or of a call that ends. Nearly all are of no traced request, which is seen without a call."""
    if S.tracer:
        trace = trace_at(S.tracing)
        if trace.call[row] if what == OVER else trace.task[value if what == CALLED else row]:
            ask(S, S.tracer, what, row, value)


@kernel(b1, STATE)
def must_be_taken(S):
    """Are there so many notes that Python has to take them now?"""
    return S.tracer != 0 and trace_at(S.tracing).length >= NOTED
