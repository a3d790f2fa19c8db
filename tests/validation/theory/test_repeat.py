"""A loop with a random number of iterations: Wald's identity gives the mean, and the weights the frequency of each
count."""

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError

TEXT = """
scenario: loops
run: {duration: 20s, warmup: 0s, replications: 1}
services: {api: {steps: [{repeat: {times: %s, steps: [{call: db}]}}]}, db: {io: 1ms}}
traffic: {users: {to: api, arrivals: constant(200/s)}}
"""


@pytest.mark.parametrize(
    "times, shares",
    [("2..5", {2: 0.25, 3: 0.25, 4: 0.25, 5: 0.25}), ("{1: 70%, 3..4: 20%, 4: 10%}", {1: 0.7, 3: 0.1, 4: 0.2})],
)
def test_each_iteration_count_has_its_share(times: str, shares: dict[int, float]) -> None:
    scenario = sim.load_text(TEXT % times, "s.yaml")
    turns = np.round(sim.trace(scenario).requests.latency_s.dropna() / 0.001)
    assert set(turns) == set(shares)
    for number, share in shares.items():
        assert np.mean(turns == number) == pytest.approx(share, abs=4.0 * np.sqrt(share * (1 - share) / len(turns)))
    mean = sum(number * share for number, share in shares.items())
    explained = sim.explain(scenario)
    assert explained.endpoint("db.main").visits["users"] == pytest.approx(mean)
    assert explained.source("users").latency_s == pytest.approx(mean * 0.001)


@pytest.mark.parametrize(
    "times, said",
    [
        ("8..2", "write 2..8"),
        ("0..3", "at least 1"),
        ("1..5000", "at most 1,000"),
        ("{1: 70%, 2: 20%}", "add up to 90%"),
    ],
)
def test_invalid_repeat_settings_are_reported(times: str, said: str) -> None:
    with pytest.raises(DsimError, match=said):
        sim.load_text(TEXT % times, "s.yaml")
