"""Distributions through known points: the percentiles of a dashboard, or the buckets of a histogram."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, ClassVar

import numpy as np

from sim.core.distributions.base import CURVE, LOGNORMAL, CompiledDistribution, Distribution
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameters, Signature
from sim.core.units import format_duration

SHARES = (1, 2, *range(5, 95, 5), 95, 96, 97, 97.5, 98, 99, 99.5, 99.9, 99.95, 99.99, 99.999)


@dataclass(frozen=True)
class QuantileCurve(Distribution):
    """Base class of distributions through given quantiles: `values` in base units, at cumulative `shares`.

    Between two points, the logarithm of a sample is linear in the standard normal quantile, so two points define a
    lognormal distribution. The curve is increasing and passes through every point. The first and last pieces are
    extended as lognormal tails. Samples are capped at `most`, if it is given.
    """

    shares: tuple[float, ...]
    values: tuple[float, ...]
    most: float | None = None

    def quantile_points(self) -> np.ndarray:
        """Return the points as rows of (normal quantile, logarithm of the value)."""
        from sim.core.scipy import special

        return np.column_stack([special.ndtri(np.array(self.shares)), np.log(self.values)])

    def lognormal_pieces(self) -> Iterator[tuple[float, float, float, float]]:
        """Yield (from, to, μ, σ) for each piece: between these normal quantiles z, the logarithm is μ + σ·z."""
        points = self.quantile_points()
        for i, ((z, log), (next_z, next_log)) in enumerate(pairwise(points)):
            sigma = (next_log - log) / (next_z - z)
            low = -math.inf if i == 0 else z
            high = math.inf if i == len(points) - 2 else next_z
            yield low, high, log - sigma * z, sigma

    def _moment(self, power: int) -> float:
        """Return E[X^power], as the sum of the pieces' partial lognormal moments."""
        from sim.core.scipy import special

        total = 0.0
        for low, high, mu, sigma in self.lognormal_pieces():
            if math.isinf(high) and self.most is not None:
                high = (math.log(self.most) - mu) / sigma if sigma > 0.0 else high
                total += self.most**power * float(special.ndtr(-high))
            spread = power * sigma
            part = float(special.ndtr(high - spread) - special.ndtr(low - spread))
            total += math.exp(min(power * mu + 0.5 * spread**2, 700.0)) * part
        return total

    def mean(self) -> float:
        return self._moment(1)

    def variance(self) -> float:
        return max(self._moment(2) - self.mean() ** 2, 0.0)

    def lower(self) -> CompiledDistribution:
        if len(self.values) == 2 and self.most is None:
            [(_, _, mu, sigma)] = self.lognormal_pieces()
            return CompiledDistribution(LOGNORMAL, a=mu, b=sigma)
        return CompiledDistribution(
            CURVE, a=math.inf if self.most is None else math.log(self.most), data=self.quantile_points().ravel()
        )

    def validate(self) -> None:
        if len(self.values) < 2:
            raise DsimError(f"{self.name}: must have at least two values, such as p50 and p99")
        points = [*zip(self.shares, self.values, strict=True), *([] if self.most is None else [(1.0, self.most)])]
        for (share, value), (more, higher) in pairwise(points):
            if higher < value:
                below = f"below {format_duration(value)} for p{100 * share:g}"
                raise DsimError(
                    f"{self.name}: has {format_duration(higher)} for p{100 * more:g}, {below}; "
                    f"percentiles must not decrease"
                )


def _percentile_key(share: float) -> str:
    return f"p{share:g}"


@dataclass(frozen=True)
class Percentiles(QuantileCurve):
    """`{p50: 180ms, p99: 1.9s}`: half of the samples are at most 180 ms, and 99% at most 1.9 s; lognormal in
    between."""

    name = "percentiles"
    example = "{percentiles: {p50: 180ms, p99: 1.9s}}"
    parameters: ClassVar[Parameters] = {
        _percentile_key(share): Parameter(
            "quantity",
            f"the value that {share:g}% of the samples do not exceed",
            above=0.0,
            example="8ms",
            also=(f"{share:g}%", f"{share:g}th", f"p{share:g}".replace(".", ""), *(["median"] if share == 50 else [])),
        )
        for share in SHARES
    } | {"max": Parameter("quantity", "no value is larger", above=0.0, example="10s", also=("p100", "100%"))}
    forms = (Signature((), tuple(parameters)),)

    @classmethod
    def from_parameters(cls, **values: Any) -> Percentiles:
        given = {
            share: values[_percentile_key(share)] for share in SHARES if values[_percentile_key(share)] is not None
        }
        return cls(tuple(share / 100 for share in given), tuple(given.values()), values["max"])


@dataclass(frozen=True)
class Buckets(QuantileCurve):
    """A Prometheus-style histogram: the cumulative count of values up to each bound, where the last bound is `inf`.

    The distribution passes through the share at each bound (see `QuantileCurve`); among bounds with equal counts,
    through the last. Values above the last finite bound come from the tail. If there were none, samples are capped at
    that bound, and its count is reduced by one half.
    """

    name = "buckets"
    example = "{buckets: {0.1s: 240, 0.5s: 280, inf: 300}}"
    single = "counts"
    parameters: ClassVar[Parameters] = {
        "counts": Parameter("buckets", "the cumulative count of values up to each bound")
    }

    @classmethod
    def from_parameters(cls, *, counts: Sequence[tuple[float, float]]) -> Buckets:  # type: ignore[override]
        total = counts[-1][1]
        inner = [(bound, count) for bound, count in counts if math.isfinite(bound) and count > 0]
        full = next((i for i, (_, count) in enumerate(inner) if count == total), len(inner))
        most = inner[full][0] if full < len(inner) else None
        shares = {min(count, total - 0.5) / total: bound for bound, count in inner[: full + 1]}
        if len(shares) < 2:
            raise DsimError("buckets: must have values in at least two buckets with a finite bound")
        return cls(tuple(shares), tuple(shares.values()), most)
