"""Mutants of SQS, each with the test that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.systems.stores.sqs_mutants` applies each to the interpreted kernel; the exit status
is 1 if one survives.
"""

import sys
from collections.abc import Callable
from functools import partial, update_wrapper

from tests.engine.mutation import plant_all
from tests.systems.stores import test_sqs as examples
from tests.validation.reference.kernel_mutants import Mutant

MESSAGES, CONSUMERS = "sim.systems.stores.sqs.messages", "sim.systems.stores.sqs.consumers"
DEAD_CONSUMER = examples.test_the_message_of_a_dead_consumer_returns_only_after_its_timeout
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "one receive too many": (
        Mutant(MESSAGES, "receive_message", "failures >= queue.limit", "failures > queue.limit"),
        examples.test_a_failing_message_is_received_max_receives_times_a_timeout_apart,
    ),
    "a late delete reaches into the dead-letter queue": (
        Mutant(CONSUMERS, "end_delivery", " and message.queue == consumer.queue", ""),
        examples.test_a_delete_with_an_old_receipt_works_unless_it_is_ignored,
    ),
    "deliveries to a dead host never end": (
        Mutant(CONSUMERS, "watch_consumer", "consumer.room < consumer.prefetch", "False"),
        update_wrapper(partial(DEAD_CONSUMER, "work-1"), DEAD_CONSUMER),
    ),
}

if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
