"""Stations, spreads and the saturation load."""

import math
from dataclasses import replace
from textwrap import dedent

import pytest

from sim.model import BalancerChoice, Model
from sim.model.balancing import POLICIES
from sim.scenario.analysis import explain
from sim.scenario.analysis.spread import minimum_share
from tests.scenario.analysis.simulate import model_from

pytestmark = pytest.mark.quick

UNEQUAL = """
scenario: unequal
nodes: {big: {cores: 4}, small: {count: 3, cores: 1}}
services: {api: {nodes: [big, small], instances: 4, cpu: exponential(2ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
"""


def with_policy(policy: str, **params: object) -> Model:
    model = model_from(UNEQUAL)
    source = model.sources[0]
    balance = replace(source.policy, balance=BalancerChoice(policy, dict(params)))
    return replace(model, sources=(replace(source, policy=balance),))


def saturation(model: Model) -> float:
    return explain(model).source("users").saturation_per_s


@pytest.mark.parametrize("policy", ["round_robin", "random"])
def test_an_even_spread_fills_the_smallest(policy: str) -> None:
    assert saturation(with_policy(policy)) == pytest.approx(4 * 500.0)


def test_a_spread_by_weight() -> None:
    assert saturation(with_policy("weighted_round_robin", weights=(4.0, 1.0, 1.0, 1.0))) == pytest.approx(7 * 500.0)
    assert saturation(with_policy("weighted_round_robin", weights=(1.0, 1.0, 1.0, 7.0))) == pytest.approx(500.0 / 0.7)


def test_shortest_of_all_queues_saturates_every_server() -> None:
    found = explain(with_policy("least_outstanding"))
    assert found.source("users").saturation_per_s == pytest.approx(7 * 500.0)
    assert {station.name for station in found.bottleneck} == {"big-1", "small-1", "small-2", "small-3"}
    assert next(p.saturated_share for p in found.placement if p.node == "big-1") == pytest.approx(4 / 7)


@pytest.mark.parametrize("choices", [1, 2, 3, 4])
def test_shortest_of_d_queues_cannot_avoid_small_servers(choices: int) -> None:
    """The smallest k of capacities μ have to take C(k, d) / C(n, d) of the load: it ends at the least
    Σμ · C(n, d) / C(k, d)."""
    capacities = [500.0, 500.0, 500.0, 2000.0]
    bounds = [sum(capacities[:k]) / minimum_share(k, choices, 4) for k in range(choices, 5)]
    assert saturation(with_policy("power_of_two", choices=choices)) == pytest.approx(min(bounds), rel=1e-6)


def test_a_server_drawn_twice_is_not_avoided() -> None:
    """Envoy's two draws are the same small server, or two of the three, in (k / 4)² of the cases."""
    bounds = [500.0 * k / (k / 4) ** 2 for k in (1, 2, 3)]
    params = {"choices": 2, "weights": 1.0}
    assert saturation(with_policy("envoy_least_request", **params)) == pytest.approx(min(*bounds, 3500.0), rel=1e-6)


def test_steering_sees_what_else_runs_on_a_node() -> None:
    """The steered service gives way on the node that another one keeps half busy."""
    found = explain(
        model_from(
            """
            scenario: beside
            nodes: {app: {count: 2, cores: 1}}
            services:
              fixed: {nodes: app, cpu: 5ms}
              free: {nodes: app, instances: 2, cpu: 1ms}
            traffic:
              one: {to: fixed, arrivals: poisson(100/s)}
              two: {to: free, arrivals: poisson(500/s), balance: least_outstanding}
            """
        )
    )
    assert found.factor == pytest.approx(2.0)
    assert found.even_factor == pytest.approx(1.0 / 0.75)
    taken = {p.node: p.saturated_share for p in found.placement if p.service == "free"}
    assert taken == pytest.approx({"app-1": 0.0, "app-2": 1.0}, abs=1e-6)


def test_what_need_not_be_steered_stays_even() -> None:
    """Beside the service whose unequal nodes make its balancer steer, another one is on equal ones."""
    beside = """
        scenario: beside
        nodes: {big: {cores: 4}, small: {count: 3, cores: 1}, own: {count: 2, cores: 1}}
        services:
          api: {nodes: [big, small], instances: 4, cpu: exponential(2ms)}
          calm: {nodes: own, instances: 2, cpu: 1ms}
        traffic:
          users: {to: api, arrivals: poisson(100/s), balance: power_of_two}
          others: {to: calm, arrivals: poisson(10/s), balance: least_outstanding}
        """
    found = explain(model_from(beside))
    assert found.factor == pytest.approx(30.0)
    shares = {p.instance: p.saturated_share for p in found.placement}
    assert (shares["calm-1"], shares["calm-2"]) == pytest.approx((0.5, 0.5))
    assert [shares[f"api-{n}"] for n in (2, 3, 4)] == pytest.approx([1 / 6] * 3, rel=1e-5)


def test_a_plugins_policy_is_taken_to_spread_evenly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(POLICIES, "mine", type("Mine", (POLICIES["random"],), {"compares": None}))
    found = explain(with_policy("mine"))
    assert found.factor == pytest.approx(20.0)
    assert any("How mine spreads requests is unknown" in limit for limit in found.limits)


def test_what_an_instance_may_use_is_a_station_where_it_is_less_than_the_node() -> None:
    found = explain(
        model_from(
            """
            scenario: caps
            nodes: {app: {cores: 4, speed: 2}}
            services:
              whole: {nodes: app, cpu: 1ms}
              half: {nodes: app, cores: 0.5, cpu: 1ms}
              loop: {nodes: app, concurrency: event_loop, cpu: 1ms}
              pool: {nodes: app, concurrency: {threads: {workers: 3}}, cpu: 1ms, io: 4ms}
            traffic:
              users: {to: {whole: 25%, half: 25%, loop: 25%, pool: 25%}, arrivals: poisson(400/s)}
            """
        )
    )
    kinds = {(station.kind, station.name): station for station in found.stations}
    assert set(kinds) == {("node", "app-1"), ("instance", "half-1"), ("event loop", "loop-1"), ("workers", "pool-1")}
    assert kinds["node", "app-1"].utilization == pytest.approx(400 * 0.0005 / 4)
    assert kinds["instance", "half-1"].utilization == pytest.approx(100 * 0.0005 / 0.5)
    assert kinds["event loop", "loop-1"].utilization == pytest.approx(100 * 0.0005)
    assert kinds["workers", "pool-1"].utilization == pytest.approx(100 * 0.0045 / 3)


def test_a_burst_has_one_core_at_most_and_its_instances_share_at_most() -> None:
    found = explain(
        model_from(
            """
            scenario: bursts
            nodes: {app: {cores: 4, speed: 2}, small: {cores: 0.5, speed: 2}}
            services: {wide: {nodes: app, cpu: 8ms}, narrow: {nodes: small, cpu: 8ms}}
            traffic: {users: {to: {wide: 50%, narrow: 50%}, arrivals: poisson(1/s)}}
            """
        )
    )
    assert found.endpoint("wide.main").residence_s == pytest.approx(0.004)
    assert found.endpoint("narrow.main").residence_s == pytest.approx(0.008)


def test_nothing_saturates_where_there_is_no_demand() -> None:
    text = "scenario: idle\nservices: {a: {io: 5ms}}\ntraffic: {users: {to: a, arrivals: poisson(9/s)}}"
    found = explain(model_from(text))
    assert found.factor == math.inf
    assert found.verdict[0].startswith("Nothing limits the load")
    assert found.bottleneck == ()


def test_a_pool_of_connections_is_a_station() -> None:
    text = "scenario: pool\nservices: {a: {io: 5ms}}\ntraffic: {users: {to: a, arrivals: poisson(9/s), transport: %s}}"
    bounded, free = (explain(model_from(text % how)) for how in ("{tcp: {max_connections: 3}}", "tcp"))
    assert bounded.source("users").saturation_per_s == pytest.approx(3 / 0.005)
    assert [(station.kind, station.name) for station in bounded.bottleneck] == [("pool", "users → a")]
    assert free.factor == math.inf


def test_an_infinite_mean_carries_no_load() -> None:
    text = "scenario: heavy\nservices: {a: {cpu: {pareto: {minimum: 1ms, shape: 0.9}}}}\n"
    found = explain(model_from(text + "traffic: {users: {to: a, arrivals: poisson(9/s)}}"))
    assert found.factor == 0.0
    assert "can carry no load for long" in found.verdict[0]
    assert any("a.main: a cpu step has an infinite mean" in limit for limit in found.limits)


QUEUE = """
scenario: queue
network: {{same_zone: {{latency: 1ms}}}}
stores: {{jobs: {{rabbitmq: {{queues: {{mail: {queue}}}}}}}}}
services:
  api: {{steps: [{{publish: jobs.mail}}]}}
  mailer: {{instances: 3, io: 8ms, fail: {fail}, consume: {{jobs.mail: {consume}}}}}
traffic: {{users: {{to: api, arrivals: poisson(100/s)}}}}
"""


def test_consumers_have_no_more_messages_than_their_prefetch() -> None:
    """Each has two, for 8 ms and a round trip of 2 ms."""
    found = explain(model_from(QUEUE.format(queue="{}", fail="0%", consume="{prefetch: 2}")))
    assert found.source("users").saturation_per_s == pytest.approx(3 * 2 / 0.010)
    assert found.verdict[0].startswith("Bottleneck: the prefetch of jobs.mail")


@pytest.mark.parametrize(
    "queue, consume, deliveries",
    [("{delivery_limit: 1}", "{}", 1.5), ("{delivery_limit: none}", "{}", 2.0), ("{}", "{failed: discard}", 1.0)],
)
def test_messages_that_fail_are_delivered_again(queue: str, consume: str, deliveries: float) -> None:
    found = explain(model_from(QUEUE.format(queue=queue, fail="50%", consume=consume)))
    [mailer] = [endpoint for endpoint in found.endpoints if endpoint.name == "mailer.main"]
    assert mailer.visits["users"] == pytest.approx(deliveries)


def test_weights_beside_a_roll_out_are_those_of_the_old_version() -> None:
    text = """
    scenario: s
    services: {api: {instances: 2, cpu: 1ms}}
    traffic: {users: {to: api, arrivals: poisson(50/s), balance: {weighted_round_robin: {weights: [1, 3]}}}}
    rollouts: {two: {at: 10s, service: api}}
    """
    assert explain(model_from(dedent(text))).source("users").saturation_per_s == pytest.approx(1000 / 0.75)


def test_the_first_server_is_the_first_near_one() -> None:
    text = """
    scenario: s
    nodes: {app: {count: 2, zones: [a, b]}}
    services:
      web: {nodes: app, instances: 2, steps: [{call: api, balance: pick_first, locality: envoy}]}
      api: {nodes: app, instances: 2, cpu: 1ms}
    traffic: {users: {to: web, arrivals: poisson(50/s)}}
    """
    users = explain(model_from(dedent(text))).source("users")
    assert (users.latency_s, users.saturation_per_s) == pytest.approx((0.001, 2000.0))
