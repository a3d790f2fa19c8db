"""Distributions given by mean and spread: truncated normal, lognormal, gamma and Erlang."""

import math
from dataclasses import dataclass
from typing import ClassVar

from sim.core.distributions.base import ERLANG, GAMMA, LOGNORMAL, NORMAL, CompiledDistribution
from sim.core.distributions.plain import MeanParameterized
from sim.core.errors import DsimError
from sim.core.parameters import required_setting

STANDARD_DEVIATION = ("std", "stddev", "sigma", "standard deviation")
NORMAL_CV_MAX = 0.999
"""Largest cv of a normal truncated at 0, which approaches the exponential distribution as its cv approaches 1."""

CUT_NEGLIGIBLE_CV = 0.05
"""Coefficient of variation below which truncation is ignored: less than 1e-88 of the normal's mass is then below 0."""

ERLANG_STAGES_SUMMED = 12
"""Largest number of stages for which an Erlang sample is computed as the logarithm of a product of uniform numbers. A
product of 12 numbers with 54 bits each cannot underflow."""


@dataclass(frozen=True)
class Normal(MeanParameterized):
    """A normal distribution truncated at 0, with the given mean and standard deviation *after* truncation.

    The parent's μ and σ are solved from the moments of the truncated normal (Johnson, Kotz & Balakrishnan, Continuous
    Univariate Distributions 1, 2nd ed. 1994, chapter 13). It is sampled by inversion.
    """

    name = "normal"
    also = ("gaussian", "gauss", "N")

    sd: float = required_setting(
        "quantity", "the standard deviation; below the mean", at_least=0.0, example="2ms", also=STANDARD_DEVIATION
    )

    def validate(self) -> None:
        limit = NORMAL_CV_MAX * self.mean_value
        if self.sd > limit:
            raise DsimError(
                f"normal.sd: got {self.sd} with mean {self.mean_value}; must be at most {limit:.6g}, since a normal "
                "cut off at 0 has a standard deviation below its mean; use lognormal or gamma for a wider spread"
            )

    def variance(self) -> float:
        return self.sd**2

    def untruncated_parameters(self) -> tuple[float, float]:
        """Return μ and σ of the normal distribution before truncation."""
        cv = self.sd / self.mean_value
        if cv < CUT_NEGLIGIBLE_CV:
            return self.mean_value, self.sd
        from sim.core.scipy import brentq  # a quarter of a second

        cut = brentq(lambda x: _truncated_normal_moments(x)[1] - cv, -1.0 / cv - 1.0, 40.0, xtol=1e-14, rtol=1e-14)
        sigma = self.mean_value / _truncated_normal_moments(cut)[0]
        return -cut * sigma, sigma

    def lower(self) -> CompiledDistribution:
        from sim.core.scipy import special

        if self.sd == 0.0:
            return CompiledDistribution.constant(self.mean_value)
        mu, sigma = self.untruncated_parameters()
        return CompiledDistribution(NORMAL, a=mu, b=sigma, c=float(special.ndtr(mu / sigma)))


def _truncated_normal_moments(cut: float) -> tuple[float, float]:
    """Return the mean and the coefficient of variation of Z - cut given Z > cut, for a standard normal Z."""
    from sim.core.scipy import special

    hazard = math.sqrt(2.0 / math.pi) / float(special.erfcx(cut / math.sqrt(2.0)))
    mean = hazard - cut
    return mean, math.sqrt(max(1.0 - hazard * mean, 0.0)) / mean


@dataclass(frozen=True)
class MeanAndCvParameterized(MeanParameterized):
    """Base class of distributions given by their mean and coefficient of variation."""

    cv: float = required_setting("ratio", "standard deviation over mean", at_least=0.0, at_most=100.0)

    def variance(self) -> float:
        return (self.mean_value * self.cv) ** 2


@dataclass(frozen=True)
class Lognormal(MeanAndCvParameterized):
    """Lognormal with the given mean and coefficient of variation: σ² = ln(1 + cv²), μ = ln(mean) - σ²/2."""

    name = "lognormal"
    unclear: ClassVar = {"sigma": lambda mean, sigma: (mean, math.sqrt(math.expm1(min(sigma, 9.0) ** 2)))}

    def lower(self) -> CompiledDistribution:
        if self.mean_value == 0.0 or self.cv == 0.0:
            return CompiledDistribution.constant(self.mean_value)
        variance_log = math.log1p(self.cv**2)
        return CompiledDistribution(
            LOGNORMAL, a=math.log(self.mean_value) - 0.5 * variance_log, b=math.sqrt(variance_log)
        )


def _compile_gamma(mean: float, shape: float) -> CompiledDistribution:
    """Return the compiled gamma distribution with Marsaglia & Tsang's constants.

    A shape below 1 is sampled as shape + 1 and corrected with the exponent in field `c`, which is otherwise 0.
    """
    boost = 1.0 / shape if shape < 1.0 else 0.0
    d = (shape + 1.0 if shape < 1.0 else shape) - 1.0 / 3.0
    return CompiledDistribution(GAMMA, a=d, b=1.0 / math.sqrt(9.0 * d), c=boost, times=mean / shape)


@dataclass(frozen=True)
class Gamma(MeanAndCvParameterized):
    """Gamma distribution with shape 1/cv² and scale mean·cv².

    Samples are drawn by Marsaglia & Tsang's rejection method (ACM TOMS 26(3), 2000).
    """

    name = "gamma"
    unclear: ClassVar = {"shape": lambda mean, shape: (mean, max(shape, 1e-4) ** -0.5)}

    def lower(self) -> CompiledDistribution:
        if self.cv == 0.0:
            return CompiledDistribution.constant(self.mean_value)
        return _compile_gamma(self.mean_value, self.cv**-2.0)


@dataclass(frozen=True)
class Erlang(MeanParameterized):
    """The sum of `stages` equal exponentials: cv 1/√stages (Erlang's E_k). Many stages are sampled as a gamma."""

    name = "erlang"

    stages: int = required_setting("integer", "number of stages", at_least=1, at_most=1_000_000)

    def variance(self) -> float:
        return self.mean_value**2 / self.stages

    def lower(self) -> CompiledDistribution:
        if self.stages > ERLANG_STAGES_SUMMED:
            return _compile_gamma(self.mean_value, float(self.stages))
        return CompiledDistribution(ERLANG, a=self.mean_value / self.stages, b=float(self.stages))
