"""The placement of a leader, and the hit ratios of a CDN, against closed forms."""

import math
from statistics import fmean

import pytest

import sim
from sim.engine import simulate
from sim.scenario.analysis import explain
from tests.validation.effects.designs import runs_of

KEYS, TTL_S, DURATION_S = 20, 60, 2400


@pytest.mark.parametrize("leader", ["montreal", "dublin", "singapore"])
def test_a_write_takes_the_round_trips_to_the_leader_and_to_its_majority(leader: str) -> None:
    model = sim.load("leader-placement").resolve(leader)
    trips_s = sorted(2 * link.latency.mean() for (sender, _), link in model.network.links.items() if sender == leader)
    latency = simulate(model).scope("source", "writers").latency
    assert latency.mean_s == pytest.approx(fmean([0, *trips_s]) + trips_s[5 // 2 - 1], rel=0.01)


def cached(callee: str, **keys) -> list[dict]:
    return [{"call": callee, "cache": {"local": {"entries": KEYS, "ttl": f"{TTL_S}s"} | keys}}]


def assert_miss_share(expected: float, services: dict, **traffic) -> None:
    """Request each key once a second. Misses vary less than a Poisson count, which bounds the tolerance."""
    users = {"to": "edge.main", "arrivals": f"poisson({KEYS}/s)", "key": f"uniform({KEYS})", "balance": "random"}
    plan = {"duration": f"{DURATION_S + 300}s", "warmup": "300s"}
    (run,) = runs_of(
        {"run": plan, "services": services | {"origin": {"io": "1ms"}}, "traffic": {"users": users} | traffic}
    )
    misses = expected * KEYS * DURATION_S
    assert run.scope("service", "origin").cohort.offered == pytest.approx(misses, abs=3 * math.sqrt(misses))


@pytest.mark.parametrize("edges, hits", [(1, 60 / 61), (20, 0.75)])
def test_edges_split_the_requests_that_keep_an_entry_useful(edges: int, hits: float) -> None:
    assert_miss_share(1 - hits, {"edge": {"instances": edges, "steps": cached("origin")}})


@pytest.mark.parametrize("edges", [1, 20])
def test_edges_that_inherit_the_ttl_of_a_shield_load_the_origin_like_one_cache(edges: int) -> None:
    edge = {"instances": edges, "steps": cached("shield", ttl="1h", inherit_ttl=True)}
    assert_miss_share(1 / 61, {"edge": edge, "shield": {"steps": cached("origin")}})


@pytest.mark.parametrize("target, purges_per_s", [("edge", 0.1), ("self", 0.1 / 4)])
def test_a_purge_ends_the_life_of_an_entry(target: str, purges_per_s: float) -> None:
    edge = {"instances": 4, "endpoints": {"main": cached("origin"), "drop": [{"purge": target}]}}
    edits = {"to": "edge.drop", "arrivals": f"poisson({KEYS / 10}/s)", "key": f"uniform({KEYS})", "balance": "random"}
    life_s = -math.expm1(-purges_per_s * TTL_S) / purges_per_s
    assert_miss_share(1 / (1 + life_s / 4), {"edge": edge}, edits=edits)


@pytest.mark.parametrize("variant", ["edges", "shield"])
def test_the_analysis_finds_the_load_behind_each_tier_of_caches(variant: str) -> None:
    model = sim.load("cdn", {"run.duration": "360s"}).resolve(variant)
    (expected,) = (one.rate_per_s for one in explain(model).endpoints if one.name == "origin.main")
    simulated = simulate(model).scope("service", "origin").throughput_per_s
    assert simulated == pytest.approx(expected, rel=3 / math.sqrt(300 * expected))
