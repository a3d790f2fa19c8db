"""Selections give the instances that an autoscaler wanted, open connections, and the capacity that a run recorded."""

from pathlib import Path

import pytest

import sim

OVERLOADED = """
services: {api: {cpu: 10ms, %s}}
traffic: {users: {to: api, arrivals: poisson(150/s), timeout: 1s}}
"""


def simulate(text: str, duration: str = "20s") -> sim.Results:
    head = f"run: {{duration: {duration}, warmup: 2s, replications: 1, drain: 1s}}\n"
    return sim.run(sim.load_text(head + text, "case.yaml"), workers=1)


def cell(results: sim.Results, measure: str, **keywords: object) -> float:
    return results.select(**keywords).table(measure).value.item()


@pytest.mark.parametrize(
    "scaler", ["kubernetes: {min: 1, max: 2, cpu: 25%}", "knative: {min: 1, max: 2, metric: rps, target: 25}"]
)
def test_an_autoscaler_wants_more_than_its_maximum(scaler: str) -> None:
    """The load needs 1.5 cores, which are six instances at the target. Knative aims at 70 % of its own, and
    follows the peaks of 6 s, which are about 10 % above the mean."""
    results = simulate(OVERLOADED % f"autoscale: {{{scaler}}}", "150s")
    assert cell(results, "instances", service="api", after="130s") == 2.0
    assert 6.0 <= cell(results, "desired_instances", service="api", after="130s") <= 11.0


def test_an_autoscaler_wants_more_than_its_nodes_can_hold() -> None:
    settings = "nodes: box, cores: {request: 1}, autoscale: {kubernetes: {min: 1, max: 10, cpu: 25%}}"
    results = simulate(
        "nodes: {box: {cores: 1, count: 1, autoscale: {max: 2, provision: 10s}}}" + OVERLOADED % settings, "150s"
    )
    assert cell(results, "instances", service="api", after="130s") == 2.0
    assert cell(results, "desired_instances", service="api", after="130s") >= 4.0


def test_the_wishes_of_regional_autoscalers_add_up() -> None:
    settings = "instances: {eu: 1, us: 1}, autoscale: {kubernetes: {per: region, min: 3, max: 5, cpu: 90%}}"
    results = simulate("network: {regions: {eu: [eu-a], us: [us-a]}}" + OVERLOADED % settings, "60s")
    assert cell(results, "desired_instances", service="api", after="50s") == pytest.approx(6.0)


def test_a_fixed_service_without_simulated_connections_has_neither_measure() -> None:
    measures = simulate(OVERLOADED % "instances: 2", "5s").select(service="api").measures
    assert "instances" in measures and not {"desired_instances", "connections"} & set(measures)


@pytest.mark.parametrize("limit", ["", ", max_connections: 100"])
def test_the_idle_connections_of_a_pool_stay_open(limit: str) -> None:
    """The burst fills the pools of both callers, and the later requests need one connection at most."""
    text = """
services:
  web: {instances: 2, steps: [{call: api}], calls: {api: {transport: {tcp: {max_connections: 5, max_idle: 5}}}}}
  api: {instances: 2, io: 50ms%s}
traffic: {users: {to: web, arrivals: {spike: {base: 1/s, peak: 800/s, at: 3s, for: 1s}}}}
"""
    results = simulate(text % limit)
    assert cell(results, "connections", instance="api-1", after="10s") == pytest.approx(10.0)
    assert cell(results, "connections", service="api", after="10s") == pytest.approx(20.0)


def test_long_lived_clients_move_their_connections_to_the_surviving_instance() -> None:
    results = simulate(
        """
services: {gateway: {instances: 2, cpu: 0.1ms}}
traffic: {devices: {to: gateway, long_lived: {}, arrivals: {closed: {users: 100, think: 1h}}}}
failures: {lost: {at: 20s, crash: gateway-2}}
""",
        "60s",
    )
    assert cell(results, "connections", service="gateway", time=("15s", "20s")) == pytest.approx(100.0)
    connected = 100.0 * (1.0 - cell(results, "disconnected", source="devices", after="55s"))
    assert (
        cell(results, "connections", instance="gateway-1", after="55s") == pytest.approx(connected) and connected > 90
    )
    assert cell(results, "connections", instance="gateway-2", after="55s") == pytest.approx(0.0)


def test_a_database_has_a_connection_for_each_statement_of_a_client_without_a_pool() -> None:
    """By Little's law, 100 reads a second of 5 ms need half a connection."""
    results = simulate("""
stores: {db: {postgres: {replicas: 0, cores: 8, read_cpu: 5ms}}}
services: {web: {steps: [{call: db.read}]}}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
""")
    assert cell(results, "connections", service="db") == pytest.approx(0.5, rel=0.1)


def test_a_fault_elsewhere_changes_no_capacity() -> None:
    results = simulate("""
services: {web: {instances: 10, cpu: 100ms}, other: {cpu: 1ms}}
traffic: {users: {to: web, arrivals: poisson(4/s)}, bots: {to: other, arrivals: poisson(4/s)}}
variants: {calm: {}, fault: {failures.elsewhere: {pause: other-1, at: 10s, for: 1s}}}
""")
    table = results.resources().xs("CPU of web", level="resource")
    assert table.capacity.tolist() == pytest.approx([10.0, 10.0])
    assert table.utilization.tolist() == pytest.approx(
        [cell(results, "utilization", variant="calm", service="web")] * 2
    )


def test_results_without_recorded_capacities_give_the_same_tables(tmp_path: Path) -> None:
    results = simulate(OVERLOADED % "instances: 2, cores: 3" + "failures: {lost: {at: 5s, crash: api-2}}")
    results.save(tmp_path / "saved")
    older = sim.load_results(tmp_path / "saved")
    assert (
        older.runs[0]._capacities == results.runs[0]._capacities and older.runs[0]._capacities["instance"]["api-1"] == 3
    )
    older.runs[0]._capacities = {}
    for measure in ("capacity", "utilization"):
        assert older.resources()[measure].tolist() == pytest.approx(results.resources()[measure].tolist())
    assert older.to_networkx().nodes["api"]["utilization"] == pytest.approx(cell(results, "utilization", service="api"))
