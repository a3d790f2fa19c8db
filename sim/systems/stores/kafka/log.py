"""A partition's log: the leader appends, followers fetch, and consumers read up to the high watermark.

Follows Kafka 4.0, `Partition.scala`. The high watermark is the lowest end offset of the in-sync replicas, and does not
advance while they are fewer than `min_insync` (`maybeIncrementLeaderHW`). A follower is out of sync when it has not
caught up with the leader for `replica_lag` (`isFollowerOutOfSync`), and in sync again when it reaches the high
watermark. Both changes need the controller. Writes are acknowledged without a flush.

Departures from Kafka: each partition has its own fetches; records that a new leader lacks are truncated from all
replicas at once; the page cache accepts bytes no faster than the disk does.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.rpc.shards import queue_offset
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import CONTROL_MESSAGE_BYTES, NEVER, is_running, next_event_version
from sim.systems.stores.kafka import tables
from sim.systems.stores.kafka.consumers import complete_waiting_fetch
from sim.systems.stores.kafka.environment import (
    is_leader_reachable,
    message_delay,
    record_in_journal,
    replica_node,
    schedule_after_cpu,
    schedule_after_disk_write,
    schedule_event,
)
from sim.systems.stores.kafka.records import add_record
from sim.systems.stores.kafka.tables import COPYING, KAFKA, PARKED, STALLED
from sim.systems.stores.kafka.transfers import send_bytes

FETCH_BYTES = 2**20
"""Maximum bytes per follower fetch (`replica.fetch.max.bytes`)."""
append_waiting, remove_waiting = doubly_linked_list("first", "last", "after", "before")


@kernel(i8, KAFKA, i8, i8, inline=True)
def group_cursor_row(K, g, p):
    return K.group[g].first_cursor + p - K.topic[K.partition[p].topic].first_partition


@kernel(b1, STATE, KAFKA, i8)
def is_rejoining_isr(S, K, r):
    """Return whether the high watermark is waiting for an out-of-sync replica to catch up. Without that wait, steady
    writes would keep the replica from rejoining the in-sync set."""
    replica = K.replica[r]
    return (
        replica.state != STALLED and K.broker[replica.broker].fenced == 0 and S.now <= replica.caught_up + K.replica_lag
    )


@kernel(void, STATE, KAFKA, i8)
def advance_high_watermark(S, K, p):
    """Advance the high watermark, wake the consumers, and acknowledge the batches that wait for it."""
    partition, topic = K.partition[p], K.topic[K.partition[p].topic]
    high = partition.end
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        if r != partition.serving and (K.replica[r].in_sync or is_rejoining_isr(S, K, r)):
            high = min(high, K.replica[r].known)
    if high > partition.high and partition.in_sync >= topic.min_insync and K.replica[partition.serving].leads:
        partition.high = high
        for g in range(topic.first_group, topic.first_group + topic.groups):
            complete_waiting_fetch(S, K, group_cursor_row(K, g, p))
    waiting = partition.first
    while waiting != NONE:
        b, waiting = waiting, K.batch[waiting].after
        if K.batch[b].end <= partition.high:
            remove_waiting(partition, K.batch, b)
            K.batch[b].state = tables.IN_WORK
            schedule_event(S, K, S.now, tables.COMMITTED, b, K.batch[b].stamp)


@kernel(void, STATE, KAFKA, i8, i8)
def set_in_sync(S, K, r, in_sync):
    replica = K.replica[r]
    if replica.in_sync != in_sync:
        partition = K.partition[replica.partition]
        partition.in_sync += in_sync - replica.in_sync
        replica.in_sync = in_sync
        if K.has_eligible and partition.deserted == 0:
            replica.eligible = 1 - in_sync
            for other in range(partition.first_replica, partition.first_replica + partition.replicas):
                K.replica[other].eligible &= partition.in_sync < K.topic[partition.topic].min_insync
        if replica.partition < K.connections_each:
            record_in_journal(
                S, K, tables.GROWN if in_sync else tables.SHRUNK, replica.partition, K.broker[replica.broker].instance
            )


# Followers ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8)
def answer_fetch(S, K, r):
    """Send a follower the records it lacks, or park its fetch if it has them all."""
    replica, partition = K.replica[r], K.partition[K.replica[r].partition]
    if replica.known == partition.end:
        replica.state, replica.caught_up = PARKED, S.now
        return
    if replica.left == 0:
        replica.coming, replica.left, replica.answered = partition.end, partition.end - replica.known, S.now
    topic, here, there = K.topic[partition.topic], replica_node(S, K, partition.serving), replica_node(S, K, r)
    replica.piece = min(replica.left, max(int(FETCH_BYTES / topic.bytes), topic.batch_records))
    is_sent = send_bytes(S, K, here, there, replica.piece * topic.bytes, tables.RECEIVED, r, replica.stamp)
    replica.state = COPYING if is_sent else STALLED


@kernel(void, STATE, KAFKA, i8)
def process_fetched_records(S, K, r):
    schedule_after_cpu(S, K, K.replica[r].broker, K.replica[r].piece, tables.STORED, r, K.replica[r].stamp)


@kernel(void, STATE, KAFKA, i8)
def receive_fetch_response(S, K, r):
    replica = K.replica[r]
    size_bytes = replica.piece * K.topic[K.partition[replica.partition].topic].bytes
    if not is_instance_up(S, K.broker[replica.broker].instance):
        replica.state = STALLED
    elif not schedule_after_disk_write(S, K, replica.broker, size_bytes, tables.COPIED, r, replica.stamp):
        process_fetched_records(S, K, r)


@kernel(void, STATE, KAFKA, i8)
def send_fetch_request(S, K, r):
    """Send a follower's next fetch request, which also reports its end offset to the leader."""
    replica = K.replica[r]
    time_s = message_delay(
        S, K, replica_node(S, K, r), replica_node(S, K, K.partition[replica.partition].serving), CONTROL_MESSAGE_BYTES
    )
    replica.state = COPYING if time_s < NEVER else STALLED
    if time_s < NEVER:
        schedule_event(S, K, S.now + time_s, tables.FETCHED, r, replica.stamp)


@kernel(void, STATE, KAFKA, i8)
def finish_follower_write(S, K, r):
    """Record that a follower has written one piece of its fetched data. The follower's log end offset advances only
    with the last piece, never in the middle of a batch."""
    replica = K.replica[r]
    replica.left -= replica.piece
    if replica.left == 0:
        replica.end = replica.coming
    send_fetch_request(S, K, r)


@kernel(void, STATE, KAFKA, i8)
def handle_fetch_request(S, K, r):
    replica, p = K.replica[r], K.replica[r].partition
    partition = K.partition[p]
    if not is_leader_reachable(S, K, p, replica_node(S, K, r)):
        replica.state = STALLED
        return
    replica.known = replica.end
    if replica.end >= replica.coming:
        replica.caught_up = max(replica.caught_up, replica.answered)
    may_change = K.broker[K.replica[partition.serving].broker].in_touch and K.broker[replica.broker].fenced == 0
    if replica.in_sync == 0 and replica.known >= partition.high and may_change:
        replica.caught_up = S.now
        set_in_sync(S, K, r, 1)
    advance_high_watermark(S, K, p)
    answer_fetch(S, K, r)


@kernel(void, STATE, KAFKA, i8)
def reconcile_follower(S, K, r):
    """Restart the fetch of a follower that is stalled or waits to rejoin the in-sync set, if its leader is
    reachable."""
    replica, broker = K.replica[r], K.broker[K.replica[r].broker]
    is_stuck = replica.state == STALLED or (replica.state == PARKED and replica.in_sync == 0)
    can_follow = replica.leads == 0 and broker.unregistered == 0 and is_running(S, broker.instance)
    if is_stuck and can_follow and is_leader_reachable(S, K, replica.partition, replica_node(S, K, r)):
        replica.stamp, replica.left = next_event_version(replica.stamp), 0
        send_fetch_request(S, K, r)


@kernel(void, STATE, KAFKA, i8)
def shrink_isr(S, K, p):
    """Remove lagging followers from a partition's in-sync replica set (`maybeShrinkIsr`)."""
    partition = K.partition[p]
    if K.replica[partition.serving].leads == 0 or K.broker[K.replica[partition.serving].broker].in_touch == 0:
        return
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        replica = K.replica[r]
        if r != partition.serving and replica.known != partition.end and replica.caught_up + K.replica_lag < S.now:
            set_in_sync(S, K, r, 0)
    advance_high_watermark(S, K, p)


# The leader -----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8, i8)
def append_batch(S, K, p, b):
    """Append a batch to a partition's log. A new segment is started if the last one is too old or too large
    (`LogSegment.shouldRoll`)."""
    partition, topic, m = K.partition[p], K.topic[K.partition[p].topic], b
    records = partition.end - partition.segment
    if records <= 0 or records + K.batch[b].count > topic.segment_records or S.now > partition.rolled + topic.segment:
        partition.segment, partition.rolled = partition.end, S.now
    while m != NONE:
        for g in range(topic.first_group, topic.first_group + topic.groups):
            if queue_offset(S, K.first_queue + g, S.message[m].key) == 0:
                add_record(S, K, m, group_cursor_row(K, g, p), partition.end)
        partition.end += 1
        m = S.message[m].log_next
    K.batch[b].end = K.replica[partition.serving].end = partition.end
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        if r != partition.serving and K.replica[r].state == PARKED:
            K.replica[r].caught_up = S.now
            answer_fetch(S, K, r)
