"""The pending events: a heap by (time, class, creation), a calendar queue, and a FIFO for those due at once.

An event due now enters the FIFO instead of the heap; the main loop takes whichever of the two comes first in the
order, so the FIFO changes speed and nothing else. Events name a row and its generation: an event of an earlier use of
the row is stale and ignored.

Heaps here have four children a node: half as many levels as with two, and the comparisons of a level overlap (LaMarca &
Ladner, The Influence of Caches on the Performance of Heaps, ACM JEA 1, 1996).
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state.calendar import add_to_calendar
from sim.kernel.state.codes import DATA, READY, STEP
from sim.kernel.state.tables import CAPACITY, STATE

READY_MASK = CAPACITY["ready"] - 1
KIND_MASK = 31
CLASS_SHIFT, SEQUENCE_SHIFT = 61, 5


@kernel(b1, i8, i8, i8, i8, inline=True)
def is_earlier(bits_a, order_a, bits_b, order_b):
    """Return whether event a precedes event b. It is branch-free, because the result is unpredictable."""
    return (bits_a < bits_b) | ((bits_a == bits_b) & (order_a < order_b))


@kernel(i8, i8, i8, i8, inline=True)
def pack_event_order(late, sequence, kind):
    return (late << CLASS_SHIFT) | (sequence << SEQUENCE_SHIFT) | kind


@kernel(i8, STATE, i8, i8, inline=True)
def next_event_order(S, late, kind):
    """Return the integer that orders a new event among events at the same time."""
    S.sequence += 1
    return pack_event_order(late, S.sequence, kind)


@kernel()
def earliest_child(heap, first, length):
    """Return the index of the earliest of the up to four children that start at `first`."""
    if first + 4 <= length:
        a, b, c, d = heap[first], heap[first + 1], heap[first + 2], heap[first + 3]
        left = first + is_earlier(b.bits, b.order, a.bits, a.order)
        right = first + 2 + is_earlier(d.bits, d.order, c.bits, c.order)
        a, c = heap[left], heap[right]
        earliest = right if is_earlier(c.bits, c.order, a.bits, a.order) else left
    else:
        earliest = first
        for other in range(first + 1, length):
            a, b = heap[earliest], heap[other]
            if is_earlier(b.bits, b.order, a.bits, a.order):
                earliest = other
    return earliest


@kernel()
def set_event(event, bits, order, slot, generation):
    event.bits = bits
    event.order = order
    event.slot = slot
    event.generation = generation


@kernel(void, STATE, i8, i8, i8, i8, i8)
def sift_up(S, hole, bits, order, slot, generation):
    """Insert an event at a hole in the heap, moving it up as far as needed."""
    heap = S.heap
    while hole > 0:
        parent = (hole - 1) >> 2
        above = heap[parent]
        if is_earlier(above.bits, above.order, bits, order):
            break
        set_event(heap[hole], above.bits, above.order, above.slot, above.generation)
        hole = parent
    set_event(heap[hole], bits, order, slot, generation)


@kernel(void, STATE)
def pop_heap(S):
    """Remove the earliest event from the heap. The caller must read the event's fields first.

    The hole moves down to a leaf along the earliest children, and the last event is sifted up from there. That event
    belongs near the bottom, so this saves one comparison per level (Wegener, Theoretical Computer Science 118, 1993).
    """
    heap = S.heap
    length = S.heap_length - 1
    S.heap_length = length
    last = heap[length]
    hole = 0
    while 4 * hole + 1 < length:
        below = earliest_child(heap, 4 * hole + 1, length)
        event = heap[below]
        set_event(heap[hole], event.bits, event.order, event.slot, event.generation)
        hole = below
    sift_up(S, hole, last.bits, last.order, last.slot, last.generation)


@kernel(void, STATE, f8, i8, i8, i8, i8, inline=True)
def schedule(S, time, late, kind, slot, generation):
    """Schedule an event at `time`, in seconds."""
    order, bits = next_event_order(S, late, kind), np.float64(time).view(np.int64)
    if time == S.now and late == 0:
        set_event(S.ready[(S.ready_head + S.ready_length) & READY_MASK], bits, order, slot, generation)
        S.ready_length += 1
    elif not (
        0.0 <= time - S.now < S.calendar.horizon and slot >= 0 and add_to_calendar(S, time, order, slot, generation)
    ):
        S.heap_length += 1
        sift_up(S, S.heap_length - 1, bits, order, slot, generation)


@kernel(void, STATE, f8, i8, i8)
def schedule_in_order(S, time, order, slot):
    """Schedule an event with a tie-breaking sequence value that was reserved earlier."""
    S.heap_length += 1
    sift_up(S, S.heap_length - 1, np.float64(time).view(np.int64), order, slot, 0)


@kernel(void, STATE, i8, inline=True)
def wake_task(S, task):
    """Schedule a task to run its next step now."""
    S.task[task].state = READY
    schedule(S, S.now, DATA, STEP, task, S.task[task].generation)
