"""The warning of overload appears exactly where work piles up, whatever balances the calls to unequal instances."""

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.engine.observed.traces import Tracing
from sim.model.balancing import POLICIES
from sim.scenario import Scenario
from sim.scenario.analysis.demands import station_demands
from sim.scenario.analysis.operational import analyse_model, explain
from sim.scenario.analysis.overload import overload_sentences

SYSTEM = """
scenario: unequal
run: {{duration: 100s, warmup: 0s, drain: 0s}}
nodes: {nodes}
services: {{api: {{nodes: [small, large], instances: {instances}, cpu: exponential(80ms), scheduler: none}}}}
traffic: {{users: {{to: api, key: uniform(10000), arrivals: poisson({rate}/s), {policy}}}}}
"""
FLEETS = {
    "cores": ("{small: {cores: 2}, large: {cores: 6}}", [1, 3], 70),
    "speeds": ("{small: {cores: 2}, large: {cores: 2, speed: 3}}", [1, 3], 70),
    "one large": ("{small: {count: 4, cores: 1}, large: {cores: 16}}", [1, 1, 1, 1, 16], 175),
}
"""The nodes, the weights that suit them, and 70 % of their capacity. An even split overloads the small ones."""
BUILT_IN = [name for name, policy in POLICIES.items() if policy.__module__.startswith("sim.")]
CALLS = [
    *(f"balance: {name}" for name in BUILT_IN if name != "weighted_round_robin"),
    "balance: {weighted_round_robin: {weights: WEIGHTS}}",
    "balance: {random: {weights: WEIGHTS}}",
    "balance: {envoy_least_request: {weights: WEIGHTS}}",
    "balance: {ring_hash: {balance_factor: 125%}}",
    "balance: {maglev: {balance_factor: 300%}}",
    "balance: round_robin, transport: tcp, balance_by: connection",
    "balance: round_robin, transport: {tcp: {max_idle: 0}}, balance_by: connection",
    "balance: round_robin, transport: {tcp: {max_idle: 1}}, balance_by: connection",
    "balance: least_outstanding, transport: tcp, balance_by: connection",
    "balance: least_outstanding, subset: {shards: {size: 1}}",
    "balance: least_outstanding, subset: {shuffle: {size: 2}}",
    "balance: least_outstanding, locality: envoy, from: {zone: default}",
]
PILED_UP = 100
"""The growth of the backlog in the second half of a run. An overloaded fleet gains 10 requests/s or more."""


def unequal_system(fleet: str, policy: str) -> Scenario:
    nodes, weights, rate = FLEETS[fleet]
    text = SYSTEM.format(nodes=nodes, instances=len(weights), rate=rate, policy=policy.replace("WEIGHTS", str(weights)))
    return sim.load_text(text, "unequal.yaml")


def backlog_growth(scenario: Scenario) -> int:
    requests = simulate(scenario.resolve("baseline"), tracing=Tracing()).traced.request_columns
    ended_s = requests["intended_s"] + np.nan_to_num(requests["latency_s"], nan=np.inf)
    half, end = (int(((requests["intended_s"] < at_s) & (ended_s > at_s)).sum()) for at_s in (49.0, 99.0))
    return end - half


@pytest.mark.parametrize("fleet", FLEETS)
@pytest.mark.parametrize("policy", CALLS)
def test_the_warning_appears_where_work_piles_up(policy: str, fleet: str) -> None:
    scenario = unequal_system(fleet, policy)
    piles_up = backlog_growth(scenario) > PILED_UP
    assert bool(overload_sentences(scenario, ["baseline"])) == piles_up
    assert (max(one.mean for one in station_demands(analyse_model(scenario.resolve("baseline")))) > 1.0) == piles_up


def test_a_multiplexed_connection_does_not_follow_the_load() -> None:
    policy = "balance: least_outstanding, transport: {tcp: {streams: 100000}}, balance_by: connection"
    scenario = unequal_system("one large", policy)
    assert backlog_growth(scenario) > PILED_UP and overload_sentences(scenario, ["baseline"])


def test_requests_over_long_lived_connections_do_not_follow_the_load() -> None:
    clients = {"to": "api", "arrivals": {"closed": {"users": 200, "think": "1h"}}, "long_lived": {}}
    changes = {
        "traffic.clients": clients | {"balance": "least_outstanding"},
        "traffic.users": "null",
        "traffic.messages": {"to": "api", "arrivals": "poisson(70/s)", "over": "clients"},
    }
    scenario = sim.load(unequal_system("cores", "balance: random"), changes)
    assert backlog_growth(scenario) > PILED_UP and overload_sentences(scenario, ["baseline"])


def test_join_idle_queue_avoids_an_instance_with_one_core() -> None:
    fleet = "{small: {cores: 1}, large: {cores: 1, speed: 3}}"
    text = SYSTEM.format(nodes=fleet, instances=2, rate=35, policy="balance: join_idle_queue")
    scenario = sim.load_text(text, "unequal.yaml")
    assert backlog_growth(scenario) < PILED_UP and not overload_sentences(scenario, ["baseline"])


@pytest.mark.parametrize("balance, demands", [("join_shortest_queue", [0.9, 0.9]), ("round_robin", [1.125, 0.75])])
def test_the_demand_follows_the_balancer(balance: str, demands: list[float]) -> None:
    """45 cores are needed of 20 + 30."""
    nodes = "{small: {cores: 20}, large: {cores: 30}}"
    text = SYSTEM.format(nodes=nodes, instances=2, rate=45 / 0.08, policy=f"balance: {balance}")
    model = sim.load_text(text, "unequal.yaml").resolve("baseline")
    assert [station.utilization for station in explain(model).stations] == pytest.approx(demands)
    assert [demand.mean for demand in station_demands(analyse_model(model))] == pytest.approx(demands)


@pytest.mark.parametrize("database_ms", [15, 30])
def test_another_bottleneck_does_not_make_a_balanced_service_look_overloaded(database_ms: int) -> None:
    changes = {
        "nodes.db": {"cores": 1},
        "services.db": {"nodes": "db", "cpu": f"{database_ms}ms"},
        "traffic.reports": {"to": "db", "arrivals": "poisson(70/s)"},
    }
    found = explain(sim.load(unequal_system("cores", "balance: least_outstanding"), changes).resolve("baseline"))
    assert [station.name for station in found.bottleneck] == ["db-1"]
    assert [station.utilization for station in found.stations] == pytest.approx([0.07 * database_ms, 0.7, 0.7])
