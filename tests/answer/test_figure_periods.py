"""Each figure comes from the period and the part that its sentence names."""

import re
from pathlib import Path

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.answer.tables import Tables
from sim.core.numbers import format_estimate, format_quantity, format_utilization
from sim.core.statistics import Estimate
from sim.core.words import agree_with_one
from sim.experiment import Results
from tests.answer.findings.test_gallery_figures import check_figures
from tests.answer.recomputed import printed_text

CASES = Path(__file__).parent / "cases"
FEW_BUYERS = """
run: {duration: 70s, warmup: 10s, replications: 2}
services: {api: {io: exponential(100ms)}}
traffic: {browsers: {to: api, arrivals: poisson(60/s)}, buyers: {to: api, arrivals: poisson(5/s)}}
"""
NEIGHBOURS = """
run: {duration: 40s, warmup: 5s, replications: 4}
services: {db: {cpu: exponential(5ms)}, shop: {steps: [{call: db}]}}
traffic: {readers: {to: db, arrivals: poisson(60/s)}, buyers: {to: shop, arrivals: poisson(100/s), timeout: 1s}}
variants: {normal: {}, down: {failures: {dies: {crash: shop-1, at: 10s}}}}
"""


def run_case(name: str) -> Results:
    return sim.run(sim.load(CASES / f"{name}.yaml", ["run.record=all"]), replications=2, workers=1)


def run_text(text: str) -> Results:
    return sim.run(sim.load_text(text, "case.yaml"), workers=1)


@pytest.mark.slow
def test_the_figures_of_a_collapse_behind_a_cache() -> None:
    results = run_case("bottleneck-invents-expiry")
    assert check_figures(results)["collapse"] == 1


@pytest.mark.slow
def test_a_collapse_begins_after_its_trigger() -> None:
    results = run_case("never-recovers-time")
    stuck = remarks_on(results, "baseline").stuck
    assert stuck and stuck.window_s and 20.0 <= stuck.since_s <= stuck.window_s[0] <= 30.0
    assert check_figures(results)["collapse"] == 1


def test_a_hot_shard_is_shown_in_the_period_in_which_it_is_hot() -> None:
    results = sim.run("resharding", variants=["modulo"], replications=1, workers=1)
    table = Tables(results, ["modulo"]).to_json_data()["over_time"]
    (used,) = (row for row in table["rows"] if (row["subject"], row["measure"]) == ("CPU of db-s4", "utilization"))
    busiest = table["periods"][used["values"].index(max(used["values"]))]

    def share_of_calls(period: dict) -> float:
        calls = results.select(service="db-s*", time=period["span_s"]).table("offered").set_index("subject").value
        return calls["db-s4"] / calls.sum()

    # The hot key has 20 %. The shards give up their keys in turn, so at its busiest db-s4 still has its own quarter of
    # the rest, and a fifth of what two other shards had. Some 700 calls have an error of 2 points.
    assert share_of_calls(busiest) == pytest.approx(0.2 + 0.8 * (1 / 4 + 2 / 4 / 5), abs=0.05)
    assert share_of_calls(table["periods"][-1]) == pytest.approx(0.2 + 0.8 / 5, abs=0.03)
    assert max(used["values"]) > 0.9 and used["values"][0] < 0.5


def test_a_picture_gives_each_variant_its_own_value() -> None:
    results = run_text("""
run: {duration: 30s, warmup: 1s, replications: 3, record: all}
services: {api: {io: 10ms}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
variants: {fast: {}, slow: {services.api.io: 20ms}, slowest: {services.api.io: 90ms}}
""")
    assert check_figures(results)["bar"] >= 3


def test_a_claimed_percentile_is_shown_and_a_missing_one_explained() -> None:
    text = printed_text(run_text(FEW_BUYERS + "expect: [buyers.p99 < 3s]"))
    (value,) = re.findall(r"✓ buyers.p99 (\d+ ms)", text)
    assert re.search(rf"^ buyers .* {value}$", text, re.MULTILINE)
    assert "–: too few requests" in printed_text(run_text(FEW_BUYERS))


def test_a_fault_that_relieves_a_neighbour_is_no_trade_off() -> None:
    comparison = run_text(NEIGHBOURS).compare()
    median = comparison.of("down", "readers", "latency_p50_s")
    assert (median.meaning, median.state) == ("differs", "not counted") and median.difference.value < 0.0
    assert comparison.overall["down"].word == "worse"


def test_numbers_have_no_false_precision() -> None:
    assert [format_quantity(count, digits=2) for count in (4.0, 4.5, 40.0)] == ["4", "4.5", "40"]
    assert format_estimate(Estimate(30.0, 29.8, 30.2), spread=False) == "30"
    assert [format_utilization(busy) for busy in (0.99903, 0.992, 0.053)] == ["100 %", "99 %", "5.3 %"]


def test_a_count_of_one_is_singular() -> None:
    assert agree_with_one("1 duplicate messages; 1 effects are lost") == "1 duplicate message; 1 effect is lost"
    for clause in ("21 messages are dropped", "0.1 requests", "4 ±1 violations", "db-1 writes"):
        assert agree_with_one(clause) == clause
