"""Quantiles of the beta and Student's t distributions, which every confidence interval needs.

SciPy has both, but importing `scipy.special` takes a fifth of the time of a small `dsim run`. The tests compare these
functions with SciPy's.
"""

import math
from functools import lru_cache
from statistics import NormalDist

TOLERANCE = 1e-15
TINY = 1e-300
"""A tiny number that replaces a zero denominator in the continued fraction of the incomplete beta function."""
MAX_STEPS = 200
MAX_SHAPE = 1e7
"""Above this sum of the shape parameters, the continued fraction loses digits, and SciPy is used."""
_MAX_STEEP_SHAPE = 1e4
"""The same limit if one shape is below 0.5, where a quantile is far more sensitive to those digits."""
_STIRLING_FROM = 1e5
"""From this shape on, a difference of log-gamma values loses digits, and Stirling's series replaces it."""


@lru_cache(maxsize=1024)
def student_quantile(degrees: float, probability: float) -> float:
    """Return the quantile of Student's t distribution, for a probability between 0.5 and 1; nan without degrees."""
    # degrees / (degrees + T²) has the distribution Beta(degrees / 2, 1 / 2).
    x = beta_quantile(degrees / 2.0, 0.5, 2.0 * (1.0 - probability))
    if not 0.0 < x < 0.999:
        from sim.core.scipy import special

        return float(special.stdtrit(degrees, probability))
    return math.sqrt(degrees * (1.0 - x) / x)


def beta_quantile(a: float, b: float, probability: float) -> float:
    """Return the x at which the regularized incomplete beta function I_x(a, b) equals `probability`."""
    if not (a > 0.0 and b > 0.0 and 0.0 < probability < 1.0):
        return _beta_quantile_by_scipy(a, b, probability)
    if a == 1.0:
        return -math.expm1(math.log1p(-probability) / b)
    if b == 1.0:
        return math.exp(math.log(probability) / a)
    is_steep = min(a, b) < 0.5  # Newton's method may not converge on such a density
    if a + b > (_MAX_STEEP_SHAPE if is_steep else MAX_SHAPE):
        return _beta_quantile_by_scipy(a, b, probability)
    if is_steep:
        from sim.core.scipy import special_for

        return float(special_for(evaluations=1).betaincinv(a, b, probability))
    return _solve_beta_quantile(a, b, probability)


def _beta_quantile_by_scipy(a: float, b: float, probability: float) -> float:
    from sim.core.scipy import special

    return float(special.betaincinv(a, b, probability))


@lru_cache(maxsize=1024)
def _solve_beta_quantile(a: float, b: float, probability: float) -> float:
    """Solve for a beta quantile by Newton's method from the normal approximation, and bisect when a step leaves the
    bracket."""
    log_beta = _log_beta(min(a, b), max(a, b))
    mean = a / (a + b)
    x = NormalDist(mean, math.sqrt(mean * (1.0 - mean) / (a + b + 1.0))).inv_cdf(probability)
    low, high = 0.0, 1.0
    for _ in range(MAX_STEPS):
        if not low < x < high:
            x = 0.5 * (low + high)
            if x in (low, high):
                break
        weight = math.exp(a * math.log(x) + b * math.log1p(-x) - log_beta)
        if x < (a + 1.0) / (a + b + 2.0):
            excess = weight * continued_fraction(a, b, x) / a - probability
        else:
            excess = (1.0 - probability) - weight * continued_fraction(b, a, 1.0 - x) / b
        low, high = (low, x) if excess > 0.0 else (x, high)
        step = excess * x * (1.0 - x) / max(weight, TINY)
        if abs(step) <= 1e-9 * min(x, 1.0 - x):  # the error after this step is about its square
            return x - step
        x -= step
    return x


def _log_beta(small: float, large: float) -> float:
    """Return the logarithm of the beta function."""
    total = small + large
    if large < _STIRLING_FROM:
        return math.lgamma(small) + math.lgamma(large) - math.lgamma(total)
    log_ratio = (large - 0.5) * math.log1p(small / large) + small * (math.log(total) - 1.0)
    return math.lgamma(small) - log_ratio + small / (12.0 * large * total)


def continued_fraction(a: float, b: float, x: float) -> float:
    """Evaluate the continued fraction of I_x(a, b) by Lentz's method. It converges quickly below the mean."""
    value = numerator = 1.0
    denominator, term = 0.0, 0
    while True:
        term += 1
        m = term // 2
        factor = -(a + m) * (a + b + m) if term % 2 else m * (b - m)
        coefficient = factor * x / ((a + term - 1.0) * (a + term))
        denominator = 1.0 / (1.0 + coefficient * denominator or TINY)
        numerator = 1.0 + coefficient / numerator or TINY
        value *= numerator * denominator
        if abs(numerator * denominator - 1.0) <= TOLERANCE:
            return 1.0 / value
