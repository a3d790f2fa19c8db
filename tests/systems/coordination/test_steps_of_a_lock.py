"""Guards and nested locks in the steps of a lock, and locks that are taken outside entry handlers."""

from collections import Counter

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text

TEXT = """
scenario: s
run: {duration: 10s, warmup: 0s, replications: 1}
stores: {locks: STORE}
services:
  job: {instances: 2, steps: [{lock: {store: locks, key: orders, steps: [{io: 1ms}, INNER, {io: 1ms}]}}]}
traffic: {users: {to: job, arrivals: constant(2/s), timeout: 200ms, on_timeout: cancel}}
"""
STORES = "etcd", "consul", "redlock"


def run_of(store: str, inner: str) -> Run:
    return simulate(load_text(TEXT.replace("STORE", store).replace("INNER", inner), "s.yaml").resolve("baseline"))


def told(run: Run, event: str) -> Counter[str]:
    """How often it happened, by the key of the lock."""
    return Counter(detail.split()[0] for _, _, what, _, detail in run.journal if what == event)


@pytest.mark.parametrize("store", STORES)
def test_a_guard_accepts_each_write_of_the_holder(store: str) -> None:
    run = run_of(store, "{guard: {resource: ledger, fencing: true}}")
    users = run.scope("source", "users").total
    assert users.offered == users.outcomes["ok"] >= 20
    assert told(run, "acquired") == told(run, "accepted") == {"orders": users.offered}


@pytest.mark.parametrize("store", STORES)
def test_a_lock_inside_another_is_taken_once_and_so_is_the_outer_one(store: str) -> None:
    run = run_of(store, "{lock: {store: locks, key: stock, steps: [{io: 1ms}]}}")
    users = run.scope("source", "users").total
    assert users.offered == users.outcomes["ok"] >= 20
    assert told(run, "acquired") == {"orders": users.offered, "stock": users.offered}


def test_a_cancelled_request_releases_both_locks() -> None:
    run = run_of("etcd", "{lock: {store: locks, key: stock, steps: [{io: 1h}]}}")
    sent = run.scope("source", "users").total.offered
    assert told(run, "acquired") == {"orders": sent, "stock": sent}


LOCK = "[{lock: {store: locks, key: orders, steps: [{io: 1ms}]}}]"


@pytest.mark.parametrize("store", STORES)
@pytest.mark.parametrize(
    "changes",
    [
        {
            "services.job.steps": "[{send: work, reply: true}]",
            "services.job.channels": "{work: {}}",
            "services.job.workers": f"{{pool: {{range: work, steps: {LOCK}}}}}",
        },
        {
            "services.job.steps": "[{io: 1ms}]",
            "rollouts": f"{{two: {{at: 0s, service: job, change: {{steps: {LOCK}}}}}}}",
            "services.job.drain": "1s",
        },
    ],
    ids=["workers", "new version"],
)
def test_others_than_the_first_handlers_take_locks_too(store: str, changes: dict[str, str]) -> None:
    run = simulate(load_text(TEXT.replace("STORE", store), "s.yaml", changes).resolve("baseline"))
    users = run.scope("source", "users").total
    assert users.offered == users.outcomes["ok"] >= 20
    assert told(run, "acquired")["orders"] >= users.offered - 1  # the first may meet the old version
