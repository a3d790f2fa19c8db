"""The beta and t quantiles agree with SciPy's."""

import math

import numpy as np
import pytest
from scipy import special

from sim.core.statistics.inverse_cdf import beta_quantile, student_quantile

PROBABILITIES = (1e-6, 0.0005, 0.025, 0.5, 0.95, 0.975, 0.9995, 1 - 1e-6)


@pytest.mark.parametrize("probability", PROBABILITIES)
def test_beta_quantiles(probability: float) -> None:
    shapes = 10.0 ** np.random.default_rng(1).uniform(-1.0, 7.5, (400, 2))
    for a, b in [*shapes.tolist(), *np.ceil(shapes).tolist()]:
        expected = special.betaincinv(a, b, probability)
        assert beta_quantile(a, b, probability) == pytest.approx(expected, rel=1e-9, abs=0.0), (a, b)


@pytest.mark.parametrize("probability", [0.5, 0.6, 0.8, 0.975, 0.9995, 1 - 1e-7])
def test_student_quantiles(probability: float) -> None:
    for degrees in [*range(1, 200), 0.3, 1.5, 2.7, 1e3, 1e4, 1e7, math.inf]:
        expected = special.stdtrit(degrees, probability)
        assert student_quantile(degrees, probability) == pytest.approx(expected, rel=1e-10), degrees


def test_invalid_arguments_give_nan() -> None:
    assert math.isnan(student_quantile(0, 0.975))
    assert math.isnan(beta_quantile(math.nan, 2.0, 0.5))
    assert (beta_quantile(2.0, 3.0, 0.0), beta_quantile(2.0, 3.0, 1.0)) == (0.0, 1.0)
