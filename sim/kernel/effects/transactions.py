"""Record effects, check idempotency keys, and commit transactions.

A commit takes effect at the database, whether or not its client lives to see the response.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.effects.items import are_related
from sim.kernel.effects.log import (
    CONTINUES,
    append,
    append_for_task,
    enter_block,
    item_of_task,
    log_of,
    newest_entry,
    newest_of_task,
    older_entry,
    sleep,
)
from sim.kernel.effects.outbox import add_row
from sim.kernel.effects.visibility import (
    commit_time,
    coordinator_of,
    current_state,
    deciding_entry,
    enclosing_transaction,
    shares_keys,
    store_of,
)
from sim.kernel.replication.replicas import replica_row_for_task
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.codes import FAILED_PC, NONE, OK
from sim.kernel.state.observations import TRANSACTION_CHANGED, observe
from sim.kernel.state.request_tables import STEP
from sim.kernel.state.rows import crash_count, signal_operation_ended
from sim.kernel.state.tables import STATE, annex

MIN_RECHECK_S, RECHECK_SHARE = 0.001, 0.02
"""A duplicate that waits looks at the original again after this share of the original's age, but at least this time."""


@kernel(void, STATE, i8, i8)
def record_effect(S, row, name):
    """Record an effect, or fail the handler if an earlier `undo` has set a barrier against it."""
    log = log_of(S)
    e = newest_of_task(S, row) if (S.effects.barriers >> name) & 1 else 0
    while e != 0:
        is_barrier = log[e].kind == fx.UNDO and log[e].subject == name and log[e].state != 0
        if is_barrier and are_related(S, log[e].item, item_of_task(S, row)) and current_state(S, e) == fx.COMMITTED:
            S.task[row].pc = FAILED_PC
            return
        e = older_entry(S, e)
    append_for_task(S, row, fx.EFFECT, name)


# Idempotency keys ---------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, i8, b1, inline=True)
def find_key(S, newest, item, block_row, host, is_stored):
    """Return an item's unexpired key of a block that `host` can see, or 0. It is either stored or in progress."""
    log, block, e = log_of(S), annex(S).effect_block[block_row], newest
    while e != 0:
        is_key = (log[e].kind == fx.TRANSACTION or log[e].kind == fx.KEY) and shares_keys(S, e, block_row)
        if is_key and log[e].item == item and (block.store != NONE or log[e].instance == host):
            state, ttl = current_state(S, e), annex(S).effect_block[log[e].subject].ttl
            if state != fx.ABORTED and (state != fx.OPEN) == is_stored and S.now <= commit_time(S, e) + ttl:
                return e
        e = older_entry(S, e)
    return 0


@kernel(b1, STATE, i8, i8)
def is_inside(S, context, outer):
    while context > outer:
        context = log_of(S)[context].context
    return context == outer


@kernel(i8, STATE, i8, STEP)
def claim_key(S, row, step):
    """Enter an `idempotent` step. A duplicate skips it, waits or fails."""
    task, block, newest = S.task[row], annex(S).effect_block[step.b], newest_of_task(S, row)
    other = find_key(S, newest, item_of_task(S, row), step.b, task.instance, True)
    if other != 0:
        state = current_state(S, other)
        is_shared = state == fx.PREPARED and is_inside(S, annex(S).task_context[row], coordinator_of(S, other))
        if state == fx.COMMITTED or is_shared:
            append_for_task(S, row, fx.SKIPPED, step.b)
            task.pc = step.d
            return CONTINUES
    else:
        other = find_key(S, newest, item_of_task(S, row), step.b, task.instance, False)
    if other == 0 or block.concurrent == fx.RUN:
        S.effects.has_keys = 1
        enter_block(S, row, block.key_kind, step.b)
    elif block.concurrent == fx.REJECT:
        append_for_task(S, row, fx.REJECTED, step.b)
        task.pc = FAILED_PC
    else:
        task.pc -= 1
        return sleep(S, row, max(MIN_RECHECK_S, RECHECK_SHARE * (S.now - log_of(S)[other].time)))
    return CONTINUES


@kernel(b1, STATE, i8)
def enforce_unique_keys(S, t):
    """Abort the parts of a transaction whose key has been stored meanwhile, as a unique index does. Return False if
    another two-phase commit holds such a key, whose outcome is not known."""
    log = log_of(S)
    newest = e = newest_entry(S, log[t].owner, log[t].index)
    while e >= t:
        if log[e].kind == fx.TRANSACTION and deciding_entry(S, e) == t:
            block = annex(S).effect_block[log[e].subject]
            is_unique = block.key_kind != 0 and block.concurrent != fx.RUN
            other = find_key(S, newest, log[e].item, log[e].subject, NONE, True) if is_unique else 0
            if other != 0:
                if current_state(S, other) == fx.PREPARED and coordinator_of(S, other) != coordinator_of(S, t):
                    return False
                log[e].state = fx.ABORTED
        e = older_entry(S, e)
    return True


# Commits ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def mark_committed(S, t):
    """Commit a transaction, and hand its outbox rows to their relays."""
    log = log_of(S)
    log[t].state, log[t].ended = fx.COMMITTED, S.now
    e = newest_entry(S, log[t].owner, log[t].index) if S.effects.has_rows else 0
    while e > t:
        if log[e].kind == fx.OUTBOX_ROW and deciding_entry(S, e) == t:
            add_row(S, e)
        e = older_entry(S, e)


@kernel(b1, STATE, i8)
def commit_or_prepare(S, t):
    """Commit a transaction, or prepare it within a two-phase commit. Return whether its client sees a success."""
    log, coordinator = log_of(S), coordinator_of(S, t)
    if (coordinator != 0 and log[coordinator].state != fx.OPEN) or (
        S.effects.has_keys and not enforce_unique_keys(S, t)
    ):
        log[t].state = fx.ABORTED
        return False
    if log[t].state == fx.OPEN and coordinator != 0:
        log[t].state = fx.PREPARED
        observe(S, TRANSACTION_CHANGED, t, 0)
    elif log[t].state == fx.OPEN:
        mark_committed(S, t)
    return True


@kernel(b1, STATE, i8)
def merge_into_outer(S, t):
    """Make a transaction part of the one around it if both use the same database, and return whether they do."""
    outer = enclosing_transaction(S, t)
    if outer == 0 or store_of(S, outer) != store_of(S, t):
        return False
    log_of(S)[t].state = fx.MERGED
    return True


@kernel(void, STATE, i8, STEP)
def send_commit(S, row, step):
    """Let the task's next call carry the commit of its context, or skip that call if none is needed."""
    t = annex(S).task_context[row]
    if store_of(S, t) == NONE:
        mark_committed(S, t)
    elif merge_into_outer(S, t):
        S.task[row].pc = step.d
    else:
        annex(S).task_context[row] = -t


@kernel(i8, STATE, i8, i8)
def copy_entry(S, e, context):
    log = log_of(S)
    copy = append(S, log[e].owner, log[e].index, log[e].kind, log[e].subject)
    log[copy].context, log[copy].depth, log[copy].instance = context, log[e].depth, log[e].instance
    log[copy].position, log[copy].key, log[copy].item = log[e].position, log[e].key, log[e].item
    return copy


@kernel(i8, STATE, i8)
def repeat_transaction(S, t):
    """Return an open copy of a transaction whose write has arrived again, because the call was retried or hedged."""
    log = log_of(S)
    e = newest_entry(S, log[t].owner, log[t].index)
    repeated = copy_entry(S, t, log[t].context)
    while e > t:
        if fx.EFFECT <= log[e].kind <= fx.OUTBOX_ROW and deciding_entry(S, e) == t:
            inner, context = enclosing_transaction(S, e), repeated
            if inner != t:  # it may have a key
                context = copy_entry(S, inner, repeated)
                log[context].state = fx.MERGED
            log[copy_entry(S, e, context)].state = log[e].state
        e = older_entry(S, e)
    return repeated


@kernel(void, STATE, i8, i8)
def resolve_prepared(S, coordinator, store):
    """Apply a coordinator's decision to its transactions in one database, and release their locks."""
    log = log_of(S)
    e = newest_entry(S, log[coordinator].owner, log[coordinator].index)
    while e > coordinator:
        if log[e].kind == fx.TRANSACTION and store_of(S, e) == store and coordinator_of(S, e) == coordinator:
            if log[e].state == fx.PREPARED and log[coordinator].state == fx.COMMITTED:
                mark_committed(S, e)
            elif log[e].state == fx.PREPARED:
                log[e].state = fx.ABORTED
            observe(S, TRANSACTION_CHANGED, e, 0)
            if log[e].next != 0:
                signal_operation_ended(S, log[e].next - 1, OK)
                log[e].next = 0
        e = older_entry(S, e)


@kernel(void, STATE, i8)
def apply_commit(S, row):
    """Apply the commit, decision or key that a write carries, at the server and just before the write is logged."""
    log, task, context = log_of(S), S.task[row], annex(S).task_context[row]
    t, store = abs(context), S.instance[task.instance].service
    if context < 0 and log[t].kind == fx.KEY:
        log[t].instance, log[t].crashes = task.instance, crash_count(S, task.instance) & 0xFFFF
        mark_committed(S, t)
        return
    is_decision = context < 0 and log[t].kind == fx.COORDINATOR
    if not is_decision and (log[t].kind != fx.TRANSACTION or store_of(S, t) != store):
        return
    replica = S.replica[replica_row_for_task(S, row)]
    if not replica.leading:
        return
    if is_decision:
        resolve_prepared(S, t, store)
        return
    if context < 0 and log[t].state != fx.OPEN:
        t = repeat_transaction(S, t)
    if log[t].state == fx.OPEN:
        log[t].epoch, log[t].position = replica.last.epoch, replica.last.index + 1
    if context < 0 and not commit_or_prepare(S, t):
        task.pc = FAILED_PC
