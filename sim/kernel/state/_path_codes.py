"""The trace events that only critical paths need, and the kinds of their nodes (`sim.kernel._paths`)."""

UNSAMPLED = 1
"""The path of a row that gets trace events, but whose time is not charged. The path 0 gets no events."""

(
    STEP_BEGINS,
    BURST_BEGINS,
    DISK_BEGINS,
    TASK_WAITS,  # value: the kind of node
    TASK_FAILS,  # by a step of its own, and not because a call has failed
    CONNECTION_FAILS,  # value: a code of `codes.CAUSES`
    TASK_DIES,
    BRANCH_ENDS,  # value: whether it has succeeded
    BACKGROUND_BEGINS,
    CALL_WAITS,  # value: the kind of node
    CALL_MIRRORED,  # value: the original call
    REQUEST_HARMED,  # it has failed or was late; value: the outcome
    MESSAGE_SENT,  # its batch leaves the producer; value: 1 if this is sent again when it has passed the network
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
) = range(32, 57)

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
    NETWORK,  # from here on, the subject is an edge
    BANDWIDTH,
    SLOW_START,
    NO_RESPONSE,
    CONNECTION,
    BACKOFF,
    CLIENT_LIMIT,
    COLD_START,
    COALESCED,
    RESHARDING,
    QUEUE,
    RETRY_DELAY,
    FAILED_ATTEMPT,  # only failures have the last two
    UNSENT_ATTEMPT,
) = range(1, 29)
