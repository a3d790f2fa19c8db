"""Row types for flows, for the tasks that run jobs, and for the batches that these tasks form."""

from sim.core.compiled.row_types import row

FLOW_COUNTERS = (
    "started",  # items whose work has begun at least once
    "batches",
    "batched",  # items in these batches
    "killed",  # items that were in the hands of a process when it died
    "lost_jobs",  # those of them that no queue has any more
    "redelivered",  # deliveries after the first, other than delayed retries
    "retried",  # delayed retries
    "expired",  # visibility or acknowledgement timeouts
    "dead_lettered",
    "duplicates",  # successful runs for an item that had been handled, or given up, before
    "reads",  # of a store whose versions are checked
    "stale_reads",
)
"""What a flow counts besides its outcomes. All counts cover the measured items."""

FLOW = row(
    ("pool_meter", "i4"),  # of the edge's connection pool (`sim.kernel.metrics.meters`)
    ("limit_meter", "i4"),  # of its client-side limit
    ("counted_at", "i4"),  # for the edge of a delivery or of an outbox: the edge that counts its flow; -1
    ("first_collector", "i4"),  # for the edge of a delivery: the collectors of its batches, by instance and lane; -1
    ("lanes", "i4"),  # collectors in each instance
    ("position", "i4"),  # among the flows that are measured by period
    ("wait_total", "f8"),  # s, from the handover of items until their work first began
    ("wait_max", "f8"),  # s
    *((name, "i8") for name in FLOW_COUNTERS),
)
"""The counters of a flow, indexed by edge. A flow of requests has the edge from its traffic class. A flow of jobs has
an edge that carries no calls; its stat row holds the outcomes and latencies."""

DELIVERY_CALL = row(
    ("consumer", "i4"),
    ("lane", "i4"),  # which of an instance's independent consumers has it
)
"""Indexed by the row of a call that delivers a message."""

REPEAT = row(
    ("is_waiting", "i4"),
    ("child", "i4"),  # the first one
    ("before", "i4"),  # the previous sibling, or else the parent
    ("after", "i4"),
)
"""A node in the heap of `sim.kernel.messaging.repeats`, indexed by message."""

JOB = row(
    ("flow", "i4"),  # edge that counts it; -1: no channel has accepted it yet
    ("origin", "i4"),  # of a work item in a channel; -1
    ("has_worker", "i4"),  # of a work item: 0 while another one works for its batch
    ("next", "i4"),  # the next task in its collector, or in its batch
    ("collector", "i4"),
    ("batch", "i4"),  # of the task that runs a batch: the origin of the work that the batch hands on; -1
    ("sent", "f8"),  # s, when the request that caused it began
    ("since", "f8"),  # s, when a channel accepted it; -1 once its work has begun
    ("joined", "f8"),  # s, when it entered its collector
)
"""Indexed by the row of a task that is a work item of a channel, or that takes a message into a batch."""

COLLECTOR = row(
    ("size", "i4"),
    ("most_running", "i4"),  # batches at a time; 0: as many as there are workers
    ("running", "i4"),
    ("count", "i4"),  # tasks that wait
    ("head", "i4"),
    ("tail", "i4"),
    ("timer", "i4"),  # the task that wakes when the oldest one has waited long enough; -1
    ("is_due", "i4"),  # 1: that time has passed
    ("deaths", "i4"),  # 1 + the crash count of the process to which this state belongs
    ("wait", "f8"),  # s
)
"""The items that wait for the next batch of one consumer, or of one instance's channel workers."""

REQUEST_START = row(
    ("tag", "i8"),  # identifies the traffic source and the request
    ("started", "f8"),  # s
    ("next", "i4"),  # next row of the same hash bucket; 0: none
)
"""When a completed request began. Row 0 of the table stays empty."""

FIRST_BATCH_INDEX = 1 << 40
"""The steps of a batch work for several requests. They get a request number of their own, from this one upwards."""
