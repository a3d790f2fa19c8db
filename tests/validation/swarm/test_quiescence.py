"""Fast-forwarding quiescent exchanges leaves the control log and all time series bit-identical."""

from typing import Any

import numpy as np
import pytest

from sim.engine import Simulation
from sim.model.checks.base import Check
from sim.model.checks.events import Event
from sim.systems.registries.etcd.renewals import LeaseRenewal
from sim.systems.registries.raft_group import RaftGroup
from tests.validation.swarm import rest

SEEDS = 15
"""Of 240 simulated seconds each; a seed of all kinds takes 8 s of a processor, lived through and at rest."""
SEARCHED = 200
"""Seeds at most until a planted mistake shows."""
FOUND = {
    "consul": (3010,),
    "consul_locks": (7006,),
    "etcd": (2,),
    "etcd_locks": (2009, 2011, 3023),
    "kubernetes": (1008,),
}
"""Seeds that found a mistake or a mutant."""
SHORT_S = 60.0
QUICK_KINDS = [kind for kind in rest.KINDS if kind != "etcd_5"]


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_fast_forwarding_changes_nothing(kind: str, seed: int) -> None:
    assert not rest.failure(kind, seed, SHORT_S)


class Listener(Check):
    """Writes down what safety checkers are told."""

    def __init__(self) -> None:
        super().__init__()
        self.told: list[Event] = []

    def observe(self, event: Event) -> None:
        self.told.append(event)


@pytest.mark.parametrize("kind", ["etcd_locks", "consul"])
def test_safety_checkers_receive_the_same_events(kind: str) -> None:
    told = []
    for rests in (False, True):
        simulation, listener = Simulation(rest.model_of(kind, 0, 2 * SHORT_S)), Listener()
        simulation.cluster.checks.append(listener)
        with rest.resting(rests), np.errstate(over="ignore"):
            simulation.run()
        told.append(list(listener.told))
    assert told[0] == told[1] != []


@pytest.mark.slow
@pytest.mark.parametrize("kind", rest.KINDS)
def test_fast_forwarding_changes_nothing_in_many_systems(kind: str) -> None:
    wrong = [
        found for seed in (*FOUND.get(kind, ()), *range(1000, 1000 + SEEDS)) if (found := rest.failure(kind, seed))
    ]
    assert not wrong, "\n".join(wrong)


# Mutants of the protocols; tests/engine/control/test_quiescence.py has those of the engine.


def is_noticed(kind: str, end_s: float = SHORT_S) -> bool:
    return any(rest.failure(kind, seed, end_s) for seed in range(SEARCHED))


@pytest.mark.slow
def test_mistaking_silence_for_a_periodic_exchange_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """Renewals that nobody answers are repeated as regularly as others."""
    until = LeaseRenewal._skippable_until

    def deaf(self: Any, turn: int) -> float:
        self._unanswered.clear()
        self._confirmed_tick = self._sent_tick
        return until(self, turn)

    monkeypatch.setattr(LeaseRenewal, "_skippable_until", deaf)
    assert is_noticed("etcd", rest.END_S)


@pytest.mark.slow
def test_a_leader_that_goes_quiescent_before_all_replies_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    agrees = RaftGroup._is_steady

    def hasty(self: Any, leader: Any) -> bool:
        raft = leader.raft
        for progress in raft.progress.values():
            progress.acknowledged_tick = raft.last_heartbeat_tick(raft.now)
        leader.heard_s = dict.fromkeys(raft.progress, 0.0) | leader.heard_s
        return agrees(self, leader)

    monkeypatch.setattr(RaftGroup, "_is_steady", hasty)
    assert is_noticed("consul")
