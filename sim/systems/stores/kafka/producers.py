"""Kafka producers, and the leader's handling of produce requests.

Follows Kafka 4.0, `RecordAccumulator.java` and `Sender.java`. Each publishing process has a producer, which collects
records in one batch per partition. A batch is sent when it is full, its linger time is over or memory is short, and the
in-flight limit allows a request. Other batches for the same broker are sent with it. A broker handles one request per
connection at a time. After an error or `request_timeout`, the producer refreshes its metadata and resends all in-flight
batches, until `delivery_timeout`. Otherwise it refreshes only every 5 min, so it may keep writing to a stale leader.
With `acks: 0` the publisher continues once the batch is sent, and nothing is resent. A producer that dies loses its
buffered records.

Departures from Kafka: each partition has its own requests and connection, so retries never reorder records;
a batch that expires in flight closes its connection, so the batches behind it are resent.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.tracing import trace_if
from sim.kernel.transport.tracing import trace_upload
from sim.systems.stores.environment import CONTROL_MESSAGE_BYTES, NEVER, are_mutually_reachable, is_running
from sim.systems.stores.kafka import log, tables
from sim.systems.stores.kafka.batches import (
    ORPHANS,
    back_off,
    connection_topic,
    deliver_sent_responses,
    end_batch,
    mark_batch_orphaned,
    on_connection_failure,
    producer_buffer_row,
    report_batch_outcome,
)
from sim.systems.stores.kafka.environment import (
    message_delay,
    replica_node,
    schedule_after_cpu,
    schedule_after_disk_write,
    schedule_event,
)
from sim.systems.stores.kafka.settings import ALL
from sim.systems.stores.kafka.tables import KAFKA
from sim.systems.stores.kafka.transfers import send_records

METADATA_S = 300.0
"""Seconds between a producer's metadata refreshes (`metadata.max.age.ms`)."""
append_lingering, remove_lingering = doubly_linked_list("first", "last", "after", "before")


# Sending --------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, KAFKA, i8)
def is_host_responding(S, K, n):
    """Return whether the host of the broker behind a producer's connection responds at all, even if only with a TCP
    reset."""
    connection = K.connection[n]
    node = S.node[replica_node(S, K, connection.leader)]
    return node.down + node.paused == 0 and are_mutually_reachable(
        S, K.producer[connection.producer].place, replica_node(S, K, connection.leader)
    )


@kernel(b1, STATE, KAFKA, i8)
def refresh_leader_connection(S, K, n):
    """Refresh the partition leader of a producer's idle connection, and return whether it can send. A dead broker
    process refuses the connection."""
    connection, producer = K.connection[n], K.producer[K.connection[n].producer]
    if producer.refreshed + METADATA_S <= S.now:
        producer.refreshed = S.now
    if connection.refreshed < producer.refreshed or connection.failures > 0 or connection.leader == NONE:
        connection.leader, connection.refreshed = K.partition[connection.partition].leader, producer.refreshed
    if connection.leader == NONE:
        return False
    broker = K.broker[K.replica[connection.leader].broker]
    connection.deaths = broker.deaths
    return (is_instance_up(S, broker.instance) == 1 and broker.unregistered == 0) or not is_host_responding(S, K, n)


@kernel(b1, STATE, KAFKA, i8)
def has_traced_upload(S, K, b):
    """Return whether the breakdown separates a batch's way to its leader from the wait for its commit."""
    return S.links_unit != 0 and connection_topic(K, K.connection[K.batch[b].connection]).acks != 0


@kernel(void, STATE, i8, i8)
def trace_batch(S, b, kind):
    m = b
    while m != NONE:
        trace_if(S, S.message[m].path, path_codes.MESSAGE_SENT, m, kind)
        m = S.message[m].log_next


@kernel(void, STATE, KAFKA, i8, i8)
def _trace_parcel(S, K, b, p):
    """Let the parcel of a batch tell the paths of its records which limit of the network it waits for."""
    annex(S).envelope[p].first_record, annex(S).envelope[p].records = b, K.batch[b].count
    trace_upload(S, p, S.packet[p].wait)


@kernel(void, STATE, KAFKA, i8)
def send_next_batch(S, K, n):
    """Send the next batch on a producer's connection for one partition."""
    connection, b = K.connection[n], K.connection[n].unsent
    batch, topic = K.batch[b], connection_topic(K, connection)
    batch.state, batch.sent, batch.tries = tables.FLYING, S.now, batch.tries + 1
    if batch.tries == 1:
        trace_batch(S, b, path_codes.NETWORK if has_traced_upload(S, K, b) else path_codes.COMMIT)
    connection.unsent = batch.next
    connection.flying += 1 if topic.acks else batch.count
    if connection.served == NONE:
        connection.served = b
    here, there = K.producer[connection.producer].place, replica_node(S, K, connection.leader)
    size_bytes, sender = batch.count * topic.bytes, K.producer[connection.producer].instance
    transit_s = message_delay(S, K, here, there, size_bytes)
    if transit_s < NEVER:
        p = send_records(S, K, here, there, sender, NONE, size_bytes, transit_s, tables.ARRIVED, b, batch.stamp)
        if p != NONE and batch.tries == 1:
            _trace_parcel(S, K, b, p)
    else:
        connection.stalled = 1
        if batch.tries == 1:
            trace_batch(S, b, path_codes.COMMIT)
    if topic.acks == 0:
        report_batch_outcome(S, K, b, OK)


@kernel(void, STATE, KAFKA, i8)
def send_batches_for_same_broker(S, K, n):
    """Add to a request one batch of every other partition that its broker leads (`drainBatchesForOneNode`)."""
    producer, broker = K.producer[K.connection[n].producer], K.replica[K.connection[n].leader].broker
    following = producer.first
    while following != NONE:
        other, connection, following = following, K.connection[following], K.connection[following].after
        is_along = (
            other != n
            and connection.unsent != NONE
            and connection.leader != NONE
            and K.replica[connection.leader].broker == broker
        )
        has_room = connection.backs_off == 0 and connection.flying < connection_topic(K, connection).most_flying
        if is_along and has_room and (connection.flying > 0 or refresh_leader_connection(S, K, other)):
            send_next_batch(S, K, other)
        if connection.unsent == NONE:
            connection.lingers = 0
            remove_lingering(producer, K.connection, other)


@kernel(void, STATE, KAFKA, i8)
def send_ready_batches(S, K, n):
    """Send a producer's ready batches for one partition (`batchReady`), up to the in-flight limit."""
    connection = K.connection[n]
    topic = connection_topic(K, connection)
    while connection.unsent != NONE and connection.backs_off == 0 and connection.flying < topic.most_flying:
        batch = K.batch[connection.unsent]
        is_ready = batch.count == topic.batch_records or batch.born + topic.linger <= S.now
        is_ready = is_ready or K.connection[producer_buffer_row(K, n)].first_blocked != NONE
        if not is_ready or not is_running(S, K.producer[connection.producer].instance):
            return
        if connection.flying > 0 or refresh_leader_connection(S, K, n):
            send_next_batch(S, K, n)
            send_batches_for_same_broker(S, K, n)
        else:
            back_off(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def check_timeouts(S, K, n):
    """Handle the expired request and delivery timeouts of a producer's connection for one partition, and schedule the
    next check."""
    connection = K.connection[n]
    topic = connection_topic(K, connection)
    while connection.first != NONE:
        batch = K.batch[connection.first]
        expires = batch.born + topic.delivery_timeout
        due = min(expires, (batch.sent if connection.flying else S.now) + topic.request_timeout)
        if due > S.now:
            connection.timed = 1
            schedule_event(S, K, due, tables.TIME_UP, n, 0)
            return
        if connection.flying:
            on_connection_failure(S, K, n)
        else:
            end_batch(S, K, n, codes.TIMEOUT)
    connection.timed = 0


# At the broker --------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8)
def process_batch(S, K, b):
    batch = K.batch[b]
    schedule_after_cpu(
        S, K, K.replica[K.connection[batch.connection].leader].broker, batch.count, tables.WRITTEN, b, batch.stamp
    )


@kernel(void, STATE, KAFKA, i8)
def serve_next_request(S, K, n):
    """Start the broker's work on the next request of a connection, if it has arrived."""
    connection, b = K.connection[n], K.connection[n].served
    if b == NONE or K.batch[b].state != tables.AT_BROKER:
        return
    broker = K.replica[connection.leader].broker
    if is_instance_up(S, K.broker[broker].instance):
        K.batch[b].state = tables.IN_WORK
        if not schedule_after_disk_write(
            S, K, broker, K.batch[b].count * connection_topic(K, connection).bytes, tables.SAVED, b, K.batch[b].stamp
        ):
            process_batch(S, K, b)


@kernel(void, STATE, KAFKA, i8)
def send_produce_response(S, K, b):
    """Send the response to a produce request. With `acks: 0`, only free space in the producer's socket buffer."""
    batch, n = K.batch[b], K.batch[b].connection
    connection = K.connection[n]
    batch.state = tables.ANSWERING
    connection.served = NONE if batch.next == connection.unsent else batch.next
    if connection_topic(K, connection).acks == 0:
        receive_ack(S, K, b)
    else:
        time_s = message_delay(
            S, K, replica_node(S, K, connection.leader), K.producer[connection.producer].place, CONTROL_MESSAGE_BYTES
        )
        if time_s < NEVER:
            connection.returns = max(connection.returns, S.now + time_s)
            schedule_event(S, K, connection.returns, tables.ANSWERED, b, batch.stamp)
        else:
            connection.stalled, batch.state = 1, tables.IN_WORK
    serve_next_request(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def receive_ack(S, K, b):
    n = K.batch[b].connection
    if K.connection[n].first == b:
        K.connection[n].failures = 0
        end_batch(S, K, n, OK)
        send_ready_batches(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def write_batch_to_log(S, K, b):
    """Append a received batch to the log. A stale leader's writes are lost, because no replica follows it."""
    batch, n = K.batch[b], K.batch[b].connection
    connection = K.connection[n]
    partition, topic = K.partition[connection.partition], connection_topic(K, connection)
    counts = connection.leader == partition.serving
    if K.replica[connection.leader].leads == 0 or (
        counts and topic.acks == ALL and partition.in_sync < topic.min_insync
    ):
        on_connection_failure(S, K, n)
        return
    if counts and (batch.end == NONE or topic.idempotent == 0):
        mark_batch_orphaned(K, b)
        log.append_batch(S, K, connection.partition, b)
    if topic.acks != ALL:
        send_produce_response(S, K, b)
    elif counts:
        batch.state = tables.COMMITTING
        log.append_waiting(partition, K.batch, b)
    log.advance_high_watermark(S, K, connection.partition)


# Changes --------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, KAFKA, i8, i8)
def revert_unacknowledged(S, K, p, end):
    """Mark the producer batches beyond a log truncation offset as not written. Return how many of their records had not
    been acknowledged."""
    records = 0
    for row in range(min(K.orphans, ORPHANS)):
        orphan = K.orphan[row]
        if orphan.partition == p and orphan.end > end:
            records, orphan.end = records + orphan.count, NONE
    for producer in range(K.producers):
        n = producer * K.connections_each + p
        deliver_sent_responses(S, K, n)
        b = K.connection[n].first
        while b != NONE:
            batch = K.batch[b]
            if batch.end > end:
                records, batch.end = records + batch.count, NONE
            b = batch.next
    return records


@kernel(void, STATE, KAFKA, i8)
def reconcile_producer(S, K, producer):
    """Update a producer's connections after a crash, restart, network partition or election."""
    deaths = crash_count(S, K.producer[producer].instance)
    has_died, K.producer[producer].deaths = deaths != K.producer[producer].deaths, deaths
    for n in range(producer * K.connections_each, (producer + 1) * K.connections_each):
        connection = K.connection[n]
        if has_died:
            connection.refreshed = -1.0
            if connection.flying:
                on_connection_failure(S, K, n)
            while connection.first != NONE:
                end_batch(S, K, n, codes.RESET)
        elif connection.flying and is_host_responding(S, K, n):
            broker = K.broker[K.replica[connection.leader].broker]
            is_deposed = K.replica[connection.leader].leads == 0 and not is_paused(S, broker.instance)
            if connection.stalled or broker.deaths != connection.deaths or is_deposed:
                on_connection_failure(S, K, n)
        send_ready_batches(S, K, n)
