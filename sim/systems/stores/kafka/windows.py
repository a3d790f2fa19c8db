"""Event-time windows over all topics that a service reads with `window`, and the watermark that closes the windows.

A record's event time is the arrival time of its request. As in Apache Flink 1.20 (docs/dev/datastream/event-time;
`BoundedOutOfOrdernessWatermarks`), each partition's watermark is its newest event time minus `grace`. The join's
watermark is the minimum of these, updated every 200 ms. A window closes when the watermark passes its end. Its records
are then processed, and records that arrive later are dropped.

Differences from Flink: window state survives every crash, as with checkpoints; the model does not determine which
records match in a join.
"""

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.messaging.completion import release_message_from_request
from sim.kernel.messaging.deliveries import count_delivery
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import NEVER
from sim.systems.stores.kafka.environment import schedule_event
from sim.systems.stores.kafka.records import close_record, finish_record, release_record
from sim.systems.stores.kafka.tables import KAFKA, MARKED

WATERMARK_S = 0.2
"""Seconds between watermark updates (`pipeline.auto-watermark-interval`)."""
append_held, _ = fifo_list("head", "tail", "log_next")


@kernel(f8, STATE, KAFKA, i8)
def event_time(S, K, m):
    origin = S.message[m].origin
    return K.record[m].published if origin == NONE else S.origin[origin].started


@kernel(void, STATE, KAFKA, i8, i8)
def put_in_window(S, K, j, m):
    """Hold a handled record until its window closes, or drop it if it is late."""
    join, cursor, time = K.join[j], K.cursor[K.record[m].cursor], event_time(S, K, m)
    cursor.newest, cursor.active = max(cursor.newest, time), S.now
    if time < join.closed:
        K.group[cursor.group].late += 1
        finish_record(S, K, m, codes.ERROR)
        return
    close_record(S, K, m, OK)
    S.message[m].calls += 1
    append_held(join, S.message, m)
    if join.timed == 0:
        join.timed = 1
        schedule_event(S, K, S.now + WATERMARK_S, MARKED, j, 0)


@kernel(f8, STATE, KAFKA, i8)
def watermark(S, K, j):
    """Return the event-time watermark of a join. It does not advance while all partitions are idle."""
    join, least = K.join[j], NEVER
    for g in range(K.groups):
        group = K.group[g]
        for c in range(group.first_cursor, group.first_cursor + K.topic[group.topic].partitions):
            cursor = K.cursor[c]
            is_idle = cursor.active + join.idle <= S.now and cursor.position == NONE
            if group.join == j and not is_idle:
                least = min(least, cursor.newest - join.grace)
    return least if least < NEVER else join.closed


@kernel(void, STATE, KAFKA, i8)
def close_windows(S, K, j):
    join = K.join[j]
    closed = np.floor(watermark(S, K, j) / join.size) * join.size
    if closed > join.closed:
        m, join.closed, join.head = join.head, closed, NONE
        while m != NONE:
            held, m = m, S.message[m].log_next
            if event_time(S, K, held) < closed:
                count_delivery(S, held, OK)
                release_message_from_request(S, held, 1)
                release_record(S, K, held)
            else:
                append_held(join, S.message, held)
    join.timed = join.head != NONE
    if join.timed:
        schedule_event(S, K, S.now + WATERMARK_S, MARKED, j, 0)
