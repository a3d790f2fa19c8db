"""Row types and codes of the effect log. See `sim.kernel.effects`."""

from sim.core.compiled.row_types import row

MAX_EFFECTS, MAX_GROUPS, MAX_PARTICIPANTS = 62, 32, 8

REQUEST, EFFECT, UNDO, OUTBOX_ROW, TRANSACTION, KEY, SAGA, COORDINATOR = range(8)
SKIPPED, REJECTED, FAILED_ATTEMPT, CRASH, RELAYED, RECOVERED, ABANDONED = range(8, 15)
"""Kinds of log entries. Those from SKIPPED on only annotate the timeline of a request."""
ITEM = 15
"""The kind of entry that stands for an item (`sim.kernel.effects.items`). Its `item` is its parent, its `position` its
number, and its `key` the mask of the effects that it can have."""

OPEN, MERGED, PREPARED, ABORTED, COMMITTED, UNFLUSHED = range(6)
"""States of a transaction, key, saga or coordinator. A MERGED transaction shares the fate of the one that encloses it.
UNFLUSHED is never stored: it describes a commit that is in the database's log, but not yet acknowledged."""

WAIT, REJECT, RUN = range(3)
"""What happens to a duplicate that arrives while the original is in progress."""

(
    RECORD_EFFECT,
    RECORD_UNDO,
    INSERT_ROW,
    BEGIN,
    CLAIM_KEY,
    SEND_COMMIT,
    LEAVE_BLOCK,
    APPLY_COMMIT,
    BEGIN_SAGA,
    BEGIN_STAGE,
    END_SAGA,
    END_COMPENSATION,
    CLOSE_SAGA,
    BEGIN_VOTING,
    DECIDE,
    END_SECOND_PHASE,
    RESUME,
    AWAIT_ROWS,
    FETCH_ROWS,
    NEXT_ROW,
    END_ROW,
    SAVE_POSITION,
    ENTER_ITEM,
    NEXT_ITEM,
    LEAVE_ITEM,
) = range(25)
"""Operations of the instructions that the effects unit runs (operand `a`). `b` is the number of an effect or the row of
a block, and `d` a jump target."""
NUMBER_OF_CALLEE = -1
"""As the operand of ENTER_ITEM: the item has the number of the shard or the instance that its branch calls."""

RUN_STEP, REQUESTED, ANSWERED, ATTEMPT_FAILED, TASK_KILLED, TASK_STARTS_ITEM, CALL_STARTS_ITEM = range(7)
"""Notifications from the kernel to the effects unit."""

LOG_ENTRY = row(
    ("time", "f8"),  # s
    ("ended", "f8"),  # s, when it was answered, committed or closed; inf: not yet
    ("key", "u8"),  # of the task that wrote it, for the background work that continues it
    ("index", "i4"),  # with `owner`, the identity of its request
    ("item", "i4"),  # the piece of that request to which it belongs; 0: the whole
    ("previous", "i4"),  # the previous entry in its hash bucket; 0: none
    ("context", "i4"),  # the transaction, key, saga or coordinator that encloses it; 0: none
    ("instance", "i4"),  # where it happened; of a key in a cache: the server
    ("task", "i4"),  # that works on it; -1
    ("generation", "i4"),  # of that task
    ("next", "i4"),  # rows of an outbox; open sagas and coordinators; of a prepared `lock`: 1 + the operation to signal
    # Of a commit in its database's log; of a saga: failed attempts of the current compensation; of an outbox row: a
    # hash of the step that wrote it, which tells a request's rows apart but is the same in its retries.
    ("epoch", "i4"),
    ("position", "i4"),  # index in that log; of a saga or coordinator: the instruction at which recovery continues
    ("path", "i4"),  # of an outbox row, as for a task
    ("owner", "i2"),  # see `log.owner_of`
    ("subject", "u2"),  # an effect's number, a block's row or a call edge
    ("crashes", "u2"),  # of `instance`, modulo 2^16
    ("depth", "i2"),  # of the task in its call tree
    ("kind", "i2"),
    ("state", "i2"),  # of a request or attempt: its outcome; of an undo: 1 with a barrier
)

BLOCK = row(
    ("store", "i4"),  # service that holds its data; -1: the process
    ("key_kind", "i4"),  # kind of the entries that are its idempotency keys; 0: it has none
    ("key_space", "i4"),  # blocks with the same number recognize each other's keys and sagas
    ("is_volatile", "i4"),  # 1: a key is lost when the process that holds it crashes
    ("concurrent", "i4"),  # WAIT …
    ("attempts", "i4"),  # of a compensation; 0: no limit
    ("service", "i4"),  # that runs it
    ("endpoint", "i4"),  # of a relay, as an ordinal in the service
    ("restart", "i4"),  # instruction at which a recovery or a relay starts
    ("participants", "i4", (2 * MAX_PARTICIPANTS,)),  # 1 + service of each one's first and last shard; 0: none
    ("batch", "i4"),  # rows that a relay fetches at once; 0: this is no relay
    ("hosts", "i4"),  # arena word from which a flag for each instance says whether it may run the relay; 0: all may
    ("task", "i4"),  # that runs the relay; -1
    ("generation", "i4"),
    ("is_idle", "i4"),  # 1: a log-tailing relay waits for the next commit
    ("fetched", "i4"),  # rows of the current batch
    ("remaining", "i4"),
    ("first", "i4"),  # log entries: the first row of the outbox,
    ("last", "i4"),  # the last,
    ("started", "i4"),  # the last one on which any relay has started,
    ("handled", "i4"),  # the last one that the running relay has handled,
    ("saved", "i4"),  # and the last one of which the database knows this; 0: none
    ("ttl", "f8"),  # s, of a key
    ("interval", "f8"),  # s, between polls (0: log tailing) or between attempts of a compensation
    ("checkpoint", "f8"),  # s, least time between two saves of a relay's position
    ("saved_at", "f8"),  # s
    ("phase_salt", "u8"),  # from which the phase of a relay's polls is drawn
)
"""The settings of one `transaction`, `idempotent`, `saga`, `two_phase_commit` or `relay` step, and a relay's state."""

EFFECT_TOTALS = row(
    ("requests", "i8"),  # measured requests that can have this effect
    ("occurrences", "i8"),
    ("duplicates", "i8"),
    ("repeats", "i8"),  # duplicates, also those that no rule forbids
    ("lost", "i8"),
)

EFFECTS = row(
    ("address", "u8"),  # of the log, whose entry 0 stays empty
    ("capacity", "i8"),
    ("length", "i8"),
    ("requests", "i8"),
    ("has_undos", "i8"),  # these three are 1 once the log has such entries, and save searches until then
    ("has_rows", "i8"),
    ("has_keys", "i8"),
    ("blocks", "i8"),
    ("open", "i8"),  # first of the sagas and coordinators that may be unfinished
    ("names", "i8"),  # number of effects
    ("at_most_once", "i8"),  # bit masks of effects
    ("at_least_once", "i8"),
    ("barriers", "i8"),
    ("groups", "i8", (MAX_GROUPS + 1,)),  # for `all_or_none`; 0 ends the list
    ("within", "f8"),  # s
)

VERDICT = row(
    ("started", "f8"),  # s
    ("consistent", "f8"),  # s after the start; nan: it has no effects; inf: never
    ("missing", "i8"),  # bit mask of the effects that a rule requires, and that it lacks
    ("entry", "i4"),
    ("duplicated", "i4"),
    ("lost", "i4"),
    ("source", "i2"),
    ("violates", "u1"),
    ("partial", "u1"),
    ("late", "u1"),
    ("pending", "u1"),
)
"""The result of checking one request against the rules."""
