"""Records as each group has them: from the log's end until their offset is committed, or they are deleted.

A record that leaves before a handler has done it is given up, unless its producer is going to send it again, or has.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.completion import free_message, release_origin
from sim.kernel.messaging.queues import DUPLICATE_SEARCH_LIMIT, copy_message
from sim.kernel.metrics.measure import count_offered, count_outcome
from sim.kernel.resources.processors import update_accounting
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import doubly_linked_list, fifo_list
from sim.kernel.state.requests import key_of
from sim.kernel.state.tables import STATE
from sim.systems.stores.kafka.tables import BUFFERED, KAFKA, TABLES

NO_SLO = np.inf
KEYS = TABLES["seen"][1]
append_record, take_record = fifo_list("head", "tail", "next")
append_open, remove_open = doubly_linked_list("ready_head", "ready_tail", "after", "before")


@kernel(void, STATE, i8)
def add_up_age(S, q):
    """Add the age of the oldest open record, from the last time on, to the area of its queue's place."""
    queue = S.queue[q]
    if queue.ready_head != NONE:
        since = S.message[queue.ready_head].since
        before, now = queue.aged - since, S.now - since
        S.instance[queue.place].busy_area += (now * now - before * before) / 2.0
    queue.aged = S.now


@kernel(void, STATE, KAFKA, i8, i8, i8)
def count(S, K, g, more_open, more_busy):
    """A group has more or fewer open records, or handlers at work."""
    group, place = K.group[g], S.queue[K.first_queue + g].place
    group.open += more_open
    group.busy += more_busy
    update_accounting(S, place)
    S.instance[place].in_system = group.open
    S.instance[place].queue_length = max(group.open - min(group.busy, K.topic[group.topic].partitions), 0)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def add_record(S, K, original, c, offset):
    """A producer's message is in the log, and a group will come to it."""
    cursor = K.cursor[c]
    q = K.first_queue + cursor.group
    m = copy_message(S, original, q)
    message, record = S.message[m], K.record[m]
    message.kept = derive(message.kept, np.uint64(cursor.group))  # what another group does is not done twice
    message.present, message.command, message.since = 1, 0, S.now
    record.offset, record.published, record.cursor, record.open = offset, K.record[original].published, c, 1
    record.cut, record.segment = 0, K.partition[cursor.partition].segment
    append_record(cursor, S.message, m)
    if cursor.position == NONE:
        cursor.position = m
    K.group[cursor.group].lag += 1
    count_offered(S, S.queue[q].stat, message.measured)
    add_up_age(S, q)
    append_open(S.queue[q], S.message, m)
    count(S, K, cursor.group, 1, 0)


@kernel(void, STATE, KAFKA, i8, i8)
def close(S, K, m, outcome):
    """A record waits no more: it is handled (OK), given up (ERROR), or replaced by its twin (CANCELLED)."""
    message = S.message[m]
    q = message.queue
    K.record[m].open = 0
    count_outcome(S, S.queue[q].stat, outcome, message.measured, S.now - message.since, NO_SLO, -1)
    add_up_age(S, q)
    remove_open(S.queue[q], S.message, m)
    count(S, K, q - K.first_queue, -1, 0)


@kernel(void, STATE, KAFKA, i8, i8)
def finish(S, K, m, outcome):
    """Close a record, if it is open, and tell its request. The caller holds it."""
    if K.record[m].open:
        close(S, K, m, outcome)
        release_origin(S, m, outcome != codes.ERROR)


@kernel(b1, STATE, KAFKA, i8)
def has_twin(S, K, m):
    """Will its producer write the message again, or has its group another copy of it?"""
    message = S.message[m]
    other, left = NONE if message.origin == NONE else S.origin[message.origin].messages, DUPLICATE_SEARCH_LIMIT
    while other != NONE and left > 0:
        twin = S.message[other]
        is_copy = twin.queue == message.queue and twin.present + twin.handled > 0
        if other != m and twin.fresh == message.fresh and (is_copy or (twin.command == BUFFERED and K.record[m].cut)):
            return True
        other, left = twin.kin, left - 1
    return False


@kernel(void, STATE, KAFKA, i8)
def let_go(S, K, m):
    """Somebody no longer holds a record (`calls`). If nobody does, and it has left its cursor, it is gone."""
    message = S.message[m]
    if message.calls == 1 and message.present == 0 and K.record[m].open:
        finish(S, K, m, codes.CANCELLED if has_twin(S, K, m) else codes.ERROR)
    message.calls -= 1
    free_message(S, m)


@kernel(void, STATE, KAFKA, i8)
def drop(S, K, m):
    """A record has been taken out of its cursor's list."""
    K.group[S.message[m].queue - K.first_queue].lag -= 1
    S.message[m].present = 0
    S.message[m].calls += 1
    let_go(S, K, m)


@kernel(void, STATE, KAFKA, i8, i8)
def drop_before(S, K, c, offset):
    """A group will never again read what lies before an offset."""
    cursor = K.cursor[c]
    while cursor.head != NONE and K.record[cursor.head].offset < offset:
        m = take_record(cursor, S.message)
        if cursor.position == m:
            cursor.position = cursor.head
        drop(S, K, m)


@kernel(void, STATE, KAFKA, i8, i8)
def drop_from(S, K, c, offset):
    """The log is cut back to an offset. A consumer that was further goes on there (KIP-320)."""
    cursor = K.cursor[c]
    cursor.read = min(cursor.read, offset)
    if cursor.position != NONE and K.record[cursor.position].offset >= offset:
        cursor.position = NONE
    last, m = NONE, cursor.head
    while m != NONE and K.record[m].offset < offset:
        last, m = m, S.message[m].next
    cursor.tail = last
    if last == NONE:
        cursor.head = NONE
    else:
        S.message[last].next = NONE
    while m != NONE:
        gone, m = m, S.message[m].next
        K.record[gone].cut = 1
        drop(S, K, gone)


@kernel(void, STATE, KAFKA, i8)
def drop_old(S, K, c):
    """A segment is deleted when its newest record is older than the retention, whether it was read or not
    (`UnifiedLog.deleteRetentionMsBreachedSegments`)."""
    cursor = K.cursor[c]
    retention_s = K.topic[K.partition[cursor.partition].topic].retention
    m = cursor.head
    while m != NONE and S.message[m].since + retention_s < S.now:
        m = S.message[m].next
    start = K.partition[cursor.partition].end if m == NONE else K.record[m].segment
    if cursor.position != NONE and K.record[cursor.position].offset < start:
        cursor.fell_off = 1
    drop_before(S, K, c, start)


@kernel(void, STATE, KAFKA, i8)
def observe_order(S, K, m):
    """A handler has done a record: had one done a later record of the same key?"""
    message = S.message[m]
    if message.source == NONE or S.source[message.source].key_count == 0:
        return
    g = message.queue - K.first_queue
    key = derive(derive(K.key, key_of(S, message.source, message.index)), np.uint64(g))
    seen = K.seen[key % np.uint64(KEYS)]
    if seen.key == key and seen.published > K.record[m].published:
        K.group[g].out_of_order += 1
    else:
        seen.key, seen.published = key, K.record[m].published
