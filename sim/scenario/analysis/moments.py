"""Means and variances of sequential, parallel and retried times.

Every quantity is an array over the instances of a service, so that slower nodes and farther zones differ.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import numpy as np

from sim.core.scipy import special_for

POINTS = 4096
"""Number of grid points used to integrate the distribution of the completion time of parallel branches."""
TAIL = 1e-10
"""Probability mass beyond the end of the integration grid."""
FLAT = 1e-12
"""A time whose squared coefficient of variation is below this counts as constant."""


@dataclass(frozen=True, slots=True)
class Moments:
    """The first and second moments of random variables, as float64 arrays of the same shape. An infinite moment is
    inf."""

    mean: np.ndarray
    second: np.ndarray

    @classmethod
    def zero(cls, count: int) -> Moments:
        return cls(np.zeros(count), np.zeros(count))

    @classmethod
    def scaled(cls, mean: float, variance: float, times: np.ndarray) -> Moments:
        """Return the moments of a random time multiplied by each of `times`."""
        with np.errstate(invalid="ignore"):
            return cls(mean * times, (variance + mean * mean) * times * times)

    @property
    def variance(self) -> np.ndarray:
        with np.errstate(invalid="ignore"):
            return np.where(np.isfinite(self.second), np.maximum(self.second - self.mean**2, 0.0), np.inf)

    def followed_by(self, rest: Moments, share: float = 1.0) -> Moments:
        """Return the moments of this time followed, with probability `share`, by an independent `rest`."""
        if share == 0.0:
            return self
        with np.errstate(invalid="ignore"):
            cross = np.where((self.mean == 0.0) | (rest.mean == 0.0), 0.0, self.mean * rest.mean)
            return Moments(self.mean + share * rest.mean, self.second + share * (2.0 * cross + rest.second))


def mixture(weights: Sequence[float], parts: Sequence[Moments]) -> Moments:
    """Return the moments of a mixture of times with these probabilities."""
    return Moments(
        np.sum([w * part.mean for w, part in zip(weights, parts, strict=True)], axis=0),
        np.sum([w * part.second for w, part in zip(weights, parts, strict=True)], axis=0),
    )


def order_statistic(branches: Sequence[Moments], need: int) -> Moments:
    """Return the time at which the `need`-th of several parallel branches ends.

    The branches are modelled as independent gamma distributions with their means and variances, which is exact for
    constant, exponential and Erlang times. If a variance is infinite, the `need`-th smallest mean is used.
    """
    if len(branches) == 1:
        return branches[0]
    means, variances = np.array([b.mean for b in branches]), np.array([b.variance for b in branches])
    rows, inverse = np.unique(np.vstack([means, variances]).T, axis=0, return_inverse=True)
    found = [_order_statistic_moments(tuple(row), need, len(rows)) for row in rows]
    mean, second = np.array(found).T
    return Moments(mean[inverse.ravel()], second[inverse.ravel()])


@lru_cache(maxsize=1024)
def _order_statistic_moments(row: tuple[float, ...], need: int, row_count: int) -> tuple[float, float]:
    """Return both moments for one of `row_count` rows, which holds the branches' means and then their variances."""
    means, variances = np.reshape(row, (2, -1))
    flat = variances <= FLAT * means**2
    if not np.isfinite(variances).all() or flat.all():
        time = float(np.sort(means)[need - 1])
        return time, (float("inf") if not np.isfinite(variances).all() else time * time)
    # The substitute sums a series over the grid, whose length grows with the root of the shape.
    special = special_for(row_count * np.sum(200.0 + 50.0 * means[~flat] / np.sqrt(variances[~flat])))
    grid = _integration_grid(means, variances, flat, special)
    branches = list(zip(means, variances, flat, strict=True))
    cdfs = {branch: _gamma_cdf(grid, *branch, special) for branch in dict.fromkeys(branches)}
    ended = np.array([cdfs[branch] for branch in branches])
    late = 1.0 - _probability_of_at_least(need, ended)
    return float(np.trapezoid(late, grid)), float(np.trapezoid(2.0 * grid * late, grid))


def _integration_grid(means: np.ndarray, variances: np.ndarray, flat: np.ndarray, special: Any) -> np.ndarray:
    """Return an integration grid from 0 to beyond the tails, dense near 0, with both sides of every jump."""
    shapes = means[~flat] ** 2 / variances[~flat]
    end = max([*means[flat], *(special.gammainccinv(shapes, TAIL) * variances[~flat] / means[~flat])])
    jumps = means[flat]
    grid = np.concatenate([end * np.linspace(0.0, 1.0, POINTS) ** 3, jumps, np.nextafter(jumps, 0.0)])
    return np.unique(grid, return_counts=True)[0]  # without the counts, NumPy would import `numpy.ma`


def _gamma_cdf(grid: np.ndarray, mean: float, variance: float, flat: bool, special: Any) -> np.ndarray:
    if flat:
        return (grid >= mean).astype(np.float64)
    return np.asarray(special.gammainc(mean**2 / variance, grid * mean / variance))


def _probability_of_at_least(need: int, probabilities: np.ndarray) -> np.ndarray:
    """Return the probability that at least `need` independent events have happened; shape (events, times) to
    (times,)."""
    counts = np.zeros((len(probabilities) + 1, probabilities.shape[1]))
    counts[0] = 1.0
    for events, p in enumerate(probabilities, 1):
        # Counts above `events` are still impossible, and those below `lowest` can no longer reach `need`.
        lowest = max(1, need - (len(probabilities) - events))
        counts[lowest : events + 1] += p * (counts[lowest - 1 : events] - counts[lowest : events + 1])
        counts[0] *= 1.0 - p
    return np.asarray(counts[need:].sum(axis=0))
