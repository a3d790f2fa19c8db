"""Decide whether a log entry has taken effect.

A commit has a position in its database's replicated log, and holds only while the primary's log contains that
position. A crash before the flush, or a failover to a replica that lags, thus removes its effects, keys and outbox rows
together.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel
from sim.kernel.effects.log import has_crashed_since, is_running, log_of
from sim.kernel.replication.epochs import contains_entry
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex


@kernel(i8, STATE, i8, inline=True)
def enclosing_transaction(S, e):
    """Return the innermost transaction of the same handler around an entry, or 0."""
    log = log_of(S)
    outer = log[e].context
    while outer != 0 and log[outer].depth == log[e].depth:
        if log[outer].kind == fx.TRANSACTION:
            return outer
        outer = log[outer].context
    return 0


@kernel(i8, STATE, i8, inline=True)
def deciding_entry(S, e):
    """Return the transaction or key whose commit makes an entry take effect; 0 if it needs none."""
    log = log_of(S)
    if log[e].kind != fx.TRANSACTION and log[e].kind != fx.KEY:
        e = enclosing_transaction(S, e)
    while e != 0 and log[e].state == fx.MERGED:
        e = enclosing_transaction(S, e)
    return e


@kernel(i8, STATE, i8, inline=True)
def store_of(S, e):
    return annex(S).effect_block[log_of(S)[e].subject].store


@kernel(b1, STATE, i8, i8, inline=True)
def shares_keys(S, e, block):
    """Return whether a transaction, key or saga is in the key space of a block."""
    return annex(S).effect_block[log_of(S)[e].subject].key_space == annex(S).effect_block[block].key_space


@kernel(i8, STATE, i8)
def current_state(S, e):
    """Return OPEN, PREPARED, UNFLUSHED, COMMITTED or ABORTED for an effect, undo, outbox row, key or transaction."""
    t = deciding_entry(S, e)
    if t == 0:
        return fx.COMMITTED
    entry = log_of(S)[t]
    if entry.state == fx.OPEN:
        return fx.OPEN if is_running(S, entry.task, entry.generation) else fx.ABORTED
    if annex(S).effect_block[entry.subject].is_volatile and has_crashed_since(S, t):
        return fx.ABORTED
    if entry.position == 0 or entry.state == fx.ABORTED:
        return entry.state
    group = S.group[S.service[store_of(S, t)].group]
    last = S.replica[group.primary].last
    if not contains_entry(S, last, entry.epoch, entry.position):
        return fx.ABORTED
    is_acknowledged = entry.epoch != last.epoch or entry.position <= group.committed.index
    return entry.state if is_acknowledged or entry.state == fx.PREPARED else fx.UNFLUSHED


@kernel(f8, STATE, i8, inline=True)
def commit_time(S, e):
    t = deciding_entry(S, e)
    return log_of(S)[e].time if t == 0 else log_of(S)[t].ended


@kernel(i8, STATE, i8)
def coordinator_of(S, t):
    """Return the two-phase commit in which a transaction takes part, or 0."""
    log, store = log_of(S), store_of(S, t)
    outer = log[t].context
    while outer != 0 and store != NONE:
        if log[outer].kind == fx.COORDINATOR:
            block = annex(S).effect_block[log[outer].subject]
            for number in range(fx.MAX_PARTICIPANTS):
                if block.participants[2 * number] <= store + 1 <= block.participants[2 * number + 1]:
                    return outer
        outer = log[outer].context
    return 0
