"""Sharding and secondary indexes against their closed forms."""

import math

import numpy as np
import pytest

from sim.core.traffic.keys import ZipfKeys
from sim.model.forms.sharding import Sharding
from sim.systems.sharding.maps import BUCKETS, ShardMap, request_shares
from tests.systems.sharding.sharded import calls, run_of, users


def moved_share(by: str, before: int, after: int) -> float:
    shard_map = ShardMap("db", (Sharding(before, by), Sharding(after, by)))
    return shard_map.sizes[np.not_equal(*shard_map.owners)].sum()


@pytest.mark.parametrize("n", [1, 4, 10, 50])
def test_one_more_shard_moves_nearly_everything_with_modulo_and_one_share_otherwise(n):
    assert moved_share("modulo", n, n + 1) == pytest.approx(n / (n + 1))
    assert moved_share("directory", n, n + 1) == pytest.approx(1 / (n + 1), abs=1 / BUCKETS)
    assert moved_share("ring", n, n + 1) == pytest.approx(1 / (n + 1), rel=4 * math.sqrt(n / (100 * n + 101)))
    assert moved_share("range", n, 2 * n) == pytest.approx(0.5)


@pytest.mark.parametrize("n, points", [(10, 100), (256, 10), (256, 100)])
def test_the_shares_of_a_ring_vary_as_dirichlet_spacings(n, points):
    shares = ShardMap("db", (Sharding(n, "ring", points),)).data_shares()
    error = math.sqrt((2 + 6 / points) / (4 * (n - 1)))
    assert n * shares.std() == pytest.approx(math.sqrt((n - 1) / (n * points + 1)), rel=3 * error)


def test_the_hottest_of_100_000_zipf_keys_caps_the_speed_up_at_12():
    best = request_shares(ShardMap("db", (Sharding(256, dedicated=1),)), ZipfKeys(100_000))
    assert 1 / best.max() == pytest.approx(12.09, abs=0.005)
    keys = {"key": "zipf(100000)", "arrivals": "poisson(10k/s)"}
    counts = calls(run_of({"call": "db"}, db={"shards": {"count": 64, "dedicated": 1}, "io": "1ms"}, users=keys))
    assert max(counts) / sum(counts) == pytest.approx(0.0827, abs=4 * math.sqrt(0.0827 / sum(counts)))


@pytest.mark.parametrize("kind, key", [("scatter", "shards"), ("broadcast", "instances")])
@pytest.mark.parametrize("need", [16, 15, 1])
def test_waiting_for_k_of_n_exponential_replies_takes_a_difference_of_harmonic_numbers(kind, key, need):
    """H(16) = 3.38."""
    latency = users(
        run_of({kind: "db", "need": need, "rest": "continue"}, db={key: 16, "io": "exponential(1s)"})
    ).latency
    gaps_s = 1 / np.arange(16, 16 - need, -1)
    assert latency.mean_s == pytest.approx(gaps_s.sum(), abs=4 * math.sqrt((gaps_s**2).sum() / latency.count))


@pytest.mark.parametrize("shards", [2, 8])
def test_shards_add_capacity_to_a_global_index_but_not_to_a_local_one(shards):
    db = {"shards": shards, "cpu": "10ms", "concurrency": {"threads": {"workers": 1}}}
    for kind, capacity in (("scatter", 100), ("call", 100 * shards)):
        run = run_of({kind: "db"}, db=db, users={"arrivals": f"constant({3 * capacity}/s)"})
        assert users(run).throughput_per_s == pytest.approx(capacity, rel=0.005)


@pytest.mark.parametrize("keys", [1, 2, 20])
def test_k_keys_occupy_the_expected_number_of_shards(keys):
    """The variance of the number of occupied bins is at most that of independent ones."""
    run, used = run_of({"scatter": "db", "keys": keys}, db={"shards": 8, "io": "1ms"}), 1 - (7 / 8) ** keys
    count = users(run).cohort.offered
    assert sum(calls(run)) / count == pytest.approx(8 * used, abs=4 * math.sqrt(8 * used * (1 - used) / count))
