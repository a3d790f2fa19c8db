"""Each consumer group's copy of the records, from their append until they are committed or deleted.

A record that is removed before a handler has processed it counts as failed, unless its producer resends or has resent
it.
"""

import numpy as np

from sim.core.compiled.addresses import prefetch
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, u8, void
from sim.kernel.messaging.completion import free_message, release_message_from_request
from sim.kernel.messaging.deliveries import count_delivery, expect_delivery
from sim.kernel.messaging.queues import DUPLICATE_SEARCH_LIMIT, copy_message
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.resources.processors import update_accounting
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import doubly_linked_list, fifo_list
from sim.kernel.state.requests import has_shared_key
from sim.kernel.state.tables import STATE
from sim.systems.stores.kafka.tables import BUFFERED, KAFKA, TABLES

NO_SLO = np.inf
KEYS = TABLES["seen"][1]
append_record, take_record = fifo_list("head", "tail", "next")
append_open, remove_open = doubly_linked_list("ready_head", "ready_tail", "after", "before")


@kernel(void, STATE, i8)
def integrate_oldest_age(S, q):
    """Integrate the age of a queue's oldest unprocessed record over the time since the last update."""
    queue = S.queue[q]
    if queue.ready_head != NONE:
        since = S.message[queue.ready_head].since
        before, now = queue.aged - since, S.now - since
        S.instance[queue.place].busy_area += (now * now - before * before) / 2.0
    queue.aged = S.now


@kernel(void, STATE, KAFKA, i8, i8, i8)
def adjust_counts(S, K, g, more_open, more_busy):
    """Adjust a group's counts of unprocessed records and running handlers, and its gauges."""
    group, place = K.group[g], S.queue[K.first_queue + g].place
    group.open += more_open
    group.busy += more_busy
    update_accounting(S, place)
    S.instance[place].in_system = group.open
    S.instance[place].queue_length = max(group.open - min(group.busy, group.most_busy), 0)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def add_record(S, K, original, c, offset):
    """Add a copy of a newly appended message to the records that a consumer group has yet to read from the message's
    partition."""
    cursor = K.cursor[c]
    q = K.first_queue + cursor.group
    m = copy_message(S, original, q)
    prefetch(K.record, S.messages.free)
    message, record = S.message[m], K.record[m]
    message.kept = derive(message.kept, np.uint64(cursor.group))  # what another group does is not done twice
    message.present, message.command, message.since = 1, 0, S.now
    record.offset, record.published, record.cursor, record.open = offset, K.record[original].published, c, 1
    record.cut, record.segment = 0, K.partition[cursor.partition].segment
    append_record(cursor, S.message, m)
    if cursor.position == NONE:
        cursor.position = m
    K.group[cursor.group].lag += 1
    count_offered_request(S, S.queue[q].stat, message.measured)
    expect_delivery(S, m)
    integrate_oldest_age(S, q)
    append_open(S.queue[q], S.message, m)
    adjust_counts(S, K, cursor.group, 1, 0)


@kernel(void, STATE, KAFKA, i8, i8)
def close_record(S, K, m, outcome):
    """Record the outcome of a record: handled (OK), given up (ERROR), or replaced by a duplicate (CANCELLED)."""
    message = S.message[m]
    q = message.queue
    K.record[m].open = 0
    count_outcome(S, S.queue[q].stat, outcome, message.measured, S.now - message.since, NO_SLO, -1)
    integrate_oldest_age(S, q)
    remove_open(S.queue[q], S.message, m)
    adjust_counts(S, K, q - K.first_queue, -1, 0)


@kernel(void, STATE, KAFKA, i8, i8)
def finish_record(S, K, m, outcome):
    """Record the final outcome of a Kafka record if it has none yet, and notify the request that published it. The
    caller must hold a reference to the record."""
    if K.record[m].open:
        close_record(S, K, m, outcome)
        count_delivery(S, m, outcome)
        release_message_from_request(S, m, outcome != codes.ERROR)


@kernel(b1, STATE, KAFKA, i8)
def has_duplicate(S, K, m):
    """Return whether the producer will resend the message, or the group has another copy of it."""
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
def release_record(S, K, m):
    """Decrement a Kafka record's reference count (`calls`). Free the record once the count is zero and it is no longer
    in its consumer group's list of records."""
    message = S.message[m]
    if message.calls == 1 and message.present == 0 and K.record[m].open:
        finish_record(S, K, m, codes.CANCELLED if has_duplicate(S, K, m) else codes.ERROR)
    message.calls -= 1
    free_message(S, m)


@kernel(void, STATE, KAFKA, i8)
def release_removed_record(S, K, m):
    """Release a record that was removed from its consumer group's list of unread records."""
    K.group[S.message[m].queue - K.first_queue].lag -= 1
    S.message[m].present = 0
    S.message[m].calls += 1
    release_record(S, K, m)


@kernel(void, STATE, KAFKA, i8, i8)
def drop_records_before(S, K, c, offset):
    """Drop a consumer group's records in one partition that lie before `offset`, since the group will never read them
    again."""
    cursor = K.cursor[c]
    while cursor.head != NONE and K.record[cursor.head].offset < offset:
        m = take_record(cursor, S.message)
        if cursor.position == m:
            cursor.position = cursor.head
        release_removed_record(S, K, m)


@kernel(void, STATE, KAFKA, i8, i8)
def drop_records_from(S, K, c, offset):
    """Drop a consumer group's records in one partition from the truncation offset onward. A consumer that had read
    further resumes at that offset (KIP-320)."""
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
        release_removed_record(S, K, gone)


@kernel(void, STATE, KAFKA, i8)
def drop_expired(S, K, c):
    """Delete segments whose newest record is past the retention, read or not
    (`UnifiedLog.deleteRetentionMsBreachedSegments`)."""
    cursor = K.cursor[c]
    retention_s = K.topic[K.partition[cursor.partition].topic].retention
    m = cursor.head
    while m != NONE and S.message[m].since + retention_s < S.now:
        m = S.message[m].next
    start = K.partition[cursor.partition].end if m == NONE else K.record[m].segment
    if cursor.position != NONE and K.record[cursor.position].offset < start:
        cursor.fell_off = 1
    drop_records_before(S, K, c, start)


@kernel(u8, STATE, KAFKA, i8, inline=True)
def _order_key(S, K, m):
    return derive(derive(K.key, S.message[m].key), np.uint64(S.message[m].queue - K.first_queue))


@kernel(void, STATE, KAFKA, i8, inline=True)
def prefetch_order(S, K, m):
    """Fetch the entry that `observe_order` will read when a record's handler ends."""
    if has_shared_key(S, S.message[m]):
        prefetch(K.seen, _order_key(S, K, m) % np.uint64(KEYS))


@kernel(void, STATE, KAFKA, i8)
def observe_order(S, K, m):
    """Count a handled record as out of order if a later record with the same key was handled before it."""
    message = S.message[m]
    if not has_shared_key(S, message):
        return
    g = message.queue - K.first_queue
    key = _order_key(S, K, m)
    seen = K.seen[key % np.uint64(KEYS)]
    if seen.key == key and seen.published > K.record[m].published:
        K.group[g].out_of_order += 1
    else:
        seen.key, seen.published = key, K.record[m].published
