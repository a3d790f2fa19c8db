"""Kafka's entry point for the kernel (`sim.kernel.messaging.queues`): dispatches hooks, timers and I/O completions."""

import numpy as np

from sim.core.compiled.jit import CompilationUnit, i8, kernel, void
from sim.kernel.messaging.queues import BROKERS
from sim.kernel.resources.timeouts import stop_timer, timeout_list_for_attempt
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import STATE
from sim.model.steps.publish import broker_row_of_edge
from sim.systems.stores.environment import KINDS
from sim.systems.stores.kafka import (
    buffer,
    consumers,
    controller,
    groups,
    log,
    producers,
    records,
    tables,
    windows,
)
from sim.systems.stores.kafka.tables import KAFKA, kafka_at


@kernel(void, STATE, KAFKA, i8, i8, i8)
def handle_producer_event(S, K, event, row, stamp):
    if event == tables.TIME_UP:
        producers.check_timeouts(S, K, row)
    elif event == tables.ROOM:
        buffer.resume_or_expire_blocked_sends(S, K, row)
    elif event <= tables.BACKED_OFF:
        K.connection[row].backs_off &= event == tables.LINGERED
        producers.send_ready_batches(S, K, row)
    elif K.batch[row].stamp != stamp:
        return
    elif event == tables.ARRIVED:
        K.batch[row].state = tables.AT_BROKER
        if K.batch[row].tries == 1 and producers.has_traced_upload(S, K, row):
            producers.trace_batch(S, row, path_codes.COMMIT)
        producers.serve_next_request(S, K, K.batch[row].connection)
    elif event == tables.SAVED:
        producers.process_batch(S, K, row)
    elif event == tables.WRITTEN:
        producers.write_batch_to_log(S, K, row)
    elif event == tables.COMMITTED:
        producers.send_produce_response(S, K, row)
    else:
        producers.receive_ack(S, K, row)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def handle_broker_event(S, K, event, row, stamp):
    if event <= tables.FETCHED and K.replica[row].stamp != stamp:
        return
    if event == tables.RECEIVED:
        log.receive_fetch_response(S, K, row)
    elif event == tables.COPIED:
        log.process_fetched_records(S, K, row)
    elif event == tables.STORED:
        log.finish_follower_write(S, K, row)
    elif event == tables.FETCHED:
        log.handle_fetch_request(S, K, row)
    elif event == tables.FENCED and K.broker[row].stamp == stamp:
        K.broker[row].unregistered = 0
        controller.fence_broker(S, K, row)
        controller.reconcile_cluster(S, K)
    elif event == tables.FLUSHING:
        controller.begin_flush(S, K, row)
    elif event == tables.FLUSHED:
        controller.mark_broker_flushed(S, K, row)
    elif event == tables.VOTED and K.stamp == stamp:
        K.controller = controller.election_winner(S, K)
        controller.reconcile_cluster(S, K)
    elif event == tables.CHECKED:
        controller.check_replica_lag(S, K)
    elif event == tables.CLEANED:
        controller.apply_retention(S, K)
    elif event == tables.BALANCED:
        controller.restore_preferred_leaders(S, K)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def handle_consumer_event(S, K, event, row, stamp):
    if event == tables.POLLED:
        if K.member[row].state in (tables.IDLE, tables.WOKEN):
            consumers.poll(S, K, row)
    elif event == tables.SUPPLIED:
        if K.member[row].deaths == stamp:
            consumers.receive_prefetched(S, K, row)
    elif event == tables.RESUMED:
        if K.member[row].deaths == stamp:
            consumers.resume_consumer(S, K, row)
    elif event == tables.OVERDUE:
        consumers.check_poll_deadline(S, K, row)
    elif event == tables.TOLD:
        groups.receive_rebalance_notice(S, K, row, stamp)
    elif event == tables.EXPIRED:
        if K.member[row].stamp == stamp:
            groups.remove_member(S, K, row, tables.SILENT)
    elif event == tables.GATHERED:
        groups.complete_rebalance(S, K, row)
    else:
        windows.close_windows(S, K, row)


@kernel(void, STATE, KAFKA, i8)
def publish_async(S, K, call_row):
    """Start an asynchronous publish. It has no call timeout and lasts as long as the producer retries."""
    start_call(S, call_row)
    K.sending = NONE
    row = S.call[call_row].first_attempt
    if row != NONE and S.task[row].timed == codes.TIMED:
        stop_timer(S, timeout_list_for_attempt(S, S.task[row].edge, row), row)


@kernel()
def kafka_cluster_state(S, b):
    return kafka_at(np.uint64(S.arena[S.broker[b].own]))


@kernel(void, STATE, KAFKA, i8)
def shut_down_broker(S, K, instance):
    """Flush a broker and ask the controller to move its partitions (`controlled.shutdown.enable`)."""
    b = instance - K.broker[0].instance
    K.broker[b].leaving = 1
    controller.mark_broker_flushed(S, K, b)
    controller.reconcile_cluster(S, K)


RULES = CompilationUnit("kafka")


@RULES.entry(*HOOK)
def handle_kafka_event(address, row, key, value, unused, event):
    S = state_at(address)
    if event == codes.ALARM or event == codes.WRITTEN:
        K, kind = kafka_cluster_state(S, row % BROKERS), value % KINDS
        if kind <= tables.ANSWERED:
            handle_producer_event(S, K, kind, row // BROKERS, value // KINDS)
        elif kind <= tables.BALANCED:
            handle_broker_event(S, K, kind, row // BROKERS, value // KINDS)
        else:
            handle_consumer_event(S, K, kind, row // BROKERS, value // KINDS)
    elif event == codes.PUBLISH:
        buffer.produce(S, kafka_cluster_state(S, S.queue[S.message[row].queue].broker), row)
    elif event == codes.HANDLED:
        consumers.end_delivery(
            S, kafka_cluster_state(S, S.queue[S.message[-2 - S.call[row].ticket].queue].broker), row, value
        )
    elif event == codes.PUBLISH_ASYNC and value:
        kafka_cluster_state(S, value - 1).sending = row
    elif event == codes.PUBLISH_ASYNC:
        publish_async(S, kafka_cluster_state(S, broker_row_of_edge(S, S.call[row].edge)), row)
    elif event == codes.SIGN_OFF:
        consumer = S.consumer[row]
        for u in range(consumer.first, consumer.last + 1):
            consumers.begin_shutdown(S, kafka_cluster_state(S, S.queue[consumer.queue].broker), u)
    elif event == codes.SHUT_DOWN:
        shut_down_broker(S, kafka_cluster_state(S, row), value)
    elif event == codes.CHECK_LIVENESS:
        controller.reconcile_cluster(S, kafka_cluster_state(S, row))
    elif event == codes.UPDATE_AGES:
        records.integrate_oldest_age(S, row)
    elif event == tables.COMMIT:
        return groups.commit_offset(S, kafka_cluster_state(S, row % BROKERS), row // BROKERS, value, np.int64(key))
    return 0
