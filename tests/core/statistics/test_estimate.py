"""Equality of estimates does not depend on the Python version or on the process that computed them."""

import pickle

import pytest

from sim.core.statistics.estimate import Estimate, withheld_estimate

pytestmark = pytest.mark.quick

ESTIMATES = [
    withheld_estimate("too few requests"),
    withheld_estimate("no replication"),
    Estimate(1.0),
    Estimate(2.0),
    Estimate(1.0, 0.5, 1.5),
    Estimate(1.0, 0.6, 1.5),
    Estimate(1.0, 0.5, 1.6),
]


@pytest.mark.parametrize("estimate", ESTIMATES)
def test_an_estimate_equals_its_copy_and_no_other(estimate: Estimate) -> None:
    copy = pickle.loads(pickle.dumps(estimate))
    assert [other == copy for other in ESTIMATES] == [other is estimate for other in ESTIMATES]
    assert hash(copy) == hash(estimate)
