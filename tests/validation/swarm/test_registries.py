"""Registries and locks keep their guarantees under random faults, and broken ones are caught."""

from collections.abc import Iterator
from functools import cache

import pytest

from sim.systems.protocols.raft import RaftConfig
from sim.systems.registries.etcd.state import Lessor
from tests.validation.swarm import registries, registries_locks
from tests.validation.swarm.registries import KINDS
from tests.validation.swarm.registries_locks import STORES

SEEDS = 40
QUICK_KINDS = [kind for kind in KINDS if kind != "etcd_5"]
QUICK_STORES = ("etcd", "consul")


@cache
def first_scenario(kind: str) -> tuple[list[str], list[object]]:
    return registries.failures(kind, 0)


@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_a_random_scenario_keeps_every_guarantee(kind: str) -> None:
    found, _ = first_scenario(kind)
    assert not found, registries.told(kind, 0, found)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_many_random_scenarios_keep_every_guarantee(kind: str) -> None:
    for seed in range(1000, 1000 + SEEDS):
        found, _ = registries.failures(kind, seed)
        assert not found, registries.told(kind, seed, found)


@pytest.mark.slow
def test_the_same_seed_gives_the_same_bits() -> None:
    assert first_scenario("redis") == registries.failures("redis", 0)


@pytest.mark.parametrize("kind", KINDS)
def test_the_same_seed_gives_the_same_bits_under_any_registry(kind: str) -> None:
    assert registries.failures(kind, 2) == registries.failures(kind, 2)


@pytest.mark.slow
@pytest.mark.parametrize("store", QUICK_STORES)
def test_a_lock_keeps_its_guarantee(store: str) -> None:
    outcome = registries_locks.run(store, 1)
    assert not outcome.violations, registries_locks.told(store, 1, outcome)
    assert outcome.acquired > 10 and outcome.stale == 0


@pytest.mark.slow
@pytest.mark.parametrize("store", STORES)
def test_locks_keep_their_guarantee_in_many_scenarios(store: str) -> None:
    for seed in range(1000, 1000 + SEEDS):
        outcome = registries_locks.run(store, seed)
        assert not outcome.violations, registries_locks.told(store, seed, outcome)
        assert outcome.stale == 0


# Broken ones -------------------------------------------------------------------------------------------------------


def lock_stories(seeds: int, fencing: bool = True) -> Iterator[str]:
    for seed in range(seeds):
        yield from registries_locks.run("etcd", seed, fencing).violations


def test_a_resource_that_ignores_fencing_tokens_is_caught() -> None:
    """Kleppmann's example: a holder stalls for longer than its lease."""
    assert any("a stale write of" in sentence for sentence in lock_stories(12, fencing=False))


def test_leases_that_expire_too_early_are_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    granted = Lessor.on_lease_granted
    monkeypatch.setattr(
        Lessor, "on_lease_granted", lambda self, lease, ttl_s, now_s: granted(self, lease, 0.3 * ttl_s, now_s)
    )
    assert any("is not linearizable: acquire" in sentence for sentence in lock_stories(8))


def test_leases_that_never_expire_are_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """A dead instance then stays in every view."""
    monkeypatch.setattr(Lessor, "expired_leases", lambda self, now_s: [])
    found, _ = registries.failures("etcd", 0)
    assert any(f"{registries.DEAD}" in sentence and "at the end" in sentence for sentence in found)


@pytest.mark.slow
def test_elections_without_a_quorum_are_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """A term then has two leaders. The machine may notice by itself: then it stops."""
    monkeypatch.setattr(RaftConfig, "has_quorum", lambda self, members: True)
    try:
        found = any(sentence.startswith("raft: ") for sentence in lock_stories(8))
    except AssertionError:
        return
    assert found
