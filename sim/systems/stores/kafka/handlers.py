"""The handlers of a consumer's records, and the consumers that run several at once.

A concurrent consumer polls again as soon as it has started all records and has room for another. It commits, without
blocking, only the offsets whose predecessors are finished. Before it rejoins its group or stops, it finishes the
records that it has started.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.deliveries import new_delivery
from sim.kernel.rpc.call_completion import cancel_call
from sim.kernel.rpc.calls import start_call
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE, annex
from sim.systems.stores.kafka.records import adjust_counts, observe_order, prefetch_order, release_record
from sim.systems.stores.kafka.tables import KAFKA
from sim.systems.stores.kafka.windows import put_in_window

append_call, remove_call = doubly_linked_list("first_call", "last_call", "after", "before")


@kernel(i8, STATE, KAFKA, i8, i8, inline=True)
def new_handler_call(S, K, u, m):
    """Return the call that runs the handler of member `u` for a record. The caller starts it."""
    member, message = K.member[u], S.message[m]
    S.queue[message.queue].deliveries += 1
    S.queue[message.queue].redeliveries += 1 if message.deliveries else 0
    key = derive(derive(message.fresh, np.uint64(member.group)), np.uint64(message.deliveries))
    row = new_delivery(S, m, member.consumer, member.lane)
    S.call[row].client, S.call[row].fresh = member.instance, key
    message.calls += 1
    prefetch_order(S, K, m)
    adjust_counts(S, K, member.group, 0, 1)
    return row


@kernel(i8, STATE, i8, inline=True)
def member_of_call(S, row):
    delivered = annex(S).delivery_call[row]
    return S.consumer[delivered.consumer].first + delivered.lane


@kernel(void, STATE, KAFKA, i8, i8, i8, inline=True)
def end_handler(S, K, u, m, outcome):
    """Count the end of a record's handler."""
    group = K.group[K.member[u].group]
    adjust_counts(S, K, K.member[u].group, 0, -1)
    if outcome == OK:
        observe_order(S, K, m)
        if group.join != NONE and K.record[m].open:
            put_in_window(S, K, group.join, m)


@kernel(void, STATE, KAFKA, i8, i8)
def abandon_record(S, K, u, m):
    """Give up a polled record without finishing it, so that its offset is not committed."""
    record = K.record[m]
    if K.cursor[record.cursor].owner == u:
        K.cursor[record.cursor].read = min(K.cursor[record.cursor].read, record.offset)
    release_record(S, K, m)


# Concurrent consumers -----------------------------------------------------------------------------------------------


@kernel(b1, KAFKA, i8, inline=True)
def is_concurrent(K, u):
    return K.member[u].most_running > 1


@kernel(b1, KAFKA, i8, inline=True)
def must_drain(K, u):
    """Return whether a member has to finish its running records before it polls again."""
    member = K.member[u]
    return member.running > 0 and (member.closing != 0 or member.told != 0 or member.listed == 0)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def start_record(S, K, u, m, failures):
    row = new_handler_call(S, K, u, m)
    K.handling[row].failures = failures
    append_call(K.member[u], K.handling, row)
    K.member[u].running += 1
    start_call(S, row)


@kernel(b1, STATE, KAFKA, i8)
def start_polled_records(S, K, u):
    """Start as many polled records as there is room for, and return whether the member can poll again."""
    member = K.member[u]
    while member.done < member.count and member.running < member.most_running:
        member.done += 1
        start_record(S, K, u, K.polled[member.slots + member.done - 1], 0)
    return member.done == member.count and member.running < member.most_running and member.awaited == 0


@kernel(void, STATE, KAFKA, i8)
def cancel_running_records(S, K, u):
    member = K.member[u]
    while member.first_call != NONE:
        row = member.first_call
        m = -2 - S.call[row].ticket
        remove_call(member, K.handling, row)
        S.message[m].calls -= 1
        cancel_call(S, row, 0)
        adjust_counts(S, K, member.group, 0, -1)
        abandon_record(S, K, u, m)
    member.running = 0
