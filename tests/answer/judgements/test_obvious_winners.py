"""Comparisons with an obvious winner get its verdict, and `equal` never stands above figures that differ."""

from functools import cache
from itertools import permutations
from pathlib import Path

import pytest

import sim
from sim.answer.judgements.verdicts import verdicts
from sim.experiment.verdicts.scorecard.verdict import first_look
from sim.search.causes.judging import judge_change, price_clauses

CASES = Path(__file__).parents[1] / "cases"
SYSTEM = """
run: {duration: 12s, warmup: 2s, replications: 5}
services:
  web: {steps: [{io: 2ms}, {call: db}]}
  db: {steps: [{io: 100ms}]}
traffic: {users: {to: web, arrivals: poisson(200/s), key: zipf(5000), timeout: 2s}}
"""


def mix(*shares: tuple[int, str]) -> str:
    """Return the override that gives db these latencies, each for a percentage of the requests."""
    branches = ", ".join(f"{{weight: {share}%, steps: [{{io: {time}}}]}}" for share, time in shares)
    return f"services.db.steps: [{{choose: [{branches}]}}]"


def cache_of(entries: int, ttl: str = "1h") -> str:
    return f"services.web.calls.db.cache: {{local: {{entries: {entries}, ttl: {ttl}}}}}"


TAIL = mix((95, "20ms"), (5, "1s"))
BUSY = "services.db.steps: [{cpu: exponential(4ms)}]"
FLAKY = "services.db.instances: 2, failures.x: {crash: db-1, at: 4s, for: 4s}"
ZONES = f"{TAIL}, network.across_zones.latency: 10ms, services.web.zone: a, services.db.zone:"
REGIONS = (
    f"{cache_of(2000)}, network: {{regions: {{us: [a], eu: [b]}}, across_regions: {{latency: 40ms}}}}, "
    "traffic.users.from: {zone: b}, nodes: {edge: {zones: [b]}}, services.db.zone: a, services.web.zone:"
)
WINNERS = {
    "a cache": ("", cache_of(2000)),
    "a cache that a minority hits": ("", cache_of(30)),
    "a larger cache": (cache_of(30), cache_of(2000)),
    "a longer TTL": (cache_of(2000, "50ms"), cache_of(2000)),
    "a cache in the client": ("", "traffic.users.cache: {local: {entries: 2000, ttl: 1h}}"),
    "a nearer region": (f"{REGIONS} a", f"{REGIONS} b"),
    "the same zone": (f"{ZONES} b", f"{ZONES} a"),
    "a parallel call": (
        f"{TAIL}, services.web.steps: [{{call: db}}, {{call: db}}]",
        f"{TAIL}, services.web.steps: [{{parallel: [{{call: db}}, {{call: db}}]}}]",
    ),
    "one call fewer": ("services.web.steps: [{call: db}, {call: db}]", ""),
    "a replica": (BUSY, f"{BUSY}, services.db.instances: 2"),
    "faster code": (BUSY, "services.db.steps: [{cpu: exponential(2ms)}]"),
    "more workers": tuple(
        f"services.db.concurrency: {{threads: {{workers: {count}, queue: 1000}}}}" for count in (22, 100)
    ),
    "an index for the usual query": (TAIL, mix((95, "2ms"), (5, "1s"))),
    "an index for the rare query": (TAIL, mix((95, "20ms"), (5, "100ms"))),
    "fewer slow queries": (mix((70, "20ms"), (30, "1s")), mix((90, "20ms"), (10, "1s"))),
    "a fast path below a millisecond": tuple(
        f"services.web.steps: [{{call: db}}], {mix((95, time), (5, '50ms'))}" for time in ("800us", "100us")
    ),
    "a hedge": (TAIL, f"{TAIL}, services.web.calls.db.hedge: {{after: 30ms}}"),
    "a retry": (FLAKY, f"{FLAKY}, services.web.calls.db.retry: {{attempts: 3}}"),
    "a timeout that is long enough": (f"{TAIL}, traffic.users.timeout: 500ms", TAIL),
    "a better balancer": tuple(
        "services.db.steps: [{cpu: exponential(14ms)}], services.db.instances: 4, "
        f"services.web.calls.db.balance: {policy}"
        for policy in ("random", "haproxy_leastconn")
    ),
}


@cache
def run(*variants: str, more: str = "") -> sim.Results:
    listed = ", ".join(f"v{number}: {{{variant}}}" for number, variant in enumerate(variants))
    return sim.run(sim.load_text(f"{SYSTEM}variants: {{{listed}}}\n{more}", "pair.yaml"), workers=1)


@pytest.mark.parametrize("name", WINNERS)
def test_the_obvious_winner_wins(name: str) -> None:
    results = run(*WINNERS[name])
    forward, backward = results.compare("v0").overall["v1"], results.compare("v1").overall["v0"]
    assert (forward.word, backward.word) == ("better", "worse"), (forward, backward)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["median", "shortener"])
def test_a_lower_median_is_better_and_is_named(name: str) -> None:
    comparison = sim.run(CASES / f"{name}.yaml", workers=1).compare()
    (verdict,) = comparison.overall.values()
    assert verdict.word == "better" and verdict.text.startswith("p50 falls from 10")
    assert verdicts(comparison)[0].text == verdict.text


@pytest.mark.slow
@pytest.mark.parametrize("more", ["", "judge_by: p99", "judge_by: availability"])
def test_equal_never_stands_above_a_figure_that_differs(more: str) -> None:
    shares, times = (40, 40, 17, 3), (20, 40, 80, 160)
    shapes = [[time * (0.6 if at == faster else 1) for at, time in enumerate(times)] for faster in range(-2, 4)]
    results = run(*(mix(*zip(shares, [f"{time}ms" for time in shape], strict=True)) for shape in shapes), more=more)
    comparisons, words = {name: results.compare(name) for name in results.variants}, []
    for baseline, variant in permutations(results.variants, 2):
        rows = [one for one in comparisons[baseline].differences if one.variant == variant]
        differing = [one.metric for one in rows if one.verdict == "differs" and abs(one.difference.value) > one.margin]
        words.append(comparisons[baseline].overall[variant].word)
        assert (words[-1] in ("equal", "undecided")) == (not differing), (baseline, variant, differing)
    assert len(words) == 30 and "equal" in words


def test_a_higher_median_is_a_trade_off_and_the_price_of_a_fix() -> None:
    results = run(TAIL, "")
    assert results.compare().overall["v1"].word == "trade-off"
    assert ", but p50 rises from 2" in results.compare().overall["v1"].text
    pair = (results, "v0"), (results, "v1")
    assert first_look(*pair).word == "trade-off"
    (price,) = price_clauses(judge_change(pair, None, ()).verdict, *results.scenario.models.values())
    assert price.startswith("p50 rises from 22.0 ms")


def test_a_slightly_higher_median_is_no_trade_off() -> None:
    assert run(TAIL, "services.db.steps: [{io: 21.5ms}]").compare().overall["v1"].word == "better"


def test_the_median_of_a_rare_endpoint_counts() -> None:
    text = SYSTEM.replace("to: web", "to: {web.home: 80%, web.search: 20%}").replace("12s", "30s")
    text = text.replace("{steps: [{io: 2ms}, {call: db}]}", "{endpoints: {home: [{io: 900ms}], search: [{call: db}]}}")
    text += f"variants: {{plain: {{}}, cached: {{{cache_of(2000)}, traffic.users.key: zipf(500)}}}}"
    verdict = sim.run(sim.load_text(text, "pair.yaml"), workers=1).compare().overall["cached"]
    assert verdict.word == "better" and "p50" in verdict.text and "web.search" in verdict.text
