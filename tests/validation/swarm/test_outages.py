"""A control plane takes few steps while it is healthy or its outage has settled, and skipping changes no event."""

from collections.abc import Callable
from typing import Any

import pytest

from sim.engine import Simulation
from sim.engine.clock import Environment
from sim.engine.control import timers
from sim.engine.control.quiescence import FastForwardTracker
from sim.systems.protocols.raft import Raft
from sim.systems.registries import raft_group
from sim.systems.stores.postgres.dcs import DcsData
from tests.validation.swarm import outages, rest

SETTLED_S, END_S = 300.0, 600.0
SEEDS = 20
FEW = 100
"""Steps in an hour for what happens once, such as the end of the run."""
PATRONI, LOAD_CHECK = 360 + FEW, 3600 + FEW
"""One step every `loop_wait`, and one every election timeout."""
BUDGETS: dict[str, tuple[int, int, int | None]] = {
    "postgres": (PATRONI, PATRONI, PATRONI),
    "postgres_reads": (PATRONI, PATRONI, PATRONI),
    "postgres_synchronous": (PATRONI, PATRONI, 3_000),
    "postgres_dcs_3": (PATRONI, PATRONI, PATRONI),
    "etcd": (LOAD_CHECK, LOAD_CHECK + 1_500, LOAD_CHECK + 1_500),
    "etcd_5": (FEW, 1_500, 1_500),
    "consul": (1_500, 6_000, None),
    "redis_sentinel": (FEW, 1_500, 1_500),
    "redis_cluster": (FEW, FEW, None),
    "cassandra": (FEW, FEW, FEW),
    "kafka": (FEW, FEW, FEW),
    "rabbitmq": (FEW, FEW, FEW),
    "memcached": (FEW, FEW, FEW),
    "dns": (1_000, 1_000, 15_000),
    "dns_health": (5_000, 5_000, 15_000),
    "etcd_registry": (FEW, 25_000, 25_000),
    "consul_registry": (4_000, 8_000, None),
    "kubernetes": (25_000, 25_000, 25_000),
    "eureka": (10_000, 10_000, 10_000),
    "redis_registry": (50_000, 50_000, 50_000),
    "go_micro": (3_000, 150_000, 150_000),
    "haproxy_checks": (FEW, FEW, FEW),
    "envoy_checks": (FEW, FEW, FEW),
    "checks_of_discovered": (FEW, 45_000, 45_000),
    "liveness_probe": (1_200, 1_200, 1_200),
    "autoscaler": (600, 600, 600),
}
"""The most steps in an hour: without faults, without a member or a zone, and without a majority. None means that the
survivors keep retrying at random times, which is simulated."""
QUICK_PRODUCTS = ("postgres_dcs_3", "postgres_synchronous", "cassandra", "dns_health", "haproxy_checks", "etcd")


def steps_per_hour(product: str, state: str, monkeypatch: pytest.MonkeyPatch) -> float:
    """Return how often the clock runs an event in Python, once a system has settled in a state."""
    steps, step = 0, Environment.step

    def counting_step(env: Environment) -> None:
        nonlocal steps
        step(env)
        steps += SETTLED_S <= env.now < END_S

    monkeypatch.setattr(Environment, "step", counting_step)
    Simulation(outages.settled_model(product, state, END_S)).run()
    return steps * 3600.0 / (END_S - SETTLED_S)


def budget(product: str, state: str) -> int | None:
    healthy, minority, majority = BUDGETS[product]
    return {"healthy": healthy, "majority": majority}.get(state, minority)


@pytest.mark.parametrize(
    "product, state",
    [(product, state) for product in outages.PRODUCTS for state in outages.STATES if budget(product, state)],
)
def test_a_settled_hour_takes_few_steps(product: str, state: str, monkeypatch: pytest.MonkeyPatch) -> None:
    assert steps_per_hour(product, state, monkeypatch) <= (budget(product, state) or 0)


def test_an_outage_takes_many_steps_without_skipping(monkeypatch: pytest.MonkeyPatch) -> None:
    """Two proxies check three servers every 3 s, and each check takes three steps."""
    with rest.resting(False):
        assert steps_per_hour("postgres", "process", monkeypatch) > 2 * 3 * 1200 * 3


def compared_seeds(product: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> tuple[int, int]:
    """Check that skipping changes nothing. Return the number of systems, and how many of them replayed something."""
    replays, replay_past = set[Environment](), Environment.replay_past

    def noting_replay(env: Environment, schedulers: Any) -> None:
        if schedulers := list(schedulers):
            replays.add(env)
        replay_past(env, schedulers)

    monkeypatch.setattr(Environment, "replay_past", noting_replay)
    failures = [outages.failure(product, seed) for seed in seeds]
    assert not any(failures), "\n".join(filter(None, failures))
    return len(failures), len(replays)


@pytest.mark.parametrize("product", QUICK_PRODUCTS)
def test_skipping_changes_no_event_in_outages(product: str, monkeypatch: pytest.MonkeyPatch) -> None:
    compared, skipped = compared_seeds(product, range(2), monkeypatch)
    assert compared == 2
    assert skipped > 0


@pytest.mark.slow
@pytest.mark.parametrize("product", outages.PRODUCTS)
def test_skipping_changes_no_event_in_many_outages(product: str, monkeypatch: pytest.MonkeyPatch) -> None:
    compared, _ = compared_seeds(product, range(100, 100 + SEEDS), monkeypatch)
    assert compared == SEEDS


def forget_lost_heartbeats(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(raft_group, "replay_lost_messages", lambda *arguments: None)


def forget_election_timeouts(patch: pytest.MonkeyPatch) -> None:
    def skip_elections(raft: Raft, until: int) -> list[int]:
        raft.now = raft.waits_since_tick = max(until, raft.now)
        return []

    patch.setattr(Raft, "skip_elections", skip_elections)


def restart_loops(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(timers, "last_round_start_s", lambda first_s, steps_s, until_s: max(first_s, until_s))


def forget_topics(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(FastForwardTracker, "wake_dependents", lambda tracker, topic: None)


def forget_renewals(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(DcsData, "fast_forward", lambda *arguments: None)


@pytest.mark.slow
@pytest.mark.parametrize(
    "plant, product",
    [
        (forget_lost_heartbeats, "etcd"),
        (forget_election_timeouts, "etcd"),
        (restart_loops, "haproxy_checks"),
        (forget_topics, "dns_health"),
        (forget_renewals, "postgres"),
    ],
)
def test_a_mutant_is_caught(
    plant: Callable[[pytest.MonkeyPatch], None], product: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    try:
        is_caught = any(rest.difference(outages.model_of(product, seed)) for seed in range(2 * SEEDS))
    except AssertionError as error:
        is_caught = "replayed for a past time" in str(error)
    assert is_caught
