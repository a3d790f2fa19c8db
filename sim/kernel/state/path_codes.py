"""The trace events that only critical paths need, and the kinds of their nodes (`sim.kernel.paths`)."""

UNSAMPLED = 1
"""The path of a row that gets trace events, but whose time is not charged. The path 0 gets no events."""

(
    STEP_BEGINS,
    BURST_BEGINS,
    DISK_BEGINS,
    TASK_WAITS,  # value: the kind of node
    TASK_HAS_WAITED,  # the same, from an earlier time on, which is the event's amount
    PACKET_LOST,  # the last packet of its request or response has to be sent again
    TASK_FAILS,  # by a step of its own, and not because a call has failed
    CONNECTION_FAILS,  # value: a code of `codes.CAUSES`
    TASK_DIES,
    BRANCH_ENDS,  # value: whether it has succeeded
    BACKGROUND_BEGINS,
    CALL_WAITS,  # value: the kind of node
    CALL_MIRRORED,  # value: the original call
    REQUEST_HARMED,  # it has failed or was late; value: the outcome
    MESSAGE_SENT,  # its batch leaves the producer; value: the kind of node
    MESSAGE_TRAVELS,  # its batch meets another limit of the network; value: the kind of node
    MESSAGE_QUEUED,
    MESSAGE_DELAYED,  # value: the bits of the delay in seconds
    MESSAGE_ENDS,  # value: the outcome
    WORK_ACCEPTED,
    WORK_ENDS,  # value: the outcome
    BATCH_CLOSES,  # value: the task that runs the batch
    BATCH_ENDS,  # the same
    ROW_INSERTED,  # row: an entry of the effect log; value: the task
    ROW_COMMITTED,
    ROW_TAKEN,  # value: the relay's task
    ROW_RETURNED,  # the same
    ROW_ENDS,  # value: the outcome
    BODY_WAITS,  # value: the attempt whose streamed body the task waits for
) = range(32, 61)

(
    STEP,  # subject: the instruction, whose step says what it waits for
    NAMED,  # subject: the number of a wait, or of a reason, that Python has named
    ITEMS,  # no node; in the totals, it counts the requests or jobs
    COMPUTING,
    CORE,
    DISK,
    DISK_QUEUE,
    PAUSED,
    WORKER,
    ADMISSION,
    BATCH,
    BACKGROUND,
    COMMIT,
    WINDOW,
    NETWORK,  # the latency of links. From here on, the subject is an edge
    BANDWIDTH,  # of links and interfaces, with the wait in their buffers
    CALL_BANDWIDTH,
    SLOW_START,
    RECEIVE_WINDOW,
    CONGESTION_WINDOW,  # after a loss
    RETRANSMISSION,  # the last kind of a message in transit
    NO_RESPONSE,
    CONNECTION,
    DNS_LOOKUP,
    LOST_HANDSHAKE,
    ACCEPT_QUEUE,
    FULL_ACCEPT_QUEUE,  # until the dropped handshake is sent again
    BACKOFF,
    CLIENT_LIMIT,
    COLD_START,
    COALESCED,
    RESHARDING,
    QUEUE,
    RETRY_DELAY,
    FAILED_ATTEMPT,  # only failures have the last two
    UNSENT_ATTEMPT,
) = range(1, 37)
