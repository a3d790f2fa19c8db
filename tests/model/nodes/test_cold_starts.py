"""Warm-up by requests served, and boots that use CPU."""

import pytest

import sim
from sim.core.distributions import Constant
from sim.core.errors import ScenarioErrors
from sim.engine import simulate
from sim.engine.measures.availability import pooled_availability
from sim.model import Start, WarmUp
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import raise_notes_as_errors
from tests.model.nodes.test_starts import starting
from tests.model.nodes.told import ends
from tests.validation.reference.build import crash

IDLE_POD = """
run: {duration: 8min, warmup: 30s, replications: 3}
registry: kubernetes
services:
  gateway: {steps: [{call: api}], calls: {api: {balance: envoy_round_robin, timeout: 2s}}}
  api: {instances: 4, cores: 1, cpu: exponential(10ms), start: {boot: 30s, warm_up: {for: 90s, speed: 0.3}}}
traffic:
  users: {to: gateway, arrivals: poisson(160/s), slo: {latency: 500ms}}
failures:
  new pod: {at: 1min, restart: api-4, graceful: true}
variants:
  at_once: {}
  wait_idle: {services: {api: {readiness_probe: {initial_delay: 125s}}}}
"""
BY_REQUESTS = IDLE_POD.replace("for: 90s", "requests: 2700")
SHARED_NODE = """
run: {duration: 30s, warmup: 0s}
nodes: {host: {cores: CORES}}
services:
  jvm: {nodes: host, io: 1ms, KEYS}
  other: {nodes: host, cpu: 20s}
traffic:
  users: {to: jvm, arrivals: constant(20/s)}
  batch: {to: other, arrivals: {closed: {users: 1, think: 0s}}}
failures: {x: {at: 2s, crash: jvm-1, for: 1s}}
"""


def test_an_instance_stays_cold_until_it_has_served_its_requests() -> None:
    """It is back at 15. Two requests take 2 s each, however late they come. A second crash makes it cold again."""
    start = Start(None, WarmUp(None, 0.5, 2))
    model = starting(start, [30.0, 40.0, 50.0, 70.0], crash("x-0", 10.0, 5.0), crash("x-0", 60.0, 5.0))
    assert [end_s for _, end_s in ends(model)] == [32.0, 42.0, 51.0, 72.0]


def test_a_burst_speeds_up_when_another_request_ends_the_warm_up() -> None:
    """At 22 the second request has done half of its work."""
    model = starting(Start(None, WarmUp(None, 0.5, 1)), [20.0, 21.0], crash("x-0", 10.0, 5.0))
    assert [end_s for _, end_s in ends(model)] == [22.0, 22.5]


@pytest.mark.parametrize("for_s, expected", [(1.0, [22.0, 31.0, 41.0]), (20.0, [22.0, 32.0, 41.0])])
def test_with_a_time_and_requests_both_have_to_pass(for_s: float, expected: list[float]) -> None:
    model = starting(Start(None, WarmUp(Constant(for_s), 0.5, 1)), [20.0, 30.0, 40.0], crash("x-0", 10.0, 5.0))
    assert [end_s for _, end_s in ends(model)] == expected


def test_idle_time_does_not_warm_a_pod() -> None:
    scenario = sim.load_text(BY_REQUESTS, "pod.yaml")
    at_once, wait_idle = (pooled_availability([simulate(model)]) for model in scenario.models.values())
    assert 0.94 < at_once < 0.985 and 0.94 < wait_idle < 0.985
    assert not scenario_notes(scenario)


def test_a_pod_that_warms_up_by_the_clock_while_it_is_idle_gets_a_warning() -> None:
    (warning,) = scenario_notes(sim.load_text(IDLE_POD, "pod.yaml"))
    assert "api warms up by the clock for 90 s before it gets any request (in variant wait_idle)" in str(warning)
    raise_notes_as_errors([warning])  # --strict accepts it


@pytest.mark.parametrize(
    "cores, keys, boot_s",
    [
        (8, "start: {boot_cpu: 4s}", 4.0),
        (8, "start: {boot_cpu: 4s, boot: 6s}", 6.0),
        (8, "start: {boot_cpu: 4s, boot_threads: 4}", 1.0),
        (8, "start: {boot_cpu: 4s, boot_threads: 4}, cores: {limit: 500m}", 8.0),
        (1, "start: {boot_cpu: 4s}", 8.0),
    ],
)
def test_a_boot_lasts_until_it_has_had_its_cpu_time(cores: int, keys: str, boot_s: float) -> None:
    text = SHARED_NODE.replace("CORES", str(cores)).replace("KEYS", keys)
    run = simulate(sim.load_text(text, "boot.yaml").resolve("baseline"))
    assert run.scope("source", "users").unsuccessful_count / 20.0 == pytest.approx(1.0 + boot_s, abs=0.11)
    taken_from_other_s = 4.0 if cores == 1 else 0.0
    assert run.scope("source", "batch").latency.quantile_s(1.0) == pytest.approx(20.0 + taken_from_other_s, rel=0.02)


@pytest.mark.parametrize("keys, missing", [("speed: 0.5", "requests"), ("requests: 10", "speed")])
def test_a_warm_up_needs_a_speed_and_an_end(keys: str, missing: str) -> None:
    with pytest.raises(ScenarioErrors, match=missing):
        sim.load_text(IDLE_POD.replace("for: 90s, speed: 0.3", keys), "pod.yaml")
