"""Mistakes in the code of jobs and batches, each with the worked example that catches it."""

import sys

from tests.engine import test_acknowledgements as stops
from tests.engine import test_jobs as examples
from tests.engine.mutation import plant_all, reduced, run_reduced_examples
from tests.validation.reference.kernel_mutants import Mutant

BATCHES, DELIVERIES = "sim.kernel.messaging.batches", "sim.kernel.messaging.deliveries"
BATCH = reduced(examples.test_a_batch_runs_once_and_its_rest_waits_for_the_time_limit, broker=examples.SQS)
RETRIES = reduced(
    examples.test_a_job_that_always_fails_is_retried_after_growing_delays_and_ends_in_the_dead_letters, kind="sqs"
)
MUTANTS = {
    "a batch is one item": (Mutant(BATCHES, "run_batch", ".items = items", ".items = 1"), BATCH),
    "a batch does not wait": (Mutant(BATCHES, "start_timer", "+ collector.wait", ""), BATCH),
    "a request ignores what its batch hands on": (
        Mutant(BATCHES, "release_batch_origin", "wait_for_batch(S, origin, batch)", "pass"),
        examples.test_requests_are_done_when_the_work_that_their_batch_hands_on_is,
    ),
    "a channel restarts the clock": (
        Mutant(
            "sim.kernel.messaging.work_items",
            "accept_work_item",
            "job.origin, work.source, work.index",
            "NONE, NONE, 0",
        ),
        examples.test_work_in_a_channel_is_timed_from_its_request,
    ),
    "delays have no limit": (Mutant(DELIVERIES, "begin_retry", "consumer.longest_backoff", "1e9"), RETRIES),
    "one attempt too many": (Mutant(DELIVERIES, "has_retries_left", "retries + 1", "retries"), RETRIES),
    "unfinished offsets are committed": (
        Mutant("sim.systems.stores.kafka.groups", "commit_partition", "most_running > 1", "most_running < 0"),
        examples.test_a_concurrent_consumer_commits_nothing_behind_an_unfinished_message,
    ),
    "an early acknowledgement is not sent": (
        Mutant("sim.kernel.messaging.jobs", "acknowledge_early", "consumer.acks_early", "False"),
        reduced(
            stops.test_a_crash_loses_the_running_jobs_that_were_acknowledged,
            kind="rabbitmq",
            target="worker-1",
            ack="before",
            lost=2,
        ),
    ),
    "prefetched jobs return before the exit": (
        Mutant("sim.kernel.messaging.stopping", "begin_stop", "consumer.on_stop == REQUEUE_AT_EXIT", "False"),
        reduced(
            stops.test_a_stopping_consumer_gives_back_the_jobs_that_it_has_not_begun,
            kind="rabbitmq",
            on_stop="requeue_at_exit",
            returned_s=13.0,
        ),
    ),
    "a redelivery is not counted": (
        Mutant(DELIVERIES, "new_delivery", "delivery.is_repeat = 1", "pass"),
        reduced(examples.test_a_killed_batch_is_delivered_again_and_counts_once, broker=examples.SQS),
    ),
}

if __name__ == "__main__":
    run_reduced_examples(MUTANTS)
    sys.exit(plant_all(MUTANTS))
