"""Mutants of the Kafka model, each with the worked example that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.systems.stores.kafka_mutants` applies them one by one and prints what caught each;
the exit status is 1 if one survives.
"""

import sys
from collections.abc import Callable

from tests.engine.mutation import plant_all, reduced
from tests.systems.stores import test_kafka as stories
from tests.systems.stores import test_kafka_source as sourced
from tests.validation.reference.kernel_mutants import Mutant


def mutant(function: str, right: str, wrong: str) -> Mutant:
    module, _, name = function.partition(".")
    return Mutant(f"sim.systems.stores.kafka.{module}", name, right, wrong)


MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "each message starts the linger anew": (
        mutant(
            "producers.send_ready_batches", "batch.born + topic.linger", "K.record[batch.last].published + topic.linger"
        ),
        stories.test_a_full_batch_leaves_at_once_and_another_after_its_linger,
    ),
    "each message lingers by itself": (
        mutant("buffer.has_open_batch", "K.batch[connection.last].sent < 0.0", "False"),
        stories.test_a_full_batch_leaves_at_once_and_another_after_its_linger,
    ),
    "the high watermark waits for nobody": (
        mutant("log.advance_high_watermark", "high = min(high, K.replica[r].known)", "pass"),
        stories.test_acks_set_how_many_network_hops_a_publisher_waits_for,
    ),
    "every producer is idempotent": (
        mutant("producers.write_batch_to_log", "topic.idempotent == 0", "False"),
        stories.test_a_retry_is_written_twice_unless_the_producer_is_idempotent,
    ),
    "a leader that is cut off knows that it is replaced": (
        mutant("controller.reconcile_partition", "if K.broker[K.replica[r].broker].in_touch:", "if True:"),
        reduced(stories.test_a_partitioned_leader_acknowledges_writes_that_are_lost, per_s=1),
    ),
    "every election may be unclean": (
        mutant("controller.elect_partition_leader", " and K.topic[partition.topic].unclean", ""),
        reduced(stories.test_the_last_replica_in_sync_is_waited_for_or_its_messages_are_lost, per_s=1),
    ),
    "what was never confirmed counts as lost": (
        mutant("producers.revert_unacknowledged", "orphan.partition == p", "False"),
        reduced(stories.test_min_insync_refuses_writes_rather_than_lose_them, per_s=1),
    ),
    "the page cache outlives its host": (
        mutant("controller.handle_broker_crash", "host_deaths != broker.host_deaths", "False"),
        reduced(stories.test_the_page_cache_outlives_a_process_but_not_its_host, per_s=1),
    ),
    "a new owner goes on where the last one was": (
        mutant("groups.rewind_to_committed_offset", "K.cursor[c].position = K.cursor[c].head", "pass"),
        stories.test_committing_after_the_work_duplicates_it_and_committing_before_loses_it,
    ),
    "a poll may take for ever": (
        mutant("consumers.check_poll_deadline", "groups.remove_member(S, K, u, tables.SLOW)", "pass"),
        stories.test_a_slow_consumer_loses_its_partitions_and_wastes_its_work,
    ),
    "range is cooperative": (
        mutant("groups.revoke_partitions", "assignor == RANGE or ", ""),
        reduced(stories.test_an_eager_rebalance_stops_all_and_the_others_only_what_moves, per_s=8),
    ),
    "a death is known at once": (
        mutant("consumers.reconcile_member", " + member.session", ""),
        reduced(stories.test_partitions_of_a_dead_consumer_stall_for_its_session_timeout, per_s=1),
    ),
    "records use twice their bandwidth": (
        mutant(
            "transfers.send_records",
            "consumer, size_bytes, transit_s, row",
            "consumer, 2 * size_bytes, transit_s, row",
        ),
        reduced(stories.test_a_consumer_is_limited_by_its_link_bandwidth, per_s=100, duration="30s"),
    ),
    "a fetch brings all that a follower lacks": (
        mutant("log.answer_fetch", "int(FETCH_BYTES / topic.bytes)", "replica.left"),
        stories.test_a_follower_catches_up_by_a_mebibyte_a_round_trip,
    ),
    "controllers need no election": (
        mutant("controller.active_controller", "S.now + ELECTION_S", "S.now"),
        stories.test_a_new_controller_is_elected_and_resets_all_sessions,
    ),
    "batches linger while memory is short": (
        mutant(
            "producers.send_ready_batches",
            "is_ready or K.connection[producer_buffer_row(K, n)].first_blocked != NONE",
            "is_ready",
        ),
        sourced.test_a_batch_leaves_when_memory_is_short,
    ),
    "a replica that has crashed stays eligible": (
        mutant("controller.reconcile_broker", "K.replica[r].broker != b", "1"),
        reduced(sourced.test_since_4_1_a_replica_that_left_too_few_in_sync_may_lead, per_s=1),
    ),
    "windows give no grace": (
        mutant("windows.watermark", " - join.grace", ""),
        reduced(stories.test_work_is_done_when_the_watermark_has_passed_its_window, per_s=1),
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
