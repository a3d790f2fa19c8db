"""A calendar queue for the near future of large systems: it adds and removes an event in constant time.

Time is divided into a ring of buckets, most of which hold one event or none. The calendar may refuse any event, which
then goes to a heap. The main loop takes the earliest event of all queues, so no result depends on where an event waits.
"""

import numpy as np

from sim.core.compiled.addresses import trailing_zeros
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.calendar_tables import BUCKETS, ENTRIES
from sim.kernel.state.tables import STATE, annex

WORDS = BUCKETS >> 6
MAX_SEARCH_STEPS = 8
"""An event is refused if more than this many of its bucket come after it."""


@kernel()
def precedes(bits, order, entry):
    return (bits < entry.bits) | ((bits == entry.bits) & (order < entry.order))


@kernel(i8, STATE, f8, i8, i8, i8)
def add_to_calendar(S, time, order, slot, generation):
    """Add an event that lies within the horizon, and return its entry, or 0 if it is refused."""
    calendar, tables = S.calendar, annex(S)
    entries, bits = tables.calendar_entry, np.float64(time).view(np.int64)
    row = calendar.free if calendar.free else calendar.used + 1
    if row == ENTRIES:
        return 0
    bucket = int(time * calendar.buckets_per_s) & (BUCKETS - 1)
    entry, word = entries[row], tables.calendar_bits[bucket >> 6]
    next_free = entry.next
    if word >> (bucket & 63) & 1:
        head = tables.calendar_head[bucket]
        before = entries[head].previous
        if precedes(bits, order, entries[head]):
            tables.calendar_head[bucket] = row
        else:
            steps = 0
            while precedes(bits, order, entries[before]):
                before, steps = entries[before].previous, steps + 1
                if steps > MAX_SEARCH_STEPS:
                    return 0
        after = entries[before].next
        entry.previous, entry.next = before, after
        entries[before].next = entries[after].previous = row
    else:
        tables.calendar_bits[bucket >> 6] = word | np.int64(1) << (bucket & 63)
        tables.calendar_summary[bucket >> 12] |= np.int64(1) << (bucket >> 6 & 63)
        tables.calendar_head[bucket] = entry.next = entry.previous = row
    entry.bits, entry.order, entry.slot, entry.generation, entry.bucket = bits, order, slot, generation, bucket
    calendar.free = next_free
    calendar.used += 1
    if calendar.first == 0 or precedes(bits, order, entries[calendar.first]):
        calendar.first = row
    return row


@kernel(i8, STATE, i8)
def first_bucket_after_word(S, word):
    """Return the first occupied bucket after those of one word of the bitmap. There must be one."""
    tables = annex(S)
    while True:
        word = (word + 1) & (WORDS - 1)
        if tables.calendar_bits[word]:
            return (word << 6) + trailing_zeros(tables.calendar_bits[word])
        tables.calendar_summary[word >> 6] &= ~(np.int64(1) << (word & 63))
        later = tables.calendar_summary[word >> 6] >> (word & 63)
        word = word + trailing_zeros(later) - 1 if later else word | 63


@kernel(void, STATE, i8, inline=True)
def remove_from_calendar(S, row):
    calendar, tables = S.calendar, annex(S)
    entries = tables.calendar_entry
    entry = entries[row]
    bucket, before, after = entry.bucket, entry.previous, entry.next
    entries[before].next, entries[after].previous = after, before
    word = tables.calendar_bits[bucket >> 6] ^ np.int64(after == row) << (bucket & 63)
    tables.calendar_bits[bucket >> 6] = word
    entry.next, calendar.free = calendar.free, row
    calendar.used -= 1
    if row != calendar.first:
        if after != row and tables.calendar_head[bucket] == row:
            tables.calendar_head[bucket] = after
    elif calendar.used == 0:
        calendar.first = 0
    else:
        tables.calendar_head[bucket] = after
        later = word >> (bucket & 63)
        following = bucket + trailing_zeros(later) if later else first_bucket_after_word(S, bucket >> 6)
        calendar.first = tables.calendar_head[following]
