"""Row types for replicated logs: groups, replicas, peer messages, proposals and epochs."""

from sim.core.compiled.row_types import row

POSITION = row(
    ("epoch", "i4"),  # in which the entry was appended; -1: before the first
    ("index", "i8"),  # entry index; 0: before the first
    ("offset", "f8"),  # size of the log up to and including this entry, bytes
)
"""A position in a log. By Raft's log matching property it identifies all preceding entries. It must be 8-byte aligned
within a row."""

EPOCH = row(
    ("term", "i8"),
    ("origin", POSITION),  # the leader's log at its election
)

GROUP = row(
    (
        "rules",
        "u8",
        # address of the members' logic: `sim.kernel.replication.log.handle_raft_log_operation`, or a store's
        # (`sim.model.Log`)
    ),
    ("broken_after", "f8"),  # s without an acknowledgement after which a connection between members is given up
    ("first", "i4"),  # row of the first replica
    ("count", "i4"),  # replicas
    ("primary", "i4"),  # streamed logs: the most recently promoted replica
    ("commit", "i4"),  # streamed logs: the commit mode, in the codes of its rules
    ("asks_again", "i4"),  # 1: lost read index requests and responses are resent
    ("has_daemons", "i4"),  # 1: the control plane sends the periodic heartbeats
    ("replay", "f8"),  # s that a standby takes for each write
    ("message_cpu", "f8"),  # core-s for sending or receiving a heartbeat or a read index message
    ("heartbeat", "f8"),  # s
    ("patience", "f8"),  # request timeout, s
    ("committed", POSITION),  # the last entry that any leader has committed
    ("commanded", "i8"),  # index of the last entry that the control plane waits for: a command, or a leader's first
    ("lost", "i8"),  # committed entries missing at a later leader; streamed logs: lost acknowledged writes
)

REPLICA = row(
    ("instance", "i4"),
    ("group", "i4"),
    ("peers", "i4"),  # first row in peer: one for each replica of the group, itself included
    ("generation", "i4"),  # incremented on restart, which makes earlier events stale
    ("deaths", "i4"),  # crash count of its process and host at the start of this generation
    ("leading", "i4"),
    ("handing", "i4"),  # 1: it is transferring leadership and accepts no writes
    ("leader", "i4"),  # replica row of its leader; -1: none
    ("term", "i8"),
    ("first_index", "i8"),  # leader: index of its empty first entry; earlier entries commit only with it
    ("last", POSITION),  # its log, in memory
    ("stable", POSITION),  # on its disk
    ("writing", POSITION),  # what will be on disk after the current flush
    ("flushing", "i4"),  # codes.IDLE …
    ("flushing_since", "f8"),  # s
    ("watched", "i4"),  # 1: a check for a stalled flush is scheduled
    ("hangs", "i4"),  # 1: a stalled flush was reported to the control plane
    ("turning", "i4"),  # 1: an iteration of its loop is scheduled
    ("ticking", "i4"),  # its next heartbeat is scheduled
    ("round_at", "f8"),  # s, when the writer of a streamed log wakes, or last did
    ("sweeping", "i4"),  # 1: a check for timed-out requests is scheduled
    ("led_since", "f8"),  # s
    ("commit", POSITION),  # the last entry that it knows to be committed
    ("applied", "i8"),  # index
    ("replaying", POSITION),  # what a standby has replayed once its present replay is done
    ("needed", "i4"),  # standbys that must confirm a commit of this primary
    ("outbox", "i4"),  # messages to send after the current flush
    ("pending_head", "i4"),  # requests (proposal rows) waiting here, in arrival order
    ("pending_tail", "i4"),
    ("appended_head", "i4"),  # pending requests that are in a log, in log order
    ("appended_tail", "i4"),
    ("outgoing_head", "i4"),  # writes for the leader
    ("outgoing_tail", "i4"),
    ("reads_head", "i4"),  # reads of the next batch
    ("reads_tail", "i4"),
    ("round_head", "i4"),  # reads of the current batch
    ("round_number", "i8"),
    ("reading", "i4"),  # codes.IDLE: there is none; ASKED; CONFIRMED, waits for entries up to read_index
    ("asking", "i4"),  # 1: a read index request is to be sent
    ("read_index", "i8"),
    ("context", "i8"),  # leader: number of heartbeat rounds started for reads
    ("cpu_owed", "f8"),  # core-s for messages, which its loop uses before the next iteration
    ("draws", "i8"),
    ("key", "u8"),
)

PEER = row(
    ("match", POSITION),  # leader: what the peer is known to have on disk
    ("next", POSITION),  # what it has been sent
    ("upto", POSITION),  # end of the log when the probe was requested
    ("probing", "i4"),  # 1: one message at a time
    ("probed", "i4"),  # 1: the probe is sent or about to be
    ("probe", "i4"),  # 1: the probe is about to be sent
    ("sent", "i8"),  # messages with entries, in this term
    ("seen", "i8"),  # number of the last append message that was answered
    ("told_commit", "i8"),
    ("due_index", "i8"),  # what `match`, `seen` and `heard` should reach by the leader's next tick
    ("due_number", "i8"),
    ("due_context", "i8"),
    ("is_overdue", "i8"),  # 1: they had not at the last tick
    ("force", "i4"),  # send a message for entries, even without any
    ("heartbeat", "i4"),  # send a heartbeat
    ("heard", "i8"),  # the last round of heartbeats for reads that it answered
    ("heard_at", "f8"),  # s, time of a standby's last progress report
    ("counts", "i4"),  # 1: a standby that may confirm commits
    ("asked", "i4"),  # codes.IDLE, ASKED or POSTPONED: state of its read index request
    ("asked_round", "i8"),
    ("asked_context", "i8"),
    ("asked_index", "i8"),
    ("answer", "i4"),  # send it the read index
    ("ack", "i4"),  # answer its entries: codes.TAKEN, REJECTED
    ("acked", POSITION),
    ("refused", "i8"),  # index that did not match
    ("ack_number", "i8"),
    ("echo", "i4"),  # answer its heartbeat
    ("echoed", "i8"),
    ("arrives", "f8"),  # s, arrival time of the last message sent to it
    ("first", "i4"),  # messages in flight to it, in order
    ("last", "i4"),
)

PEER_MESSAGE = row(
    ("generation", "i4"),
    ("sender", "i4"),  # replica rows
    ("receiver", "i4"),
    ("deaths", "i4"),  # sender's crash count at the time of sending
    ("next", "i4"),  # free list; outbox
    ("behind", "i4"),  # next message in flight on the same connection
    ("in_transport", "i4"),
    ("here", "i4"),  # 1: arrived, and waits for earlier messages
    ("void", "i4"),  # 1: dropped
    ("term", "i8"),
    ("bytes", "f8"),
    ("sent", "f8"),  # s
    ("key", "u8"),
    ("previous", POSITION),
    ("last", POSITION),
    ("acked", POSITION),
    ("commit", POSITION),
    ("append", "i4"),  # 1: entries from `previous` (exclusive) to `last`
    ("number", "i8"),
    ("ack", "i4"),  # codes.TAKEN, REJECTED
    ("refused", "i8"),
    ("ack_number", "i8"),
    ("heartbeat", "i4"),
    ("context", "i8"),
    ("echo", "i4"),
    ("echoed", "i8"),
    ("ask", "i4"),  # 1: requests the read index; from a standby: requests entries after `previous`, or reports progress
    ("ask_round", "i8"),
    ("answer", "i4"),
    ("answer_round", "i8"),
    ("answer_index", "i8"),
    ("forwarded", "i4"),  # writes for the leader
)

PROPOSAL = row(
    ("replica", "i4"),  # where it waits
    ("task", "i4"),  # that waits for it; -1: the control plane does
    ("task_generation", "i4"),
    ("number", "i4"),  # the control plane's ID for it
    ("bytes", "f8"),
    ("started", "f8"),  # s
    ("epoch", "i4"),  # of its entry; -1: there is none
    ("index", "i8"),  # 0: it is in no log yet; -1: it is a read
    ("next", "i4"),  # reads of a round, writes on their way to the leader; free list
    ("pending_next", "i4"),
    ("pending_previous", "i4"),
    ("appended_next", "i4"),
    ("appended_previous", "i4"),
    ("listed", "i4"),  # 1: it is in a list linked by `next`
    ("done", "i4"),  # 1: nobody waits for it any more
)
