"""Row types of the fast path for messages on healthy paths (`sim.kernel.transport.fast_path`)."""

from sim.core.compiled.row_types import row

MAX_PIECES = 64
"""The most packets that one plan stands for: about 740 kB with the default segment."""

PLAN = row(
    ("pieces", "i4"),  # the packets that it stands for
    ("is_random", "i4"),  # 1: each of them draws its own latencies
    ("latency_s", "f8"),  # of its route, the mean
    ("ack_latency_s", "f8"),  # of the way back
    ("buffer_s", "f8"),  # that its first byte waits behind other messages
    ("byte_s", "f8"),  # s per byte at the slowest resource of its path; 0: there is none
    ("forwarding_byte_s", "f8"),  # s per byte of one segment at the other resources
    ("own_bytes", "f8"),  # the sum, over its pieces, of its bytes in the buffer when that piece has joined them
    ("window", "f8"),  # segments, when it is sent
    ("final_window", "f8"),  # segments, after its last acknowledgement
    ("last_sent", "f8"),  # s, when the window lets its last piece go
    ("last_departs", "f8"),  # s, when that has passed the resources
    ("earlier_arrive", "f8"),  # s, when all other pieces have arrived
    ("arrives", "f8"),  # s, when it is delivered
    ("acked", "f8"),  # s, when all pieces are acknowledged
    ("round_trip_s", "f8"),  # the mean of its pieces; with random latencies, that of the last to be acknowledged
)
"""The times that the packet model would give a message, by the row of the packet that holds it."""

PIECE = row(
    ("bytes", "f8"),
    ("sent", "f8"),  # s
    ("departs", "f8"),  # s, when it has passed the resources of its path
    ("arrives", "f8"),  # s
    ("acked", "f8"),  # s
    ("window", "f8"),  # segments, after its acknowledgement
    ("acked_at_rank", "i8"),  # row n has the piece whose acknowledgement is the n-th to arrive
)
"""One of the packets into which TCP would split the message that was timed last."""
