"""Switch the calendar queue on and off, and adapt the width of its buckets to the rate of events."""

from sim.core.compiled.jit import KERNEL, i8, kernel, u8, void
from sim.kernel.resources.processors import sift_heap_entry
from sim.kernel.state.calendar import remove_from_calendar
from sim.kernel.state.calendar_tables import BUCKETS
from sim.kernel.state.events import sift_up
from sim.kernel.state.hooks import state_at
from sim.kernel.state.tables import STATE, annex

TUNING_EVENTS = 1 << 14
"""Events over which their rate is measured."""
MIN_PENDING_EVENTS = 24
"""With fewer, the heaps are faster."""
RATE_TOLERANCE = 1.5
MAX_BUCKET_NUMBER = 2.0**50
"""Keeps the rounding error of time × rate far below the margin between the ring's length and the horizon."""


@kernel(void, STATE)
def move_calendar_to_heaps(S):
    while S.calendar.first:
        entry = annex(S).calendar_entry[S.calendar.first]
        remove_from_calendar(S, S.calendar.first)
        if entry.slot < 0:
            S.armed_length += 1
            sift_heap_entry(S, S.armed_length - 1, entry.bits, entry.order, -1 - entry.slot)
        else:
            S.heap_length += 1
            sift_up(S, S.heap_length - 1, entry.bits, entry.order, entry.slot, entry.generation)


@kernel(void, STATE)
def tune_calendar(S):
    """Aim at one bucket for each event, counting immediate ones too."""
    calendar = S.calendar
    events, elapsed = S.sequence - calendar.tuned_sequence, S.now - calendar.tuned_at
    if events < TUNING_EVENTS or elapsed <= 0.0:
        return
    calendar.tuned_sequence, calendar.tuned_at = S.sequence, S.now
    rate = min(events / elapsed, MAX_BUCKET_NUMBER / max(S.now, 1e6))
    if S.heap_length + S.armed_length + calendar.used < MIN_PENDING_EVENTS:
        rate = 0.0
    if not rate / RATE_TOLERANCE <= calendar.buckets_per_s <= rate * RATE_TOLERANCE:
        move_calendar_to_heaps(S)
        calendar.buckets_per_s = rate
        calendar.horizon = 0.99 * BUCKETS / rate if rate > 0.0 else 0.0


@KERNEL.entry(i8, u8)
def empty_calendar(address):
    """Move all events to the heaps, for Python code that reads or edits those."""
    move_calendar_to_heaps(state_at(address))
    return 0
