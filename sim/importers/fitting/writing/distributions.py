"""Fit the simplest distribution that describes a sample of durations. It keeps the mean, which determines capacity."""

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
from scipy import special

from sim.core.distributions.percentiles import Percentiles
from sim.core.units import ascii_duration

SHORTEST_S = 1e-6
MAX_CONSTANT_CV = 0.04
"""Largest coefficient of variation at which measured durations are fitted as a constant."""
BODY_TOLERANCE = 0.03
"""Largest mean deviation of a fitted distribution's quantiles, as a share of the mean, in addition to sampling
error."""
TAIL_TOLERANCE = 0.1
MODE_SEPARATION = 6.0
"""Distance in standard deviations between the logarithms of two groups of durations at which they form separate
modes."""
_GRID = np.concatenate([(np.arange(49) + 0.5) / 50, [0.985, 0.995]])
_WEIGHTS = np.concatenate([np.full(49, 0.02), [0.01, 0.01]])
_KNOTS = (1, 5, 10, 20, 30, 40, 60, 70, 75, 80, 85, 90, 95, 97, 98, 99.5, 99.9)
Quantiles = Callable[[np.ndarray], np.ndarray]


def format_duration(seconds: float, digits: int = 3) -> str:
    return ascii_duration(max(float(seconds), SHORTEST_S), digits)


def fit_distribution(sample: np.ndarray, scale_s: float = 0.0) -> Any:
    """Return a distribution for a sample of durations, in scenario syntax.

    `scale_s` is the total duration that the sample is a part of. A small part is fitted less precisely.
    """
    sample = np.sort(np.maximum(sample, SHORTEST_S))
    scale_s = max(float(sample.mean()), 0.25 * scale_s)
    named = _fit_parametric(sample, scale_s)
    if named is not None:
        return named
    low, high = _split_modes(sample)
    if len(high) and None not in (
        parts := [_fit_parametric(part, max(scale_s, 2.0 * float(sample.std()))) for part in (low, high)]
    ):
        share = min(max(round(100.0 * len(high) / len(sample), 1), 0.1), 99.9)
        if all(isinstance(part, str) and "(" not in part for part in parts):
            return {"bimodal": {"low": parts[0], "high": parts[1], "share": f"{share:g}%"}}
        weights = f"{100.0 - share:.4g}%", f"{share:g}%"
        return {"mixture": [{"weight": weight, "of": part} for weight, part in zip(weights, parts, strict=True)]}
    return _fit_percentiles(sample, scale_s)


def _fit_parametric(sample: np.ndarray, scale_s: float) -> Any:
    """Return the exponential distribution if it fits, else the best fitting parametric one, or None if none fits."""
    mean, spread = float(sample.mean()), float(sample.std())
    if spread <= MAX_CONSTANT_CV * scale_s:
        return format_duration(mean)
    observed = np.quantile(sample, _GRID)
    fitting = [
        (_distribution_misfit(sample, observed, quantiles(_GRID), scale_s), distribution)
        for distribution, quantiles in _parametric_candidates(sample, mean, spread)
    ]
    if fitting[0][0] <= 1.0:
        return fitting[0][1]
    miss, distribution = min(fitting, key=lambda candidate: candidate[0])
    return distribution if miss <= 1.0 else None


def _parametric_candidates(sample: np.ndarray, mean: float, spread: float) -> Iterator[tuple[Any, Quantiles]]:
    cv, written = float(f"{spread / mean:.2g}"), format_duration(mean)
    yield f"exponential({written})", lambda p: -mean * np.log1p(-p)
    sigma = np.sqrt(np.log1p(cv**2))
    yield {"lognormal": {"mean": written, "cv": cv}}, lambda p: mean * np.exp(sigma * special.ndtri(p) - sigma**2 / 2)
    yield {"gamma": {"mean": written, "cv": cv}}, lambda p: mean * cv**2 * special.gammaincinv(cv**-2, p)
    low, high = mean - np.sqrt(3.0) * spread, mean + np.sqrt(3.0) * spread
    if low > 0.0:
        yield (
            {"uniform": {"low": format_duration(low), "high": format_duration(high)}},
            lambda p: low + p * (high - low),
        )
    if cv < 0.95:
        distribution = {
            "shifted": {"of": f"exponential({format_duration(spread)})", "plus": format_duration(mean - spread)}
        }
        yield distribution, lambda p: mean - spread - spread * np.log1p(-p)


def _distribution_misfit(sample: np.ndarray, observed: np.ndarray, expected: np.ndarray, scale_s: float) -> float:
    """Return the misfit of a distribution in the body (Wasserstein distance) or the tail. Up to 1 is acceptable."""
    chance = min(float(sample.std()), float(sample.mean())) / np.sqrt(len(sample))
    body = float(np.abs(expected - observed) @ _WEIGHTS) / (BODY_TOLERANCE * scale_s + chance)
    tail = abs(expected[-2:].mean() - observed[-2:].mean())
    return max(body, float(tail / (TAIL_TOLERANCE * max(observed[-2:].mean(), scale_s) + 15.0 * chance)))


def _split_modes(sample: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Split a sample into two modes by Otsu's method on the logarithms. The second is empty if the sample is
    unimodal."""
    logs, below = np.log(sample), np.arange(1, len(sample))
    sums = np.cumsum(logs - logs.mean())[:-1]
    at = int(np.argmax(sums**2 / (below * below[::-1]))) + 1
    low, high = logs[:at], logs[at:]
    is_apart = high.mean() - low.mean() > MODE_SEPARATION * (low.std() + high.std()) / 2.0
    return (sample[:at], sample[at:]) if is_apart and min(at, len(high)) >= 3 else (sample, sample[:0])


def _fit_percentiles(sample: np.ndarray, scale_s: float) -> dict[str, str]:
    """Fit a table of percentiles, greedily adding the most useful one until the table fits."""
    observed, normal = np.quantile(sample, _GRID), special.ndtri(_GRID)
    value = dict(zip((50, 99, *_KNOTS), np.quantile(sample, np.array((50, 99, *_KNOTS)) / 100).tolist(), strict=True))

    def fitted(knots: list[float]) -> tuple[float, float]:
        """Return the misfit of the curve through these knots, and the factor that gives it the sample's mean."""
        curve = Percentiles(tuple(knot / 100 for knot in knots), tuple(value[knot] for knot in knots))
        z, logs = curve.quantile_points().T
        piece = np.clip(np.searchsorted(z, normal) - 1, 0, len(z) - 2)
        expected = np.exp(logs[piece] + (normal - z[piece]) * (np.diff(logs) / np.diff(z))[piece])
        factor = float(sample.mean()) / curve.mean()
        return 1.5 * _distribution_misfit(sample, observed, factor * expected, scale_s), factor

    knots: list[float] = [50, 90, 99]
    miss, factor = fitted(knots)
    while miss > 1.0 and len(knots) < 8:
        more = min(
            (sorted([*knots, knot]) for knot in _KNOTS if knot not in knots), key=lambda candidate: fitted(candidate)[0]
        )
        if fitted(more)[0] >= miss:
            break
        knots, (miss, factor) = more, fitted(more)
    return {f"p{knot:g}": format_duration(factor * value[knot]) for knot in knots}
