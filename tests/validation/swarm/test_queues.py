"""Under random faults no message is lost, and none is waited for in vain."""

import pytest

from tests.validation.swarm import queues

pytestmark = pytest.mark.slow

SEEDS = 400


def test_each_message_is_handled_given_up_or_still_queued() -> None:
    for seed in range(8):
        found = queues.failures(seed)
        assert not found, queues.told(seed, found)


def test_messages_are_conserved_in_many_random_systems() -> None:
    for seed in range(1000, 1000 + SEEDS):
        found = queues.failures(seed)
        assert not found, queues.told(seed, found)
