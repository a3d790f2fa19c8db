"""Named constants of the kernel: outcomes, states, events, models, status codes."""

NONE = -1

OK, ERROR, TIMEOUT, REFUSED, RESET, SHED, UNAVAILABLE, TOO_DEEP, CANCELLED, KILLED, LOST = range(11)
OUTCOMES = (
    "ok",
    "error",
    "timeout",
    "refused",
    "reset",
    "shed",
    "unavailable",
    "too_deep",
    "cancelled",
    "killed",
    "lost",
)
"""Outcome names by code. Only server-side metrics count `killed` (died in a crash) and `lost` (reached a dead host)."""

UNDER_WAY, CONNECT_TIMEOUT = range(len(OUTCOMES), len(OUTCOMES) + 2)
"""Pseudo-outcomes for retry and hedging hooks: the attempt has just been sent; its connection did not open in time, so
no server has seen it. All other code sees the latter as `timeout`."""

ALL, COHORT = range(2)
"""The two columns of request counters: all requests, and only those that start in the measured interval (the
cohort)."""

FREE, FLYING, QUEUED, READY, ON_CPU, CPU_WAIT, IN_IO, IN_CALL, IN_JOIN, IN_BEHAVIOUR, REPLYING, SILENT, DIALLING = (
    range(13)
)
AT_CHANNEL, IN_WORK, HELD_BACK, INTERRUPTED, REPORTING = range(13, 18)
"""States of a task row.

- FREE: the row is unused.
- FLYING, REPLYING: its request, or its response, is in flight.
- QUEUED: it waits for a worker.
- READY: it is about to run its next step.
- ON_CPU, CPU_WAIT: its burst is running, or waits for the CPU.
- IN_IO: it waits for a delay or an I/O job.
- IN_CALL, IN_JOIN, IN_BEHAVIOUR: it waits for a call, its branches, or a behaviour's generator.
- SILENT: it is lost, or was killed with its host, and the caller is still waiting. It may be sent again.
- DIALLING: its request waits for a connection.
- AT_CHANNEL: it is a work item in a Go channel, or a blocked sender.
- IN_WORK: it waits for the reply to its work item.
- HELD_BACK: a limit delays its admission.
- INTERRUPTED: it was preempted and waits for a worker again.
- REPORTING: it is a load report or probe, not a request.
"""

THREADS, EVENT_LOOP, GOROUTINES = range(3)

TAKE, REFUSE, TAKE_NEWEST, DROP_OLDEST = range(4)
"""The decisions that a server's admission limit can return: admit or reject an arrival; serve the newest or drop the
oldest queued request."""

ON_ARRIVAL, DELAY, RANK, NEXT, ON_START, ON_DONE, RETRY_AFTER = range(7)
"""The hooks of a server's limit, in the order in which `sim.model.limits.limit.Limit` lists them."""

IDEAL, UDP, TCP = range(3)
"""Kinds of transport."""

REQUEST, RESPONSE, CANCELLATION, RESETTING, GOAWAY, PING, PONG, PROBE, PROBED, SYN, SYN_ACK, LOOKUP, PEER_PACKET = (
    range(13)
)
"""Packet kinds: a task's request, response or cancel message; a TCP reset; GOAWAY; an HTTP/2 ping and its reply; a
keep-alive probe and its reply; both halves of a handshake; a DNS lookup; a message between members of a replica
group."""
PARCEL = 13
"""The packet kind of `sim.kernel.transport.parcels`."""

CLOSED_IDLE, TOO_MANY, NO_SESSION, DEAD_END, GIVEN_UP, NO_ADDRESS, SLOW_LOOKUP, NO_PORT, BACKLOG_FULL = range(9)
BACKING_OFF = 9
REQUEST_TOO_LARGE, RESPONSE_TOO_LARGE, HOST_UNREACHABLE = range(10, 13)
CAUSES = {
    "closed_idle": "reset",  # the server had just closed the idle connection
    "too_many": "refused",  # the server had reached its connection limit
    "no_session": "timeout",  # the server's pooler had no session free
    "dead_end": "timeout",  # a multiplexed connection led to a dead host
    "given_up": "reset",  # closed by a ping timeout or the TCP user timeout
    "no_address": "unavailable",  # the DNS lookup failed
    "slow_lookup": "timeout",  # a DNS lookup waited for a lost response
    "no_port": "refused",  # the client had no free local port
    "backlog_full": "timeout",  # the server's accept queue was full
    "backing_off": "refused",  # the server was up, but the client had not yet dialled it again
    "request_too_large": "error",  # the request exceeded the server's `max_request_size`
    "response_too_large": "error",  # the response exceeded the client's `max_response_size`
    "no_route": "refused",  # ARP found no host with the server's address
}
"""Connection-level causes of failed attempts, in code order, each with the outcome that the caller sees."""

GONE = -2
"""Value of `task.connection` for an attempt whose connection has been lost."""

MIRRORED = -(2**31)
"""Value of `call.ticket` for a mirrored (shadow) call, whose response nothing waits for."""

CLOSED, OPENING, OPEN, CLOSING = range(4)
"""Connection states: unused row; handshake in progress; usable; closed by the client, with packets still in flight."""

PLANNED = 4
"""The state of a connection that is not yet being dialled."""

DATA, LATE = 0, 1
"""Priority classes of simultaneous events: ordinary events first, then timeouts. Control plane events precede both,
because the kernel stops before their time."""

# Kinds of events
ARRIVE = 0  # a source's next request
THINK = 1  # a closed user's next request
DELIVER = 2  # a request message reaches its instance
REPLY = 3  # a response message reaches its caller
STEP = 4  # a task runs on
RETRY = 5  # a call starts its next attempt
EXPIRE = 6  # the first timeout of a list is due
CANCEL = 7  # a cancel message reaches its instance
OVERDUE = 8  # an attempt's timeout expired while its caller was paused, and fires now
SEVERED = 9  # an attempt's connection is gone
HOP = 10  # transport events, up to KEEP_ALIVE: a packet reaches the end of a link
ACKED = 11  # a packet's acknowledgement reaches its sender
RESEND = 12  # a lost packet is sent again
GIVE_UP = 13  # a connect timeout, or a lifetime timer of an open connection
KEEP_ALIVE = 14  # a connection has been idle long enough for a keep-alive probe
PEER_MESSAGE = 15  # replication events, up to HANG: a peer message reaches its receiver
MEMBER_LOOP = 16  # a member's loop runs an iteration
TICK = 17  # a leader's heartbeat is due
SWEEP = 18  # pending requests may have timed out
HANG = 19  # a flush may have stalled
LAPSED = 20  # message queue events, up to ALARM: a broker notices that a consumer is gone
SUBSCRIBED = 21  # a consumer is connected
SIGNED_OFF = 22  # a consumer wants no more messages
SILENCED = 23  # a live consumer has been unreachable for too long
ALARM = 24  # a broker's own event (`sim.kernel.messaging.queues.schedule_broker_timer`)
LOAD_PROBE = 25  # load report events: a client's probe reaches a server
LOAD_REPORT = 26  # a load report reaches a client
DEPARTURE = 27  # a packet has passed the shared resources of its path
TRANSFER_DUE = 28  # events of `sim.kernel.links`: a transfer may end, or its window may grow
DRAINED = 29  # a resource has sent its backlog
STREAM_FREE = 30  # the transfer of a replication stream has ended
ARRIVAL = 31  # a planned message is delivered (`sim.kernel.transport.fast_path`)

(
    SEND_REQUEST,
    SEND_RESPONSE,
    SEND_CANCEL,
    RELEASE_CONNECTION,
    TRANSMITTED,
    SEND_PEER_MESSAGE,
    FIND_CONNECTED,
    CUT_OFF,
) = range(32, 40)
"""Transport operations: send a request, response or cancel message; release an attempt's connection; a link has
transmitted a packet; send a peer message; find a server to which a client is connected; close an attempt's
connection."""
STOPPING, DIED = range(40, 42)
"""Notifications to the transport about an instance: it is shutting down; it has crashed."""
CANCEL_BACKOFFS = 42
"""Notification to the transport about a channel: its client has restarted (0), or its view has changed (1)."""
CONNECT_AHEAD = 43
"""Transport operation for a call and the server that its balancer has picked. Returns 1 if it must pick again."""
CLOSE_REMOVED = 44
"""Transport operation for a channel whose view has changed: close its connections to the servers that have left."""
EXPAND_CONNECTION, EXPAND_PLANS = range(45, 47)
"""Transport operations: turn the planned messages of a connection into packets; likewise all planned messages."""

PROPOSE, READ_INDEX, FLUSHED, LEAD, FOLLOW, REQUIRE, COMMAND, READ, HAND_OVER = range(32, 41)
"""Replica group operations: commit a task's write; serve a task's linearizable read; a flush is done; become leader;
become follower; set the number of standbys that must confirm a commit; commit a control plane command; serve a control
plane read; start or stop a leadership transfer."""
HEARTBEAT_REPLY = 41
"""Raft group operation: an overdue follower has answered the heartbeat of the leader's daemon."""
STANDBY_BITS = 63
"""The number of members that have a bit in the mask of REQUIRE."""

(
    PUBLISH,
    ACKNOWLEDGE,
    REQUESTED,
    ANSWERED,
    WRITTEN,
    CHECK_LIVENESS,
    UPDATE_AGES,
    PUBLISH_ASYNC,
    SIGN_OFF,
    WATCH,
    DISPATCH,
) = range(32, 43)
"""Message queue operations: publish a task's message; a delivery has ended; a request has started; a request has its
outcome; a broker's write is done; check liveness; update message ages; publish without waiting; an instance is
stopping. The last two go to brokers only: check one consumer; deliver a queue's waiting messages."""
HANDLED, SHUT_DOWN = range(43, 45)
"""Further broker operations: an in-process delivery has ended; one of the broker's instances is stopping."""

BY_NETWORK, IN_PROCESS, BY_LIBRARY = range(3)
"""The ways in which a call's attempts reach their target: over the network; within one process; or through a broker's
own logic, which models its client library."""

ADMITTED, DEQUEUED, LEFT, SENT, DETECT_STARTS = range(32, 37)
"""Load report operations: a task was admitted; a worker dequeued it; it left; an attempt was sent, so probes may
follow; detect instances that have started."""

SEND, WITHDRAW, WORK_DONE, CLEAR_CHANNELS = range(4)
"""Go channel operations: a task reached a `send`; a blocked sender was cancelled; a work item is done; an instance
crashed."""

IDLE, RUNS_FLUSH, DONE_FLUSH = range(3)
ASKED, CONFIRMED, POSTPONED = range(1, 4)
"""States of a Raft member's batch of linearizable reads, besides IDLE: the read index has been requested; it is known;
or, at the leader, the request is postponed because no entry of its term is committed yet. The states before them are
those of a member's disk flush (none, running, done)."""

TAKEN, REJECTED = 1, 2
"""A follower's responses to appended entries."""

UNTIMED, TIMED, EXPIRED_IN_PAUSE, BOUND = range(4)
"""Timeout states of an attempt: no timer; in a timer list; expired while its caller is paused; bound to a time of
its own, which is its call's deadline or its read timeout."""

DUE, DONE, OUTBOX, SPOOL, FULL, SLICE, LIMIT, BROKEN, RECALLED = range(9)
"""Reasons why the kernel returned: the target time is reached; all cohort requests have ended; signals wait for the
control plane; the record buffer is full; a table is nearly full; the event budget is used up; too many requests are in
flight; a policy picked a nonexistent server; Python interrupted it."""

SIGNAL_START, SIGNAL_DONE, SIGNAL_GONE, SIGNAL_FULL, SIGNAL_ENDED = range(5)
SIGNAL_COMMAND, SIGNAL_APPLIED, SIGNAL_ANSWERED, SIGNAL_TERM, SIGNAL_HANGS, SIGNAL_CAUGHT_UP = range(5, 11)
SIGNAL_NEWS, SIGNAL_COLD_START, SIGNAL_OVERDUE, SIGNAL_MESSAGE, SIGNAL_DUE, SIGNAL_STORE = range(11, 17)
"""Signals from the kernel to the control plane.

- START, DONE, GONE: a behaviour's task starts; one of its operations has ended; the task has died.
- FULL: memory is exhausted; the signal names the instance to kill.
- ENDED: a control plane operation, such as a probe or a disk write, has ended.
- COMMAND: a command was appended (with its epoch and index) or lost (epoch -1).
- APPLIED: a member has applied all entries up to an index.
- ANSWERED: a command or read has ended at a member.
- TERM: a member has seen a newer term.
- HANGS: a member's flush has stalled (1) or finished (0).
- CAUGHT_UP: a follower has all entries of a leader that is transferring leadership.
- NEWS: a broker has an entry for the journal.
- COLD_START: a call needs the named instance of a function, which is off.
- OVERDUE: a follower has not confirmed what its leader had one heartbeat interval ago.
"""

FAILED_PC, OK_PC, IO_JOB_PC, PACKET_PC, REPORT_PC, LOG_PC, QUEUE_PC = range(7)
"""The instructions at fixed positions of the kernel's program: end a handler or branch with an error, or with success;
end the I/O job of a request, of a packet on a link, of the control plane, of a replica's flush, or of a broker."""

BODY = 2
"""The success code, used instead of 1, of the instruction that ends a list of nested steps which Python code asked the
kernel to run."""

LOOP_DEPTH = 4
"""Maximum nesting depth of `repeat` steps."""

PENDING = 1 << 16
"""Number of histogram increments that are applied in one batch."""

FOUND_FRESH, FOUND_TO_REVALIDATE, FOUND_USABLE_ON_ERROR, FOUND_EXPIRED = range(1, 5)
"""What a lookup in a shared cache found, if not nothing (0): an entry within its TTL; a stale entry within
`stale_while_revalidate`; one within `stale_if_error`; an entry that is too old for any use."""

UNREPORTED = -2
"""The `operation` of a branch whose end needs no signal. With `UNREPORTED - n`, its end is that of the message n."""

_RUN_JOB_STEP, KILL_JOBS = range(2)
"""Operations on jobs: run the instruction of a task; count the jobs of an instance that is crashing."""
