"""Which instances calls reach in a healthy system, and the resulting times and shares, calculated by hand."""

import pytest

from sim.scenario.analysis import Explanation, explain
from tests.scenario.analysis.simulate import model_from

SYSTEM = """
scenario: s
nodes: {eu: {zones: [eu-1]}, us: {zones: [us-1]}, db: {count: 2, zones: [eu-1, us-1]}}
network: {regions: {eu: [eu-1], us: [us-1]}, across_zones: {latency: 1ms}, across_regions: {latency: 40ms}}
stores: {orders: {postgres@17: {nodes: db}}}
services:
  shop: {nodes: [eu, us], instances: 2, endpoints: {buy: [{call: orders.write}], look: [{call: orders.read_stale}]}}
traffic: {users: {to: {shop.buy: 50%, shop.look: 50%}, from: {region: {eu: 80%, us: 20%}}, arrivals: constant(100/s)}}
"""


def attempts_ms(found: Explanation) -> dict[str, float]:
    return {f"{call.caller} → {call.callee}": 1e3 * call.attempt_s for call in found.calls}


def test_times_are_means_over_calls_not_over_instances() -> None:
    """The primary is in eu, the replica in us; users enter at home, 1 ms away."""
    found = explain(model_from(SYSTEM))
    assert attempts_ms(found) == pytest.approx(
        {
            "users → shop.buy": 2.0 + 16.0 + 0.1,
            "users → shop.look": 2.0 + 64.0 + 0.05,
            "shop.buy → orders.write": 16.0 + 0.1,
            "shop.look → orders.read_stale": 64.0 + 0.05,
        }
    )
    assert {placed.instance: placed.share for placed in found.placement if placed.service == "orders"} == {
        "orders-1": 0.5,
        "orders-2": 0.5,
    }


def test_clients_of_a_database_do_not_know_all_instances() -> None:
    found = explain(model_from(SYSTEM.replace("shop.look: 50%", "orders.write: 50%")))
    assert not any("static list of all instances" in text for text in found.directories)
