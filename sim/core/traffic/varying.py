"""Poisson arrivals with a time-varying rate, by exact inversion of the cumulative rate.

With Λ(t) the integral of the rate, arrival i is where Λ has grown by the i-th standard exponential (Çinlar,
Introduction to Stochastic Processes, 1975, section 4.7; Lewis & Shedler, Naval Research Logistics Quarterly 26(3),
1979, compare it with thinning). No draw is thrown away: a higher rate moves every arrival forward, none out of step.
"""

import math
from abc import abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, ClassVar

import numpy as np

from sim.core.distributions import Parameter
from sim.core.errors import DsimError
from sim.core.parameters import Parameters, required_setting, setting
from sim.core.traffic.base import DIURNAL, SEGMENTS, Arrivals, CompiledArrivals

Segment = tuple[float, float, float]
"""One linear piece of a time-varying arrival rate: (start time in s, rate at the start per s, slope per s²). It lasts
until the next segment starts."""


@dataclass(frozen=True)
class PiecewiseLinearRate(Arrivals):
    """Base class of piecewise linear rates. The last segment is constant."""

    code = SEGMENTS

    @abstractmethod
    def segments(self) -> list[Segment]:
        """Return the segments in order of their start times, beginning at 0."""

    def mean_rate(self, until_s: float) -> float:
        return (
            sum(span * (rate + 0.5 * slope * span) for span, rate, slope in self.segments_with_lengths(until_s))
            / until_s
        )

    def segments_with_lengths(self, until_s: float) -> Iterator[Segment]:
        """Yield the segments before `until_s`, each with its length in place of its start."""
        segments = self.segments()
        ends = [start for start, _, _ in segments[1:]] + [math.inf]
        for (start, rate, slope), end in zip(segments, ends, strict=True):
            if start < until_s:
                yield min(end, until_s) - start, rate, slope

    def lower(self) -> CompiledArrivals:
        segments = self.segments()
        return CompiledArrivals(SEGMENTS, data=np.array(segments).ravel(), length=len(segments))


@dataclass(frozen=True)
class Steps(PiecewiseLinearRate):
    """A stepwise arrival rate: each rate holds until the next step. There is no traffic before the first step."""

    name = "steps"
    parameters: ClassVar[Parameters] = {
        "steps": Parameter(
            "list[record]",
            "the rates, in order of time",
            item={
                "at": Parameter("duration", "the start time", at_least=0.0),
                "rate": Parameter("rate", "arrivals per second from then on", at_least=0.0),
            },
        )
    }
    single = "steps"

    starts_s: tuple[float, ...]
    rates_per_s: tuple[float, ...]

    @classmethod
    def from_parameters(cls, **values: Any) -> Steps:
        steps = values["steps"]
        return cls(tuple(step["at"] for step in steps), tuple(step["rate"] for step in steps))

    def validate(self) -> None:
        assert len(self.starts_s) == len(self.rates_per_s)
        for earlier, later in pairwise(self.starts_s):
            if later <= earlier:
                raise DsimError(f"steps: got a step at {later:g} s after one at {earlier:g} s; times must increase")

    def segments(self) -> list[Segment]:
        steps = [(start, rate, 0.0) for start, rate in zip(self.starts_s, self.rates_per_s, strict=True)]
        return steps if self.starts_s[0] == 0.0 else [(0.0, 0.0, 0.0), *steps]


@dataclass(frozen=True)
class Ramp(PiecewiseLinearRate):
    """The rate changes from one value to another in a straight line, and is constant before and after."""

    name = "ramp"

    from_per_s: float = required_setting("rate", "the rate before", at_least=0.0, example="100/s")
    to_per_s: float = required_setting("rate", "the rate after", at_least=0.0)
    over_s: float = required_setting("duration", "the duration of the ramp", above=0.0)
    at_s: float = setting("duration", "when it begins", 0.0, at_least=0.0)

    def segments(self) -> list[Segment]:
        slope = (self.to_per_s - self.from_per_s) / self.over_s
        ramp = [(self.at_s, self.from_per_s, slope), (self.at_s + self.over_s, self.to_per_s, 0.0)]
        return ramp if self.at_s == 0.0 else [(0.0, self.from_per_s, 0.0), *ramp]


@dataclass(frozen=True)
class Spike(PiecewiseLinearRate):
    """A base arrival rate, replaced by a higher or lower rate during [at, at + for)."""

    name = "spike"

    base_per_s: float = required_setting("rate", "the rate before and after", at_least=0.0, example="100/s")
    peak_per_s: float = required_setting("rate", "the rate during the spike", at_least=0.0)
    at_s: float = required_setting("duration", "when it begins", at_least=0.0)
    for_s: float = required_setting("duration", "how long it lasts", above=0.0)

    def segments(self) -> list[Segment]:
        spike = [(self.at_s, self.peak_per_s, 0.0), (self.at_s + self.for_s, self.base_per_s, 0.0)]
        return spike if self.at_s == 0.0 else [(0.0, self.base_per_s, 0.0), *spike]


@dataclass(frozen=True)
class Diurnal(Arrivals):
    """Day and night: rate(t) = mean · (1 + amplitude · sin(2π (t / period + phase))).

    Phase 0 starts at the mean and rising, 25 % at the peak, 75 % at the trough.
    """

    name = "diurnal"
    code = DIURNAL

    mean_per_s: float = required_setting("rate", "the rate over a whole period", above=0.0)
    amplitude: float = required_setting(
        "ratio", "peak deviation, as a share of the mean rate", at_least=0.0, at_most=1.0
    )
    period_s: float = required_setting("duration", "how long a day is", above=0.0, example="1h")
    phase: float = setting("ratio", "where in the period time 0 lies", 0.0, at_least=0.0, at_most=1.0)

    def mean_rate(self, until_s: float) -> float:
        begin, end = 2.0 * math.pi * self.phase, 2.0 * math.pi * (until_s / self.period_s + self.phase)
        swing = self.amplitude * self.period_s / (2.0 * math.pi) * (math.cos(begin) - math.cos(end))
        return self.mean_per_s * (1.0 + swing / until_s)

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(DIURNAL, a=self.mean_per_s, b=self.amplitude, c=self.period_s, d=self.phase)
