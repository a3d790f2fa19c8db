"""Key frequencies follow their distributions, and rendezvous hashing keeps each key on its server."""

import math
from typing import Any

import numpy as np
import pandas as pd
import pytest

import sim
from sim.core.traffic.keys import KEYS
from sim.scenario import load_text

N = 20_000
SHAPES = [(1, 1.0), (999, 0.7), (1000, 0.0), (1001, 1.0), (200_000, 1.0), (200_000, 1.3)]
SCENARIO = """
scenario: keyed
run: {duration: 20s, warmup: 0s, replications: 1, record: all}
services: {api: {instances: 4, cpu: 10us}}
traffic:
  users: {to: api, arrivals: constant(1000/s), key: KEY, balance: rendezvous_hash}
  others: {to: api, arrivals: constant(1000/s), key: KEY, balance: rendezvous_hash}
"""


def rows(key: str, scenario: str = SCENARIO) -> pd.DataFrame:
    requests: pd.DataFrame = sim.run(load_text(scenario.replace("KEY", key), "keyed.yaml")).requests()
    return requests


def zipf(keys: int, exponent: float) -> np.ndarray:
    weights = np.arange(1.0, keys + 1.0) ** -exponent
    return weights / weights.sum()


@pytest.mark.parametrize(
    "keys, exponent", [(1, 1.0), (999, 0.7), (1000, 0.0), (1001, 1.0), (200_000, 1.0), (200_000, 1.3)]
)
def test_ranges_have_zipfs_probabilities(keys: int, exponent: float) -> None:
    exact = zipf(keys, exponent)
    chance, first, count = KEYS["zipf"](keys, exponent).ranges().T
    assert chance.sum() == pytest.approx(1.0)
    assert first[0] == 0.0 and first[-1] + count[-1] == keys
    assert (first[1:] == first[:-1] + count[:-1]).all()
    sums = np.add.reduceat(exact, first.astype(int))
    np.testing.assert_allclose(chance, sums, rtol=1e-6)
    np.testing.assert_allclose(np.repeat(chance / count, count.astype(int)), exact, rtol=0.002 * max(exponent, 0.1))


@pytest.mark.parametrize(
    "key, below, share",
    [
        ("uniform(1000)", 250, 0.25),
        ("{hot: {keys: 1000, few: 10, share: 90%}}", 10, 0.9),
        ("zipf(1000)", 1, zipf(1000, 1.0)[0]),
        ("{zipf: {keys: 50000, exponent: 0.8}}", 5000, zipf(50_000, 0.8)[:5000].sum()),
    ],
)
def test_keys_are_as_frequent_as_declared(key: str, below: int, share: float) -> None:
    found = rows(key)
    hits = (found[found.source == "users"].key < below).mean()
    assert hits == pytest.approx(share, abs=4 * math.sqrt(share * (1 - share) / N))


def test_the_hot_keys_shift_over_time() -> None:
    """Ten of 35 keys at a time, for 5000 requests each; the fourth ten go round the end."""
    found = rows("{hot: {keys: 35, few: 10, share: 100%, moves_after: 5000}}")
    users = found[found.source == "users"].sort_values("index")
    stays = [sorted(users.key[start : start + 5000].unique().tolist()) for start in range(0, N, 5000)]
    assert stays == [[*range(10)], [*range(10, 20)], [*range(20, 30)], [*range(5), *range(30, 35)]]


def where(found: pd.DataFrame) -> dict[Any, str]:
    assert found.groupby("key").instance.nunique().max() == 1, "a key has two instances"
    return dict(zip(found.key, found.instance, strict=True))


def test_a_key_has_one_server_for_all_clients_and_only_those_of_a_lost_one_move() -> None:
    """With three instances in place of four, the keys of the fourth go evenly to the others, and no other key moves."""
    three = SCENARIO.replace("instances: 4", "instances: 3")
    before, after = where(rows("uniform(2000)")), where(rows("uniform(2000)", three))
    moved = pd.Series([after[key] for key, server in before.items() if server == "api-4"])
    assert all(after[key] == server for key, server in before.items() if server != "api-4")
    assert moved.value_counts(normalize=True).to_numpy() == pytest.approx(1 / 3, abs=0.09)
    shares = pd.Series(before).value_counts(normalize=True)
    assert shares.to_numpy() == pytest.approx(0.25, abs=4 * math.sqrt(0.25 * 0.75 / 2000))
