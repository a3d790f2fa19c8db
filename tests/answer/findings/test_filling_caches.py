"""The answer says if a cache of any kind was still filling when the measurement started."""

import math
import re
from pathlib import Path

import pytest

import sim
from sim.experiment import Results
from tests.answer.printed import lines_of

CACHES = {
    "the cache of db.main in api": "{call: db, cache: {local: {entries: 10k, ttl: TTL}}}",
    "the cache of db.main in hot": "{call: db, cache: {shared: {in: hot, ttl: TTL}}}",
    "the cached block of api.main": "{cached: {in: hot, ttl: TTL, steps: [{call: db}]}}",
}
RATE_PER_S = 200


def results_of(
    step: str, keys: int, ttl: str = "5min", warmup_s: int = 1, more: str = "", folder: Path | None = None
) -> Results:
    text = f"""
scenario: s
run: {{duration: {warmup_s + 20}s, warmup: {warmup_s}s, replications: 2}}
stores: {{hot: redis}}
services: {{api: {{steps: [{step.replace("TTL", ttl)}]}}, db: {{io: 1ms}}}}
traffic: {{users: {{to: api, arrivals: poisson({RATE_PER_S}/s), key: uniform({keys})}}}}
{more}
"""
    return sim.run(sim.load_text(text, "s.yaml"), workers=1, directory=folder)


def sentence(results: Results) -> str:
    return lines_of(results, "baseline").get("Warm-up", "")


@pytest.mark.parametrize("name", CACHES)
def test_the_hit_ratio_is_given_early_and_late(name: str) -> None:
    """Of K equally likely keys, the share 1 - exp(-λt/K) has been requested by the time t."""
    text = sentence(results_of(CACHES[name], keys=4000))
    assert f"{name} has not settled" in text and "one ttl (5 min)" in text
    for percent, time_s in zip(re.findall(r"([\d.]+) % between", text), (2.0, 20.0), strict=True):
        expected, lookups = -math.expm1(-RATE_PER_S * time_s / 4000), 2 * 2 * RATE_PER_S
        assert float(percent) / 100 == pytest.approx(expected, abs=4 * math.sqrt(expected * (1 - expected) / lookups))


@pytest.mark.parametrize("name", CACHES)
def test_the_advised_warm_up_ends_the_warning(name: str) -> None:
    advised = re.search(r"Raise run.warmup to (\d+) s", sentence(results_of(CACHES[name], keys=200)))
    assert advised and not sentence(results_of(CACHES[name], keys=200, warmup_s=int(advised[1])))


@pytest.mark.parametrize(
    "step, keys, ttl, more",
    [
        (CACHES["the cache of db.main in hot"], 10, "5min", ""),
        (CACHES["the cached block of api.main"], 4000, "500ms", ""),
        ("{call: db, cache: {local: {entries: 50}}}", 100, "", ""),
        ("{cached: {in: hot, hits: 50%, steps: [{call: db}]}}", 4000, "", ""),
        (CACHES["the cache of db.main in hot"], 10, "5min", "failures: {x: {at: 1s, for: 1s, crash: hot-1}}"),
    ],
    ids=["full", "short ttl", "evicting", "known hits", "fault"],
)
def test_a_warm_cache_is_not_reported(step: str, keys: int, ttl: str, more: str) -> None:
    assert not sentence(results_of(step, keys, ttl, more=more))


def test_saved_results_say_the_same(tmp_path: Path) -> None:
    results = results_of(CACHES["the cached block of api.main"], keys=4000, folder=tmp_path / "saved")
    assert sentence(sim.load_results(tmp_path / "saved")) == sentence(results) != ""
