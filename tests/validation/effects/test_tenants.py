"""Shards, cells and shuffle sharding against their combinatorics."""

import math

import pytest

from sim.engine.observed.clients import TENANTS, client_counts
from tests.validation.effects.designs import runs_of
from tests.validation.effects.test_effect_formulas import about_share

COUNT = 3000


def shares(run, span=None) -> tuple[float, float]:
    (counts,) = client_counts(run, TENANTS, ["users"], span)
    assert counts["active"] == COUNT
    return counts["affected"] / COUNT, counts["down"] / COUNT


def poisoned(workers: int, poison: dict, **policy):
    api = {"instances": workers, "concurrency": {"threads": {"workers": 2}}, "endpoints": {"ask": [], "bad": [poison]}}
    api["concurrency"]["threads"]["queue"] = 0
    policy |= {"balance": "random"}
    traffic = {
        "users": {"to": "api.ask", "arrivals": "poisson(12000/s)", "tenants": f"uniform({COUNT})"} | policy,
        "culprit": {"to": "api.bad", "arrivals": "poisson(200/s)", "key": "uniform(1)"} | policy,
    }
    return runs_of({"services": {"api": api}, "traffic": traffic, "run": {"duration": "9s", "warmup": "1s"}})[0]


@pytest.mark.parametrize("poison", [{"crash": "100%"}, {"io": "1h"}])
@pytest.mark.parametrize(
    "workers, subset, expected",
    [
        (8, "none", 1.0),
        (8, {"shards": {"size": 2}}, 1 / 4),
        (8, {"shuffle": {"size": 2}}, 1 / 28),
        (6, {"shuffle": {"size": 3}}, 1 / math.comb(6, 3)),
    ],
)
def test_the_tenants_that_share_all_workers_with_the_culprit_are_down(workers, subset, expected, poison) -> None:
    affected, down = shares(poisoned(workers, poison, subset=subset, retry={"attempts": 3, "server": "untried"}))
    assert affected == down == about_share(expected, COUNT)


def test_without_retries_one_shared_worker_is_enough_to_be_affected() -> None:
    affected, down = shares(poisoned(8, {"crash": "100%"}, subset="shuffle"))
    assert (affected, down) == (about_share(13 / 28, COUNT), about_share(1 / 28, COUNT))


def test_a_tenant_stays_in_its_cell_through_all_tiers_and_a_rollout() -> None:
    cells = {"subset": {"cells": {"count": 3}}}
    tree = {
        "services": {"api": {"instances": 3, "steps": [{"call": "db"} | cells]}, "db": {"instances": 6, "io": "1ms"}},
        "failures": {"x": {"crash": ["api-2", "db-2", "db-5"], "at": "0s", "for": "5s"}},
        "rollouts": {"v2": {"service": "db", "at": "6s", "by": "recreate"}},
        "expect": [{"that": "tenants_down > 0%", key: at} for key, at in (("before", "5s"), ("after", "10s"))],
    }
    (run,) = runs_of(tree, duration="15s", rate=9000, users={"tenants": f"uniform({COUNT})"} | cells)
    assert shares(run, (0.0, 5.0)) == (about_share(1 / 3, COUNT),) * 2 and shares(run, (10.0, 15.0)) == (0.0, 0.0)
