"""Results before a change and after it, compared in pairs."""

from dataclasses import replace

import pytest

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.changes import compare_results
from tests.experiment import made
from tests.experiment.made import common_luck


def results(slower: float = 1.0, replications: int = made.REPLICATIONS, seed: int = 7) -> Results:
    synthetic = made.results({"api": common_luck(slower)}, replications)
    return replace(synthetic, runs=[replace(run, seed=seed) for run in synthetic.runs])


def test_a_change_is_compared_as_a_variant_is() -> None:
    change = compare_results(results(), results(1.2))
    variants = made.results({"before": common_luck(), "now": common_luck(1.2)}).compare()
    assert change.baseline == "before"
    assert repr(change.differences) == repr(variants.differences)


def test_runs_that_one_side_lacks_are_left_out() -> None:
    change = compare_results(results(replications=5), results(1.2))
    assert change.replications == 5
    assert repr(change.differences) == repr(compare_results(results(replications=5), results(1.2, 5)).differences)


def test_other_random_numbers_cannot_be_paired() -> None:
    with pytest.raises(DsimError, match="seed 7 and with seed 8; must have the same seed"):
        compare_results(results(), results(seed=8))


def test_of_several_variants_one_has_to_be_named() -> None:
    two = made.results({"api": common_luck(), "other": common_luck(2.0)})
    with pytest.raises(DsimError, match=r"got results of api and other; must be of one; write e\.g\. variant='api'"):
        compare_results(two, two)
    with pytest.raises(DsimError, match="variant 'shop' was not run; there are api, other"):
        compare_results(two, two, "shop")
    assert compare_results(two, two, "other").replications == made.REPLICATIONS
