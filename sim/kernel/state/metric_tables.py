"""Row types for measurements: statistics, recorded requests, load reports and signals to the control plane."""

from sim.core.compiled.row_types import row
from sim.kernel.state.request_tables import (
    OUTCOME_COUNT,
)

STAT = row(
    ("offered", "i8", (2,)),  # each pair holds all requests, then the cohort
    ("good", "i8", (2,)),
    ("flow_total", "f8"),  # s, sum of all successful latencies
    ("shift", "f8"),  # first successful cohort latency; subtracted from the sums for numerical stability
    ("total", "f8"),  # s, cohort, ok
    ("square_total", "f8"),  # s²
    ("minimum", "f8"),
    ("maximum", "f8"),
    ("caller_ended", "i8"),  # servers: the attempts that have ended for their callers, unless they were cancelled
    ("outcome", "i8", (OUTCOME_COUNT, 2)),  # late, so that a success touches only two cache lines
    ("caller_failed", "i8"),  # of `caller_ended`
    ("caller_timeouts", "i8"),  # of `caller_failed`
)

SIGNAL = row(("kind", "i4"), ("task", "i4"), ("generation", "i4"), ("operation", "i4"), ("outcome", "i4"))

RECORD = row(
    ("index", "i8"),
    ("key", "u8"),
    ("priority", "i8"),
    ("intended_s", "f8"),
    ("latency_s", "f8"),
    ("source", "i4"),
    ("edge", "i4"),
    ("outcome", "i4"),
    ("attempts", "i4"),
    ("instance", "i4"),  # that answered, or that the last attempt was sent to; -1
)

REPORT = row(
    ("known", "i4"),  # 1: a server sent this report; 0: no report, and all other fields are 0
    ("present", "i4"),  # requests at the server
    ("waiting", "i4"),  # requests that wait for a worker or the event loop
    ("utilization", "f8"),  # busy cores ÷ cores that it may use, over the last window
    ("rate", "f8"),  # requests per second that it answered in that window
    ("errors", "f8"),  # failed requests per second in that window
    ("service_s", "f8"),  # s, moving average of how long requests take once they are served
    ("latency_s", "f8"),  # s, median latency of recent requests at a similar concurrency; set in
    # probe responses only, otherwise 0
    ("found", "i4"),  # requests already at the server when this task arrived
    ("begun", "f8"),  # s, when a worker took it out of the queue
)
"""A server's load report, indexed by the task row of the response or message that carries it."""

RANGES, RECENT = 8, 15
"""Sizes of the latency history that a server keeps for its load reports: the number of ranges of concurrency, and the
number of recent latencies kept for each range."""

LOAD_STATS = row(
    ("deaths", "i4"),  # crash count of the process when measuring began; -1: it has never run
    ("since", "f8"),  # s, start of the present window
    ("busy", "f8"),  # core-s that it had used by then
    ("answered", "i8"),  # requests since then
    ("failed", "i8"),
    ("utilization", "f8"),  # this and the next three fields are as in REPORT
    ("rate", "f8"),
    ("errors", "f8"),
    ("service_s", "f8"),
    ("count", "i8", (RANGES,)),  # latencies of each range so far
    ("latency_s", "f8", (RANGES * RECENT,)),
)
"""An instance's own load measurements, indexed by instance row."""
