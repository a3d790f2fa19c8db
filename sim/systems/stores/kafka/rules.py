"""Kafka as the kernel asks for it (`sim.kernel.messaging.queues`): each question, event and errand goes to its part."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from sim.core.compiled.jit import Unit, i8, kernel, void
from sim.kernel.messaging.queues import BROKERS
from sim.kernel.resources.timeouts import stop_timer, timer_list_of
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import STATE
from sim.model.steps.publish import broker_of
from sim.systems.stores.kafka import (
    buffer,
    consumers,
    controller,
    groups,
    log,
    producers,
    records,
    tables,
    transfers,
    windows,
)
from sim.systems.stores.kafka.environment import KINDS
from sim.systems.stores.kafka.tables import KAFKA, kafka_at


@kernel(void, STATE, KAFKA, i8, i8, i8)
def of_producers(S, K, what, row, stamp):
    if what == tables.TIME_UP:
        producers.watch_time(S, K, row)
    elif what == tables.ROOM:
        buffer.make_room(S, K, row)
    elif what <= tables.BACKED_OFF:
        K.lane[row].backs_off &= what == tables.LINGERED
        producers.send_ready(S, K, row)
    elif K.batch[row].stamp != stamp:
        return
    elif what == tables.ARRIVED:
        K.batch[row].state = tables.AT_BROKER
        producers.serve(S, K, K.batch[row].lane)
    elif what == tables.SAVED:
        producers.work_on(S, K, row)
    elif what == tables.WRITTEN:
        producers.write(S, K, row)
    elif what == tables.COMMITTED:
        producers.respond(S, K, row)
    else:
        producers.take_answer(S, K, row)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def of_brokers(S, K, what, row, stamp):
    if what <= tables.FETCHED and K.replica[row].stamp != stamp:
        return
    if what == tables.RECEIVED:
        log.receive(S, K, row)
    elif what == tables.COPIED:
        log.work_on(S, K, row)
    elif what == tables.STORED:
        log.store(S, K, row)
    elif what == tables.FETCHED:
        log.hear_fetch(S, K, row)
    elif what == tables.FENCED and K.broker[row].stamp == stamp:
        K.broker[row].unregistered = 0
        controller.fence(S, K, row)
        controller.review(S, K)
    elif what == tables.FLUSHING:
        controller.begin_flush(S, K, row)
    elif what == tables.FLUSHED:
        controller.flush(S, K, row)
    elif what == tables.CARRIED:
        transfers.go_on(S, K, row)
    elif what == tables.VOTED and K.stamp == stamp:
        K.controller = controller.candidate(S, K)
        controller.review(S, K)
    elif what == tables.CHECKED:
        controller.check(S, K)
    elif what == tables.CLEANED:
        controller.clean(S, K)
    elif what == tables.BALANCED:
        controller.balance(S, K)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def of_consumers(S, K, what, row, stamp):
    if what == tables.POLLED:
        if K.member[row].state in (tables.IDLE, tables.WOKEN):
            consumers.poll(S, K, row)
    elif what == tables.SUPPLIED:
        if K.member[row].deaths == stamp:
            consumers.take_cargo(S, K, row)
    elif what == tables.RESUMED:
        if K.member[row].deaths == stamp:
            consumers.resume(S, K, row)
    elif what == tables.OVERDUE:
        consumers.watch_poll(S, K, row)
    elif what == tables.TOLD:
        groups.hear(S, K, row, stamp)
    elif what == tables.EXPIRED:
        if K.member[row].stamp == stamp:
            groups.expel(S, K, row, tables.SILENT)
    elif what == tables.GATHERED:
        groups.complete(S, K, row)
    else:
        windows.close_windows(S, K, row)


@kernel(void, STATE, KAFKA, i8)
def send_off(S, K, call_row):
    """Nobody waits for the call, and it lasts for as long as the producer tries."""
    start_call(S, call_row)
    K.sending = NONE
    row = S.call[call_row].first_attempt
    if row != NONE and S.task[row].timed == codes.TIMED:
        stop_timer(S, timer_list_of(S, S.task[row].edge, row), row)


@kernel()
def cluster_of(S, b):
    return kafka_at(np.uint64(S.arena[S.broker[b].own]))


@kernel(void, STATE, KAFKA, i8)
def shut_down(S, K, instance):
    """A broker asks the controller to move its partitions (`controlled.shutdown.enable`), and flushes."""
    b = instance - K.broker[0].instance
    K.broker[b].leaving = 1
    controller.flush(S, K, b)
    controller.review(S, K)


RULES = Unit("kafka", Path(__file__).read_bytes())


@RULES.entry(*HOOK)
def rules(address, row, key, value, unused, what):
    S = state_at(address)
    if what == codes.ALARM or what == codes.WRITTEN:
        K, kind = cluster_of(S, row % BROKERS), value % KINDS
        if kind <= tables.ANSWERED:
            of_producers(S, K, kind, row // BROKERS, value // KINDS)
        elif kind <= tables.BALANCED:
            of_brokers(S, K, kind, row // BROKERS, value // KINDS)
        else:
            of_consumers(S, K, kind, row // BROKERS, value // KINDS)
    elif what == codes.PUBLISH:
        buffer.produce(S, cluster_of(S, S.queue[S.message[row].queue].broker), row)
    elif what == codes.HANDLED:
        consumers.end_delivery(S, cluster_of(S, S.queue[S.message[-2 - S.call[row].ticket].queue].broker), row, value)
    elif what == codes.PUBLISH_ASYNC and value:
        cluster_of(S, value - 1).sending = row
    elif what == codes.PUBLISH_ASYNC:
        send_off(S, cluster_of(S, broker_of(S, S.call[row].edge)), row)
    elif what == codes.SIGN_OFF:
        consumer = S.consumer[row]
        for u in range(consumer.first, consumer.last + 1):
            consumers.sign_off(S, cluster_of(S, S.queue[consumer.queue].broker), u)
    elif what == codes.SHUT_DOWN:
        shut_down(S, cluster_of(S, row), value)
    elif what == codes.CHECK_LIVENESS:
        controller.review(S, cluster_of(S, row))
    elif what == codes.UPDATE_AGES:
        records.add_up_age(S, row)
    return 0
