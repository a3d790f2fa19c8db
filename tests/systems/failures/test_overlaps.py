"""Scheduled faults may overlap: crashes nest, and a fault that outlasts a crash still has its effect."""

import pytest

import sim
from tests.systems.failures.recorder import model_with

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    "one, other",
    [
        ("{at: 5s, crash: api-1, for: 1s}", "{at: 4s, crash: app-1, for: 3s}"),
        ("{at: 5s, crash: api-1, for: 1s}", "{at: 4s, crash: api-1, for: 3s}"),
        ("{at: 5s, pause: api-1, for: 9s}", "{at: 4s, crash: app-1, for: 3s}"),
        ("{at: 3s, restart: api-1, for: 9s}", "{at: 4s, crash: app-1, for: 3s}"),
        ("{at: 7s, restart: api-1, for: 9s}", "{at: 4s, crash: app-1, for: 3s}"),
        ("{at: 5s, slow: [app-1, app-2], factor: 0.5, for: 1s}", "{at: 4s, crash: app-3, for: 3s}"),
        ("{restart: api-1, mtbf: 5s, mttr: 1s}", "{at: 4s, crash: app-1}"),
        ("{at: 5s, link_slow: {between: [a, b]}, latency_factor: 5}", "{at: 4s, link_down: {from: a, to: b}}"),
    ],
)
def test_scheduled_faults_may_overlap(one: str, other: str) -> None:
    assert model_with(one, other).faults


def test_a_slowdown_multiplies_the_speed_of_its_node_and_then_restores_it() -> None:
    text = """
    run: {duration: 30s, warmup: 0s, replications: 1}
    nodes: {app: {count: 1, speed: 0.5}}
    services: {api: {nodes: app, cpu: 10ms}}
    traffic: {users: {to: api, arrivals: constant(2/s)}}
    failures: {slow: {at: 10s, slow: app-1, factor: 0.5, for: 10s}}
    """
    results = sim.run(sim.load_text(text, "slow.yaml"))
    periods = [results.select(after=f"{start_s + 1}s", before=f"{start_s + 9}s") for start_s in (0, 10, 20)]
    assert [period.table("mean").value.item() for period in periods] == pytest.approx([0.02, 0.04, 0.02])
