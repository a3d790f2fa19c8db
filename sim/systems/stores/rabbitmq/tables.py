"""State of a RabbitMQ node in addition to the kernel's tables of queues, consumers and messages."""

from sim.core.compiled.jit import kernel
from sim.core.compiled.row_types import row
from sim.kernel.state.hooks import arena_records

NO_COMMAND, PUT, SETTLE, PUT_BACK, DISCARD = range(5)
"""Log commands for a message: none, enqueue, acknowledge, requeue and discard."""
RETRY_LATER = 5
"""The log command that acknowledges a failed message, and publishes it again after a delay."""
DROP = 6
"""The log command that acknowledges a message whose job has not succeeded."""
RETRY_DUE, ACK_DUE = range(2)
"""The timers of a message and of a consumer."""
CHANNEL_ERROR = 64
"""The operation by which a process has its channel closed."""

NODE = row(
    ("instance", "i4"),
    ("up", "i4"),  # its process lives
    ("working", "i4"),  # codes.IDLE …: its log is being written, or what was written is being carried out
    ("writing", "i4"),  # first message of the present write, linked by `log_next`
    ("pending_head", "i4"),  # of the next one
    ("pending_tail", "i4"),
    ("writes", "i8"),  # so far
    ("key", "u8"),
    ("died", "f8"),  # s
    ("heartbeat", "f8"),  # s of silence after which either side gives a connection up
    ("consumer_timeout", "f8"),  # s; inf
    ("reconnect", "f8"),  # s between two attempts of a consumer to connect
)


@kernel()
def broker_state(S, b):
    """Return the state record of broker `b`."""
    return arena_records(S, S.broker[b].own, 1, NODE)[0]


@kernel()
def consumer_broker_state(S, c):
    """Return the state record of consumer `c`'s broker."""
    return broker_state(S, S.queue[S.consumer[c].queue].broker)
