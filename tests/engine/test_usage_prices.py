"""Egress, storage and traffic between regions agree with sums by hand, and a cost names what it leaves out."""

from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

import sim
from sim.answer.judgements.claims import checked_claim_lines
from sim.engine.measures.cost import monthly_costs
from sim.scenario import Scenario
from sim.scenario.diagnostics import scenario_notes
from sim.ui.report import print_comparison
from sim.ui.report.commands.sweep import sweep_sentences

PHOTOS = """
run: {duration: 10s, warmup: 0s, replications: 2}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {primary: us, replicas: [eu], cores: 4, stored: 100GB}}
services:
  media: {profile: object-store, region: us, stored: 200TB, response: 100kB, free_egress_within: gcp}
  cdn: {profile: cdn, origin: media.get, hits: 0%, response: 200kB}
  api: {region: eu, cores: 2, steps: [{call: media.put}, {call: db.write}]}
defaults: {traffic: {from: {region: eu}}}
traffic:
  images: {to: cdn, arrivals: constant(10/s)}
  uploads: {to: api, arrivals: constant(10/s)}
"""
MILLIONS_PER_MONTH = 10 * 3600 * 730 / 1e6
"""The requests of each traffic class. A million times 1 kB is 1 GB."""


def load(prices: str, *overrides: str, more: str = "") -> Scenario:
    return sim.load_text(f"{PHOTOS}prices: {prices}\n{more}", "photos.yaml", overrides)


@pytest.mark.parametrize(
    "prices, item, expected",
    [
        ("{egress: {cdn: 0.05/GB}}", "egress", 200 * MILLIONS_PER_MONTH * 0.05),
        ("{egress: {media: 0.02/GB}}", "egress", 100 * MILLIONS_PER_MONTH * 0.02),  # to the CDN, and not to api
        ("{egress: 0.1/GB}", "egress", (200 + 100 + 1) * MILLIONS_PER_MONTH * 0.1),
        ("{storage: {media: 0.023/GB/month}}", "storage", 200_000 * 0.023),
        ("{storage: 20/TB/month}", "storage", (200 + 2 * 0.1) * 20),  # the replica has a copy
        ("{core: 30/month}", "instances", (2 + 2 * 4) * 30),
        ("{requests: {media: 1/1M, media.put: 5/1M}}", "providers", (1 + 5) * MILLIONS_PER_MONTH),
        ("{across_regions: 0.02/GB}", "estimated traffic", (101 + 2) * MILLIONS_PER_MONTH * 0.02),
    ],
)
def test_an_item_of_the_bill_is_its_sum_by_hand(prices: str, item: str, expected: float) -> None:
    results = sim.run(load(prices), replications=1, workers=1)
    costs = monthly_costs(results.runs[0], results._measured("baseline").seen)
    assert {name: cost for name, cost in costs.items() if cost} == {item: pytest.approx(expected, rel=0.011)}


@pytest.mark.parametrize(
    "media, cdn, kilobytes",
    [
        ("profile: object-store", "profile: cdn", 200),
        ("free_egress_within: aws", "profile: cdn", 200),
        ("instances: 1", "profile: cdn", 200 + 100),
        ("profile: object-store", "edge: true", 200 + 100),
        ("profile: object-store", "profile: cdn, free_egress_within: other", 200 + 100),
    ],
)
def test_a_miss_pays_egress_once_within_one_cloud(media: str, cdn: str, kilobytes: int) -> None:
    text = f"""
run: {{duration: 10s, warmup: 0s}}
network: {{regions: {{us: [us-a]}}}}
services:
  media: {{{media}, region: us, endpoints: {{get: [{{io: 1ms}}]}}, response: 100kB}}
  cdn: {{{cdn}, origin: media.get, hits: 0%, response: 200kB}}
defaults: {{traffic: {{from: {{region: us}}}}}}
traffic: {{images: {{to: cdn, arrivals: constant(10/s)}}, direct: {{to: media.get, arrivals: constant(10/s)}}}}
prices: {{egress: 1/GB}}
"""
    results = sim.run(sim.load_text(text, "cdn.yaml"), replications=1, workers=1)
    costs = monthly_costs(results.runs[0], results._measured("baseline").seen)
    assert costs["egress"] == pytest.approx((kilobytes + 100) * MILLIONS_PER_MONTH, rel=0.011)  # users always pay


def test_a_price_for_free_egress_gets_a_note() -> None:
    scenario = load("{egress: {cdn: 1/GB, media: 1/GB}}", "services.media.free_egress_within=aws")
    assert "free_egress_within exempts" in " ".join(map(str, scenario.notes))
    assert "egress of media" not in scenario.resolve("baseline").billing.omissions


def test_each_shard_has_the_price_of_its_store() -> None:
    scenario = load("{storage: {db: 1/GB/month}}", "stores.db.postgres.shards=3")
    assert sum(scenario.resolve("baseline").billing.storage_prices.values()) == pytest.approx(3 * 2 * 100)
    assert not [note for note in scenario.notes if "prices" in note.place]


@pytest.mark.parametrize("prices", ["{egress: 1/GB}", "{egress: {cdn: 1/GB, media: 1/GB}}", "{across_regions: 1/GB}"])
def test_sizes_that_cost_money_have_an_effect(prices: str) -> None:
    assert not load(prices).notes


def test_a_cost_leaves_out_what_has_no_price() -> None:
    billing = load("{egress: {cdn: 0.05/GB}, requests: {media.get: 1/1M}}").resolve("baseline").billing
    assert set(billing.omissions) == {
        *("api", "db", "requests to media.put", "requests to cdn", "traffic between regions"),
        *("egress of media", "egress of api", "storage of media", "storage of db"),
    }
    everything = (
        "core: 1/h, egress: 1/GB, storage: 1/GB/month, across_regions: 1/GB, requests: {media: 1/1M, cdn: 1/1M}"
    )
    assert not load(f"{{{everything}}}").resolve("baseline").billing.omissions


@pytest.mark.slow
def test_comparisons_checks_and_sweeps_name_the_omissions() -> None:
    scenario = load("{core: 30/month}", more="variants: {a: {}, b: {services.api.cores: 4}}\nexpect: [cost < 1000]")
    results, printed = sim.run(scenario, workers=1), StringIO()
    print_comparison(results, results.compare(), Console(file=printed, width=400))
    sweep = sim.sweep(scenario, {"services.api.instances": [1, 2]}, variants=["a"], replications=1, workers=1)
    check = checked_claim_lines(sim.check(scenario, workers=1))[0].text
    for text in (printed.getvalue(), " ".join(sweep_sentences(sweep)), check):
        assert "egress of cdn" in text and "storage of media" in text


@pytest.mark.parametrize(
    "prices, note",
    [
        ("{egress: {db: 1/GB}}", "db sends no response to users or to the edge"),
        ("{storage: {api: 1/GB/month}}", "api has no size"),
        ("{storage: {medai: 1/GB/month}}", "there is no such entry"),
        ("{egress: {api: 1/GB}}", "the egress of api is priced at the default of 1kB per response"),
    ],
)
def test_a_doubtful_price_gets_a_note(prices: str, note: str) -> None:
    assert note in " ".join(map(str, scenario_notes(load(prices))))


def test_a_store_that_only_holds_locks_is_paid_for() -> None:
    lock = "services.api.steps=[{lock: {store: locks, key: album, steps: [{call: db.write}]}}]"
    scenario = load("{core: 30/month}", "stores.locks={redis: {region: eu, cores: 3}}", lock)
    results = sim.run(scenario, replications=1, workers=1)
    costs = monthly_costs(results.runs[0], results._measured("baseline").seen)
    assert costs["instances"] == pytest.approx((2 + 2 * 4 + 3) * 30)


def test_a_price_for_a_region_gets_a_note() -> None:
    assert any("eu is a region" in str(note) for note in load("{egress: {eu: 1/GB}}").notes)


def test_a_latency_matrix_covers_the_edge_and_the_providers_of_its_regions(tmp_path: Path) -> None:
    (tmp_path / "ping.csv").write_text("from,to,rtt_ms\nus,eu,80\n", "utf-8")
    text = PHOTOS.replace("across_regions: {latency: 40ms}", "matrix: {file: ping.csv, values: round_trip}")
    (tmp_path / "photos.yaml").write_text(text, "utf-8")
    assert not [note for note in scenario_notes(sim.load(tmp_path / "photos.yaml")) if "lacks" in str(note)]
