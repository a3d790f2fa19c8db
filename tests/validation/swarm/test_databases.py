"""Acknowledged and synchronously replicated writes survive crashes, partitions, pauses and retries."""

import pytest

from sim.systems.stores.postgres.patroni import Patroni
from tests.validation.swarm.databases import failures


def test_no_replicated_write_is_lost() -> None:
    for seed in range(3):
        assert not failures(seed), f"python -m tests.validation.swarm.databases {seed}"


@pytest.mark.slow
def test_no_replicated_write_is_lost_in_many_systems() -> None:
    for seed in range(100, 250):
        assert not failures(seed), f"python -m tests.validation.swarm.databases {seed}"


@pytest.mark.slow
def test_promoting_a_replica_without_votes_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Patroni, "_run_for_leader", lambda self, state: self.acquire(state))
    assert any("writes were acknowledged" in sentence for seed in range(40) for sentence in failures(seed))
