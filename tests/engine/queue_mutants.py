"""Mutants of the kernel's queues, each with the test that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.queue_mutants` applies each to the interpreted kernel and prints which test
failed; exit status 1 if one survives.
"""

import sys
from collections.abc import Callable

from tests.engine import test_queues as stories
from tests.engine.mutation import plant_all
from tests.validation.reference.kernel_mutants import Mutant

QUEUES, LOG, DELIVERIES = (
    "sim.kernel.messaging.queues",
    "sim.systems.stores.rabbitmq.log",
    "sim.systems.stores.rabbitmq.deliveries",
)
CONSUMERS = "sim.systems.stores.rabbitmq.consumers"
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "a request is done when it is answered": (
        Mutant(QUEUES, "new_message", "origin.open += 1", "pass"),
        stories.test_a_request_is_done_when_its_messages_are_handled,
    ),
    "messages are confirmed before they are written": (
        Mutant(LOG, "log_command", "    write_log(S, b)", "    send_publisher_confirm(S, m)\n    write_log(S, b)"),
        stories.test_a_message_is_confirmed_once_it_is_on_the_disk,
    ),
    "prefetch holds one message too many": (
        Mutant(DELIVERIES, "_has_credit", "room > 0", "room >= 0"),
        stories.test_a_consumer_has_no_more_messages_than_its_prefetch,
    ),
    "an acknowledgement makes no room": (
        Mutant(LOG, "apply_command", "S.consumer[c].room += 1", "pass"),
        stories.test_a_consumer_has_no_more_messages_than_its_prefetch,
    ),
    "the first consumer gets all that it has room for": (
        Mutant(DELIVERIES, "next_consumer", "c = take_idle(queue, S.consumer)", "return queue.idle_head"),
        stories.test_consumers_take_turns,
    ),
    "a dead consumer's messages are forgotten": (
        Mutant(CONSUMERS, "close_connection", "log_command(S, m, PUT_BACK)", "pass"),
        stories.test_a_dead_consumers_messages_go_to_another_before_new_ones,
    ),
    "a dead host is missed at once": (
        Mutant(CONSUMERS, "handle_consumer_lifecycle", "broker.heartbeat * (2.0 + ", "0.0 * ("),
        stories.test_a_dead_host_is_detected_after_two_missed_heartbeats,
    ),
    "a dead host is missed after a heartbeat's time": (
        Mutant(CONSUMERS, "handle_consumer_lifecycle", "(2.0 + ", "(0.5 + "),
        stories.test_a_dead_host_is_detected_after_two_missed_heartbeats,
    ),
    "who stands still is missed after a heartbeat's time": (
        Mutant(CONSUMERS, "handle_silence_change", "(2.0 + ", "(0.5 + "),
        stories.test_a_paused_or_partitioned_consumer_is_detected_by_heartbeats,
    ),
    "who is back in time is missed too": (
        Mutant(CONSUMERS, "handle_heartbeat_timeout", "consumer.silences != silence or ", ""),
        stories.test_a_short_silence_changes_nothing,
    ),
    "who was missed never connects again": (
        Mutant(CONSUMERS, "handle_silence_change", "subscribe_later(S, c, broker.reconnect)", "pass"),
        stories.test_a_consumer_that_returns_too_late_has_worked_in_vain,
    ),
    "a message fails once less than it may": (
        Mutant(LOG, "requeue", "message.failures > queue.limit", "message.failures >= queue.limit"),
        stories.test_a_message_that_fails_too_often_is_given_up,
    ),
    "what was not written survives": (
        Mutant(
            LOG,
            "discard_unwritten_commands",
            "discard_commands(S, broker.pending_head)",
            "apply_command(S, broker.pending_head)",
        ),
        stories.test_unwritten_messages_are_lost_in_a_broker_crash,
    ),
    "a dead host's disk goes on": (
        Mutant(
            LOG, "discard_unwritten_commands", "discard_commands(S, broker.writing)", "apply_written_commands(S, b)"
        ),
        stories.test_unwritten_messages_are_lost_in_a_broker_crash,
    ),
    "a consumer that is about to end gets more": (
        Mutant(CONSUMERS, "cancel_subscription", "S.consumer[c].up", "False"),
        stories.test_a_stopping_consumer_gets_no_more_messages,
    ),
    "a delivery loses the key of its request": (
        Mutant("sim.kernel.state.payloads", "load_delivery", "S.message[m].key", "m"),
        stories.test_a_message_has_the_key_of_its_request,
    ),
    "consumers are back with their broker": (
        Mutant(
            CONSUMERS,
            "handle_broker_lifecycle",
            "np.ceil(away_s / broker.reconnect) * broker.reconnect - away_s",
            "0.0",
        ),
        stories.test_confirmed_messages_survive_the_broker,
    ),
    "a broker forgets what its consumers had": (
        Mutant(CONSUMERS, "disconnect", "requeue(S, m)", "pass"),
        stories.test_confirmed_messages_survive_the_broker,
    ),
    "a request does not wait for what is on its way": (
        Mutant(QUEUES, "publish_async", "S.origin[origin].open += 1", "pass"),
        stories.test_a_publisher_need_not_wait_for_the_confirmation,
    ),
    "twins are strangers": (
        Mutant(QUEUES, "count_handled_message", "S.message[other].kept == message.kept", "False"),
        stories.test_a_publisher_that_does_not_wait_long_enough_leaves_two_messages,
    ),
    "the oldest message is always new": (
        Mutant(DELIVERIES, "integrate_oldest_age", "queue.aged - since, S.now - since", "0.0, S.now - queue.aged"),
        stories.test_the_age_of_the_oldest_message_is_known_in_every_window,
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
