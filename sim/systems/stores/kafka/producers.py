"""Producers, and what a leader does with their requests.

Read in Kafka 4.0, `RecordAccumulator.java` and `Sender.java`. Each publishing process has a producer. It gathers
records in a batch for each partition, which leaves when it is full, has lingered or memory is short, and a request may
be sent. The other batches for the same broker leave with it. A broker works on one request of a connection at a time.

After an error or `request_timeout` the producer asks who leads, and sends all that was under way again, until
`delivery_timeout`. Without an error it asks only every 5 min, so it may go on writing to a broker that believes it
still leads. With `acks: 0` the publisher goes on when the batch has left, and nothing is sent again. A producer that
dies loses what it has.

Departures: each partition has its own requests and connection, so a retry never overtakes; a batch that expires on its
way ends its connection, so those behind it are sent again.
"""

from __future__ import annotations

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import crash_count, is_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.kafka import log, tables
from sim.systems.stores.kafka.batches import (
    ORPHANS,
    back_off,
    break_off,
    buffer_of,
    confirm,
    disown,
    end_batch,
    take_answers,
    topic_of,
)
from sim.systems.stores.kafka.environment import NEVER, SHORT, are_linked, at, place_of, runs, save, travel, work
from sim.systems.stores.kafka.settings import ALL
from sim.systems.stores.kafka.tables import KAFKA
from sim.systems.stores.kafka.transfers import ship

METADATA_S = 300.0
"""`metadata.max.age.ms`."""
append_lingering, remove_lingering = doubly_linked_list("first", "last", "after", "before")


# Sending --------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, KAFKA, i8)
def is_answered(S, K, n):
    """Does anything come back from the host of the broker that a lane leads to, if only a reset?"""
    lane = K.lane[n]
    node = S.node[place_of(S, K, lane.leader)]
    return node.down + node.paused == 0 and are_linked(S, K.producer[lane.producer].place, place_of(S, K, lane.leader))


@kernel(b1, STATE, KAFKA, i8)
def connect(S, K, n):
    """Has a lane with nothing under way a broker to send to? One whose process is dead refuses."""
    lane, producer = K.lane[n], K.producer[K.lane[n].producer]
    if producer.refreshed + METADATA_S <= S.now:
        producer.refreshed = S.now
    if lane.refreshed < producer.refreshed or lane.failures > 0 or lane.leader == NONE:
        lane.leader, lane.refreshed = K.partition[lane.partition].leader, producer.refreshed
    if lane.leader == NONE:
        return False
    broker = K.broker[K.replica[lane.leader].broker]
    lane.deaths = broker.deaths
    return (is_up(S, broker.instance) == 1 and broker.unregistered == 0) or not is_answered(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def send(S, K, n):
    """The next batch of a lane leaves."""
    lane, b = K.lane[n], K.lane[n].unsent
    batch, topic = K.batch[b], topic_of(K, lane)
    batch.state, batch.sent, batch.tries = tables.FLYING, S.now, batch.tries + 1
    lane.unsent = batch.next
    lane.flying += 1 if topic.acks else batch.count
    if lane.served == NONE:
        lane.served = b
    here, there = K.producer[lane.producer].place, place_of(S, K, lane.leader)
    if not ship(S, K, here, there, batch.count * topic.bytes, tables.ARRIVED, b, batch.stamp):
        lane.stalled = 1
    if topic.acks == 0:
        confirm(S, K, b, OK)


@kernel(void, STATE, KAFKA, i8)
def take_along(S, K, n):
    """A request has a batch of each partition that its broker leads, ready or not (`drainBatchesForOneNode`)."""
    producer, broker = K.producer[K.lane[n].producer], K.replica[K.lane[n].leader].broker
    following = producer.first
    while following != NONE:
        other, lane, following = following, K.lane[following], K.lane[following].after
        is_along = (
            other != n and lane.unsent != NONE and lane.leader != NONE and K.replica[lane.leader].broker == broker
        )
        has_room = lane.backs_off == 0 and lane.flying < topic_of(K, lane).most_flying
        if is_along and has_room and (lane.flying > 0 or connect(S, K, other)):
            send(S, K, other)
        if lane.unsent == NONE:
            lane.lingers = 0
            remove_lingering(producer, K.lane, other)


@kernel(void, STATE, KAFKA, i8)
def send_ready(S, K, n):
    """Send the batches of a lane that are ready (`batchReady`), as far as there may be more under way."""
    lane = K.lane[n]
    topic = topic_of(K, lane)
    while lane.unsent != NONE and lane.backs_off == 0 and lane.flying < topic.most_flying:
        batch = K.batch[lane.unsent]
        is_ready = batch.count == topic.batch_records or batch.born + topic.linger <= S.now
        is_ready = is_ready or K.lane[buffer_of(K, n)].first_blocked != NONE
        if not is_ready or not runs(S, K.producer[lane.producer].instance):
            return
        if lane.flying > 0 or connect(S, K, n):
            send(S, K, n)
            take_along(S, K, n)
        else:
            back_off(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def watch_time(S, K, n):
    """Act on the timeouts of a lane that are over, and look again when the next one may be."""
    lane = K.lane[n]
    topic = topic_of(K, lane)
    while lane.first != NONE:
        batch = K.batch[lane.first]
        expires = batch.born + topic.delivery_timeout
        due = min(expires, (batch.sent if lane.flying else S.now) + topic.request_timeout)
        if due > S.now:
            lane.timed = 1
            at(S, K, due, tables.TIME_UP, n, 0)
            return
        if lane.flying:
            break_off(S, K, n)
        else:
            end_batch(S, K, n, codes.TIMEOUT)
    lane.timed = 0


# At the broker --------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8)
def work_on(S, K, b):
    batch = K.batch[b]
    work(S, K, K.replica[K.lane[batch.lane].leader].broker, batch.count, tables.WRITTEN, b, batch.stamp)


@kernel(void, STATE, KAFKA, i8)
def serve(S, K, n):
    """The broker begins the next request of a connection, if that has come."""
    lane, b = K.lane[n], K.lane[n].served
    if b == NONE or K.batch[b].state != tables.AT_BROKER:
        return
    broker = K.replica[lane.leader].broker
    if is_up(S, K.broker[broker].instance):
        K.batch[b].state = tables.IN_WORK
        if not save(S, K, broker, K.batch[b].count * topic_of(K, lane).bytes, tables.SAVED, b, K.batch[b].stamp):
            work_on(S, K, b)


@kernel(void, STATE, KAFKA, i8)
def respond(S, K, b):
    """The broker is through with a request. With `acks: 0` that only makes room in the producer's socket."""
    batch, n = K.batch[b], K.batch[b].lane
    lane = K.lane[n]
    batch.state = tables.ANSWERING
    lane.served = NONE if batch.next == lane.unsent else batch.next
    if topic_of(K, lane).acks == 0:
        take_answer(S, K, b)
    else:
        time_s = travel(S, K, place_of(S, K, lane.leader), K.producer[lane.producer].place, SHORT)
        if time_s < NEVER:
            lane.returns = max(lane.returns, S.now + time_s)
            at(S, K, lane.returns, tables.ANSWERED, b, batch.stamp)
        else:
            lane.stalled, batch.state = 1, tables.IN_WORK
    serve(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def take_answer(S, K, b):
    n = K.batch[b].lane
    if K.lane[n].first == b:
        K.lane[n].failures = 0
        end_batch(S, K, n, OK)
        send_ready(S, K, n)


@kernel(void, STATE, KAFKA, i8)
def write(S, K, b):
    """The broker has read a batch. What a deposed leader writes is lost: nobody follows it."""
    batch, n = K.batch[b], K.batch[b].lane
    lane = K.lane[n]
    partition, topic = K.partition[lane.partition], topic_of(K, lane)
    counts = lane.leader == partition.serving
    if K.replica[lane.leader].leads == 0 or (counts and topic.acks == ALL and partition.in_sync < topic.min_insync):
        break_off(S, K, n)
        return
    if counts and (batch.end == NONE or topic.idempotent == 0):
        disown(K, b)
        log.append(S, K, lane.partition, b)
    if topic.acks != ALL:
        respond(S, K, b)
    elif counts:
        batch.state = tables.COMMITTING
        log.append_waiting(partition, K.batch, b)
    log.advance(S, K, lane.partition)


# Changes --------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, KAFKA, i8, i8)
def take_back(S, K, p, end):
    """A log is cut back to an offset; returns how many of the records behind it were never confirmed."""
    records = 0
    for row in range(min(K.orphans, ORPHANS)):
        orphan = K.orphan[row]
        if orphan.partition == p and orphan.end > end:
            records, orphan.end = records + orphan.count, NONE
    for producer in range(K.producers):
        n = producer * K.lanes_each + p
        take_answers(S, K, n)
        b = K.lane[n].first
        while b != NONE:
            batch = K.batch[b]
            if batch.end > end:
                records, batch.end = records + batch.count, NONE
            b = batch.next
    return records


@kernel(void, STATE, KAFKA, i8)
def review_producer(S, K, producer):
    """Something has died, come back, been cut off, or elected."""
    deaths = crash_count(S, K.producer[producer].instance)
    has_died, K.producer[producer].deaths = deaths != K.producer[producer].deaths, deaths
    for n in range(producer * K.lanes_each, (producer + 1) * K.lanes_each):
        lane = K.lane[n]
        if has_died:
            lane.refreshed = -1.0
            if lane.flying:
                break_off(S, K, n)
            while lane.first != NONE:
                end_batch(S, K, n, codes.RESET)
        elif lane.flying and is_answered(S, K, n):
            broker = K.broker[K.replica[lane.leader].broker]
            is_deposed = K.replica[lane.leader].leads == 0 and not is_paused(S, broker.instance)
            if lane.stalled or broker.deaths != lane.deaths or is_deposed:
                break_off(S, K, n)
        send_ready(S, K, n)
