"""Row types for message queues: brokers, queues, consumers, messages, and origins (the requests that caused them)."""

from sim.core.compiled.row_types import row

BROKER = row(
    ("instance", "i4"),
    ("own", "i4"),  # arena offset of the broker-specific record
    ("rules", "u8"),  # address of the broker's rules (see `sim.kernel.messaging.queues`)
)

QUEUE = row(
    ("broker", "i4"),
    ("place", "i4"),  # instance row that counts its messages
    ("stat", "i4"),  # stat row for its messages' outcomes
    ("flows", "i4"),  # arena offset of the edge that counts each kind of job
    ("has_windows", "i4"),  # 1: a handled message is delivered only when its window closes
    ("returned_head", "i4"),  # messages that are delivered first, linked by `next`
    ("returned_tail", "i4"),
    ("ready_head", "i4"),
    ("ready_tail", "i4"),
    ("idle_head", "i4"),  # consumers with room for a message, in turn
    ("idle_tail", "i4"),
    ("limit", "i4"),  # failed deliveries after which a message is not put back; -1: none
    ("shard", "i4"),  # 1 + the service of the shard that consumes it, and gets only its own keys; 0: none
    ("dead_letters", "i4"),  # queue row; -1: they are dropped
    ("repeats", "i4"),  # messages that wait for another delivery (`sim.kernel.messaging.repeats`)
    ("oldest_repeat", "i4"),
    ("meter", "i4"),  # of the messages that cannot be delivered yet (`sim.kernel.metrics.meters`)
    ("aged", "f8"),  # s, when the age of its oldest message was last integrated
    ("held_excess_area", "f8"),  # integral of the deliveries that consumers hold, minus the messages that do not wait
    ("deliveries", "i8"),
    ("redeliveries", "i8"),
    ("doubled", "i8"),  # number of messages handled more than once
)

CONSUMER = row(
    ("queue", "i4"),
    ("instance", "i4"),
    ("ordinal", "i4"),  # of the instance in its service
    ("edge", "i4"),
    ("prefetch", "i4"),  # messages that it may have at once
    ("puts_back", "i4"),  # 1: a message whose handler fails goes back into the queue
    ("room", "i4"),
    ("up", "i4"),  # 1: its process is up
    ("subscribed", "i4"),
    ("epoch", "i4"),  # incremented on connect and disconnect, which makes earlier events stale
    ("dialling", "i4"),  # 1: it is about to be connected
    ("dials", "i4"),  # connection attempts so far; each makes the previous one stale
    ("listed", "i4"),  # 1: it is in the idle list
    ("silent", "i4"),  # 1: it lives, but nothing passes between it and its broker
    ("silences", "i4"),  # number of changes of `silent` so far
    ("lapsed", "i4"),  # 1: it was unreachable for too long and must reconnect
    ("next", "i4"),
    ("first", "i4"),  # messages that it has, in the order of delivery
    ("last", "i4"),
    ("job_edges", "i4"),  # arena offset of the edge that delivers each kind of job; `edge` is the first
    ("batch_size", "i4"),  # 1 without batches
    ("has_ack_timer", "i4"),
    ("attempts", "i4"),  # of a message, with delayed retries; 0: there are none
    ("backoff_power", "i4"),  # retry n waits (n - 1) to this power s longer; 0: it does not
    ("acks_early", "i4"),  # 1: it acknowledges a message when its job begins
    ("acks_failures", "i4"),  # 1: a message that it gives up does not go to the dead letters
    ("on_stop", "i4"),  # `sim.kernel.messaging.stopping.FINISH` …
    ("stopping", "i4"),  # 1 + the crash count of the last process that got SIGTERM and gives messages back
    ("first_sharer", "i4"),  # 1 + the first of its instance's consumers that share their prefetch; 0: it has its own
    ("next_sharer", "i4"),  # 1 + the one whose queue is served after its own; 0: none
    ("stop_timeout", "f8"),  # s from SIGTERM until it interrupts its jobs; 0: never
    ("stop_due", "f8"),  # s, when that is
    ("backoff_spread", "f8"),  # s; retry n waits up to n times this longer
    ("backoff", "f8"),  # s before the first retry
    ("factor", "f8"),
    ("longest_backoff", "f8"),  # s
    ("least_share", "f8"),  # of the backoff that is waited in any case
)

MESSAGE = row(
    ("next", "i4"),  # free list; its queue
    ("log_next", "i4"),  # next message in the same disk write
    ("after", "i4"),  # messages that a consumer has
    ("before", "i4"),
    ("queue", "i4"),
    ("command", "i4"),  # the broker's pending action on it, in broker-specific codes; 0: none
    ("present", "i4"),  # 1: in its queue or at a consumer; 0: not yet, or no more
    ("consumer", "i4"),  # that has it; -1
    ("epoch", "i4"),  # of that consumer's subscription
    ("call", "i4"),  # that carries it there; -1
    ("calls", "i4"),  # deliveries that have not ended yet
    ("deliveries", "i4"),
    ("failures", "i4"),
    ("handled", "i4"),  # number of times that a handler succeeded
    ("task", "i4"),  # the publisher's request at the broker, which waits for the confirmation
    ("task_generation", "i4"),
    ("origin", "i4"),  # -1: it has no request, or its request is complete
    ("settled", "i4"),  # 1: it was handled, lost or given up, so its request no longer waits for it
    ("path", "i4"),  # as for a task
    ("kin", "i4"),  # next message of the same origin
    ("source", "i4"),
    ("measured", "i4"),
    ("depth", "i4"),
    ("index", "i8"),
    ("key", "u8"),
    ("fresh", "u8"),
    ("kept", "u8"),  # equal for messages that the same step published in several attempts
    ("bytes", "f8"),
    ("since", "f8"),  # s, when it was put into the queue
)

DELIVERY = row(
    ("sent", "f8"),  # s, when the request that caused the message began
    ("entered", "f8"),  # s, when it entered its queue
    ("delivered", "f8"),  # s, when it was last delivered
    ("stat", "i4"),  # stat row that waits for its outcome; -1
    ("flow", "i4"),  # edge that counts it
    ("job", "i4"),  # its kind, by ordinal in its queue
    ("retries", "i4"),  # delayed ones so far
    ("is_repeat", "i4"),  # 1: its next delivery is a redelivery
    ("has_started", "i4"),  # 1: a handler has begun to work on it
    ("is_acknowledged", "i4"),  # not 0: its present delivery was acknowledged when the job began
    ("item", "i4"),  # of its request (`sim.kernel.effects.items`)
    ("payload", "i4"),  # the message of the process that published it (`sim.kernel.state.payloads`); 0: none
)

ORIGIN = row(
    ("next", "i4"),  # free list; its bucket
    ("source", "i4"),
    ("index", "i8"),
    ("open", "i4"),  # number of unfinished parts: the request itself, and its messages
    ("failed", "i4"),  # outcome that prevents its completion; codes.OK: none so far
    ("measured", "i4"),
    ("messages", "i4"),  # first of them, linked by `kin`
    ("waiters", "i4"),  # of a batch: the first of the rows whose `index` is an origin that waits for it; -1
    ("started", "f8"),  # s
)
"""A request or a batch, tracked until all asynchronous work that it caused is done."""
