"""The state of an SQS store, in addition to the kernel's tables of queues, consumers and messages."""

from sim.core.compiled.jit import kernel
from sim.core.compiled.row_types import row
from sim.kernel.state.hooks import arena_records
from sim.kernel.state.tables import CAPACITY
from sim.systems.stores.environment import ENVIRONMENT_FIELDS, make_environment

GONE, NEW, EXPIRED, HIDDEN = range(4)
"""The states of a message, kept in `message.command`. Its receive count is kept in `message.failures`."""
POLL, EXPIRE, RECEIVED, DELETE, DELETE_LATE, DISCARD, RELEASE = range(7)
"""The kinds of timer. The last four end a delivery: with a delete by the latest receipt handle, by an older one, with a
delete after a failure, or without a delete."""
DELAYED = 4
"""The state of a hidden message whose consumer has set its visibility timeout to the delay of a retry."""
RETRY_LATER, RETRY_DUE, GIVE_UP = range(7, 10)
"""Further timers: a delivery ends with such a delay; the delay is over; a delivery ends after the last attempt."""
ACKNOWLEDGED = 5
"""The state of a message that its consumer has deleted before the job. It is kept until the job's outcome is known."""
RETURN, LOSE = range(10, 12)
"""Further ends of a delivery: its consumer makes the message visible at once; the acknowledged job has been killed."""
MESSAGES = CAPACITY["message"]

SQS = row(
    *ENVIRONMENT_FIELDS,
    ("first_queue", "i8"),  # kernel row of its first queue
    ("queue_count", "i8"),
    ("queues", "i8"),  # arena offset of its SQS_QUEUE records
    ("timeouts", "i8"),  # arena offset of its TIMEOUT records, one per message row
)
SQS_QUEUE = row(
    ("visibility_timeout", "f8"),  # s
    ("ignores_old_receipts", "i8"),
    ("hidden_head", "i8"),  # hidden messages in the order of their receives, and so of their timeouts
    ("hidden_tail", "i8"),
    ("hidden", "i8"),  # length of that list
    ("idle", "i8"),  # hidden messages that no consumer holds: they wait for their timeout
    ("held", "i8"),  # deliveries that occupy the consumers' prefetch
    ("has_expiry_timer", "i8"),
    ("has_poll_timer", "i8"),
    ("expired", "i8"),
    ("dead_lettered", "i8"),
)
TIMEOUT = row(("visible_at", "f8"))

_environment = make_environment(SQS)
schedule_event, message_delay = _environment.schedule_event, _environment.message_delay


@kernel()
def store_state(S, b):
    """Return the record of the store in broker row `b`."""
    return arena_records(S, S.broker[b].own, 1, SQS)[0]


@kernel()
def queue_state(S, own, q):
    """Return the store's own record for the queue in kernel row `q`."""
    return arena_records(S, own.queues, own.queue_count, SQS_QUEUE)[q - own.first_queue]


@kernel()
def message_timeout(S, own, m):
    """Return the record that says when a hidden message becomes visible."""
    return arena_records(S, own.timeouts, MESSAGES, TIMEOUT)[m]
