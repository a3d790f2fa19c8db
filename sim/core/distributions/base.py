"""The base class of distributions, their registry, and their compiled form."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace

import numpy as np

from sim.core.parameters import Parameterized

(
    CONSTANT,
    EXPONENTIAL,
    LOGNORMAL,
    UNIFORM,
    BIMODAL,
    PARETO,
    WEIBULL,
    GAMMA,
    ERLANG,
    NORMAL,
    HYPEREXPONENTIAL,
    EMPIRICAL,
    REPLAY,
    MIXTURE,
    CURVE,
) = range(15)
"""Integer codes by which the compiled kernel identifies each kind of distribution."""


def cumulative_shares(shares: list[float]) -> np.ndarray:
    """Return the cumulative sums of shares, with the last forced to exactly 1."""
    ends = np.cumsum(shares)
    ends[-1] = 1.0
    return ends


@dataclass(frozen=True, eq=False)
class CompiledDistribution:
    """The compiled form of a distribution: a sample is plus + times · (a standard draw of `code` with a, b, c).

    `data` is the distribution's own table of numbers. A mixture has `parts` instead: (weight, component) pairs.
    """

    code: int
    a: float = 0.0
    b: float = 0.0
    c: float = 0.0
    times: float = 1.0
    plus: float = 0.0
    data: np.ndarray | None = None
    parts: tuple[tuple[float, CompiledDistribution], ...] = ()

    @classmethod
    def constant(cls, value: float) -> CompiledDistribution:
        return cls(CONSTANT, a=value)

    def affine(self, times: float, plus: float) -> CompiledDistribution:
        """Return the distribution of plus + times · X. For speed, constants and exponential scales are folded into
        `a`."""
        if self.code == CONSTANT:
            return CompiledDistribution.constant(plus + times * self.a)
        if self.code == EXPONENTIAL:
            return replace(self, a=times * self.a, plus=plus + times * self.plus)
        if self.parts:
            return replace(self, parts=tuple((weight, part.affine(times, plus)) for weight, part in self.parts))
        return replace(self, times=times * self.times, plus=plus + times * self.plus)


DISTRIBUTIONS: dict[str, type[Distribution]] = {}
"""Distribution classes by their name in scenarios."""


@dataclass(frozen=True)
class Distribution(Parameterized, ABC):
    """A distribution of non-negative numbers in some unit, seconds for durations.

    Equal distributions (same class, same parameters, same file contents) compare and hash equal.
    """

    registry = DISTRIBUTIONS

    @abstractmethod
    def mean(self) -> float:
        """Return the mean, which may be inf."""

    @abstractmethod
    def variance(self) -> float:
        """Return the variance, which may be inf, and is whenever the mean is."""

    def minimum(self) -> float:
        """Return the lower end of the support."""
        return 0.0

    @abstractmethod
    def lower(self) -> CompiledDistribution:
        """Return this distribution as the codes and parameters from which the compiled kernel draws samples."""
