"""The functions of `scipy.special` that dsim uses, with SciPy's names and arguments, to about seven digits or more."""

import math
from collections.abc import Callable
from functools import lru_cache
from statistics import NormalDist
from typing import Any

import numpy as np

from sim.core.scipy.solvers import bisect
from sim.core.statistics.inverse_cdf import continued_fraction

LARGE_SHAPE = 1e5
"""Above this shape, the cube root of a gamma variable is taken to be normal (Wilson and Hilferty)."""
SERIES_MARGIN = 5.0
"""The incomplete gamma function is a series up to this far above its shape, and a continued fraction beyond."""


def _elementwise(function: Callable[..., float]) -> Callable[..., Any]:
    """Apply a function of floats to arrays, with broadcasting. An argument of nan gives nan."""

    @lru_cache(maxsize=4096)
    def scalar(*numbers: float) -> float:
        return math.nan if any(map(math.isnan, numbers)) else function(*map(float, numbers))

    def apply(*arguments: Any) -> Any:
        together = np.broadcast(*arguments)
        return np.array([scalar(*numbers) for numbers in together]).reshape(together.shape)[()]

    return apply


def _positive_root(function: Callable[[float], float], highest: float = 1e100) -> float:
    """Return the root of a monotonic function, with the same relative precision at every magnitude."""
    return math.exp(bisect(lambda log: function(math.exp(log)), -700.0, math.log(highest), xtol=1e-16))


@_elementwise
def ndtr(x: float) -> float:
    """Return the standard normal distribution function."""
    return 0.5 * math.erfc(-x / math.sqrt(2.0))


@_elementwise
def ndtri(probability: float) -> float:
    """Return a quantile of the standard normal distribution."""
    return NormalDist().inv_cdf(probability) if 0.0 < probability < 1.0 else math.copysign(math.inf, probability - 0.5)


@_elementwise
def erfcx(x: float) -> float:
    """Return exp(x²) erfc(x)."""
    if x < 5.0:
        return math.exp(x * x) * math.erfc(x) if x > -26.6 else math.inf
    fraction = x
    for term in range(40, 0, -1):
        fraction = x + 0.5 * term / fraction
    return 1.0 / (math.sqrt(math.pi) * fraction)


def _beta_cdf(a: float, b: float, x: float) -> float:
    if not 0.0 < x < 1.0:
        return float(x > 0.0)
    weight = math.exp(a * math.log(x) + b * math.log1p(-x) - math.lgamma(a) - math.lgamma(b) + math.lgamma(a + b))
    if x < (a + 1.0) / (a + b + 2.0):
        return weight * continued_fraction(a, b, x) / a
    return 1.0 - weight * continued_fraction(b, a, 1.0 - x) / b


@_elementwise
def betaincinv(a: float, b: float, probability: float) -> float:
    """Return a quantile of the beta distribution."""
    if not (0.0 < a < math.inf and 0.0 < b < math.inf and 0.0 <= probability <= 1.0):
        return math.nan
    return probability if probability in (0.0, 1.0) else _positive_root(lambda x: _beta_cdf(a, b, x) - probability, 1.0)


@_elementwise
def bdtrc(successes: float, trials: float, probability: float) -> float:
    """Return the probability of more than `successes` in binomial trials."""
    if not 0.0 <= (most := math.floor(successes)) < trials:
        return math.nan if most > trials else float(most < 0)
    return _beta_cdf(most + 1.0, trials - most, probability)


@_elementwise
def stdtr(degrees: float, t: float) -> float:
    """Return the distribution function of Student's t."""
    if not 0.0 < degrees < 1e8:
        return float(ndtr(t)) if degrees > 0.0 else math.nan
    tail = 0.5 * _beta_cdf(0.5 * degrees, 0.5, degrees / (degrees + t * t))
    return tail if t < 0.0 else 1.0 - tail


@_elementwise
def stdtrit(degrees: float, probability: float) -> float:
    """Return a quantile of Student's t distribution."""
    if degrees <= 0.0 or probability in (0.0, 0.5, 1.0):
        return float(ndtri(probability)) if degrees > 0.0 else math.nan
    tail = min(probability, 1.0 - probability)
    return math.copysign(_positive_root(lambda t: stdtr(degrees, -t) - tail), probability - 0.5)


def _gamma_tails(shape: float, x: Any, *, is_low: bool) -> tuple[Any, Any]:
    """Return both tails of the gamma distribution at a positive number, or at an array on one side of the margin."""
    if shape > LARGE_SHAPE:
        z = (np.cbrt(x / shape) - 1.0 + 1.0 / (9.0 * shape)) * 3.0 * math.sqrt(shape)
        return ndtr(z), ndtr(-z)
    weight, value = np.exp(shape * np.log(x) - x - math.lgamma(shape)), 0.0
    terms = range(40 + int(9.0 * math.sqrt(shape)), 0, -1)
    if is_low:
        for term in terms:
            value = (1.0 + value) * x / (shape + term)
        return (lower := weight * (1.0 + value) / shape), 1.0 - lower
    for term in terms:
        value = term * (shape - term) / (x + (2.0 * term + 1.0 - shape) + value)
    return 1.0 - (upper := weight / (x + 1.0 - shape + value)), upper


def gammainc(shape: float, x: np.ndarray) -> np.ndarray:
    """Return the distribution function of one gamma distribution at an array of points."""
    lower = np.zeros(x.shape)
    for is_low in (True, False):
        part = (x > 0.0) & ((x < shape + SERIES_MARGIN) == is_low)
        lower[part] = _gamma_tails(float(shape), x[part], is_low=is_low)[0]
    return lower


def _gamma_quantile(shape: float, tail: float, side: int) -> float:
    if not 0.0 < shape < math.inf:
        return math.nan
    return _positive_root(lambda x: _gamma_tails(shape, x, is_low=x < shape + SERIES_MARGIN)[side] - tail)


@_elementwise
def gammaincinv(shape: float, tail: float) -> float:
    """Return the point below which a gamma distribution has the probability `tail`."""
    return _gamma_quantile(shape, tail, 0)


@_elementwise
def gammainccinv(shape: float, tail: float) -> float:
    """Return the point above which a gamma distribution has the probability `tail`."""
    return _gamma_quantile(shape, tail, 1)


def chdtri(degrees: float, tail: float) -> Any:
    """Return the point above which a chi-squared distribution has the probability `tail`."""
    return 2.0 * gammainccinv(0.5 * degrees, tail)
