"""Observing a run in progress does not change its numbers, and it can be cancelled early."""

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.engine.observed.series import Series
from sim.experiment.live import follow
from sim.experiment.running.pool import JobCancelled
from sim.model import Model
from tests.kernel.fingerprint import fingerprint

OVERLOADED = """
scenario: overloaded
run: {duration: 60s, window: 1s}
services: {api: {cpu: exponential(1ms)}}
traffic:
  users: {arrivals: poisson(2000/s), to: api, slo: {latency: 100ms}}
  robots: {arrivals: poisson(10/s), to: api}
"""


@pytest.fixture(scope="module")
def model() -> Model:
    return sim.load_text(OVERLOADED, "overloaded").resolve("baseline")


def test_an_observed_run_has_the_same_numbers(model: Model) -> None:
    seen: list[Series] = []
    run = follow(model, seen.append, 1)
    assert fingerprint(run) == fingerprint(simulate(model, 1))
    lengths = [len(windows) for windows in seen]
    assert len(seen) > 1
    assert lengths == sorted(set(lengths)), "each time there is something new"
    for windows in seen:
        for (name, columns), (_, whole) in zip(
            windows.columns_of_kind("source"), run.windows.columns_of_kind("source"), strict=True
        ):
            for column, values in columns.items():
                assert np.array_equal(values, whole[column][: len(windows)], equal_nan=True), (name, column)


def test_an_abandoned_run_ends(model: Model) -> None:
    seen: list[Series] = []
    with pytest.raises(JobCancelled):
        follow(model, seen.append, is_wanted=lambda: not seen)
    assert len(seen) == 1
    assert len(seen[0]) < 60
