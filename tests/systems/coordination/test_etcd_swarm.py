"""Locks and registrations in one etcd cluster violate no invariant under random faults.

The seed determines the faults and everything else. Replay with `swarm(SEED).run.violations`.
"""

from collections.abc import Callable, Sequence

import pytest

from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.model.steps.guard import HighestToken
from sim.scenario import load_text
from sim.systems.registries.etcd.locks import EtcdAttempt
from sim.systems.registries.etcd.state import Lessor

SYSTEM = """
scenario: swarm
run: {{duration: 60s, warmup: 0s, drain: 20s, window: 60s, seed: {seed}}}
nodes:
  work: {{count: 3, zones: [a, b]}}
  books: {{}}
  control: {{count: 3, zones: [a, b, c], disk: {{fsync: exponential(2ms)}}}}
network: {{same_zone: {{latency: 0.5ms, loss: 0.5%}}, across_zones: {{latency: 2ms}}}}
registry: {{etcd@{version}: {{nodes: control, lease: 4s}}}}
invariants: [raft, linearizable, fencing, views]
services:
  worker:
    nodes: work
    instances: 3
    steps:
      - lock: {{store: etcd, key: orders, lease: 3s, wait: 10s, steps: [{{io: exponential(300ms)}}, {{call: ledger}}]}}
  ledger: {{nodes: books, instances: 2, steps: [{{guard: {{resource: ledger, fencing: true}}}}]}}
traffic: {{jobs: {{to: worker, from: {{zone: a}}, arrivals: poisson(3/s), timeout: 15s}}}}
{faults}
"""
CHAOS = "chaos: {{mix: {mix}, every: exponential(3s), lasting: exponential(4s), seed: {seed}}}"
MIXES = ("everything", "fail_stop", "network")
FAST, SLOW = (0, 16), range(1, 60)


def swarm(seed: int, faults: str | None = None) -> Run:
    chaos = CHAOS.format(mix=MIXES[seed % 3], seed=seed)
    text = SYSTEM.format(seed=seed, version=("3.4", "3.5")[seed % 2], faults=chaos if faults is None else faults)
    return Simulation(load_text(text, "swarm.yaml").resolve("baseline")).run()


def check(seeds: Sequence[int]) -> None:
    seen = dict.fromkeys(("elected", "acquired", "expired", "registered", "down"), 0)
    for seed in seeds:
        run = swarm(seed)
        assert run.violations == [], f"seed {seed}"
        for event in seen:
            seen[event] += int((run.control["event"] == event).sum())
    assert seen["elected"] > 2 * len(seeds)
    assert seen["acquired"] > 20 * len(seeds)
    assert seen["expired"] > len(seeds) and seen["registered"] and seen["down"]


@pytest.mark.slow
def test_no_invariant_is_violated_under_random_faults() -> None:
    check(FAST)


@pytest.mark.slow
def test_no_invariant_is_violated_in_the_long_fuzz_run() -> None:
    check(SLOW)


def early(self: Lessor, now_s: float) -> list[str]:
    return ends(self, now_s + 2.0)


ends = Lessor.expired_leases


class Forgetful(HighestToken):
    """A resource that never saw anything."""

    @property  # type: ignore[override]
    def order(self) -> int:
        return 0

    @order.setter
    def order(self, value: int) -> None:
        pass


PAUSES = "failures: {gc: {pause: [work-1, work-2, work-3], mtbf: exponential(10s), mttr: 6s}}"
MUTANTS: dict[str, tuple[Callable[[pytest.MonkeyPatch], object], str]] = {
    "leases end early": (lambda patch: patch.setattr(Lessor, "expired_leases", early), "linearizable"),
    "who waits does not": (
        lambda patch: patch.setattr(
            EtcdAttempt, "_wait_for_predecessor", lambda self, before, revision: self.acquire()
        ),
        "linearizable",
    ),
    "the fencing check is skipped": (
        lambda patch: patch.setattr("sim.model.steps.guard.HighestToken", Forgetful),
        "fencing",
    ),
}


def test_pauses_alone_do_no_harm() -> None:
    assert swarm(1, PAUSES).violations == []


@pytest.mark.slow
@pytest.mark.parametrize("mutant", MUTANTS)
def test_etcd_mutants_are_caught(mutant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    break_it, check_name = MUTANTS[mutant]
    break_it(monkeypatch)
    assert any(sentence.startswith(check_name) for seed in range(1, 5) for sentence in swarm(seed, PAUSES).violations)
