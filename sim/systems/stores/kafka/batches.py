"""Completion of a producer's batches: acknowledged, failed, lost, or requeued for a retry (`producers.py`)."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging.completion import release_message_from_request
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.rpc.admission import NO_SLO
from sim.kernel.rpc.responses import send_response
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import next_event_version
from sim.systems.stores.kafka import log, tables
from sim.systems.stores.kafka.environment import record_in_journal, schedule_event
from sim.systems.stores.kafka.tables import KAFKA, UNSENT

BACKOFF_S, MOST_BACKOFF_S = 0.1, 1.0
"""Initial and maximum retry back-off in seconds: `retry.backoff.ms`, which doubles up to `retry.backoff.max.ms`
(KIP-580)."""
ORPHANS = tables.TABLES["orphan"][1]
append_batch, take_batch = fifo_list("first", "last", "next")


@kernel()
def connection_topic(K, connection):
    return K.topic[K.partition[connection.partition].topic]


@kernel(i8, KAFKA, i8, inline=True)
def producer_buffer_row(K, n):
    """Return the index of the record that tracks a producer's buffer usage for a topic. That record is the producer's
    connection for the topic's first partition."""
    return n - K.connection[n].partition + connection_topic(K, K.connection[n]).first_partition


@kernel(void, STATE, KAFKA, i8, i8)
def report_batch_outcome(S, K, b, outcome):
    """Report a batch's outcome to the publishers that still wait for it, and count it at the partition's leader."""
    connection, m = K.connection[K.batch[b].connection], b
    at_broker = outcome if outcome in (OK, codes.ERROR) else codes.KILLED if outcome == codes.RESET else codes.LOST
    while m != NONE:
        row, S.message[m].task, m = S.message[m].task, NONE, S.message[m].log_next
        if row != NONE:
            task = S.task[row]
            if connection.leader != NONE:
                task.instance = K.broker[K.replica[connection.leader].broker].instance
                task.stat = S.instance[task.instance].stats + S.edge[task.edge].endpoint
                traces.trace_event(S, traces.MOVED, row, task.instance)
            count_offered_request(S, task.stat, task.measured)
            count_outcome(S, task.stat, at_broker, task.measured, S.now - task.sent, NO_SLO, -1)
            traces.trace_event(S, traces.ENDED, row, at_broker)
            send_response(S, row, outcome)


@kernel(void, KAFKA, i8)
def mark_batch_orphaned(K, b):
    """Mark a batch's entries in the partition log as orphaned: no publisher will be notified when they are
    committed."""
    batch = K.batch[b]
    if batch.end != NONE:
        orphan = K.orphan[K.orphans % ORPHANS]
        orphan.partition, orphan.count, orphan.end = K.connection[batch.connection].partition, batch.count, batch.end
        K.orphans += 1


@kernel(void, STATE, KAFKA, i8, i8)
def end_batch(S, K, n, outcome):
    """Complete the oldest batch of a producer's connection for one partition. A batch that was acknowledged but is in
    no replica's log counts as lost."""
    connection = K.connection[n]
    m = b = take_batch(connection, K.batch)
    batch = K.batch[b]
    if batch.state == UNSENT:
        connection.unsent = batch.next
    else:
        connection.flying -= 1 if connection_topic(K, connection).acks else batch.count
    batch.stamp = next_event_version(batch.stamp)
    K.connection[producer_buffer_row(K, n)].batches -= 1
    if K.connection[producer_buffer_row(K, n)].first_blocked != NONE:
        schedule_event(S, K, S.now, tables.ROOM, producer_buffer_row(K, n), 0)
    is_lost = batch.end == NONE and (outcome == OK or S.message[b].task == NONE)
    if is_lost:
        record_in_journal(S, K, tables.LOST, connection.partition, batch.count)
    elif outcome != OK:
        mark_batch_orphaned(K, b)
    report_batch_outcome(S, K, b, outcome)
    while m != NONE:
        ended, m = m, S.message[m].log_next
        S.message[ended].command = 0
        release_message_from_request(S, ended, not is_lost)


@kernel(void, STATE, KAFKA, i8)
def back_off(S, K, n):
    """Refresh metadata and back off before the next try, unless the leader has changed (`shouldBackoff`, KIP-951)."""
    connection = K.connection[n]
    K.producer[connection.producer].refreshed = S.now
    if connection.backs_off == 0:
        connection.backs_off = 1
        leader = K.partition[connection.partition].leader
        has_moved = leader != NONE and leader != connection.leader
        wait_s = 0.0 if has_moved else min(BACKOFF_S * (1 << min(connection.failures, 8)), MOST_BACKOFF_S)
        schedule_event(S, K, S.now + wait_s, tables.BACKED_OFF, n, 0)
        connection.failures += 1


@kernel(void, STATE, KAFKA, i8)
def deliver_sent_responses(S, K, n):
    """Deliver to a producer the responses that the broker has already sent, since they arrive even if the broker fails.
    The model delivers them without further delay."""
    while K.connection[n].first != NONE and K.batch[K.connection[n].first].state == tables.ANSWERING:
        end_batch(S, K, n, OK)


@kernel(void, STATE, KAFKA, i8)
def on_connection_failure(S, K, n):
    """Handle a failed connection: requeue the in-flight batches that have retries left (`Sender.canRetry`).

    With `acks: 0` they are dropped.
    """
    connection = K.connection[n]
    deliver_sent_responses(S, K, n)
    while connection.flying > 0 and connection_topic(K, connection).acks == 0:
        end_batch(S, K, n, codes.RESET)
    b = connection.first
    while b != connection.unsent:
        batch = K.batch[b]
        if batch.state == tables.COMMITTING:
            log.remove_waiting(K.partition[connection.partition], K.batch, b)
        batch.state, batch.stamp, b = UNSENT, next_event_version(batch.stamp), batch.next
    connection.unsent, connection.served = connection.first, NONE
    connection.flying = connection.stalled = 0
    connection.returns = 0.0
    while connection.first != NONE and K.batch[connection.first].tries > connection_topic(K, connection).retries:
        end_batch(S, K, n, codes.ERROR)
    back_off(S, K, n)
