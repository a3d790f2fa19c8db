"""`Why`, `select` and `explain` know the same limits on throughput."""

from collections.abc import Iterator

import pytest

import sim
from sim.accounting import registry
from sim.answer.causes.harm import Harm
from sim.core.station_kinds import INSTANCE_CAPACITIES, STATION_KINDS
from tests.answer.limit_cases import CASES
from tests.marks import slow_for
from tests.search.causes.candidates import candidates_of
from tests.search.causes.test_planted import built_in

WITHOUT_STATION = {
    "change the demand on a station": "cache misses, cache stampede, connection churn, duplicated load, fan-out, "
    "uneven shards, scatter-gather, resharding load, cache purges, "
    "hot shard, load imbalance, redelivery, retry storm, slowdown under concurrency, contention between cores, "
    "varying machine speed, reads at the leader, reconnect storm, expensive health checks, calls to standbys",
    "add time for which a station is held": "connection setup, network latency, packet loss, producer batching, "
    "cut-over pause, geographic distance, "
    "retry backoff, sequential calls, synchronous replication, TCP window, DNS lookups, "
    "call bandwidth, unbuffered transfers, "
    "blocking two-phase commit, cache lock",
    "concern correctness": "dual write, incomplete compensation, no safe idempotency key, rejected duplicates, "
    "asynchronous replication, no fencing, stale cache entries, no backoff in consumers",
    "act on events or amounts, not at a rate": "abrupt shutdown, accept queue, autoscaling lag, bad release, "
    "circuit breaker, ejection of live instances, keep-alive race, lock order, out of memory, probe restarts, "
    "lease expiry, reconnect back-off, message size limit, short timeout, slow start, store memory",
    "are opaque until their plugin declares a capacity": "client filter, plugin step",
}


def test_no_limit_and_no_station_is_left_out() -> None:
    """A new limit fails here until it names its stations or is listed above; a new station until a limit names it."""
    limits = [one for one in built_in(registry.mechanisms()) if one.role == "limit"]
    assert {kind for one in limits for kind in one.stations} == {*STATION_KINDS, "resource"}  # of a process
    assert {one.name for one in limits if not one.stations} == set(", ".join(WITHOUT_STATION.values()).split(", "))


@pytest.mark.parametrize("name", slow_for(CASES, ["hot row", "distributed lock", "pool held by transactions"]))
def test_a_saturated_bottleneck_is_a_candidate_cause(name: str) -> None:
    scenario = CASES[name].scenario(2.0, 1000)
    scenario = scenario.changed(
        [f"traffic.{one.name}.slo={{latency: 1us}}" for one in scenario.models["baseline"].sources]
    )
    candidates = candidates_of(sim.run(scenario, workers=1), scenario, "baseline", Harm())
    assert any(CASES[name].kind in one.mechanism.stations for one in candidates)


@pytest.fixture
def licensed() -> Iterator[sim.Scenario]:
    registry.mechanism("licence", capacity=lambda service: 60.0 if service.name == "solver" else None)(lambda _: ())
    text = """
    run: {duration: 20s, replications: 1}
    services: {web: {steps: [{cpu: 1ms}, {call: solver}, {call: solver}]}, solver: {instances: 3, io: 1ms}}
    traffic: {users: {to: web, arrivals: constant(45/s)}}
    """
    yield sim.load_text(text, "licensed.yaml")
    del registry._MECHANISMS["licence"], INSTANCE_CAPACITIES["licence"]


def test_one_registration_adds_a_limit_to_explain_and_to_the_resources(licensed: sim.Scenario) -> None:
    explained = sim.explain(licensed)
    assert explained.factor == pytest.approx(2.0) and "licence of solver" in str(explained)
    results = sim.run(licensed, workers=1)
    assert results.select(resource="licence of solver").table("utilization").value.item() == pytest.approx(
        0.5, rel=0.01
    )
    assert "busiest: licence of solver at 50 %" in str(results)
