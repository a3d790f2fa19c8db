"""`send()`: partitioning of a message, and allocation in its producer's buffer.

Read in `RecordAccumulator.java` and `BufferPool.java`. A batch takes its full size from `buffer.memory` until it is
answered, however few records it has. A send that needs a new batch and finds no room blocks, first come, first served.
Meanwhile no batch lingers. After `max.block.ms` the send fails; `KafkaProducer.doSend` tells that by its result only.

Departure: each topic has its own buffer in a producer.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.completion import release_message_from_request
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import ATTEMPTS, STATE
from sim.systems.stores.kafka import tables
from sim.systems.stores.kafka.batches import append_batch, connection_topic, producer_buffer_row, report_batch_outcome
from sim.systems.stores.kafka.environment import draw_uniform, schedule_event
from sim.systems.stores.kafka.producers import append_lingering, check_timeouts, send_ready_batches
from sim.systems.stores.kafka.tables import KAFKA, UNSENT

append_blocked, take_blocked = fifo_list("first_blocked", "last_blocked", "next")


@kernel(i8, KAFKA, i8)
def next_sticky_partition(K, first):
    """Draw the next partition of the topic whose first connection is `first` (`BuiltInPartitioner.nextPartition`).

    Partitions without a leader are skipped. The weight of the others is 1 + the longest queue of unsent batches − their
    own queue, so a slow broker gets fewer messages.
    """
    topic, drawn = connection_topic(K, K.connection[first]), draw_uniform(K)
    longest = queued = available = 0
    for n in range(first, first + topic.partitions):
        connection = K.connection[n]
        if K.partition[connection.partition].leader != NONE:
            connection.queued, b = 0, connection.unsent
            while b != NONE:
                connection.queued, b = connection.queued + 1, K.batch[b].next
            longest, queued, available = max(longest, connection.queued), queued + connection.queued, available + 1
    left = int(drawn * (available * (longest + 1) - queued))
    for n in range(first, first + topic.partitions):
        if K.partition[K.connection[n].partition].leader != NONE:
            left -= longest + 1 - K.connection[n].queued
            if left < 0:
                return n - first
    return int(drawn * topic.partitions)


@kernel(i8, STATE, KAFKA, i8, i8)
def choose_partition_connection(S, K, m, producer):
    """Return the row of the producer's connection for a message's partition, chosen by the hash of its key or by the
    sticky partitioner.

    The sticky partitioner fills one batch, then draws the next partition (KIP-794).
    """
    message = S.message[m]
    topic = K.topic[K.group[message.queue - K.first_queue].topic]
    first = producer * K.connections_each + topic.first_partition
    if topic.sticky == 0:
        hashed = derive(np.uint64(0), message.key)
        return first + np.int64(hashed % np.uint64(topic.partitions))
    connection = K.connection[first]
    if connection.stuck_for == 0:
        connection.stuck_to, connection.stuck_for = next_sticky_partition(K, first), topic.batch_records
    connection.stuck_for -= 1
    return first + connection.stuck_to


@kernel(b1, KAFKA, i8, inline=True)
def has_open_batch(K, n):
    connection = K.connection[n]
    if connection.unsent == NONE:
        return False
    return (
        K.batch[connection.last].sent < 0.0
        and K.batch[connection.last].count < connection_topic(K, connection).batch_records
    )


@kernel(b1, KAFKA, i8, inline=True)
def is_buffer_full(K, first):
    """Return whether a producer's buffer has no room for a new batch, so that a send would block. `first` is the index
    of the record that tracks the buffer usage for this producer and topic."""
    connection = K.connection[first]
    return connection.first_blocked != NONE or connection.batches >= connection_topic(K, connection).most_batches


@kernel(void, STATE, KAFKA, i8)
def resume_blocked_sender(S, K, m):
    """Resume an asynchronous sender that was blocked on a full buffer."""
    if K.batch[m].sender != NONE:
        schedule(S, S.now, codes.DATA, codes.STEP, K.batch[m].sender, K.batch[m].generation)


@kernel(void, STATE, KAFKA, i8, i8)
def append_to_batch(S, K, m, n):
    """Append a message to the producer's newest batch for its partition, or start a new batch."""
    connection = K.connection[n]
    topic = connection_topic(K, connection)
    if has_open_batch(K, n):
        batch = K.batch[connection.last]
        S.message[batch.last].log_next = m
        batch.last, batch.count = m, batch.count + 1
        return
    batch = K.batch[m]
    batch.connection, batch.last, batch.count, batch.state, batch.end = n, m, 1, UNSENT, NONE
    batch.born, batch.sent, batch.tries = S.now, -1.0, 0
    append_batch(connection, K.batch, m)
    K.connection[producer_buffer_row(K, n)].batches += 1
    connection.unsent = m if connection.unsent == NONE else connection.unsent
    if topic.linger > 0.0:
        schedule_event(S, K, S.now + topic.linger, tables.LINGERED, n, 0)
        if connection.lingers == 0:
            connection.lingers = 1
            append_lingering(K.producer[connection.producer], K.connection, n)
    if connection.timed == 0:
        check_timeouts(S, K, n)


@kernel(void, STATE, KAFKA, i8, i8)
def fail_blocked_send(S, K, first, outcome):
    """Fail the send that has been blocked longest."""
    m = take_blocked(K.connection[first], K.batch)
    resume_blocked_sender(S, K, m)
    report_batch_outcome(S, K, m, outcome)
    S.message[m].command = 0
    release_message_from_request(S, m, True)


@kernel(void, STATE, KAFKA, i8)
def resume_or_expire_blocked_sends(S, K, first):
    """Resume blocked sends while the buffer has room, and fail those that exceeded `max.block.ms`."""
    connection = K.connection[first]
    topic, has_gone_on = connection_topic(K, connection), False
    while connection.first_blocked != NONE:
        m = connection.first_blocked
        ends = K.record[m].published + topic.max_block
        if connection.batches < topic.most_batches:
            resume_blocked_sender(S, K, m)
            append_to_batch(S, K, take_blocked(connection, K.batch), K.batch[m].connection)
            has_gone_on = True
        elif ends <= S.now:
            fail_blocked_send(S, K, first, codes.TIMEOUT)
        else:
            if connection.block_ends <= S.now:
                connection.block_ends = ends
                schedule_event(S, K, ends, tables.ROOM, first, 0)
            break
    for n in range(first, first + topic.partitions * has_gone_on):
        send_ready_batches(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def fail_all_blocked_sends(S, K, producer):
    """Fail all blocked sends of a producer that has crashed."""
    for n in range(producer * K.connections_each, (producer + 1) * K.connections_each):
        while K.connection[n].first_blocked != NONE:
            fail_blocked_send(S, K, n, codes.RESET)


@kernel(void, STATE, KAFKA, i8)
def produce(S, K, m):
    """Add a published message to its producer's buffer, or block the send if the buffer is full."""
    message, task = S.message[m], S.task[S.message[m].task]
    traces.trace_event(S, traces.ARRIVED, message.task, 0)
    client = ATTEMPTS + task.source if task.client_instance == NONE else task.client_instance
    n = choose_partition_connection(S, K, m, K.producer_of[client])
    first = producer_buffer_row(K, n)
    message.command, message.log_next, K.record[m].published = tables.BUFFERED, NONE, S.now
    if has_open_batch(K, n) or not is_buffer_full(K, first):
        append_to_batch(S, K, m, n)
        send_ready_batches(S, K, n)
        return
    K.batch[m].connection, K.batch[m].sender = n, K.sending
    if K.sending != NONE:
        K.batch[m].generation, S.task[K.sending].state = S.task[K.sending].generation, codes.IN_IO
    append_blocked(K.connection[first], K.batch, m)
    if K.connection[first].first_blocked == m:
        for other in range(first, first + connection_topic(K, K.connection[n]).partitions):
            send_ready_batches(S, K, other)
        resume_or_expire_blocked_sends(S, K, first)
