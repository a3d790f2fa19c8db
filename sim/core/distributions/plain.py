"""Distributions that are sampled by closed-form inversion of one uniform number."""

import math
from dataclasses import dataclass
from typing import Any, ClassVar

from sim.core.distributions.base import (
    BIMODAL,
    EXPONENTIAL,
    PARETO,
    UNIFORM,
    WEIBULL,
    CompiledDistribution,
    Distribution,
)
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameters, Signature, required_setting

SHAPE_MIN = 0.1
"""Smallest allowed shape parameter of a power-law distribution. It keeps the largest draw below minimum · 2^530."""


@dataclass(frozen=True)
class MeanParameterized(Distribution):
    """Base class of distributions that have the mean as a parameter."""

    mean_value: float = required_setting("quantity", "the mean", at_least=0.0, also=("average", "avg"))

    def mean(self) -> float:
        return self.mean_value


@dataclass(frozen=True)
class Constant(Distribution):
    """A constant distribution: every sample has the same value."""

    name = "constant"
    also = ("const", "fixed", "deterministic")
    single = "value"

    value: float = required_setting("quantity", "the value", at_least=0.0)

    def mean(self) -> float:
        return self.value

    def variance(self) -> float:
        return 0.0

    def minimum(self) -> float:
        return self.value

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution.constant(self.value)


@dataclass(frozen=True)
class Exponential(MeanParameterized):
    """The exponential distribution: memoryless, with a coefficient of variation of 1, as the service times of M/M/1."""

    name = "exponential"
    also = ("exp", "expo", "expon")
    single = "mean"

    def variance(self) -> float:
        return self.mean_value**2

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(EXPONENTIAL, a=self.mean_value)


@dataclass(frozen=True)
class Uniform(Distribution):
    """Any value between two bounds, all equally likely."""

    name = "uniform"
    also = ("unif",)

    low: float = required_setting("quantity", "the lower bound", at_least=0.0, example="2ms", also=("min", "from"))
    high: float = required_setting("quantity", "the upper bound", at_least=0.0, also=("max", "to"))

    def validate(self) -> None:
        if self.high < self.low:
            raise DsimError(f"uniform.high: got {self.high}, below low ({self.low}); must be at least low")

    def mean(self) -> float:
        return 0.5 * (self.low + self.high)

    def variance(self) -> float:
        return (self.high - self.low) ** 2 / 12.0

    def minimum(self) -> float:
        return self.low

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(UNIFORM, a=self.low, b=self.high)


@dataclass(frozen=True)
class Bimodal(Distribution):
    """A two-valued distribution: `high` with probability `share`, else `low`. It models mostly short work that is
    rarely long."""

    name = "bimodal"

    low: float = required_setting("quantity", "the common value", at_least=0.0, example="2ms")
    high: float = required_setting("quantity", "the rare value", at_least=0.0)
    share: float = required_setting("ratio", "probability of the high value", at_least=0.0, at_most=1.0, example="10%")

    def validate(self) -> None:
        if self.high < self.low:
            raise DsimError(f"bimodal.high: got {self.high}, below low ({self.low}); must be at least low")

    def mean(self) -> float:
        return self.low + self.share * (self.high - self.low)

    def variance(self) -> float:
        return self.share * (1.0 - self.share) * (self.high - self.low) ** 2

    def minimum(self) -> float:
        return self.low if self.share < 1.0 else self.high

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(BIMODAL, a=self.low, b=self.high, c=self.share)


@dataclass(frozen=True)
class Pareto(Distribution):
    """Power tail, P(X > x) = (minimum / x)^shape (Pareto type I).

    The variance is infinite for shapes up to 2, the mean for shapes up to 1.
    """

    name = "pareto"
    parameters: ClassVar[Parameters] = {
        "mean": Parameter("quantity", "the mean; needs a shape above 1", at_least=0.0),
        "minimum": Parameter("quantity", "the smallest value", at_least=0.0, attribute="scale", also=("min", "xm")),
        "shape": Parameter("number", "exponent of the tail; smaller is heavier", at_least=SHAPE_MIN),
    }
    forms = (Signature(("mean", "shape")), Signature(("minimum", "shape")))

    scale: float
    shape: float

    @classmethod
    def from_parameters(cls, **values: Any) -> Pareto:
        shape = values["shape"]
        if "minimum" in values:
            return cls(values["minimum"], shape)
        if shape <= 1.0:
            raise DsimError(
                f"pareto.shape: got {shape} with a mean, but that shape has an infinite mean; must be above 1, "
                "or give minimum instead of mean"
            )
        return cls(values["mean"] * (shape - 1.0) / shape, shape)

    def mean(self) -> float:
        if self.shape <= 1.0 and self.scale > 0.0:
            return math.inf
        return self.scale * self.shape / (self.shape - 1.0) if self.scale > 0.0 else 0.0

    def variance(self) -> float:
        if self.scale == 0.0:
            return 0.0
        if self.shape <= 2.0:
            return math.inf
        return self.scale**2 * self.shape / ((self.shape - 1.0) ** 2 * (self.shape - 2.0))

    def minimum(self) -> float:
        return self.scale

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(PARETO, a=self.scale, b=-1.0 / self.shape)


@dataclass(frozen=True)
class Weibull(MeanParameterized):
    """Weibull distribution: shape 1 is exponential, and a shape below 1 has a heavier tail.

    P(X > x) = exp(-(x/λ)^shape) with λ = mean / Γ(1 + 1/shape).
    """

    name = "weibull"
    unclear: ClassVar = {"scale": lambda scale, shape: (scale * math.gamma(1.0 + 1.0 / shape), shape)}

    shape: float = required_setting(
        "number", "exponent; below 1 heavier than exponential", at_least=SHAPE_MIN, at_most=1000.0
    )

    def variance(self) -> float:
        log_ratio = math.lgamma(1.0 + 2.0 / self.shape) - 2.0 * math.lgamma(1.0 + 1.0 / self.shape)
        return self.mean_value**2 * math.expm1(log_ratio)

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(WEIBULL, a=self.mean_value / math.gamma(1.0 + 1.0 / self.shape), b=1.0 / self.shape)
