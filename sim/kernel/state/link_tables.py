"""Row types and operations of the model of bandwidth (`sim.kernel.links`)."""

from sim.core.compiled.row_types import row

MAX_TRANSFERS = 100_000
"""The number of concurrent transfers at which a run stops."""
TIMER_STACK = 64

SEND, START_STREAM, ABORT, REVIEW, SET_CAPACITY, READ_GAUGES, APPEND = range(32, 39)
RESERVE, FIND_WAIT, GIVE_BACK = range(39, 42)
STREAM_UPLOAD, STREAM_DOWNLOAD, HOLD_REQUEST, HOLD_RESPONSE = range(42, 46)
"""Operations of the unit; `sim.kernel.links.entry` describes them."""

AS_PACKETS, AS_TRANSFER, AFTER_DEPARTURE = range(3)
"""How a large message in a TCP backlog goes on: its window is sent as packets; it has become a transfer; or it waits
until a packet of its connection has left the buffers."""

WAITED, TRANSFERRED, INTERRUPTED = range(3)
"""What has happened to a packet before its departure: it has waited in buffers; its transfer is complete; or its
transfer has lost its path."""

CONTROL_PLANE = -1
"""The owner of the messages of daemons. Other owners are call edges, and below this value, services."""

NETWORK = row(
    ("has_transfers", "i8"),  # 1: some path is shared fairly, or limits the rate or the window of a message
    ("is_full", "i8"),  # 1: there was no room for a transfer
    ("fixed_resources", "i8"),  # links and interfaces; later rows are the windows of connections
    ("first_dirty", "i8"),  # 1 + the first resource whose load has changed; 0: none
    ("last_dirty", "i8"),
    ("usages", "i8"),  # used rows, after the first
    ("last_body", "i8"),  # the row that was claimed last
    ("timers", "i8"),  # used entries of `timer_s`
    ("timer_s", "f8", (TIMER_STACK,)),  # the times of the pending timer events, the earliest last
)

PATH = row(
    ("length", "i8"),  # used entries of `path_resource`
    ("is_broken", "i8"),  # 1: it has no route, or a link on it is down
    ("capacity", "f8"),  # bytes/s of its slowest fairly shared resource; inf
    ("byte_s", "f8"),  # s per byte, summed over its fairly shared resources
    ("first_come_byte_s", "f8"),  # likewise over its `first_come` links
    ("latency_s", "f8"),  # mean
    ("survival", "f8"),  # the probability that a segment is not lost
)
"""The path that `sim.kernel.transport.routes.trace_path` has found last."""

RESOURCE = row(
    ("next", "i4"),  # free list
    ("station", "i4"),  # instance row of its gauges; -1: it is the window of a connection
    ("is_first_come", "i4"),  # 1: its station queues the packets, and this row only counts their bytes
    ("count", "i4"),  # transfers
    ("first", "i4"),  # their crossings
    ("last", "i4"),
    ("next_dirty", "i4"),  # 1 + the next resource; 0: none
    ("is_dirty", "i4"),
    ("is_passive", "i4"),  # 1: it only measures its bytes, because all of them cross a trunk that is no faster
    ("opposite", "i4"),  # 1 + the resource of the other direction; 0: none
    ("yielded", "f8"),  # the share of its capacity that its transfers leave to its backlog for now
    ("packet_bytes", "f8"),  # the moving average of what each message adds to its backlog
    ("capacity", "f8"),  # bytes/s
    ("level", "f8"),  # bytes/s, the rate of the transfers that it limits; inf: it limits none
    ("load", "f8"),  # bytes/s, the sum of the rates of its transfers
    ("buffer", "f8"),  # bytes
    ("backlog", "f8"),  # bytes that it has accepted and not yet sent, at the time `settled`
    ("settled", "f8"),  # s
    ("busy_area", "f8"),  # s at full capacity
    ("present_area", "f8"),  # message-s
    ("waiting", "f8"),  # the transfers that it limits, less the share of its capacity that they have
    ("waiting_area", "f8"),  # message-s, with the waits in its buffer
    ("standing", "f8"),  # bytes that the transfers which it limits keep in its buffer at most
    ("limits_since", "f8"),  # s
    ("limits_until", "f8"),  # s, when these transfers would all be complete
)
"""One direction of a link or of a network interface."""

TRANSFER = row(
    ("next", "i4"),  # free list
    ("packet", "i4"),
    ("crossings", "i4"),  # the first
    ("position", "i4"),  # in `transfer_heap`
    ("path", "i4"),  # its row in `path_window`; -1: none
    ("is_warm", "i4"),  # 1: its connection has sent before, and so has had the losses of its path
    ("sender_deaths", "i4"),  # of the sending process at its start
    ("limit_kind", "i4"),  # what sets `limit`: a kind of `path_codes`
    ("window_kind", "i4"),  # likewise, what sets its window after slow start
    ("rate", "f8"),  # bytes/s
    ("limit", "f8"),  # bytes/s that its window and its caller allow
    ("left", "f8"),  # bytes, at the time `updated`
    ("updated", "f8"),  # s
    ("due", "f8"),  # s, the earliest of the next three, and of when a body has `buffered` bytes left
    ("ends", "f8"),
    ("grows", "f8"),  # s, the end of this round of slow start; inf
    ("expires", "f8"),
    ("size", "f8"),  # bytes
    ("charged", "f8"),  # bytes that have been charged to its owner
    (
        "burst",
        "f8",
    ),  # bytes that it sends at once, because its connection or path had such a window; 0: it is past them
    ("window", "f8"),  # bytes, in slow start
    ("max_window", "f8"),  # bytes
    ("loss", "f8"),  # of a segment on its path
    ("round_trip", "f8"),  # s; 0: no window limits it
    ("capacity", "f8"),  # bytes/s of its slowest resource
    ("forwarding", "f8"),  # s that its last segment takes at the other resources
    ("earliest", "f8"),  # s, when its first window will have passed the buffers
    ("unshared_end", "f8"),  # s, when `timed` bytes would be through, had only the buffers delayed it; 0: they did not
    ("timed", "f8"),  # bytes
)

PATH_WINDOW = row(
    ("key", "u8"),  # hash of its sender and receiver; 0: the row was never used
    ("transfers", "i8"),  # in progress
    ("window", "f8"),  # bytes; 0: the initial window
    ("last_sent", "f8"),  # s
    ("timeout_s", "f8"),  # the idle time after which it loses its window
)
"""The congestion window of a path without connections (`sim.kernel.links.windows`)."""

CROSSING = row(
    ("transfer", "i4"),
    ("resource", "i4"),
    ("next", "i4"),  # of the resource; free list
    ("previous", "i4"),
    ("sibling", "i4"),  # the next of the transfer
    ("usage", "i4"),
)
"""The use of one resource by one transfer."""

USAGE = row(
    ("resource", "i4"),
    ("owner", "i4"),
    ("next", "i4"),  # in its hash bucket; 0: none
    ("messages", "i8"),
    ("bytes", "f8"),
    ("first_s", "f8"),
    ("last_s", "f8"),
)
"""What one owner has sent through one resource in the measured time."""

ENVELOPE = row(
    ("sender_instance", "i4"),  # -1: none
    ("receiver_instance", "i4"),
    ("owner", "i4"),
    ("transfer", "i4"),  # 1 + its row; 0: none
    ("stage", "i4"),  # WAITED …
    ("is_stream", "i4"),  # 1: it has left the backlog of a TCP connection for its transfer, and returns there
    ("has_first_come", "i4"),  # 1: there is a `first_come` link on its path, for which it keeps its whole size
    ("event", "i4"),  # of a parcel: the kind of event that its arrival schedules, SIGNAL or NO_EVENT
    ("slot", "i4"),
    ("generation", "i4"),
    ("first_record", "i4"),  # of a parcel: the first message of the producer's batch that it carries
    ("records", "i4"),  # of that batch; 0: it carries none whose paths need to know
    ("max_rate", "f8"),  # bytes/s; inf
    ("delay", "f8"),  # of a parcel: s from its transmission to its event
    ("expires", "f8"),  # s, when its transfer is given up; inf
)
"""What the model of bandwidth needs to know about a packet, by packet row."""
NO_EVENT, SIGNAL = -1, -2

PEER_STREAM = row(
    ("is_busy", "i4"),  # 1: one of its messages is a transfer
    ("first", "i4"),  # 1 + the first packet that waits behind it; 0: none
    ("last", "i4"),
)
"""The connection from one member of a replica group to another, by the row of that peer."""

EDGE_MESSAGES = row(
    ("max_rate", "f8"),  # bytes/s; 0: unlimited
    ("proxy_buffer", "f8"),  # bytes that its caller, a proxy, reads ahead of a slow receiver; 0: unlimited
    ("request_sizes", "i4"),  # 1 + a distribution; 0: the size is fixed
    ("response_sizes", "i4"),
    ("is_unbuffered", "i4"),  # 1: its handler transfers all but the first window of each message
    ("is_forwarded", "i4"),  # 1: its caller is a proxy, which passes the sizes of its messages on
    ("streams_uploads", "i4"),  # 1: its callee is a proxy that forwards a request while it receives it
    ("has_first_byte_timeout", "i4"),  # 1: its `timeout` ends when its caller, a proxy, begins to stream the response
    ("has_window", "i4"),  # 1: its callee has messages beyond the first window, so that its paths need their windows
    ("resends", "i4"),  # 1: a request that reaches a dead host is sent again (`sim.kernel.rpc.resends`)
)

BODY = row(
    ("task", "i4"),  # 1 + the row of the attempt; 0: none yet
    ("generation", "i4"),  # of the attempt; the row is stale if that differs
    ("packet", "i4"),  # 1 + its row; 0: it has arrived, or was given up
    ("kind", "i4"),  # codes.REQUEST or codes.RESPONSE
    ("waiter", "i4"),  # the attempt that waits for it; -1
    ("waiter_generation", "i4"),
    ("waiter_state", "i4"),
    ("event", "i4"),  # the kind of event with which the waiter goes on
    ("delay", "f8"),  # s from its arrival to that event
    ("bytes", "f8"),
    ("buffered", "f8"),  # bytes left to send at which an upload stalls, or a download wakes its waiter; 0: none
    ("uploaded", "f8"),  # s, when the body of the attempt's request has arrived; -inf
)
"""The part of a message that a proxy streams (`sim.kernel.links.proxies`)."""

DISK_JOB = row(
    ("blocks", "i8"),  # that follow the current one
    ("block_work", "f8"),  # s of each
    ("latency", "f8"),  # s after the last one, in which the disk is free for others
)
"""The rest of an operation on a disk, by the row of its I/O job."""
