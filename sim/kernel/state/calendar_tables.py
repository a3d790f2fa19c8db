"""Row types of the calendar queue (`sim.kernel.state.calendar`)."""

from sim.core.compiled.row_types import row, time_ordered_row_type

BUCKETS, ENTRIES = 1 << 17, 1 << 16

CALENDAR = row(
    ("first", "i8"),  # entry of the earliest event; 0: it is empty
    ("horizon", "f8"),  # s that the buckets cover; 0: the calendar is not in use
    ("buckets_per_s", "f8"),
    ("used", "i8"),  # entries
    ("free", "i8"),  # the first entry that was given back, linked by `next`; 0: none
    ("tuned_at", "f8"),  # s
    ("tuned_sequence", "i8"),  # `S.sequence` at that time
)

CALENDAR_ENTRY = time_ordered_row_type(
    ("slot", "i4"),  # the row that the event is about; -1 - row for an entry that belongs to the heap `armed`
    ("generation", "i4"),
    ("bucket", "i4"),
    ("next", "u2"),  # each bucket is a sorted circular list
    ("previous", "u2"),
)

CALENDAR_TABLES = {
    "calendar_entry": (CALENDAR_ENTRY, ENTRIES),
    "calendar_head": ("u2", BUCKETS),  # earliest entry of each occupied bucket
    "calendar_bits": ("i8", BUCKETS >> 6),  # a bit for each occupied bucket
    "calendar_summary": ("i8", BUCKETS >> 12),  # a bit for each of those words that may be nonzero
}
