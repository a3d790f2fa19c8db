"""Costs agree with sums by hand, and prices change nothing that is simulated."""

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.experiment.running.fingerprint import model_digest
from sim.experiment.verdicts.judging import judge_all_claims
from tests.answer.printed import lines_of

pytestmark = pytest.mark.quick

SHOP = """
run: {duration: 10s, warmup: 0s, replications: 2}
nodes: {app: {count: 4, zones: [a, b], cores: 8}}
services:
  api:
    nodes: app
    instances: 2
    cores: {request: 500m, limit: 1}
    memory: {limit: 2GB, base: 1GB}
    steps: [{cpu: 1ms}, {call: psp}, {call: db}]
  db: {nodes: app, instances: 2, cpu: 1ms, request: 1MB, response: 3MB}
  psp: {io: 10ms, zone: a, request: 1B, response: 1B}
traffic: {users: {to: api, arrivals: constant(10/s)}}
"""
REQUESTS_PER_MONTH = 10 * 3600 * 730


def run(*overrides, more=""):
    return sim.run(sim.load_text(SHOP + more, "shop.yaml", overrides), workers=1)


@pytest.mark.parametrize(
    "prices, expected",
    [
        ("{nodes: {app: 100/month}}", 400.0),
        ("{nodes: {app: 0.10/h}}", 4 * 73.0),
        ("{core: 20/month}", 2 * 0.5 * 20 + 2 * 1 * 20),  # db declares no cores, and counts as one
        ("{memory: 3/month}", 2 * 2 * 3),
        ("{requests: {psp: 2/1M}}", 2e-6 * REQUESTS_PER_MONTH),
        ("{across_zones: 0.02/GB}", 0.5 * 4e-3 * 0.02 * REQUESTS_PER_MONTH),  # half of the calls to db cross
        ("{nodes: {app: 100/month}, core: 20/month}", 400.0),  # the nodes are not paid for twice
    ],
)
def test_the_monthly_cost(prices, expected):
    assert run(f"prices={prices}")._measured("baseline")["monthly_cost"].value == pytest.approx(expected, rel=0.011)


def test_a_provider_is_no_instance():
    measured = run()._measured("baseline")
    assert measured["instance_hours"].value == pytest.approx(4 * 10 / 3600)
    assert measured["core_hours"].value == pytest.approx(32 * 10 / 3600)


def test_fewer_nodes_are_reported_without_prices():
    comparison = run(more="variants: {four: {}, two: {nodes: {app: {count: 2}}}}").compare()
    assert comparison.extras["node_hours"]["two"].value == pytest.approx(2 * 10 / 3600)


def test_added_nodes_count_from_their_arrival():
    text = """
run: {duration: 100s, warmup: 0s, replications: 1}
nodes: {app: {count: 1, cores: 1, autoscale: {max: 2, provision: 20s}}}
services: {api: {nodes: app, cores: {request: 1}, cpu: 9ms, autoscale: {kubernetes: {min: 1, max: 2, cpu: 50%}}}}
traffic: {users: {to: api, arrivals: constant(100/s)}}
"""
    results = sim.run(sim.load_text(text, "grows.yaml"), workers=1)
    (added,) = results.runs[0].logged("node_added")
    assert results._measured("baseline")["node_hours"].value == pytest.approx((200 - added.time_s) / 3600)


def test_the_answer_names_the_currency_and_what_has_no_price():
    line = lines_of(run("prices={currency: EUR, memory: 3/month}"), "baseline")["Monthly cost"]
    assert line.startswith("12 EUR") and line.endswith(
        "not priced: db, requests to psp, traffic between zones and egress of api"
    )


def test_claims_about_cost_survive_a_result_folder(tmp_path):
    text = SHOP + "prices: {nodes: {app: 100/month}}\nexpect: [cost < 400.5, cost < 399]"
    sim.run(sim.load_text(text, "shop.yaml"), workers=1, directory=tmp_path / "out")
    assert [claim.status for claim in judge_all_claims(sim.load_results(tmp_path / "out"))] == ["holds", "fails"]


def test_prices_do_not_invalidate_stored_runs():
    plain, priced = (sim.load_text(SHOP, "shop.yaml", given) for given in ((), ["prices.core=1/h"]))
    assert model_digest(plain.resolve("baseline")) == model_digest(priced.resolve("baseline"))


@pytest.mark.parametrize("price", ["25", "$25/month", "-1/h", "25/GB"])
def test_a_price_needs_its_unit(price):
    with pytest.raises(ScenarioErrors, match=r"prices\.core.*/month"):
        sim.load_text(SHOP, "shop.yaml", [f"prices.core={price}"])


@pytest.mark.parametrize("prices", ["{nodes: {ap: 1/h}}", "{requests: {pps: 1/1k}}", "{nodes: {app: 1/h}, core: 1/h}"])
def test_a_price_that_nothing_uses_gets_a_note(prices):
    assert sim.load_text(f"{SHOP}prices: {prices}", "shop.yaml").notes
