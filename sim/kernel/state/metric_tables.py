"""Row types for measurements: statistics, recorded requests, load reports and signals to the control plane."""

from __future__ import annotations

from sim.core.compiled.row_types import row
from sim.kernel.state.request_tables import (
    OUTCOME_COUNT,
)

STAT = row(
    ("offered", "i8", (2,)),  # all, and of the cohort; so everywhere here
    ("good", "i8", (2,)),
    ("flow_total", "f8"),  # s, all ok latencies
    ("shift", "f8"),  # first ok latency of the cohort: sums are of differences to it (no cancellation)
    ("total", "f8"),  # s, cohort, ok
    ("square_total", "f8"),  # s²
    ("outcome", "i8", (OUTCOME_COUNT, 2)),
    ("minimum", "f8"),
    ("maximum", "f8"),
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
    ("known", "i4"),  # 1: a server said this; 0: it said nothing, and all else is 0
    ("present", "i4"),  # requests at the server
    ("waiting", "i4"),  # those of them that wait for a worker, or for the event loop
    ("utilization", "f8"),  # busy cores ÷ cores that it may use, over the last window
    ("rate", "f8"),  # requests per second that it answered in that window
    ("errors", "f8"),  # those of them that failed
    ("service_s", "f8"),  # s, moving average of how long requests take once they are served
    ("latency_s", "f8"),  # s, median of recent requests that found about as many others there as there are now; of
    # answers to probes only, else 0
    ("found", "i4"),  # of a task: requests at its server when it came
    ("begun", "f8"),  # s, when a worker took it out of the queue
)
"""What a server says about itself. The row is that of the task whose answer, or of the message, that carries it."""

RANGES, RECENT = 8, 15
"""Of a server's recent latencies: so many for each range of the number of requests that were there before."""

VITALS = row(
    ("deaths", "i4"),  # of the process, when all this began; -1: it has never run
    ("since", "f8"),  # s, start of the present window
    ("busy", "f8"),  # core-s that it had used by then
    ("answered", "i8"),  # requests since then
    ("failed", "i8"),
    ("utilization", "f8"),  # of the last window, as in REPORT; so the next three
    ("rate", "f8"),
    ("errors", "f8"),
    ("service_s", "f8"),
    ("count", "i8", (RANGES,)),  # latencies of each range so far
    ("latency_s", "f8", (RANGES * RECENT,)),
)
"""What an instance knows about itself; its row is the instance's."""
