"""How many calls a full cache answers, against closed forms."""

from textwrap import dedent

import pytest

from sim.core.traffic.keys import UniformKeys, ZipfKeys
from sim.scenario import load, load_text
from sim.scenario.analysis import explain_scenario
from sim.scenario.analysis.caches import FOREVER, _che_hit_ratio


def test_with_uniform_keys_the_hit_ratio_is_the_cached_share() -> None:
    assert _che_hit_ratio(UniformKeys(1000).ranges(), 250, FOREVER) == pytest.approx(0.25)
    assert _che_hit_ratio(ZipfKeys(1000).ranges(), 1000, FOREVER) == pytest.approx(1.0)


def test_an_entry_is_fetched_once_per_ttl() -> None:
    """Each key comes every 100 requests, and one fetch serves the 300 requests after it: 3 hits for each miss."""
    assert _che_hit_ratio(UniformKeys(100).ranges(), 100, 300) == pytest.approx(3 / 4)


def test_explain_counts_what_reaches_the_services_behind_a_cache() -> None:
    """`tests/validation/gallery/test_cache.py` holds the same number against simulation."""
    found = explain_scenario(load("cache"), "cache")
    (call,) = [call for call in found.calls if call.callee == "db.main"]
    assert call.hits == pytest.approx(0.737, abs=0.002)
    assert found.endpoint("db.main").rate_per_s == pytest.approx(call.calls_per_s * (1.0 - call.hits))


def test_a_shared_cache_spares_the_database() -> None:
    """Each of 100 keys comes every 2 s, and an answer lives for 6 s: 3 hits for each miss."""
    text = """
    scenario: s
    stores: {hot: {redis: {memory: 1GB}}}
    services:
      api: {steps: [{call: db, cache: {shared: {in: hot, ttl: 6s}}}]}
      db: {cpu: 10ms}
    traffic: {users: {to: api, arrivals: poisson(50/s), key: uniform(100)}}
    """
    found = explain_scenario(load_text(dedent(text), "s.yaml"))
    assert found.endpoint("db.main").rate_per_s == pytest.approx(50 / 4)
    assert found.endpoint("hot.set").rate_per_s == pytest.approx(50 / 4)
