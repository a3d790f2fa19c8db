"""`--why` states no cause that a rerun has not tested, and each fix states the cost of its own change."""

from dataclasses import replace

import pytest

import sim
from sim.accounting import registry
from sim.accounting.registry import Candidate, mechanisms
from sim.accounting.resource import Relaxation, Resource
from sim.answer.causes.cause import Factor, RootCause
from sim.core.errors import DsimError
from sim.search.causes.catalogue import catalogue, remedy_for
from sim.search.causes.reruns import Step
from sim.search.causes.why import prove_cause
from tests.search.causes.candidates import diagnosis_of, known_cause
from tests.search.causes.test_cases import run


def refuse(model, replication):
    raise DsimError("too large")


@pytest.mark.parametrize("name", ["decoy-fault", "server-rate-limit", "cpu-quota", "slow-autoscaler", "n-plus-one"])
def test_a_candidate_that_no_rerun_confirms_is_not_named(name: str) -> None:
    results = run(name)
    (variant,) = results.variants
    candidates = diagnosis_of(results, variant).candidates
    assert candidates
    for cause in (known_cause(results, variant), prove_cause(results, variant, refuse)):
        assert not (cause.is_confirmed or cause.factors or cause.culprits) and "not confirmed" in cause.sentence
        assert not [one.resource.text for one in candidates if one.resource.text and one.resource.text in str(cause)]


def test_the_suspect_of_an_old_result_folder_is_not_named() -> None:
    suspect = Factor("thread pool", "suspect", "web", ("web",), "web, 98 % utilization")
    stored = replace(known_cause(run("decoy-fault"), "planted"), culprits=("web",), factors=(suspect,)).to_data()
    cause = RootCause.from_data(stored)
    assert cause.observations and not cause.factors and not cause.culprits


def test_a_plugins_phrase_for_failures_needs_a_rerun(monkeypatch: pytest.MonkeyPatch) -> None:
    def quota(account):
        unlimited = Relaxation("no quota", {"services.search.limit": None})
        yield Resource(("search",), "80 a second", [unlimited], 9.0, failures={"shed": "over the quota of {}"})

    mechanisms()
    monkeypatch.setitem(registry._MECHANISMS, "quota", registry.Mechanism("quota", "limit", (), quota))
    results = run("server-rate-limit")
    assert "quota" not in known_cause(results, results.variants[0]).sentence
    assert "Quota: 80 a second; failed: over the quota of search" in sim.why(results)[results.variants[0]].sentence


def test_row_locks_give_up_no_mutual_exclusion() -> None:
    results = sim.run("hot-row", variants=["optimistic"], replications=2, workers=1)
    fix = sim.why(results)["optimistic"].fix
    assert fix.names == ("row locks",) and "queue for the row" in fix.gives_up and "exclusion" not in fix.sentence


@pytest.mark.parametrize(
    "mechanism, changes, cost",
    [
        ("database lock", {"steps.0.lock.rows": 16}, "mutual exclusion"),
        ("distributed lock", {"steps.0.lock.mode": "row"}, "mutual exclusion"),
        ("lock order", {"steps.0.lock.key": "a", "steps.0.lock.mode": "row"}, "held for longer"),
        ("database lock", {"steps.0.lock.wait": "100ms"}, "first attempt"),
        ("abandoned work", {"calls.db.on_timeout": "cancel"}, "completion of work"),
        ("cache stampede", {"calls.db.cache.shared.single_flight": True}, "independent requests"),
        ("cache stampede", {"calls.db.cache.shared.stale_while_revalidate": "1s"}, "fresh data"),
        ("single-threaded runtime", {"concurrency": "goroutines"}, "synchronization"),
        ("large prefetch", {"consume.jobs.prefetch": 4}, "round trips"),
        ("slow reconnects", {"heartbeat": "5s"}, "idle connections"),
        ("port exhaustion", {"calls.db.transport.tcp.time_wait": "1s"}, "TIME_WAIT"),
        ("packet loss", {"calls.db.transport": "tcp"}, "handshake"),
        ("store memory", {"redis.evict": "allkeys-lru"}, "old keys"),
        ("short timeout", {"calls.db.timeout": "5s"}, "quick failure"),
        ("slowdown under concurrency", {"concurrency.threads.workers": 6}, "wait for a thread"),
        ("slowdown under concurrency", {"limit": {"fixed": {"concurrent": 6}}}, "rejected"),
    ],
)
def test_a_change_states_its_own_cost(mechanism: str, changes: dict[str, object], cost: str) -> None:
    kind = next(one for one in mechanisms() if one.name == mechanism)
    relaxation = Relaxation("", {f"services.api.{key}": value for key, value in changes.items()})
    step = Step(Candidate(kind, Resource(("api",), "", [relaxation], 1.0), 1.0), relaxation)
    assert cost in remedy_for(step, {}).cost_of(step)


def test_each_exception_of_a_remedy_can_apply() -> None:
    for remedy in catalogue().values():
        for exception in remedy.exceptions:
            assert bool(exception.mechanism) != bool(exception.sets)
            assert exception.mechanism in ("", remedy.name, *remedy.mechanisms)
