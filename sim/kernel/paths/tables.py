"""The record of a run's critical paths, and the labels of their nodes."""

from sim.core.compiled.addresses import make_record_accessor
from sim.core.compiled.histogram import BINS, BINS_PER_OCTAVE
from sim.core.compiled.jit import i8, kernel
from sim.core.compiled.row_types import row
from sim.core.compiled.wasm import table_rows
from sim.kernel.state.codes import OUTCOMES
from sim.kernel.state.tables import CAPACITY
from sim.kernel.state.traces import trace_at

NODES, TOTALS, BUCKETS = table_rows(1 << 22, 16), table_rows(1 << 20, 16), 1 << 13
ENTRIES = table_rows(1 << 20, 8)
KEPT_ITEMS = ENTRIES // 4
KEPT_PATHS, TIME_RANGES = 1 << 8, 1 << 14
BINS_PER_CLASS = BINS_PER_OCTAVE // 4
"""Items are added up by latency class, so that the tail can be told from the rest. A class is at most 25 % wide."""
LATENCY_CLASSES = BINS // BINS_PER_CLASS

UNFINISHED = len(OUTCOMES)
FIRST_CAUSE = UNFINISHED + 1
"""How an item has ended is an outcome, UNFINISHED, or FIRST_CAUSE plus a code of `codes.CAUSES`."""

ENDING_SHIFT, SERVICE_SHIFT, SUBJECT_SHIFT = 6, 12, 32
KIND_MASK = (1 << ENDING_SHIFT) - 1
SERVICE_MASK = (1 << (SUBJECT_SHIFT - SERVICE_SHIFT)) - 1
"""A *label* is one integer with a kind of node, a service and a subject. That of a failure also has an ending."""

NODE = row(
    ("time", "f8"),  # s
    ("label", "i8"),
    ("work", "f8"),  # s: this much of the node's time belongs to `work_label`, as computing does in a CPU burst
    ("work_label", "i8"),
    ("previous", "i4"),  # always a lower row; 0: this is the root, which stands for all earlier time
    ("depth", "i4"),
    ("weight", "f4"),  # the number of requests for which this one stands
    ("moved_to", "i4"),  # during a garbage collection
    ("call", "i4"),  # the number of the call for which it works; 0: the request or the job itself
)
SAMPLER = row(
    ("slice", "i8"),  # of time, to which the counts belong
    ("requests", "i8"),
    ("requests_before", "i8"),  # in the slice before
    ("late_wanted", "i8"),  # further late requests to follow; -1: none has been seen
    ("failed_wanted", "i8"),
    ("share_bound", "f8"),  # no request has a higher probability of being followed,
    ("bound_until", "f8"),  # s, before this time
)
TOTAL = row(
    ("group", "i8"),  # combines the next four fields
    ("stat", "i4"),
    ("users", "i4"),
    ("ending", "i4"),
    ("latency_class", "i4"),
    ("label", "i8"),
    ("amount", "f8"),  # weighted: seconds, or for ITEMS and failures a count
    ("samples", "i8"),
    ("longest", "f8"),  # for ITEMS: the latency of the slowest, in s, and its request
    ("index", "i8"),
    ("calls", "f8"),  # weighted: the calls whose time is in `amount`
    ("last_item", "i8"),  # the last item that has added time, by its number in `added_items`,
    ("last_call", "i4"),  # its call that has done so last,
    ("entry", "i4"),  # and its entry, if it is kept
    ("next", "i4"),  # in its hash bucket
)
ITEM = row(
    ("total", "i4"),  # the row that counts the ITEMS of its group
    ("entries", "i4"),  # they follow those of the item before
    ("index", "i8"),
    ("started", "f8"),  # s
    ("latency", "f8"),  # s
    ("weight", "f8"),  # if all followed items were kept
    ("rank", "f8"),  # it is kept while this is below `kept_share`
)
ENTRY = row(("total", "i4"), ("calls", "i4"), ("seconds", "f8"))
"""The time of one item with the label of a total."""
KEPT_PATH = row(("started", "f8"), ("ended", "f8"), ("node", "i4"), ("stat", "i4"), ("users", "i4"), ("ending", "i4"))
STAT = row(("items", "i4"), ("is_watched", "i4"), ("last_index", "i8"), ("repeats", "i8"))
"""`repeats` counts the consecutive items of the request with the number `last_index`."""

PATHS = row(
    ("slice_s", "f8"),
    ("per_slice", "f8"),  # requests of each flow to follow
    ("least_share", "f8"),  # of the requests to follow
    ("most_share", "f8"),  # falls when the nodes run short
    ("only_index", "i8"),  # follow only the requests with this number, and keep their paths; -1
    ("nodes", "i8"),  # the lengths of the tables
    ("totals", "i8"),
    ("kept_paths", "i8"),
    ("items", "i8"),
    ("entries", "i8"),
    ("time_ranges", "i8"),  # 0: all time counts
    ("most_kept", "i8"),  # items and entries together; from 1 to KEPT_ITEMS
    ("kept_share", "f8"),  # of the followed items
    ("added_items", "i8"),  # so far
    ("calls", "i8"),  # that were numbered so far
    ("collect_at", "i8"),  # the number of nodes at which the garbage is collected
    ("background", SAMPLER),
    ("bucket", "i4", (BUCKETS,)),
    ("time_range", "f8", (TIME_RANGES, 2)),
    ("users", "i8", (CAPACITY["source"] + 1,)),  # the traffic class and region, by 1 + the client group
    ("sampler", SAMPLER, (CAPACITY["edge"],)),
    ("stat", STAT, (CAPACITY["stat"],)),
    ("node", NODE, (NODES,)),
    ("total", TOTAL, (TOTALS,)),
    ("kept_path", KEPT_PATH, (KEPT_PATHS,)),
    ("item", ITEM, (KEPT_ITEMS,)),
    ("entry", ENTRY, (ENTRIES,)),
    ("same_step", "i4", (CAPACITY["step"],)),  # the first instruction that waits for the same thing; 0: unknown
    ("task_call", "i4", (CAPACITY["task"],)),  # the number of the call for which a task works
    ("call_number", "i4", (CAPACITY["call"],)),
    ("awaited_work", "i4", (CAPACITY["task"],)),  # the item in a Go channel for whose reply a task waits
    ("task_failure", "i8", (CAPACITY["task"],)),  # the label of the failure that it would pass on; 0: none
    ("call_failure", "i8", (CAPACITY["call"],)),
    ("message_failure", "i8", (CAPACITY["message"],)),
)
paths_at = make_record_accessor(PATHS)


@kernel()
def paths_of(S):
    return paths_at(trace_at(S.tracing).paths)


@kernel(i8, i8, i8, i8, inline=True)
def make_label(kind, service, subject):
    return kind | ((service + 1) << SERVICE_SHIFT) | (subject << SUBJECT_SHIFT)


@kernel(i8, i8, i8, inline=True)
def with_ending(label, ending):
    return label | (ending << ENDING_SHIFT)


@kernel(i8, i8, i8, inline=True)
def with_kind(label, kind):
    return (label & ~KIND_MASK) | kind
