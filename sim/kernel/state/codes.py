"""Named constants of the kernel: outcomes, states, events, models, status codes."""

from __future__ import annotations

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
"""Names by code. `killed` (died in a crash) and `lost` (met a dead host) are seen by the server's accounts only."""

UNDER_WAY, CONNECT_TIMEOUT = range(len(OUTCOMES), len(OUTCOMES) + 2)
"""What those who decide about another attempt hear instead of an outcome: the attempt has just left; the connection
that it waited for was not open in time, so no server has seen it. Everybody else is told `timeout` then."""

ALL, COHORT = range(2)
"""Whom a counter counts."""

FREE, FLYING, QUEUED, READY, ON_CPU, CPU_WAIT, IN_IO, IN_CALL, IN_JOIN, IN_BEHAVIOUR, REPLYING, SILENT, DIALLING = (
    range(13)
)
AT_PIPE, IN_WORK, HELD_BACK, INTERRUPTED, REPORTING = range(13, 18)
"""States of a task row: unused; its request is on the wire; waits for a worker; about to run its next step; burst runs;
burst waits for the event loop; waits for time, or for its errand; for a call; for its branches; for the user's
generator; its answer is on the wire; nothing will ever be answered (lost or killed on a dead host), the caller has not
given up yet; its request waits for a connection; it is work in a channel, or waits to send some; it waits for the reply
of its work; a limit lets it wait before it is taken; its burst was interrupted, and it waits for a worker again; it is
no request, but a message about a server's load."""

THREADS, EVENT_LOOP, GOROUTINES = range(3)

TAKE, REFUSE, TAKE_NEWEST, DROP_OLDEST = range(4)
"""Answers of a server's limit: about a request that arrives, and about those that wait for a free worker."""

ON_ARRIVAL, DELAY, RANK, NEXT, ON_START, ON_DONE = range(6)
"""The hooks of a server's limit, in the order in which `sim.model.limits.limit.Limit` lists them."""

IDEAL, UDP, TCP = range(3)
"""Transports."""

REQUEST, RESPONSE, CANCELLATION, RESETTING, GOAWAY, PING, PONG, PROBE, PROBED, SYN, SYN_ACK, LOOKUP, LETTER = range(13)
"""What a packet is (part of): a task's messages; a reset; a server's word that a connection ends; a ping of HTTP/2 and
its answer; a keep-alive probe and its answer; the two ways of a handshake, and the question for the server's address
that goes before it; a note between members of a group."""

CLOSED_IDLE, TOO_MANY, NO_SESSION, DEAD_END, GIVEN_UP, NO_ADDRESS, SLOW_LOOKUP = range(7)
CAUSES = {
    "closed_idle": "reset",  # the server had just closed the connection, since it was idle
    "too_many": "refused",  # the server had all the connections that it takes
    "no_session": "timeout",  # the server's pooler had no session free
    "dead_end": "timeout",  # the connection is shared, and led to a host that has died
    "given_up": "reset",  # by a ping, or by the user timeout
    "no_address": "unavailable",  # the lookup of the name failed
    "slow_lookup": "timeout",  # a lookup waited for an answer that was lost
}
"""Why connections make attempts fail, in the order of the codes; each with the outcome that the caller sees."""

GONE = -2
"""In place of an attempt's connection: it had one."""

MIRRORED = -(2**31)
"""The ticket of a mirrored call: nobody waits for its answer."""

CLOSED, OPENING, OPEN, CLOSING = range(4)
"""States of a connection: unused row; shakes hands; may be used; its client has left it, packets are still about."""

DATA, LATE = 0, 1
"""Classes of equal-time events in the kernel: deliveries and the rest, then timeouts. (Control comes first by itself:
the kernel stops before the control plane's time.)"""

# Kinds of events
ARRIVE = 0  # a source's next request
THINK = 1  # a closed user's next request
DELIVER = 2  # a request message reaches its instance
REPLY = 3  # a response message reaches its caller
STEP = 4  # a task runs on
RETRY = 5  # a call starts its next attempt
EXPIRE = 6  # the first timeout of a list is due
CANCEL = 7  # a cancel message reaches its instance
OVERDUE = 8  # an attempt's timeout was due while its caller was paused, and strikes now
SEVERED = 9  # an attempt's connection is gone
HOP = 10  # of the wire (`sim.kernel.transport.entry`), to KEEP_ALIVE: a packet reaches the end of a link
ACKED = 11  # a packet's acknowledgement reaches its sender
RESEND = 12  # a lost packet is sent again
GIVE_UP = 13  # a dial has taken too long, or a time in the life of an open connection may be over
KEEP_ALIVE = 14  # a connection has been silent: does its other end live?
NOTE = 15  # of groups (`sim.kernel.replication.log`), to HANG: a note reaches its member
TURN = 16  # a member's loop turns
TICK = 17  # a leader's heartbeat is due
SWEEP = 18  # requests may have waited for too long
HANG = 19  # a flush may have lasted for too long
LAPSED = 20  # of queues (`sim.kernel.messaging.queues`): a broker notices that a consumer is gone
SUBSCRIBED = 21  # a consumer is connected
SIGNED_OFF = 22  # a consumer wants no more messages
SILENCED = 23  # nothing has come from a living consumer for too long
ALARM = 24  # a broker's own event (`sim.kernel.messaging.queues.set_alarm`)
QUESTIONED = 25  # of reports (`sim.kernel.transport.load_reports`): a client's probe reaches a server
TOLD = 26  # a client hears from a server about its load

SEND_REQUEST, SEND_RESPONSE, SEND_CANCEL, LET_GO, TRANSMITTED, SEND_NOTE, FIND_CONNECTED, CUT_OFF = range(32, 40)
"""What else the wire is asked for: to carry a message; to let an attempt's connection go; a link has sent a packet; to
carry a note; to find the server to which a call's client has a connection; to close an attempt's connection."""
STOPPING, DIED = range(40, 42)
"""What the wire is told of an instance: it is to stop; it has died."""

PROPOSE, READ_INDEX, FLUSHED, LEAD, FOLLOW, REQUIRE, COMMAND, READ, HAND_OVER = range(32, 41)
"""What else a group is asked for: to have a task's write committed; to let a task read what is committed; a member's
flush is done; a member has been elected, or has learnt who leads; so many standbys must confirm its commits; to have a
command of the control plane committed, to let it read; a leader hands over, or does not any more."""

PUBLISH, ACKNOWLEDGE, REQUESTED, ANSWERED, WRITTEN, LOOK, ADD_UP, SEND_OFF, SIGN_OFF, WATCH, DISPATCH = range(32, 43)
"""What else queues are asked for: to take a task's message; to hear how a delivery ended; that a request begins, that
it has its outcome; that a broker's write is done; to see who lives; to bring the ages of their messages up to date; to
send a message for a task that does not wait; to let an instance that is about to end tell its brokers. And
brokers besides: to see whether a consumer lives; to deliver what waits in a queue."""
HANDLED, SHUT_DOWN = range(43, 45)
"""And: to hear how a delivery within a process ended; that one of their own instances is about to end."""

BY_NETWORK, IN_PROCESS, BY_LIBRARY = range(3)
"""How an edge's attempts travel: as messages; not at all, since caller and handler are one process; as a broker's rules
say, which stand for its client library."""

SEATED, TAKEN_UP, LEFT, SENT, LIVES = range(32, 37)
"""What else reports are asked for: to note that an instance lets a task run or wait for a worker, that a worker takes
it out of the queue, and that it leaves; to send the probes after an attempt; to see which instances have started."""

SEND, WITHDRAW, WORK_DONE, EMPTY_PIPES = range(4)
"""What the pipes are asked for: a task has reached a `send`; a task that waits to send is gone; a worker has done its
work; an instance has died."""

IDLE, RUNS_FLUSH, DONE_FLUSH = range(3)
ASKED, CONFIRMED, POSTPONED = range(1, 4)
"""A member's flush: none, runs, done. Its round of reads: none (IDLE), asks the leader, knows what it has to wait for;
at the leader: asked for, or not yet since nothing of its term is committed."""

TAKEN, REJECTED = 1, 2
"""Answers to entries."""

UNTIMED, TIMED, STRUCK, BOUND = range(4)
"""An attempt has no timeout (any more); stands in a timer list; its timeout waits for the end of its caller's pause; it
ends with its call's deadline, which comes before its timeout."""

DUE, DONE, OUTBOX, SPOOL, FULL, SLICE, LIMIT, BROKEN, RECALLED = range(9)
"""Why the kernel returned: the time asked for is reached; every cohort request has ended; signals for the control
plane; the record buffer is full; a table is nearly full; the event budget is used up; too many requests in flight; a
policy picked an endpoint that does not exist; Python called it back."""

SIGNAL_START, SIGNAL_DONE, SIGNAL_GONE, SIGNAL_FULL, SIGNAL_ENDED = range(5)
SIGNAL_COMMAND, SIGNAL_APPLIED, SIGNAL_ANSWERED, SIGNAL_TERM, SIGNAL_HANGS, SIGNAL_CAUGHT_UP = range(5, 11)
SIGNAL_NEWS = 11
"""Signals: a behaviour's task starts; an operation that it asked for ended; the task died; memory is full (of an
instance, not of a task: the one that has to die for it); what the control plane began (a probe, a write to a disk) has
ended. Of groups: what became of a command (its entry's epoch and index; epoch -1: it is lost); a member has applied all
up to an entry; a command or a read has ended there; it has heard of a newer term; its flush lasts for too long, or is
done (0); a follower has all that a leader has which hands over. Of a broker: a line for the journal."""

FAILED_PC, OK_PC, ERRAND_PC, PACKET_PC, REPORT_PC, LOG_PC, QUEUE_PC = range(7)
"""Program rows that end a handler (or a branch) with error and with ok; that end an errand; that hand on a packet which
its link has sent; that tell the control plane of its own errand's end; that end a flush of a member of a group; that
end one of a broker."""

BODY = 2
"""What the end row of a body of steps that the control plane had run says instead of 1, well."""

LOOP_DEPTH = 4
"""Nested `repeat`s that a task row can count."""

PENDING = 16
"""Histogram counts that wait for their bin to reach the cache."""
