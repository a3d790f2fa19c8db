"""The simplest law that says what a sample of times says. Its mean is the sample's: capacities follow from means."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
from scipy import special

from sim.core.distributions.percentiles import Percentiles
from sim.core.units import ascii_duration

SHORTEST_S = 1e-6
STEADY = 0.04
"""Coefficient of variation up to which a time is constant."""
NEAR = 0.03
"""A law fits if its quantiles are this near to the sample's on average, as a share of the mean, beside chance."""
NEAR_IN_TAIL = 0.1
APART = 6.0
"""Two groups of times are separate laws if their logarithms lie so many standard deviations apart."""
_GRID = np.concatenate([(np.arange(49) + 0.5) / 50, [0.985, 0.995]])
_WEIGHTS = np.concatenate([np.full(49, 0.02), [0.01, 0.01]])
_KNOTS = (1, 5, 10, 20, 30, 40, 60, 70, 75, 80, 85, 90, 95, 97, 98, 99.5, 99.9)
Quantiles = Callable[[np.ndarray], np.ndarray]


def time_text(seconds: float, digits: int = 3) -> str:
    return ascii_duration(max(float(seconds), SHORTEST_S), digits)


def law_of(sample: np.ndarray, scale_s: float = 0.0) -> Any:
    """As it stands in a scenario. `scale_s`: the time of which it is a part; a small part may be rougher."""
    sample = np.sort(np.maximum(sample, SHORTEST_S))
    scale_s = max(float(sample.mean()), 0.25 * scale_s)
    named = _named(sample, scale_s)
    if named is not None:
        return named
    low, high = _two_groups(sample)
    if len(high) and None not in (
        parts := [_named(part, max(scale_s, 2.0 * float(sample.std()))) for part in (low, high)]
    ):
        share = min(max(round(100.0 * len(high) / len(sample), 1), 0.1), 99.9)
        if all(isinstance(part, str) and "(" not in part for part in parts):
            return {"bimodal": {"low": parts[0], "high": parts[1], "share": f"{share:g}%"}}
        weights = f"{100.0 - share:.4g}%", f"{share:g}%"
        return {"mixture": [{"weight": weight, "of": part} for weight, part in zip(weights, parts, strict=True)]}
    return _percentiles(sample, scale_s)


def _named(sample: np.ndarray, scale_s: float) -> Any:
    """The first of the usual laws that fits; None."""
    mean, spread = float(sample.mean()), float(sample.std())
    if spread <= STEADY * scale_s:
        return time_text(mean)
    observed = np.quantile(sample, _GRID)
    fitting = [
        (_miss(sample, observed, quantiles(_GRID), scale_s), law) for law, quantiles in _usual(sample, mean, spread)
    ]
    if fitting[0][0] <= 1.0:
        return fitting[0][1]
    miss, law = min(fitting, key=lambda of: of[0])
    return law if miss <= 1.0 else None


def _usual(sample: np.ndarray, mean: float, spread: float) -> Iterator[tuple[Any, Quantiles]]:
    cv, written = float(f"{spread / mean:.2g}"), time_text(mean)
    yield f"exponential({written})", lambda p: -mean * np.log1p(-p)
    sigma = np.sqrt(np.log1p(cv**2))
    yield {"lognormal": {"mean": written, "cv": cv}}, lambda p: mean * np.exp(sigma * special.ndtri(p) - sigma**2 / 2)
    yield {"gamma": {"mean": written, "cv": cv}}, lambda p: mean * cv**2 * special.gammaincinv(cv**-2, p)
    low, high = mean - np.sqrt(3.0) * spread, mean + np.sqrt(3.0) * spread
    if low > 0.0:
        yield {"uniform": {"low": time_text(low), "high": time_text(high)}}, lambda p: low + p * (high - low)
    if cv < 0.95:
        law = {"shifted": {"of": f"exponential({time_text(spread)})", "plus": time_text(mean - spread)}}
        yield law, lambda p: mean - spread - spread * np.log1p(-p)


def _miss(sample: np.ndarray, observed: np.ndarray, expected: np.ndarray, scale_s: float) -> float:
    """How far a law is from a sample, in the body (Wasserstein's distance) and in the tail; 1 is just near enough."""
    chance = min(float(sample.std()), float(sample.mean())) / np.sqrt(len(sample))
    body = float(np.abs(expected - observed) @ _WEIGHTS) / (NEAR * scale_s + chance)
    tail = abs(expected[-2:].mean() - observed[-2:].mean())
    return max(body, float(tail / (NEAR_IN_TAIL * max(observed[-2:].mean(), scale_s) + 15.0 * chance)))


def _two_groups(sample: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Split where the logarithms of the two parts differ most (Otsu); all and nothing where they do not lie apart."""
    logs, below = np.log(sample), np.arange(1, len(sample))
    sums = np.cumsum(logs - logs.mean())[:-1]
    at = int(np.argmax(sums**2 / (below * below[::-1]))) + 1
    low, high = logs[:at], logs[at:]
    is_apart = high.mean() - low.mean() > APART * (low.std() + high.std()) / 2.0
    return (sample[:at], sample[at:]) if is_apart and min(at, len(high)) >= 3 else (sample, sample[:0])


def _percentiles(sample: np.ndarray, scale_s: float) -> dict[str, str]:
    """As few as fit, each time adding the one that helps most."""
    observed, normal = np.quantile(sample, _GRID), special.ndtri(_GRID)
    value = dict(zip((50, 99, *_KNOTS), np.quantile(sample, np.array((50, 99, *_KNOTS)) / 100).tolist(), strict=True))

    def fitted(knots: list[float]) -> tuple[float, float]:
        """How far the curve misses, and the factor that gives it the sample's mean."""
        curve = Percentiles(tuple(knot / 100 for knot in knots), tuple(value[knot] for knot in knots))
        z, logs = curve.points().T
        piece = np.clip(np.searchsorted(z, normal) - 1, 0, len(z) - 2)
        expected = np.exp(logs[piece] + (normal - z[piece]) * (np.diff(logs) / np.diff(z))[piece])
        factor = float(sample.mean()) / curve.mean()
        return 1.5 * _miss(sample, observed, factor * expected, scale_s), factor

    knots: list[float] = [50, 90, 99]
    miss, factor = fitted(knots)
    while miss > 1.0 and len(knots) < 8:
        more = min((sorted([*knots, knot]) for knot in _KNOTS if knot not in knots), key=lambda of: fitted(of)[0])
        if fitted(more)[0] >= miss:
            break
        knots, (miss, factor) = more, fitted(more)
    return {f"p{knot:g}": time_text(factor * value[knot]) for knot in knots}
