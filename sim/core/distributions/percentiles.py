"""Laws through known points: percentiles of a dashboard, or the buckets of a histogram."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, ClassVar

import numpy as np

from sim.core.distributions.base import CURVE, LOGNORMAL, Distribution, Law
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameters, Signature
from sim.core.units import format_duration

SHARES = (1, 2, *range(5, 95, 5), 95, 96, 97, 97.5, 98, 99, 99.5, 99.9, 99.95, 99.99, 99.999)


@dataclass(frozen=True)
class Curve(Distribution):
    """Base of the two: values (base units), each with the share of draws that are at most as large.

    Between two points, the logarithm of a draw is linear in the standard normal quantile, so that two points make a
    lognormal law through both. The curve rises, and meets every point. Beyond the last point the law goes on as between
    the last two: a lognormal tail. Below the first it is alike. No draw is above `most`, if it is given.
    """

    shares: tuple[float, ...]
    values: tuple[float, ...]
    most: float | None = None

    def points(self) -> np.ndarray:
        """Rows of (normal quantile, logarithm of the value)."""
        from scipy import special

        return np.column_stack([special.ndtri(np.array(self.shares)), np.log(self.values)])

    def pieces(self) -> Iterator[tuple[float, float, float, float]]:
        """(from, to, μ, σ): between two normal quantiles z, the logarithm is μ + σ·z."""
        points = self.points()
        for i, ((z, log), (next_z, next_log)) in enumerate(pairwise(points)):
            sigma = (next_log - log) / (next_z - z)
            low = -math.inf if i == 0 else z
            high = math.inf if i == len(points) - 2 else next_z
            yield low, high, log - sigma * z, sigma

    def _moment(self, power: int) -> float:
        """E[X^power]: of each piece, a lognormal's partial moment."""
        from scipy import special

        total = 0.0
        for low, high, mu, sigma in self.pieces():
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

    def lower(self) -> Law:
        if len(self.values) == 2 and self.most is None:
            [(_, _, mu, sigma)] = self.pieces()
            return Law(LOGNORMAL, a=mu, b=sigma)
        return Law(CURVE, a=math.inf if self.most is None else math.log(self.most), data=self.points().ravel())

    def validate(self) -> None:
        if len(self.values) < 2:
            raise DsimError(f"{self.name}: must have at least two values, such as p50 and p99")
        points = [*zip(self.shares, self.values, strict=True), *([] if self.most is None else [(1.0, self.most)])]
        for (share, value), (more, higher) in pairwise(points):
            if higher < value:
                below = f"below {format_duration(value)} for p{100 * share:g}"
                raise DsimError(
                    f"{self.name}: has {format_duration(higher)} for p{100 * more:g}, {below}; must not fall"
                )


def _key(share: float) -> str:
    return f"p{share:g}"


@dataclass(frozen=True)
class Percentiles(Curve):
    """`{p50: 180ms, p99: 1.9s}`: half of the draws are at most 180 ms, 99% at most 1.9 s. See `Curve` for the rest."""

    name = "percentiles"
    example = "{percentiles: {p50: 180ms, p99: 1.9s}}"
    parameters: ClassVar[Parameters] = {
        _key(share): Parameter(
            "quantity",
            f"at most as large are {share:g}% of the values",
            above=0.0,
            example="8ms",
            also=(f"{share:g}%", f"{share:g}th", f"p{share:g}".replace(".", ""), *["median"] * (share == 50)),
        )
        for share in SHARES
    } | {"max": Parameter("quantity", "no value is larger", above=0.0, example="10s", also=("p100", "100%"))}
    forms = (Signature((), tuple(parameters)),)

    @classmethod
    def from_parameters(cls, **values: Any) -> Percentiles:
        given = {share: values[_key(share)] for share in SHARES if values[_key(share)] is not None}
        return cls(tuple(share / 100 for share in given), tuple(given.values()), values["max"])


@dataclass(frozen=True)
class Buckets(Curve):
    """A histogram as Prometheus keeps it: how many values were at most as large as each bound, the last bound `inf`.

    The law meets the share of each bound (see `Curve`); of bounds with equal counts, that of the last. Values above the
    last finite bound are drawn from the tail. If there were none, no draw is above it, and half of one value counts as
    if it were.
    """

    name = "buckets"
    example = "{buckets: {0.1s: 240, 0.5s: 280, inf: 300}}"
    single = "counts"
    parameters: ClassVar[Parameters] = {"counts": Parameter("buckets", "values up to each bound, in all")}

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
