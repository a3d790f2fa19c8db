"""The loads that a capacity search tries, on systems with closed-form results."""

import math
from collections.abc import Callable

import numpy as np
import pytest

from sim.search.capacity.load_search import ClaimAlwaysHoldsError, ClaimNeverHoldsError, LoadSearch, LoadTrial

pytestmark = pytest.mark.quick


def system(excess: Callable[[float], float], *, spread: float = 0.01) -> Callable[[float, int], LoadTrial]:
    """What is allowed is exceeded by so much; replications differ a little, each in the same way at every load."""

    def run(load: float, replications: int) -> LoadTrial:
        luck = np.exp(spread * np.random.default_rng(1).standard_normal(replications))
        return LoadTrial(load, np.stack([excess(load) * luck, np.ones(replications)])[None], min(load, 1.0))

    return run


def queue(load: float) -> float:
    """M/M/1 with 1 % of the requests allowed to take longer than 50 times the mean service."""
    return 100.0 * math.exp(-(1.0 - min(load, 1.0)) * 50.0)


def test_finds_the_closed_form() -> None:
    search = LoadSearch(system(queue), 1.0, 10)
    found = search.find_highest_load()
    assert found.value == pytest.approx(1.0 - math.log(100.0) / 50.0, rel=1e-3)
    assert len(search.trials) <= 10
    assert all(trial.replications >= 3 for trial in search.trials.values())


@pytest.mark.parametrize("most", [1.0, math.inf, math.nan, 0.3, 5.0])
def test_needs_no_good_guess(most: float) -> None:
    assert LoadSearch(system(queue), most, 10).find_highest_load().value == pytest.approx(0.908, rel=0.01)


def test_the_search_finds_a_cliff() -> None:
    """All is well up to an edge: the answer is known to one per cent, and says so."""
    found = LoadSearch(system(lambda load: 0.0 if load < 0.77 else 50.0), 1.0, 10).find_highest_load()
    assert found.low <= 0.77 <= found.high
    assert found.high / found.low <= 1.011


def test_lowest_failure_counts() -> None:
    """It fails between 0.5 and 0.7, and then holds again."""
    found = LoadSearch(system(lambda load: 5.0 if 0.5 < load < 0.7 else 0.2 * load), 1.0, 10).find_highest_load()
    assert found.value == pytest.approx(0.5, rel=0.02)


def test_replications_are_added_until_the_result_is_decided() -> None:
    calm, wild = (LoadSearch(system(lambda load: load**2, spread=spread), 1.0, 6) for spread in (0.01, 0.08))
    assert calm.find_highest_load().value == pytest.approx(1.0, rel=0.02)
    wild.find_highest_load()
    assert calm.replications == 6 < wild.replications <= 24


def test_no_load_and_every_load() -> None:
    with pytest.raises(ClaimNeverHoldsError):
        LoadSearch(system(lambda load: 2.0), 1.0, 5).find_highest_load()
    with pytest.raises(ClaimAlwaysHoldsError):
        LoadSearch(system(lambda load: 0.5), 1.0, 5).find_highest_load()


def test_there_are_only_whole_users() -> None:
    search = LoadSearch(system(lambda load: load / 0.55), 1.0, 5, users=10, is_closed=True)
    found = search.find_highest_load()
    assert math.floor(10.0 * found.value) == 5
    assert all(load * 10.0 == pytest.approx(round(load * 10.0)) for load in search.trials)
