"""The tables of one store. Row numbers refer to the table named; -1 is none."""

from typing import Any

from sim.core.compiled.addresses import make_array_accessor, make_record_accessor
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.state.codes import DATA, LATE, NONE, OK, TICK
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import allocate_row, signal_operation_ended
from sim.kernel.state.tables import ROWS, STATE

READ, WRITE = range(2)
OPERATION_NAMES = "read", "write"
FIRST_READ, SECOND_READ, WRITING, HINTING, OVER = range(5)
"""The phases of a request. Read repair is a read's phase WRITING; HINTING is the delivery of a hint."""
SUCCEEDED, UNAVAILABLE, TIMED_OUT, THROTTLED = range(4)
ARRIVAL, DELIVERY, RETRANSMISSION, SPECULATION, EXPIRY, HINT_RETRY = range(6)
"""Events: a message reaches a machine, reaches a process that was paused, or is sent again; three kinds of timer."""
KIND_BITS = 3
LATENCY_SAMPLES = 1000
"""The number of recent reads from which the percentile for speculation is computed."""

LIST = row(("head", "i4"), ("tail", "i4"))
LINKS = ("next", "i4"), ("previous", "i4")

STAGE = row(
    ("pending", LIST),  # requests that the server coordinates, by expiry
    ("timer_s", "f8"),  # when their timer is due; 0: it is not set
    ("waiting", LIST),  # messages that its replica has queued
    ("running", LIST),  # messages that its replica works on
    ("running_count", "i8"),
)
"""The reads, or the writes, of one server."""

SERVER = row(
    ("instance", "i4"),
    ("node", "i4"),
    ("region", "i4"),
    ("zone", "i4"),
    ("token", "u8"),  # random key of its position in each partition's order of servers
    ("stage", STAGE, (2,)),
    ("percentile_s", "f8"),
    ("percentile_due_s", "f8"),
    ("reads", "i8"),  # latencies recorded since it started
    ("latencies_s", "f8", (LATENCY_SAMPLES,)),  # a ring buffer
)
"""The data servers come first, and then any dedicated coordinators."""

PEER = row(
    ("distance", "i4"),  # 0: the same server, 1: the same zone, 2: the same region, REMOTE
    ("is_down", "i4"),
    ("down_since_s", "f8"),
    ("hints", LIST),
    ("retry_s", "f8"),  # when the hints are next sent; 0: no timer is set
    ("unanswered", "i4"),  # hints of the current batch
    ("has_failed", "i4"),  # 1: a hint of that batch has failed
)
"""What one server knows about one data server."""
REMOTE = 3

REQUEST = row(
    *LINKS,
    ("coordinator", "i4"),
    ("operation", "i4"),
    ("phase", "i4"),
    ("task", "i4"),
    ("generation", "i4"),  # of that task
    ("hint", "i4"),  # that it delivers
    ("row", "i4"),
    ("messages", "i4"),  # the last one, linked by `sibling`
    ("needed", "i4"),  # responses that its phase still needs
    ("unanswered", "i4"),  # messages of all phases
    ("is_pending", "i4"),  # 1: it is in its coordinator's list
    ("references", "i4"),  # from that list, from messages under way and from the speculation timer
    ("owner", "i4"),  # to which its bytes are charged; only set if something has a bandwidth
    ("spare", "i4"),  # position of the replica that a speculative read asks
    ("key", "u8"),  # of its random draws
    ("version", "i8"),  # that it writes, or the newest that it has read
    ("acknowledged", "i8"),  # the row's acknowledged version when it began
    ("own_version", "i8"),  # that the same user request had written by then
    ("begun_s", "f8"),
    ("expires_s", "f8"),
    ("value_bytes", "f8"),  # of the row that it writes or reads; only set if something has a bandwidth
)

MESSAGE = row(
    *LINKS,
    ("sibling", "i4"),
    ("request", "i4"),
    ("phase", "i4"),  # in which it was sent
    ("position", "i4"),  # of its replica among those of the row
    ("server", "i4"),  # of that replica
    ("is_response", "i4"),
    ("is_answered", "i4"),  # 1: the coordinator has its response
    ("crashes", "i4"),  # of its receiver when it arrived
    ("key", "u8"),
    ("version", "i8"),  # in the response; -1: the replica has failed
    ("sent_s", "f8"),
    ("backoff_s", "f8"),
)
"""A message to a replica, and then its response."""

ROW = row(
    ("key", "u8"),
    ("acknowledged", "i8"),  # newest acknowledged version; only the count of stale reads uses it
    ("next", "i4"),  # in the same hash bucket
    ("partition", "i4"),  # -1: the row is free
    ("references", "i4"),  # from requests
    ("hints", "i4"),  # the first one, linked by `sibling`
)

HINT = row(*LINKS, ("sibling", "i4"), ("row", "i4"), ("position", "i4"), ("peer", "i4"), ("version", "i8"))

TOKEN_BUCKET = row(("used", "f8"), ("counted_s", "f8"))

OPERATION = row(
    ("needed", "i4"),  # responses
    ("max_distance", "i4"),  # of the replicas that count
    ("edge", "i8"),  # of a replica's work
    ("timeout_s", "f8"),
    ("rate_per_s", "f8"),  # of a partition; 0: unlimited
    ("burst", "f8"),  # tokens
)

ARRAYS: dict[str, Any] = {
    "server": SERVER,
    "peer": PEER,  # by server and data server
    "placement": "int32",  # server by partition and position; -1: not yet chosen
    "token_bucket": TOKEN_BUCKET,  # by partition and operation
    "request": REQUEST,
    "message": MESSAGE,
    "hint": HINT,
    "row": ROW,
    "version": "int64",  # by row and position
    "hash_bucket": "int32",  # first row
    "rank": "int64",  # by position, of the replicas of the request that is being started
}
GROWING = ("request", "message", "hint", "row")
"""The tables that are enlarged when fewer than `spare_rows` are free."""
ARRAY = row(("address", "u8"), ("capacity", "i8"), ("rows", ROWS))

STORE = row(
    *((name, ARRAY) for name in ARRAYS),
    ("operation", OPERATION, (2,)),
    ("results", "i8", (4,)),  # measured requests by SUCCEEDED …
    ("number", "i8"),  # in `sim.kernel.rpc.versions`
    ("first_member", "i8"),  # kernel's replica row of server 0; the row before it stands for the network
    ("first_coordinator", "i8"),
    ("data_servers", "i8"),
    ("partitions", "i8"),
    ("factor", "i8"),  # replicas of a key in each region
    ("replicas", "i8"),  # in all regions
    ("concurrency", "i8"),
    ("first_reads", "i8"),  # replicas that a read asks at once
    ("reads_digests", "i8"),  # 1: all first responses but one are digests
    ("repairs", "i8"),
    ("speculation_s", "f8"),  # delay; negative: minus a quantile of the latency; inf: never
    ("hint_window_s", "f8"),
    ("resend_s", "f8"),
    ("resend_max_s", "f8"),
    ("message_bytes", "f8"),
    ("key", "u8"),  # of the random draws of hints
    ("timestamp", "i8"),  # of the last write
    ("jobs", "i8"),  # reads and writes that replicas have started
    ("pinned_row", "i8"),  # the result of the last `entry.PIN_ROW`
    ("spare_rows", "i8"),  # more than one event can take
    ("growth_signal", "i8"),  # operation number by which Python is asked for larger tables; -1: it has been asked
)
store_at = make_record_accessor(STORE)


def _accessor(name: str) -> Any:
    array_at = make_array_accessor(ARRAYS[name])

    @kernel()
    def array_of(store):
        return array_at(store[name].address, store[name].capacity)

    return array_of


servers, peers, placements, token_buckets, requests, messages, hints, rows, versions, hash_buckets, ranks = map(
    _accessor, ARRAYS
)


@kernel()
def allocate(S, store, array, table):
    """Return a free row. If few are left, the kernel stops after this event so that Python can enlarge the table."""
    if array.rows.used + store.spare_rows >= array.capacity and store.growth_signal != NONE:
        signal_operation_ended(S, store.growth_signal, OK)
        store.growth_signal = NONE
    return allocate_row(array.rows, table)


@kernel(void, STATE, STORE, f8, i8, i8, i8, inline=True)
def schedule_event(S, store, time_s, server, kind, subject):
    """Schedule an event, which waits while `server` is paused. Events of the network have the server -1."""
    priority = LATE if kind == EXPIRY else DATA
    schedule(S, max(time_s, S.now), priority, TICK, store.first_member + server, subject << KIND_BITS | kind)
