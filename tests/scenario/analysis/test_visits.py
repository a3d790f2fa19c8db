"""Visit ratios: the traffic equations, including cycles, and the demands of handlers."""

import math

import pytest

from sim.scenario.analysis import explain
from tests.scenario.analysis.simulate import model_from, run_for

pytestmark = pytest.mark.quick


def circle(weight: str, times: int = 1) -> str:
    return f"""
        scenario: circle
        services:
          crawler: {{steps: [{{cpu: 1ms}}, {{call: parser}}]}}
          parser:
            steps:
              - cpu: 2ms
              - choose:
                  - {{weight: {weight}, steps: [{{repeat: {{times: {times}, steps: [{{call: crawler}}]}}}}]}}
                  - {{weight: 1, steps: []}}
          other: {{cpu: 1ms}}
        traffic:
          users: {{to: crawler, arrivals: poisson(10/s)}}
          others: {{to: other, arrivals: poisson(10/s)}}
        """


def test_a_cycle_is_a_geometric_series() -> None:
    """Half of the parses crawl again: two visits a request."""
    found = explain(model_from(circle("1")))
    assert found.endpoint("crawler.main").visits == pytest.approx({"users": 2.0, "others": 0.0})
    assert found.station("parser-host-1").utilization == pytest.approx(10 * 2 * 0.002)
    assert found.source("users").latency_s == pytest.approx(2 * 0.003, rel=1e-6)


DIAMOND = """
    services:
      store: {cpu: 1ms}
      web: {steps: [{call: cart}, {call: stock}, {call: stock}]}
      stock: {steps: [{call: store}]}
      cart: {steps: [{call: stock}, {call: store}]}
    traffic: {users: {to: {web: 3, stock: 1}, arrivals: poisson(10/s)}}
    """


@pytest.mark.parametrize(
    "text, endpoint, visits", [(DIAMOND, "store", 3.25), (circle("1"), "crawler", 2.0)], ids=["diamond", "cycle"]
)
def test_the_solver_for_large_systems(monkeypatch: pytest.MonkeyPatch, text: str, endpoint: str, visits: float) -> None:
    monkeypatch.setattr("sim.scenario.analysis.traffic._MOST_DENSE_ENDPOINTS", 0)
    assert explain(model_from(text)).endpoint(f"{endpoint}.main").visits["users"] == pytest.approx(visits)


@pytest.mark.parametrize("weight, times", [("1", 2), ("3", 2)])
def test_an_endless_cycle_is_reported_and_left_out(weight: str, times: int) -> None:
    """With two calls at every second visit, each round brings another one, or more."""
    found = explain(model_from(circle(weight, times)))
    assert math.isnan(found.factor)
    assert "recurse endlessly" in found.verdict[0]
    assert any("crawler.main and parser.main" in limit and "users" in limit for limit in found.limits)
    assert found.station("other-host-1").utilization == pytest.approx(0.01)
    assert found.station("parser-host-1").utilization == 0.0


def test_the_mix_is_counted_by_endpoint() -> None:
    found = explain(
        model_from(
            """
            scenario: mix
            services:
              a: {endpoints: {one: [{call: b}, {call: b}], two: [{call: b}]}}
              b: {cpu: 1ms}
            traffic: {users: {to: {a.one: 25%, a.two: 75%}, arrivals: poisson(100/s)}}
            """
        )
    )
    assert found.endpoint("b.main").visits["users"] == pytest.approx(1.25)
    assert found.endpoint("b.main").rate_per_s == pytest.approx(125.0)


def test_steps_after_a_failure_are_reached_less_often() -> None:
    found = explain(
        model_from(
            """
            scenario: order
            services:
              a: {steps: [{cpu: 1ms}, {fail: 25%}, {cpu: 4ms}, {call: b}]}
              b: {cpu: 1ms}
            traffic: {users: {to: a, arrivals: poisson(100/s)}}
            """
        )
    )
    assert found.endpoint("a.main").cpu_s == pytest.approx(0.001 + 0.75 * 0.004)
    assert found.endpoint("b.main").visits["users"] == pytest.approx(0.75)


def test_a_race_counts_all_of_its_branches() -> None:
    race = """
        scenario: race
        services:
          a: {steps: [{parallel: {need: 1, rest: REST, of: [{call: b}, {call: b}, {call: b}]}}]}
          b: {cpu: exponential(3ms)}
        traffic: {users: {to: a, arrivals: poisson(10/s)}}
        """
    for rest, noted in (("cancel", True), ("continue", False)):
        found = explain(model_from(race.replace("REST", rest)))
        assert found.endpoint("b.main").visits["users"] == pytest.approx(3.0)
        assert found.source("users").latency_s == pytest.approx(0.001, rel=1e-3)
        assert any("counted in full" in limit for limit in found.limits) is noted


def test_a_race_that_is_stable_is_not_called_overloaded() -> None:
    """The first of two exponential times ends both: together they take as long as one, so 75 % of the core."""
    model = model_from(
        """
        scenario: race
        nodes: {app: {count: 1, cores: 1}}
        services:
          a:
            nodes: app
            steps:
              - parallel: {need: 1, rest: cancel, of: [{cpu: exponential(7.5ms)}, {cpu: exponential(7.5ms)}]}
        traffic: {users: {to: a, arrivals: poisson(100/s)}}
        """
    )
    [node] = [gauge for gauge in run_for(model, 200.0, 20.0).gauges if gauge.kind == "node"]
    assert node.utilization == pytest.approx(0.75, rel=0.03)
    found = explain(model)
    assert "may be overloaded: the declared load demands at most 150 % of them" in found.verdict[0]
    assert "saturates at 66.7/s or more" in found.verdict[1]
    assert found.factor < 1.0 < found.most_factor


def test_a_source_retries_too() -> None:
    found = explain(
        model_from(
            """
            scenario: edge
            services: {a: {cpu: 1ms, fail: 50%}}
            traffic: {users: {to: a, arrivals: poisson(100/s), retry: {attempts: 2}}}
            """
        )
    )
    assert found.endpoint("a.main").visits["users"] == pytest.approx(1.5)
    (call,) = found.calls
    assert (call.calls_per_s, call.attempts_per_s) == pytest.approx((100.0, 150.0))
