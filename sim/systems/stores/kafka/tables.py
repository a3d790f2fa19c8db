"""State of a Kafka cluster and its clients, as one record that compiled code accesses by address.

Times are in seconds. A row number of -1 means none. A row's `stamp` is incremented to invalidate its pending events.
"""

from sim.core.compiled.addresses import make_record_accessor
from sim.core.compiled.row_types import row
from sim.kernel.state.tables import ATTEMPTS, CAPACITY, SOURCES

(
    LINGERED,  # producer connection (see `CONNECTION`)
    BACKED_OFF,  # producer connection
    TIME_UP,  # producer connection
    ROOM,  # a topic's first producer connection: a blocked send may continue or time out
    ARRIVED,  # batch, at its leader
    SAVED,  # batch
    WRITTEN,  # batch
    COMMITTED,  # batch
    ANSWERED,  # batch, at its producer
    RECEIVED,  # replica
    COPIED,  # replica
    STORED,  # replica
    FETCHED,  # replica, at its leader
    FENCED,  # broker
    FLUSHING,  # broker
    FLUSHED,  # broker
    CARRIED,  # unused
    VOTED,  # no row: a controller election has finished
    CHECKED,  # no row: check for lagging replicas
    CLEANED,  # no row: delete expired segments
    BALANCED,  # no row: restore the preferred leaders
    POLLED,  # member
    SUPPLIED,  # member
    RESUMED,  # member
    OVERDUE,  # member
    TOLD,  # member
    EXPIRED,  # member
    GATHERED,  # group
    MARKED,  # join
) = range(29)
"""Kinds of timer and I/O completion events. Each comment names the table of the event's row."""

LOST, ELECTED, SHRUNK, GROWN, REBALANCING, REBALANCED, SILENT, SLOW, LEFT = range(9)
"""Codes of the Kafka events that are written to the run's event log."""

BROKER = row(
    ("instance", "i4"),
    ("deaths", "i4"),  # process crashes handled so far
    ("host_deaths", "i4"),
    ("in_touch", "i4"),  # 1: it runs, is registered, and reaches the active controller
    ("unregistered", "i4"),  # 1: it has died, and the session of its last process has not expired yet
    ("leaving", "i4"),  # 1: it has asked for a controlled shutdown
    ("crashed", "i4"),  # 1: its last process crashed, and the controller does not know yet
    ("fenced", "i4"),
    ("timed", "i4"),  # 1: a timer for the expiry of its session is pending
    ("stamp", "i4"),
)

TOPIC = row(
    ("first_partition", "i4"),
    ("partitions", "i4"),
    ("first_group", "i4"),
    ("groups", "i4"),
    ("min_insync", "i4"),
    ("unclean", "i4"),
    ("acks", "i4"),
    ("idempotent", "i4"),
    ("sticky", "i4"),
    ("batch_records", "i4"),
    ("most_flying", "i4"),  # maximum batches in flight per connection; with acks 0, maximum records
    ("most_batches", "i4"),  # maximum batches in a producer's buffer
    ("retries", "i8"),
    ("segment_records", "i8"),
    ("segment", "f8"),
    ("max_block", "f8"),
    ("bytes", "f8"),  # size of one record
    ("linger", "f8"),
    ("request_timeout", "f8"),
    ("delivery_timeout", "f8"),
    ("retention", "f8"),
)

PARTITION = row(
    ("topic", "i4"),
    ("first_replica", "i4"),  # the preferred leader
    ("replicas", "i4"),
    ("in_sync", "i4"),  # number of in-sync replicas
    ("leader", "i4"),  # replica that the controller has elected
    ("serving", "i4"),  # replica that last became leader; its log is authoritative
    ("first", "i4"),  # head of the list of batches that wait for the high watermark
    ("last", "i4"),
    ("deserted", "i4"),  # 1 (since 4.1): the last in-sync replica was fenced and is only the last known leader
    ("end", "i8"),  # log end offset
    ("high", "i8"),  # high watermark
    ("segment", "i8"),  # offset at which the newest log segment begins
    ("rolled", "f8"),  # time at which the newest log segment was started
)

PARKED, COPYING, STALLED = range(3)
REPLICA = row(
    ("partition", "i4"),
    ("broker", "i4"),
    ("in_sync", "i4"),
    ("eligible", "i4"),  # 1: out of sync, but has all records below the high watermark
    ("leads", "i4"),  # 1: it believes that it is the leader
    ("state", "i4"),  # state of its fetch: PARKED at the leader, COPYING or STALLED
    ("stamp", "i4"),
    ("end", "i8"),  # end offset of its log
    ("flushed", "i8"),  # end offset on its disk
    ("known", "i8"),  # end offset as known to its leader
    ("coming", "i8"),  # end offset including the records in transit
    ("left", "i8"),  # records of the current transfer that are not stored yet
    ("piece", "i8"),  # records in the current fetch
    ("answered", "f8"),  # time at which the current transfer started
    ("caught_up", "f8"),  # last time at which it is known to have been caught up
)

PRODUCER = row(
    ("instance", "i4"),  # -1: a source
    ("place", "i4"),
    ("deaths", "i4"),
    ("first", "i4"),  # head of the list of its connections that have a lingering batch
    ("last", "i4"),
    ("refreshed", "f8"),  # time of its last metadata refresh
)

CONNECTION = row(
    ("producer", "i4"),
    ("partition", "i4"),
    ("first", "i4"),  # head of the connection's list of batches, the oldest first
    ("last", "i4"),
    ("unsent", "i4"),  # the first batch that waits to be sent
    ("served", "i4"),  # the batch that the broker is processing, or will process next
    ("flying", "i4"),  # in flight, in the unit of `most_flying`
    ("leader", "i4"),  # the replica that the producer believes to be the partition leader
    ("deaths", "i4"),  # the crash count of the leader's broker when the connection was made
    ("stalled", "i4"),  # 1: a message was not delivered
    ("failures", "i4"),  # consecutive failures
    ("backs_off", "i4"),
    ("timed", "i4"),
    ("lingers", "i4"),  # 1: in the producer's list of connections that have a lingering batch
    ("after", "i4"),
    ("before", "i4"),
    ("stuck_to", "i4"),  # only in a topic's first row: the partition that the sticky partitioner fills
    ("stuck_for", "i4"),  # records left before the sticky partitioner switches partitions
    ("queued", "i4"),  # unsent batches, as of the sticky partitioner's last choice
    ("batches", "i4"),  # only in a topic's first row: the number of batches in the producer's buffer
    ("first_blocked", "i4"),  # head of the list of messages that wait for buffer space
    ("last_blocked", "i4"),
    ("block_ends", "f8"),  # the latest time for which a ROOM event is scheduled
    ("refreshed", "f8"),  # the producer's metadata refresh time when `leader` was read
    ("returns", "f8"),  # arrival time of the last response; later ones cannot overtake it
)
"""Row type for the connection and the batches of one producer for one partition."""

UNSENT, FLYING, AT_BROKER, IN_WORK, COMMITTING, ANSWERING = range(6)
BATCH = row(
    ("connection", "i4"),  # the producer connection (a row of `CONNECTION`) that sends the batch
    ("next", "i4"),  # the next batch of the same producer connection
    ("after", "i4"),  # while it is COMMITTING
    ("before", "i4"),
    ("last", "i4"),  # record; they are linked by `log_next`
    ("count", "i4"),
    ("state", "i4"),
    ("stamp", "i4"),
    ("tries", "i4"),
    ("sender", "i4"),  # blocked message only: the task that waits for buffer space, but not for the response
    ("generation", "i4"),  # generation of that task
    ("end", "i8"),  # its end offset in the log; -1: not in the log
    ("born", "f8"),
    ("sent", "f8"),  # time of the last send; -1: not sent yet, so it accepts more records
)
"""Row type for a producer's batch of records. A batch has the same table index as its first message."""

ORPHAN = row(("partition", "i4"), ("count", "i4"), ("end", "i8"))
"""Row type for unacknowledged records in a partition log that their producer has given up on or written again. Only the
most recent such records are tracked."""

BUFFERED = 1
"""Value of a message's `command` field while the message is still in its producer's buffer. The partition log holds a
separate copy of the message for each consumer group."""
RECORD = row(
    ("offset", "i8"),
    ("segment", "i8"),  # offset at which its segment begins
    ("published", "f8"),
    ("cursor", "i4"),
    ("holder", "i4"),  # 1 + the concurrent member that has polled it and not finished it; 0
    ("open", "i4"),  # 1: neither handled nor given up yet
    ("cut", "i4"),  # 1: it was removed by a log truncation
)
"""Row type for a record in a partition log. A record has the same table index as its message."""

RANGE, COOPERATIVE, BY_BROKER = range(3)
GROUP = row(
    ("topic", "i4"),
    ("coordinator", "i4"),  # the `__consumer_offsets` partition whose leader coordinates the group
    ("first_cursor", "i4"),
    ("first_member", "i4"),
    ("members", "i4"),
    ("assignor", "i4"),
    ("join", "i4"),
    ("gathering", "i4"),  # 1: a rebalance waits for all members to join
    ("stamp", "i4"),
    ("open", "i8"),  # records that are neither handled nor given up yet
    ("busy", "i8"),  # handlers that run
    ("most_busy", "i8"),  # those of one member for each partition
    ("lag", "i8"),  # records that are not committed
    ("out_of_order", "i8"),
    ("late", "i8"),
    ("rebalances", "i8"),
    ("opened", "f8"),  # time at which a joining member last found the group empty
    ("not_before", "f8"),  # the end of the rebalance
)
"""Row type for a consumer group. A group's table index is that of its kernel queue minus `first_queue`."""

CURSOR = row(
    ("group", "i4"),
    ("partition", "i4"),
    ("head", "i4"),  # records from the committed offset on, linked by `next`
    ("tail", "i4"),
    ("position", "i4"),  # the next record to be polled
    ("owner", "i4"),  # the group member that reads the partition
    ("target", "i4"),  # the group member that should own the partition
    ("after", "i4"),  # the next cursor of the same owner
    ("before", "i4"),
    ("fell_off", "i4"),  # 1: the record at its position was deleted, or it has no position
    ("has_no_offset", "i8"),  # 1: the group has never committed in this partition
    ("read", "i8"),  # offset that its owner would commit
    ("newest", "f8"),  # latest event time handled
    ("active", "f8"),  # time at which a record was last handled
)
"""A cursor: the position of a consumer group in one partition."""

OFF, IDLE, WOKEN, BUSY = range(4)
AUTO, AFTER, BEFORE, MANUAL = range(4)
COMMIT = 64
"""The operation by which a process commits an offset."""
MEMBER = row(
    ("group", "i4"),
    ("consumer", "i4"),  # its row in the kernel's table of consumers
    ("instance", "i4"),
    ("deaths", "i4"),
    ("state", "i4"),  # OFF, IDLE (blocked in a poll), WOKEN (its poll is about to return) or BUSY
    ("heard", "i4"),  # 1: it runs, and reaches its coordinator
    ("closing", "i4"),
    ("listed", "i4"),  # 1: the coordinator counts it as a member
    ("ghost", "i4"),  # 1: the listed process has died; 2: its successor also waits to join
    ("joined", "i4"),  # 1: the rebalance does not wait for it any more
    ("told", "i4"),  # 1: it knows that its partitions may change
    ("timed", "i4"),  # 1: a timer for the expiry of its session is pending
    ("stamp", "i4"),
    ("watched", "i4"),  # 1: an OVERDUE event is pending
    ("first", "i4"),  # head of the list of the member's cursors
    ("last", "i4"),
    ("cursors", "i4"),
    ("share", "i4"),  # partitions assigned to it so far, while the assignor runs
    ("slots", "i4"),  # where the records of its poll begin in `polled`
    ("count", "i4"),
    ("done", "i4"),
    ("cargos", "i4"),  # prefetched transfers in transit to it
    ("owed", "i4"),  # transfers that its poll waits for
    ("awaited", "i4"),  # `owed`, plus a pending RESUMED event
    ("failures", "i4"),  # failed attempts to handle the current record
    ("call", "i4"),
    ("lane", "i4"),  # its ordinal among the members of its instance
    ("most_running", "i4"),  # records that it handles at once
    ("running", "i4"),  # only if that is more than 1
    ("first_call", "i4"),  # the calls of these records
    ("last_call", "i4"),
    ("uncommitted", "i4"),  # 1: it has polled records since its last commit; 2: and a poll for the next one is to come
    ("max_records", "i4"),
    ("commit", "i4"),
    ("static", "i4"),
    ("skips", "i4"),  # 1: `reset: latest`
    ("tries", "i4"),
    ("max_poll", "f8"),
    ("session", "f8"),
    ("heartbeat", "f8"),
    ("commit_interval", "f8"),
    ("beat", "f8"),  # time of one of its heartbeats
    ("polled", "f8"),
    ("commit_due", "f8"),
)

_HANDLING = row(("failures", "i4"), ("after", "i4"), ("before", "i4"))
"""Indexed by the call of a record that a concurrent member handles."""
JOIN = row(
    ("head", "i4"),  # records that wait for their window to close, linked by `log_next`
    ("tail", "i4"),
    ("timed", "i4"),
    ("size", "f8"),
    ("grace", "f8"),
    ("idle", "f8"),
    ("closed", "f8"),  # event time up to which all windows are closed
)

SEEN = row(("key", "u8"), ("published", "f8"))
"""Row type for the latest record that a consumer group has handled for a key, used to detect out-of-order processing.
Keys that hash to the same row overwrite each other."""

TABLES = {
    "broker": (BROKER, 128),
    "topic": (TOPIC, 1 << 12),
    "partition": (PARTITION, 1 << 14),
    "replica": (REPLICA, 1 << 16),
    "producer": (PRODUCER, 1 << 14),
    "producer_of": ("i4", ATTEMPTS + SOURCES),  # by instance, then by source
    "connection": (CONNECTION, 1 << 19),  # by producer, then by partition
    "batch": (BATCH, CAPACITY["message"]),
    "orphan": (ORPHAN, 1 << 16),
    "record": (RECORD, CAPACITY["message"]),
    "group": (GROUP, 1 << 12),
    "cursor": (CURSOR, 1 << 16),
    "member": (MEMBER, 1 << 14),
    "polled": ("i4", 1 << 23),
    "join": (JOIN, 1 << 12),
    "seen": (SEEN, 1 << 18),
    "handling": (_HANDLING, CAPACITY["call"]),
}
KAFKA = row(
    ("row", "i8"),  # the cluster's row in the kernel's table of brokers
    ("first_queue", "i8"),
    ("first_controller", "i8"),  # instance
    ("controller", "i8"),  # the instance that was elected last
    ("voting", "i8"),  # 1: a controller election is pending
    ("stamp", "i8"),
    *((name, "i8") for name in ("brokers", "partitions", "replicas", "producers", "groups", "members")),
    ("connections_each", "i8"),  # connections per producer: one per partition, excluding the coordinators' partitions
    ("orphans", "i8"),  # the number of ORPHAN rows created so far
    ("sending", "i8"),  # the task whose message is being sent; -1: none
    ("has_eligible", "i8"),  # 1: eligible leader replicas (KIP-966) are enabled
    ("key", "u8"),
    ("draws", "i8"),
    ("cpu", "f8"),
    ("batch_cpu", "f8"),
    ("session", "f8"),
    ("fence_check", "f8"),  # interval between checks for expired sessions
    ("replica_lag", "f8"),
    ("flush", "f8"),
    ("retention_check", "f8"),
    *((name, kind, (count,)) for name, (kind, count) in TABLES.items()),
)
kafka_at = make_record_accessor(KAFKA)
